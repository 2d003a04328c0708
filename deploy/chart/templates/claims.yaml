{{- $v := .Values }}
{{- /* The mode of an existing claim cannot change, so an upgrade is not refused. */}}
{{- if and .Release.IsInstall (not $v.trial) (eq $v.storage.accessMode "ReadWriteOncePod") (semverCompare "<1.32.0-0" .Capabilities.KubeVersion.Version) }}
  {{- fail "Before Kubernetes 1.32, the validator cannot write to most ReadWriteOncePod volumes: set storage.accessMode=ReadWriteOnce." }}
{{- end }}
{{- $sizes := dict "home" (ternary "2Gi" $v.storage.size $v.trial) }}
{{- if $v.signer.enabled }}{{ $_ := set $sizes "signer" "1Gi" }}{{ end }}
{{- range $validator := include "pq.validators" . | fromJsonArray }}
{{- range $purpose, $size := $sizes }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $validator.id }}-{{ $purpose }}
  labels:
    {{- include "pq.labels" $ | nindent 4 }}
  {{- if not $v.trial }}
  annotations: { helm.sh/resource-policy: keep }
  {{- end }}
spec:
  # The storage of small trial clusters often lacks ReadWriteOncePod.
  accessModes: [{{ ternary "ReadWriteOnce" $v.storage.accessMode $v.trial }}]
  {{- with $v.storage.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources: { requests: { storage: {{ quote $size }} } }
{{- end }}
{{- end }}
