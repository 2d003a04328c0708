{{- if .Values.trial }}
{{- $account := printf "%s-trial" .Release.Name }}
apiVersion: v1
kind: Secret
metadata: { name: {{ .Release.Name }}-password }
data: { password: {{ b64enc "only for trials" }} }
---
# The pods fill this ConfigMap: see scripts/trial.mjs.
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ .Release.Name }}-genesis }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: {{ $account }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: {{ $account }} }
rules:
  - { apiGroups: [''], resources: [configmaps], resourceNames: [{{ .Release.Name }}-genesis], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: {{ $account }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }} }
subjects: [{ kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }} }]
{{- end }}
