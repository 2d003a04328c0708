{{/* The names of a trial network's validators, with spaces between them. */}}
{{- define "pq.trialNames" }}alice bob carol dave{{ end }}

{{/* The release's validators, as a JSON list. "id" begins the names of a validator's objects. */}}
{{- define "pq.validators" }}
{{- $validators := list }}
{{- if .Values.trial }}
  {{- if or .Values.name .Values.address .Values.signer.address .Values.signer.plugin .Values.serviceAccountName }}{{ fail "A trial network takes no name, address, signer.address, signer.plugin or serviceAccountName." }}{{ end }}
  {{- range splitList " " (include "pq.trialNames" .) }}
    {{- $validators = append $validators (dict "name" . "id" (printf "%s-%s" $.Release.Name .)) }}
  {{- end }}
{{- else }}
  {{- $validators = list (dict "name" (.Values.name | default .Release.Name) "id" .Release.Name) }}
{{- end }}
{{- range $validators }}
  {{- if gt (len .id) 52 }}{{ fail "The release's name is too long for the labels of its pods: choose a shorter one." }}{{ end }}
  {{- $_ := set . "address" ($.Values.address | default (printf "%s-peer.%s.svc:5001" .id $.Release.Namespace)) }}
{{- end }}
{{- toJson $validators }}
{{- end }}

{{/* The labels of all pods of the release. */}}
{{- define "pq.labels" -}}
app.kubernetes.io/name: photon-quasar
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels of one validator's pod. The argument is a list of the root and the validator. */}}
{{- define "pq.selector" -}}
{{ include "pq.labels" (first .) }}
app.kubernetes.io/component: {{ (last .).id | quote }}
{{- end }}

{{/* The ConfigMap with the genesis document. */}}
{{- define "pq.genesis" }}{{ ternary (printf "%s-genesis" .Release.Name) .Values.genesisConfigMap .Values.trial }}{{ end }}

{{/* The label of all validators of one network in the namespace, whatever their releases are. */}}
{{- define "pq.network" -}}
photon-quasar/network: {{ include "pq.genesis" . | trunc 63 | trimAll "-." | quote }}
{{- end }}

{{/* The operator's affinity, and a preference for a node without another validator of the network. */}}
{{- define "pq.affinity" }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "pq.network" . | fromYaml)) }}
{{- $apart := dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)) }}
{{- $affinity := deepCopy .Values.affinity }}
{{- if not (hasKey $affinity "podAntiAffinity") }}{{ $_ := set $affinity "podAntiAffinity" $apart }}{{ end }}
{{- toJson $affinity }}
{{- end }}

{{/* The settings that follow from the chart's values, and the operator's other settings. */}}
{{- define "pq.config" }}
{{- $v := .Values }}
{{- $fixed := dict "listen" (printf "%s:5001" $v.listenHost) "api" (printf "%s:8080" $v.listenHost) "metricsListen" (printf "%s:9464" $v.listenHost) }}
{{- $_ := merge $fixed (dict "passwordFile" "/secrets/password/password") }}
{{- if $v.policyVolume }}{{ $_ := set $fixed "policy" "/policy" }}{{ end }}
{{- with $v.address }}{{ $_ := set $fixed "advertise" . }}{{ end }}
{{- if $v.tls.secret }}{{ $_ := merge $fixed (dict "apiCert" "/secrets/tls/tls.crt" "apiKey" "/secrets/tls/tls.key") }}{{ end }}
{{- if not $v.tls.secret }}
  {{- if not (or $v.trial $v.plainHttp) }}{{ fail "Tokens would reach the API unencrypted: set tls.secret. If a proxy or a service mesh encrypts the way, set plainHttp=true." }}{{ end }}
{{- end }}
{{- $_ := set $fixed "plainHttp" (or $v.plainHttp (and $v.trial (not $v.tls.secret))) }}
{{- if $v.tls.clientCertificates }}
  {{- $_ := required "tls.clientCertificates needs tls.secret." $v.tls.secret }}
  {{- $_ := set $fixed "apiClientCa" "/secrets/tls/ca.crt" }}
{{- end }}
{{- $_ := merge $fixed (include "pq.signerSettings" . | fromYaml) }}
{{- range keys $v.settings }}
  {{- if hasKey $fixed . }}{{ fail (printf "The chart sets %s itself: remove settings.%s, and see values.yaml." . .) }}{{ end }}
{{- end }}
{{- $defaults := ternary (dict "models" (list "examples/loan.json") "retainBytes" "1G") dict $v.trial }}
{{- if or $v.policyVolume $v.settings.policy }}{{ $_ := unset $defaults "models" }}{{ end }}
{{- toYaml (merge $fixed $v.settings $defaults) }}
{{- end }}

{{/* The validator's settings for its signer. */}}
{{- define "pq.signerSettings" }}
{{- with .Values.signer }}
{{- if and .enabled .address }}{{ fail "Set signer.enabled or signer.address, not both." }}{{ end }}
{{- if and (not .enabled) (or .secret .key .module .plugin .env .volumeMounts) }}{{ fail "signer.secret, key, module, plugin, env and volumeMounts need signer.enabled." }}{{ end }}
{{- if and .plugin (or .key .module) }}{{ fail "Set signer.plugin or signer.key, not both." }}{{ end }}
{{- if and .unusedKey (not (or .plugin .key)) }}{{ fail "signer.unusedKey needs signer.key or signer.plugin." }}{{ end }}
{{- if and .enabled (not .plugin) }}{{ $_ := required "signer.enabled needs signer.secret." .secret }}{{ end }}
{{- if .enabled }}
signer: unix:/socket/signer.sock
{{- else if .address }}
signer: {{ .address | quote }}
signerTls: /secrets/signer-tls
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers have. */}}
{{- define "pq.container" -}}
{{- with .Values.imagePullPolicy -}}
imagePullPolicy: {{ . }}
{{ end -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* The Secrets of the validator, by their folders in /secrets. */}}
{{- define "pq.secrets" }}
{{- $v := .Values }}
{{- if and $v.trial (not $v.passwordSecret) }}
password: {{ .Release.Name }}-password
{{- else }}
password: {{ required "Set passwordSecret to the name of a Secret with the key password." $v.passwordSecret | quote }}
{{- end }}
{{- with $v.clientsSecret }}
clients: {{ quote . }}
{{- end }}
{{- with $v.tls.secret }}
tls: {{ quote . }}
{{- end }}
{{- if $v.signer.address }}
signer-tls: {{ required "signer.address needs signer.tlsSecret." $v.signer.tlsSecret | quote }}
{{- end }}
{{- end }}

{{/* The mounts that the containers "prepare" and "validator" share. */}}
{{- define "pq.mounts" -}}
- { name: home, mountPath: /homes }
- { name: tmp, mountPath: /tmp }
- { name: chart, mountPath: /chart, readOnly: true }
- { name: genesis, mountPath: /genesis, readOnly: true }
{{- range $folder, $_ := include "pq.secrets" . | fromYaml }}
- { name: {{ $folder }}, mountPath: /secrets/{{ $folder }}, readOnly: true }
{{- end }}
{{- if .Values.signer.enabled }}
- { name: socket, mountPath: /socket }
{{- end }}
{{- end }}
