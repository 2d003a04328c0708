{{- $v := .Values }}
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
