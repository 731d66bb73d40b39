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
  # The CA of the nodes, which it asks whether a deploy is allowed.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman.io-server-ca]
    verbs: [get]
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
# What a team binds to admission where a projection has acceptDeploys, to give new pods a copy of the deployed ConfigMap.
#   kubectl -n NAMESPACE create rolebinding confman-deploys --clusterrole=confman-deploys \
#     --serviceaccount={{ .Release.Namespace }}:confman-admission
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-deploys
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, create, update]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, list]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get, list]
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  # Which revision takes an image back, when `kubectl rollout undo` undoes only a restart by the operator.
  - apiGroups: [apps]
    resources: [replicasets, controllerrevisions]
    verbs: [list]
  # Whether this Kubernetes namespace has opted in to pod admission.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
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
    resourceNames: [confman-canary-claims, confman-refused-deploys]
    verbs: [get, update]
  # It holds a deploy back only while the operator runs.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [confman-operator]
    verbs: [get]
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
