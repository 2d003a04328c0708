{{- $size := include "pq.budgetSize" . | int }}
{{- include "pq.checkBudget" . }}
{{- if .Values.disruptionBudget }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .Release.Name }}
  labels: {{- include "pq.labels" . | nindent 4 }}
spec:
  {{- if $size }}
  # maxUnavailable would not count a validator that has no pod, as happens after each eviction.
  minAvailable: {{ sub $size 1 }}
  {{- else }}
  maxUnavailable: 1
  {{- end }}
  # Without a quorum no validator is ready, which must not block a drain for ever.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "pq.network" . | nindent 6 }}
{{- end }}
{{- if $size }}
---
# The network's other releases read this, so that they need no right to list budgets.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pq.budgetMap" . | quote }}
  labels: {{- include "pq.labels" . | nindent 4 }}
data: {{ dict "release" .Release.Name "validators" (toString $size) | toJson }}
{{- end }}
