{{- range $validator := include "pq.validators" . | fromJsonArray }}
{{- range $name, $port := dict "peer" 5001 "api" 8080 }}
{{- $service := get $.Values (printf "%sService" $name) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $validator.id }}-{{ $name }}
  labels: {{- include "pq.labels" $ | nindent 4 }}
  annotations: {{ toJson $service.annotations }}
spec:
  type: {{ $service.type }}
  {{- if eq $name "peer" }}
  # A validator becomes ready only after its peers have reached it.
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{- include "pq.selector" (list $ $validator) | nindent 4 }}
  ports: [{ name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }} }]
{{- end }}
{{- end }}
