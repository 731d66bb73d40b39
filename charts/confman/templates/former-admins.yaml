{{- $cluster := include "confman.cluster" . | fromJson }}
{{- if $cluster.create }}
{{- $name := printf "%s-former-admins" $cluster.name }}
{{- $former := list }}
{{- if .Release.IsUpgrade }}
{{- range list (printf "%s-admins-governor" $cluster.name) $name }}
{{- range (lookup "rbac.authorization.k8s.io/v1" "RoleBinding" $cluster.namespace .).subjects }}
{{- if not (or (has .name $cluster.users) (has (include "confman.subject" .name) ($cluster.spec.rootAdmins | default list))) }}
{{- $former = append $former .name }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- with uniq $former }}
# Replacing a root admin may need that admin's approval. The operator deletes this binding once the edit is in force. As a hook,
# it is no part of the release, so no tool restores it.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ quote $cluster.namespace }}
  labels:
    {{- include "confman.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  {{- range . }}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: {{ quote . }}}
  {{- end }}
{{- end }}
---
# The Role belongs to the release, so a binding that outlasts the release grants nothing.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ quote $cluster.namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    resourceNames: [{{ quote $cluster.name }}]
    verbs: [govern]
  - apiGroups: [confman.io]
    resources: [confmanclusters/status]
    resourceNames: [{{ quote $cluster.name }}]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $cluster.name }}-unbind-admins
  namespace: {{ quote $cluster.namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    resourceNames: [{{ $name }}]
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $cluster.name }}-unbind-admins
  namespace: {{ quote $cluster.namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $cluster.name }}-unbind-admins
subjects:
  - kind: ServiceAccount
    name: confman-operator
    namespace: {{ .Release.Namespace }}
{{- end }}
