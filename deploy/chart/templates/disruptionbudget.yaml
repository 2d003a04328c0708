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
# A new release reads this, so that it needs no right to list objects unless the network has such a budget.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pq.budgetMap" . | quote }}
  labels: {{- include "pq.labels" . | nindent 4 }}
data: {{ dict "release" .Release.Name "validators" (toString $size) | toJson }}
{{- end }}
