# One release is one validator: see docs/deploy.md. There is no value for replicas, because two copies of a validator would sign twice.

# The image that you have built from the Dockerfile, such as registry.example/photon-quasar:0.14.0. Required.
image: ''
# Always, IfNotPresent or Never, for all containers. By default, Kubernetes pulls an image without a tag, or with the
# tag "latest", at every start. A restart then needs the registry, and can change the validator's release.
imagePullPolicy: ''
imagePullSecrets: []

# true: four validators with an example model and a public password. Uninstalling deletes their volumes.
trial: false

# The validator's name and stake count only when its keys are made. Default name: that of the release.
name: ''
stake: 1
# HOST:PORT at which the other validators reach this one. Default: the Service RELEASE-peer, inside the cluster.
address: ''
# The home's folder in /homes. If new keys need a new home, run `pq keys rotate --to /homes/NAME` in the pod. After the decision, set NAME here.
home: validator

# ConfigMap with genesis.json. A new validator waits for it.
genesisConfigMap: genesis
# Secret with the key "password", for the keystore. Required.
passwordSecret: ''
# Secret with clients.json, which `pq clients add NAME --role ROLES --home .` writes in any folder with a genesis.json.
# Change clients only in this Secret; no restart is needed. Without it, run `pq clients` in the pod.
clientsSecret: ''

tls:
  # Secret with tls.crt and tls.key. The API then speaks only TLS. Required, except in a trial or with plainHttp.
  secret: ''
  # true: clients need a certificate of an authority in the Secret's ca.crt, besides their token.
  clientCertificates: false
# true: tokens, and the keys of models' servers, may cross the network without TLS. Set it only if a proxy or a service
# mesh encrypts the way. Programs that call an http:// address then need the variable PQ_PLAIN_HTTP=true.
plainHttp: false

# The validator's config.yaml (docs/reference/settings.md), such as { models: [/models/fraud.onnx], retain: all }.
# For traces (docs/monitor.md), set { traces: true } here, and OTEL_EXPORTER_OTLP_ENDPOINT in env.
settings: {}
# The volume with the folder of the policy (docs/operate.md), such as { configMap: { name: policy } }. It appears at /policy.
policyVolume: {}
# The volume at /models, such as { configMap: { name: models } }.
modelsVolume: {}
# Variables of the validator, as in a container, such as
# [{ name: PQ_LLM_KEY, valueFrom: { secretKeyRef: { name: llm, key: key } } }].
env: []
# Further volumes of the pod, and the validator's mounts of them.
volumes: []
volumeMounts: []

# Uninstalling keeps the volume. Never restore it from a snapshot, and never clone it.
storage:
  # It holds the log, up to the setting retainBytes (32 GiB by default), and the archive, with 45 days of records by default.
  # docs/history.md and docs/blocks.md calculate both. A StatefulSet cannot change this size later.
  size: 50Gi
  className: ''
  # Use ReadWriteOnce only if the storage driver lacks this mode, or before Kubernetes 1.32.
  accessMode: ReadWriteOncePod

# Choose a signer before the first start. Later, a new signer means new keys: install another release, and run
# `pq committee consent --rotate NAME` in its pod.
signer:
  # true: pq signer runs in the pod, with a volume and a Secret that the validator cannot read.
  enabled: false
  # Secret with the key "password" for the signer's keystore, or with "pin" for a token.
  secret: ''
  # For a token: the key's pkcs11: URI, and the path of the vendor's library in signer.image.
  key: ''
  module: ''
  # For a key service: the path of the plug-in, in signer.image or in one of signer.volumeMounts. It needs no Secret.
  plugin: ''
  # true: the first start takes a key that exists already and has never signed, as a plug-in's does. Set it to false
  # after that start: otherwise a signer that has lost its volume would take the used key again.
  unusedKey: false
  # The signer's own variables, and its mounts of the pod's volumes. Give the credentials of a key service here.
  env: []
  volumeMounts: []
  # Default: the validator's image.
  image: ''
  resources: { requests: { cpu: 100m, memory: 256Mi } }
  # For a signer on another machine instead: tls:HOST:PORT, and a Secret with tls.crt, tls.key and ca.crt.
  address: ''
  tlsSecret: ''

# The address of the pod's three ports. In a cluster with IPv6, write '[::]'.
listenHost: 0.0.0.0
# Use the type LoadBalancer if the other validators are outside the cluster.
# For LoadBalancer and NodePort, the policy Local keeps the callers' addresses, which the validator's limits and
# networkPolicy need. With it, a NodePort answers only on the pod's node.
peerService: { type: ClusterIP, annotations: {}, externalTrafficPolicy: Local, loadBalancerSourceRanges: [] }
apiService: { type: ClusterIP, annotations: {}, externalTrafficPolicy: Local, loadBalancerSourceRanges: [] }

# The number of the network's validators in this namespace. A drain then evicts only one ready validator at a time.
# A network is a trial, or all releases of the namespace with the same genesisConfigMap.
# Set it in only one release: a pod with two budgets cannot be evicted. If you uninstall that release, set it in another.
# Raise it before you install a further release, and lower it after you remove one. While fewer validators are ready
# than this number, no ready one can be evicted.
# Helm refuses a change that makes the number too small, or adds a second budget of this chart. For that, it needs the
# right to list StatefulSets and budgets. It cannot check `helm template`, `helm rollback`, or several installs at once.
# After these, check the number and the budgets yourself.
# If you have undone a failed upgrade that set the number, delete the ConfigMap GENESIS-disruption-budget that it has left.
# A trial that nobody has joined can have `true`. Outside a trial, `true` misses a validator that has no pod, so a
# drain can evict a second one.
disruptionBudget: false

networkPolicy:
  enabled: false
  # The sources that may reach each port, as in "from" of a NetworkPolicy. An empty list closes the port.
  peer: []
  api: []
  metrics: []

# These objects need the Prometheus Operator.
monitoring:
  podMonitor: false
  # The rules of alerts.yaml cover all validators, so one release for each Prometheus is enough.
  rules: false
  # The address of your copy of docs/operate.md, for the links in alerts. Keep the other pages of docs/ beside it.
  guideUrl: docs/operate.md
  labels: {}

# This memory covers the plan of docs/operate.md with two million entries of lists. Add that of large models.
resources: { requests: { cpu: 500m, memory: 3Gi } }
# For the identity that a cloud gives to a pod. The validator has this identity too, so it can use a key service
# without the signer's checks.
serviceAccountName: ''
# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# Without a podAntiAffinity here, the validators of a network prefer different nodes.
affinity: {}
