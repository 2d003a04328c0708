{{- if .Values.disruptionBudget }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .Release.Name }}
  labels: {{- include "pq.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # Without a quorum no validator is ready, which must not block a drain for ever.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "pq.network" . | nindent 6 }}
{{- end }}
