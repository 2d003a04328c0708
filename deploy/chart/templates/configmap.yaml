apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-chart
  labels: {{- include "pq.labels" . | nindent 4 }}
data:
  config.yaml: |
    {{- include "pq.config" . | nindent 4 }}
  {{- (.Files.Glob (ternary "scripts/*" "scripts/*.sh" .Values.trial)).AsConfig | nindent 2 }}
