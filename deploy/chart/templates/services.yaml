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
  # A validator becomes ready only after its peers have reached it. Without a quorum, its API still has the old decisions.
  publishNotReadyAddresses: true
  {{- if ne $service.type "ClusterIP" }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy | default "Local" }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  {{- if ne $service.type "LoadBalancer" }}{{ fail (printf "%sService.loadBalancerSourceRanges needs the type LoadBalancer." $name) }}{{ end }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "pq.selector" (list $ $validator) | nindent 4 }}
  ports: [{ name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }} }]
{{- end }}
{{- end }}
