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
The upgrade of a release without a budget looks nothing up, so it needs no further rights.
*/}}
{{- define "pq.checkBudget" }}
{{- if or .Release.IsInstall .Values.disruptionBudget }}
  {{- $owner := .Release.Name }}
  {{- $size := include "pq.budgetSize" . | int }}
  {{- if $size }}
    {{- range (lookup "policy/v1" "PodDisruptionBudget" .Release.Namespace "").items }}
      {{- $isOurs := deepEqual (dig "spec" "selector" "matchLabels" dict .) (include "pq.network" $ | fromYaml) }}
      {{- if and $isOurs (ne .metadata.name $.Release.Name) }}{{ $owner = .metadata.name }}{{ end }}
    {{- end }}
  {{- else }}
    {{- with (lookup "v1" "ConfigMap" .Release.Namespace (include "pq.budgetMap" .)).data }}
      {{- if ne .release $.Release.Name }}{{ $owner = .release }}{{ $size = int .validators }}{{ end }}
    {{- end }}
  {{- end }}
  {{- if and .Values.disruptionBudget (ne $owner .Release.Name) }}
    {{- fail (printf "The release %s has this network's disruptionBudget. Set it only there: a pod with two budgets cannot be evicted." $owner) }}
  {{- end }}
  {{- if $size }}
    {{- $needed := include "pq.networkSize" . | int }}
    {{- if gt $needed $size }}
      {{- fail (printf "The disruption budget is made for %d of this network's %d validators. First set disruptionBudget=%d in the release %s." $size $needed $needed $owner) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
