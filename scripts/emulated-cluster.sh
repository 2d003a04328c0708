#!/usr/bin/env bash
# Runs a Kubernetes cluster for `npm run test:pods` until Ctrl-C: scripts/emulated-cluster.sh FOLDER
# It needs root on Debian 12 for x64, micromamba, 10 GB of memory, and a clone after `npm ci`. It installs its other programs.
# The only node is a guest that QEMU emulates, so no container engine and no KVM are needed. That guest can reach only the API server.
# Each run makes an empty cluster with a new image of this clone. `FOLDER/guest COMMAND` runs a command in the guest.
set -euo pipefail
[[ $# == 1 && $1 != -* ]] || { echo "usage: $0 FOLDER" >&2; exit 2; }
clone=$(cd "$(dirname "$0")/.." && pwd)
tools=$(realpath -m "${DEPLOY_TOOLS:-$1/tools}")
mkdir -p "$1"
cd "$1"
[[ -e cluster.lock || -z $(ls -A) ]] || { echo "$1 has other files: name a new folder." >&2; exit 2; }
exec 9> cluster.lock
flock -n 9 || { echo "The cluster of $1 runs already." >&2; exit 2; }
chmod 700 .
export PATH=$PATH:$tools/conda/bin KUBECONFIG=$PWD/kubeconfig KUBECACHEDIR=$PWD/plane/cache
WAIT_SECONDS=600

say() { echo "$SECONDS s: $*"; }
start() { "$@" > "plane/$1.log" 2>&1 9>&- & started+=($!); }
await() {
  local deadline=$((SECONDS + WAIT_SECONDS))
  until "$@" > plane/await.log 2>&1 < /dev/null; do
    ((SECONDS < deadline))
    for pid in "${started[@]}"; do kill -0 "$pid"; done
    sleep 2
  done
}

make_keys() {
  ssh-keygen -q -t ed25519 -N '' -C guest -f plane/ssh
  openssl ecparam -name prime256v1 -genkey -noout -out plane/accounts.key
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=plane -keyout plane/tls.key -out plane/tls.crt \
    -addext subjectAltName=IP:127.0.0.1,IP:10.0.2.100,IP:10.96.0.1
  echo "$(openssl rand -hex 16),admin,admin,system:masters" > plane/tokens.csv
  kubectl config set-cluster emulated --server=https://127.0.0.1:27843 --certificate-authority=plane/tls.crt --embed-certs
  kubectl config set-credentials admin --token="$(cut -d, -f1 plane/tokens.csv)"
  kubectl config set-context emulated --cluster=emulated --user=admin
  kubectl config use-context emulated
  install /dev/stdin guest << 'END'
#!/bin/sh
cd "$(dirname "$0")/plane" && exec ssh -F none -i ssh -p 27822 -o IdentitiesOnly=yes -o ConnectTimeout=60 \
  -o UserKnownHostsFile=known -o StrictHostKeyChecking=accept-new root@127.0.0.1 "$@"
END
}

start_guest() {
  local inward=hostfwd=tcp:127.0.0.1:27822-:22,hostfwd=tcp:127.0.0.1:27850-:27850
  local outward='guestfwd=tcp:10.0.2.100:27843-cmd:socat - TCP:127.0.0.1:27843'
  start qemu-system-x86_64 -accel tcg,thread=multi,tb-size=2048 -cpu Westmere -smp 2 -m 7G -nodefaults -display none \
    -serial file:plane/console.log -kernel root/boot/vmlinuz-* -initrd root/boot/initrd.img-* \
    -append 'root=/dev/vda rw console=ttyS0 net.ifnames=0 mitigations=off tsc=reliable norandmaps quiet' \
    -drive file=disk.raw,format=raw,if=virtio,cache=unsafe -device virtio-rng-pci \
    -netdev "user,id=n,restrict=on,ipv6=off,$inward,$outward" -device virtio-net-pci,netdev=n,romfile=
}

start_control_plane() {
  local store=http://127.0.0.1:27879 peer=http://127.0.0.1:27880
  local common=(--kubeconfig=kubeconfig --secure-port=0 --leader-elect=false)
  start etcd --data-dir=plane/etcd --{listen,advertise}-client-urls=$store \
    --{listen,initial-advertise}-peer-urls=$peer --initial-cluster=default=$peer
  start kube-apiserver --etcd-servers=$store --{bind,advertise}-address=127.0.0.1 --secure-port=27843 --endpoint-reconciler-type=none \
    --{tls-cert-file,kubelet-client-certificate}=plane/tls.crt --{tls-private-key-file,kubelet-client-key}=plane/tls.key \
    --kubelet-preferred-address-types=Hostname --token-auth-file=plane/tokens.csv --authorization-mode=RBAC \
    --service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=https://localhost --service-account-{,signing-}key-file=plane/accounts.key
  await kubectl get --raw /readyz
  start kube-controller-manager "${common[@]}" --root-ca-file=plane/tls.crt --node-monitor-grace-period=5m --flex-volume-plugin-dir=plane/flex
  start kube-scheduler "${common[@]}"
  kubectl create -f - > /dev/null << END
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: forward, labels: { kubernetes.io/service-name: kubernetes } }
addressType: IPv4
endpoints: [{ addresses: [10.0.2.100] }]
ports: [{ name: https, port: 27843 }]
END
}

# The API server ends a watch after some time.
follow_claims() {
  local line='{.status.phase} {.metadata.uid} {.metadata.namespace} {.metadata.name} {.spec.accessModes}{"\n"}'
  while kubectl get pvc --all-namespaces --watch -o jsonpath="$line"; do :; done
}

# Stands in for a storage driver. Each claim gets a local volume, whose folder belongs to root.
serve_volumes() {
  follow_claims | while read -r phase uid namespace name modes; do
    [ "$phase" = Pending ] || continue
    ./guest "mkdir -p /volumes/$uid" < /dev/null
    kubectl apply -f - << END
apiVersion: v1
kind: PersistentVolume
metadata: { name: $uid }
spec:
  capacity: { storage: 1Ti }
  accessModes: $modes
  claimRef: { namespace: $namespace, name: $name, uid: $uid }
  local: { path: /volumes/$uid }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } }
END
  done
}

started=()
trap 'disown -a; kill -KILL "${started[@]}" 2> /dev/null || :; say "The cluster has stopped. Its logs are in $PWD/plane."' EXIT
rm -rf plane
mkdir plane
say 'Installing the programs, and building the guest and the image. This takes some minutes.'
{
  "$clone/scripts/install-deploy-tools.sh" "$tools" buildah kubernetes emulator
  make_keys
  "$clone/test/pods/guest-disk.sh"
} > plane/build.log 2>&1
say 'Starting the guest and the control plane.'
start_guest
start_control_plane
await ./guest systemctl start containerd
say 'Importing the image.'
for name in pause photon-quasar; do ./guest ctr -n k8s.io images import "/$name.tar" >> plane/build.log < /dev/null; done
await ./guest systemctl start kubelet kube-proxy coredns
await kubectl wait --for=condition=Ready node localhost
start serve_volumes
say 'The cluster is ready. In another terminal, run:'
echo "  DEPLOY_TOOLS=$tools npm run test:pods -- --kubeconfig $KUBECONFIG --image localhost/photon-quasar:1"
wait -n
exit 1
