{{- $v := .Values }}
{{- $image := required "Set image to the image that you have built from the Dockerfile." $v.image }}
{{- $home := printf "/homes/%s" $v.home }}
{{- range $validator := include "pq.validators" . | fromJsonArray }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .id | quote }}
  labels: {{- include "pq.labels" $ | nindent 4 }}
spec:
  replicas: 1
  serviceName: {{ .id }}-peer
  # A validator is not ready without its peers. With this policy, an update does not wait for readiness.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "pq.selector" (list $ .) | nindent 6 }}
  template:
    metadata:
      labels: {{ merge (include "pq.selector" (list $ .) | fromYaml) (include "pq.network" $ | fromYaml) $v.podLabels | toJson }}
      annotations:
        checksum/config: {{ include "pq.config" $ | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: validator
        {{- with $v.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- if $v.trial }}
      serviceAccountName: {{ $.Release.Name }}-trial
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{ toJson $v.podSecurityContext }}
      affinity: {{ include "pq.affinity" $ }}
      {{- range $field := list "serviceAccountName" "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- with get $v $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      initContainers:
        {{- if $v.signer.enabled }}
        # A sidecar starts before the validator, and stops after it.
        - name: signer
          restartPolicy: Always
          image: {{ $v.signer.image | default $image | quote }}
          command: [sh, /chart/signer.sh{{ if $v.signer.unusedKey }}, --unused-key{{ end }}]
          {{- if or $v.signer.key $v.signer.module }}
          args:
            - --key={{ required "signer.module needs signer.key." $v.signer.key }}
            - --module={{ required "signer.key needs signer.module." $v.signer.module }}
            - --pin-file=/secrets/signer/pin
          {{- else if $v.signer.plugin }}
          args: [{{ printf "--plugin=%s" $v.signer.plugin | quote }}]
          {{- else }}
          args: [--password-file=/secrets/signer/password]
          {{- end }}
          {{- with $v.signer.env }}
          env: {{ toJson . }}
          {{- end }}
          startupProbe: { exec: { command: [test, -S, /socket/signer.sock] }, periodSeconds: 2, failureThreshold: 150 }
          resources: {{ toJson $v.signer.resources }}
          {{- include "pq.container" $ | nindent 10 }}
          volumeMounts:
            - { name: signer-home, mountPath: /signer }
            {{- if $v.signer.secret }}
            - { name: signer-secret, mountPath: /secrets/signer, readOnly: true }
            {{- end }}
            - { name: socket, mountPath: /socket }
            - { name: chart, mountPath: /chart, readOnly: true }
            {{- range $v.signer.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- end }}
        - name: prepare
          image: {{ $image | quote }}
          command: [sh, /chart/prepare.sh, {{ $home }}]
          args:
            - {{ printf "--name=%s" .name | quote }}
            - {{ printf "--address=%s" .address | quote }}
            - --stake={{ int64 $v.stake }}
            - --password-file=/secrets/password/password
            {{- range $setting, $value := include "pq.signerSettings" $ | fromYaml }}
            - {{ printf "--%s=%s" (kebabcase $setting) $value | quote }}
            {{- end }}
          {{- if $v.trial }}
          env:
            - { name: TRIAL_NAMES, value: {{ include "pq.trialNames" $ }} }
            - { name: TRIAL_CONFIG_MAP, value: /api/v1/namespaces/{{ $.Release.Namespace }}/configmaps/{{ $.Release.Name }}-genesis }
            - { name: NODE_EXTRA_CA_CERTS, value: /account/ca.crt }
          {{- end }}
          resources: {{ toJson $v.resources }}
          {{- include "pq.container" $ | nindent 10 }}
          volumeMounts:
            {{- include "pq.mounts" $ | nindent 12 }}
            {{- if $v.trial }}
            - { name: account, mountPath: /account, readOnly: true }
            {{- end }}
      containers:
        - name: validator
          image: {{ $image | quote }}
          command: [sh, /chart/start.sh, {{ $home }}]
          {{- with $v.env }}
          env: {{ toJson . }}
          {{- end }}
          ports:
            - { name: peer, containerPort: 5001 }
            - { name: api, containerPort: 8080 }
            - { name: metrics, containerPort: 9464 }
          startupProbe: { httpGet: { path: /healthz, port: metrics }, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 360 }
          livenessProbe: { httpGet: { path: /healthz, port: metrics }, periodSeconds: 20, timeoutSeconds: 10, failureThreshold: 6 }
          # A validator that refuses records may still be needed for the quorum, and the budget protects only ready pods.
          readinessProbe: { httpGet: { path: "/readyz?for=consensus", port: metrics }, periodSeconds: 5, timeoutSeconds: 5 }
          resources: {{ toJson $v.resources }}
          {{- include "pq.container" $ | nindent 10 }}
          volumeMounts:
            {{- include "pq.mounts" $ | nindent 12 }}
            {{- if $v.policyVolume }}
            - { name: policy, mountPath: /policy, readOnly: true }
            {{- end }}
            {{- if $v.modelsVolume }}
            - { name: models, mountPath: /models, readOnly: true }
            {{- end }}
            {{- range $v.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- range $v.volumes }}
        - {{ toJson . }}
        {{- end }}
        - { name: home, persistentVolumeClaim: { claimName: {{ .id }}-home } }
        - { name: tmp, emptyDir: {} }
        - { name: chart, configMap: { name: {{ $.Release.Name }}-chart } }
        - name: genesis
          configMap: { name: {{ include "pq.genesis" $ | quote }}, optional: true }
        {{- range $folder, $secret := include "pq.secrets" $ | fromYaml }}
        - { name: {{ $folder }}, secret: { secretName: {{ quote $secret }}, defaultMode: 288 } } # mode 0440
        {{- end }}
        {{- with $v.policyVolume }}
        - {{ merge (dict "name" "policy") . | toJson }}
        {{- end }}
        {{- with $v.modelsVolume }}
        - {{ merge (dict "name" "models") . | toJson }}
        {{- end }}
        {{- if $v.signer.enabled }}
        - { name: socket, emptyDir: {} }
        - { name: signer-home, persistentVolumeClaim: { claimName: {{ .id }}-signer } }
        {{- end }}
        {{- with $v.signer.secret }}
        - { name: signer-secret, secret: { secretName: {{ quote . }}, defaultMode: 288 } }
        {{- end }}
        {{- if $v.trial }}
        - name: account
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
{{- end }}
