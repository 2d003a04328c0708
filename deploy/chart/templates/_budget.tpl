{{/* The number of validators that this release's disruption budget is made for. Empty if it is not known. */}}
{{- define "pq.budgetSize" }}
{{- with .Values.disruptionBudget }}
  {{- if not (kindIs "bool" .) }}{{ int . }}{{ else if $.Values.trial }}{{ include "pq.validators" $ | fromJsonArray | len }}{{ end }}
{{- end }}
{{- end }}

{{/* The ConfigMap that names the release with the network's budget, and its number. */}}
{{- define "pq.budgetMap" }}{{ include "pq.genesis" . | trunc 63 | trimAll "-." }}-disruption-budget{{ end }}

{{/* Refuses a second budget, and more validators than the budget is made for: a drain could evict several of them. */}}
{{- define "pq.checkBudget" }}
{{- $own := include "pq.budgetSize" . | int }}
{{- $stored := (lookup "v1" "ConfigMap" .Release.Namespace (include "pq.budgetMap" .)).data | default dict }}
{{- $other := ternary "" $stored.release (eq ($stored.release | default "") .Release.Name) }}
{{- if and $other .Values.disruptionBudget }}
  {{- fail (printf "The release %s has this network's disruptionBudget. Set it only there: a pod with two budgets cannot be evicted." $other) }}
{{- end }}
{{- if or $own $other }}
  {{- $network := include "pq.network" . | fromYaml }}
  {{- $label := keys $network | first }}
  {{- $present := list }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- if eq (get .spec.template.metadata.labels $label) (get $network $label) }}{{ $present = append $present .metadata.name }}{{ end }}
  {{- end }}
  {{- $all := $present }}
  {{- range include "pq.validators" . | fromJsonArray }}{{ $all = append $all .id | uniq }}{{ end }}
  {{- $size := $own | default $stored.validators | int }}
  {{- if and (gt (len $all) $size) (or $own (gt (len $all) (len $present))) }}
    {{- fail (printf "The disruption budget is made for %d of this network's %d validators. First set disruptionBudget=%d in the release %s." $size (len $all) (len $all) ($other | default .Release.Name)) }}
  {{- end }}
{{- end }}
{{- end }}
