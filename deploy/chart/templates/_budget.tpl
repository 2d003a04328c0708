{{/* The ids of the network's validators that the namespace has already, as a JSON list. */}}
{{- define "pq.present" }}
{{- $network := include "pq.network" . | fromYaml }}
{{- $present := list }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- if deepEqual (pick .spec.template.metadata.labels (keys $network | first)) $network }}{{ $present = append $present .metadata.name }}{{ end }}
{{- end }}
{{- toJson $present }}
{{- end }}

{{/* The number of the network's validators in the namespace, with those of this release. */}}
{{- define "pq.networkSize" }}
{{- $all := include "pq.present" . | fromJsonArray }}
{{- range include "pq.validators" . | fromJsonArray }}{{ $all = append $all .id }}{{ end }}
{{- $all | uniq | len }}
{{- end }}

{{/* The number of validators that this release's disruption budget is made for. Empty if it is not known. */}}
{{- define "pq.budgetSize" }}
{{- with .Values.disruptionBudget }}
  {{- if not (kindIs "bool" .) }}{{ int . }}{{ else if $.Values.trial }}{{ include "pq.networkSize" $ }}{{ end }}
{{- end }}
{{- end }}

{{/* The ConfigMap that names the release with the network's budget, and its number. */}}
{{- define "pq.budgetMap" }}{{ include "pq.genesis" . | trunc 63 | trimAll "-." }}-disruption-budget{{ end }}

{{/*
Refuses a second budget, and more validators than the budget is made for: a drain could evict several of them.
An upgrade that adds neither, and has no number to check, reads only the release's own objects. It needs no further rights.
*/}}
{{- define "pq.checkBudget" }}
{{- $network := include "pq.network" . | fromYaml }}
{{- $id := (include "pq.validators" . | fromJsonArray | first).id }}
{{- $labels := lookup "apps/v1" "StatefulSet" .Release.Namespace $id | dig "spec" "template" "metadata" "labels" dict }}
{{- $joins := not (deepEqual (pick $labels (keys $network | first)) $network) }}
{{- $owner := .Release.Name }}
{{- $size := include "pq.budgetSize" . | int }}
{{- if .Values.disruptionBudget }}
  {{- if or $size $joins (not (lookup "policy/v1" "PodDisruptionBudget" .Release.Namespace .Release.Name)) }}
    {{- range (lookup "policy/v1" "PodDisruptionBudget" .Release.Namespace "").items }}
      {{- if and (deepEqual (dig "spec" "selector" "matchLabels" dict .) $network) (ne .metadata.name $.Release.Name) }}
        {{- fail (printf "This network has the disruption budget %s already. Keep only one: a pod with two budgets cannot be evicted." .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- else if $joins }}
  {{- with (lookup "v1" "ConfigMap" .Release.Namespace (include "pq.budgetMap" .)).data }}
    {{- if ne .release $.Release.Name }}{{ $owner = .release }}{{ $size = int .validators }}{{ end }}
  {{- end }}
{{- end }}
{{- if $size }}
  {{- $needed := include "pq.networkSize" . | int }}
  {{- if gt $needed $size }}
    {{- fail (printf "The disruption budget is made for %d of this network's %d validators. First set disruptionBudget=%d in the release %s." $size $needed $needed $owner) }}
  {{- end }}
{{- end }}
{{- end }}
