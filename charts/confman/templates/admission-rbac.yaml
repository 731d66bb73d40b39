# What admission may do: read stored stamps and what they refer to, ask RBAC, write its own CA, and keep its own two Secrets.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: confman-admission
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-admission
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces, configsets, publishrequests]
    verbs: [get]
  # The next stamp key is vouched for to each cluster by name, and a new pod is matched with the rollouts beside it.
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [list]
  # It signs stored logins, and deletes them afterwards.
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [get, list, delete]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-admission]
    verbs: [patch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-workloads]
    verbs: [get, patch]
  # It signs nothing while these are not as installed.
  {{- include "confman.readGuards" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: confman-admission
  labels:
    {{- include "confman.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-admission
subjects:
  - kind: ServiceAccount
    name: confman-admission
    namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: confman-admission
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets, configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [confman-stamp-keys, confman-admission-tls]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman-stamp-keys]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman-canary-claims]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-admission
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: confman-admission
subjects:
  - kind: ServiceAccount
    name: confman-admission
    namespace: {{ .Release.Namespace }}
