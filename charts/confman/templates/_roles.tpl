{{/* RBAC rules for logging in to the nodes as oneself. A login grants no Confman role. */}}
{{- define "confman.loginRules" -}}
- apiGroups: [confman.io]
  resources: [confmanlogins]
  verbs: [create]
- apiGroups: [confman.io]
  resources: [confmanlogins/status]
  verbs: [patch]
{{- end }}

{{/*
Lets `kubectl describe` and `kubectl events` show Events. Only in the core API group: the built-in admin does not hold
events.k8s.io in every Kubernetes version, and could then not bind confman-view.
*/}}
{{- define "confman.eventRules" -}}
- apiGroups: [""]
  resources: [events]
  verbs: [get, list, watch]
{{- end }}

{{- define "confman.listWorkloads" -}}
# A ConfigMap that a workload uses is not deleted with its projection.
- apiGroups: [apps]
  resources: [deployments, statefulsets, daemonsets]
  verbs: [list]
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [list]
- apiGroups: [batch]
  resources: [jobs, cronjobs]
  verbs: [list]
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
{{- end }}
