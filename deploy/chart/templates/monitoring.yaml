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
{{- $guide := .Values.monitoring.guideUrl }}
{{- $folder := regexReplaceAll "[^/]*$" $guide "" }}
{{- $rules := .Files.Get "alerts.yaml" | replace "runbook_url: docs/" (print "runbook_url: " $folder) }}
spec: {{- $rules | replace (print "runbook_url: " $folder "operate.md") (print "runbook_url: " $guide) | nindent 2 }}
{{- end }}
