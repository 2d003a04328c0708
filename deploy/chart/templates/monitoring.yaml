{{- $labels := merge (include "pq.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "pq.labels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      # The alerts need this job, and an instance that stays the same when the pod gets another address.
      relabelings:
        - { action: replace, targetLabel: job, replacement: photon-quasar }
        - { action: replace, targetLabel: instance, sourceLabels: [namespace, pod], separator: / }
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ toJson $labels }}
spec: {{- .Files.Get "alerts.yaml" | replace "docs/operate.md" .Values.monitoring.guideUrl | nindent 2 }}
{{- end }}
