{{- if .Values.networkPolicy.enabled }}
{{- $rules := list }}
{{- range $port := list "peer" "api" "metrics" }}
  {{- /* A rule with an empty "from" would admit everybody. */}}
  {{- with get $.Values.networkPolicy $port }}
    {{- $rules = append $rules (dict "from" . "ports" (list (dict "port" $port))) }}
  {{- end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ quote .Release.Name }}
  labels: {{- include "pq.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "pq.labels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress: {{ toJson $rules }}
{{- end }}
