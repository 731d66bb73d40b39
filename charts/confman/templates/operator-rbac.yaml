# What the operator may do everywhere: read our kinds, write their status and publish a CA. It reads no Secret outside of the Kubernetes
# namespaces that bind confman-cluster-host to it, above all not the one with the stamp keys.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: confman-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-operator
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces, configsets, publishrequests]
    verbs: [get, list, watch]
  # Those for the edits of ConfigSets, and decided ones once their time is over.
  - apiGroups: [confman.io]
    resources: [publishrequests]
    verbs: [create, delete]
  # To renew an edit when the keys that it prunes change. The policy confman-config-set allows nothing else.
  - apiGroups: [confman.io]
    resources: [configsets]
    verbs: [patch]
  - apiGroups: [confman.io]
    resources: [confmanclusters/status, confignamespaces/status, configsets/status, publishrequests/status]
    verbs: [get, patch]
  - apiGroups: [confman.io]
    resources: [confmanclusters/finalizers, configsets/finalizers]
    verbs: [update]
  # The policies let whoever holds this write the status fields that no person writes.
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [manage]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch]
  # The copy of a cluster's CA beside each ConfigNamespace. Changing its owners needs delete on some platforms.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman.io-server-ca]
    verbs: [get, create, update, patch, delete]
  # Whether a node that does not answer can come back.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # Where pods may still mount the copy of a ConfigMap that is projected no longer.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  # Whether pod admission is on.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-workloads]
    verbs: [get]
  # It watches what guards our kinds, and relays nothing while that is not as installed.
  {{- include "confman.readGuards" . | nindent 2 }}
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The public keys of ServiceAccount tokens, for nodes that pods log in to with theirs.
  - nonResourceURLs: [/.well-known/openid-configuration, /openid/v1/jwks]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: confman-operator
  labels:
    {{- include "confman.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-operator
subjects:
  - kind: ServiceAccount
    name: confman-operator
    namespace: {{ .Release.Namespace }}
---
# What the operator needs where a ConfmanCluster lives. Bind it there, and only there:
#   kubectl -n NAMESPACE create rolebinding confman-cluster-host --clusterrole=confman-cluster-host \
#     --serviceaccount={{ .Release.Namespace }}:confman-operator
# Never in {{ .Release.Namespace }}: it would open the Secret with the stamp keys to the operator.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-cluster-host
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [services, serviceaccounts]
    verbs: [get, create, patch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch, delete]
  # Projections of published values, the CA that clients verify nodes with, and the issuer of ServiceAccount tokens.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, update, patch, delete]
  {{- include "confman.listWorkloads" . | nindent 2 }}
  # What a cluster with spec.tls.mode certManager asks for.
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, create, patch]
  # Deleted without its pods, and made again around them, where volumes are to grow.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, create, patch]
  # Pods are replaced when settings change; volumes grow, and those of removed members are made anew.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, patch, delete]
  # A new cluster's default requests give way to these.
  - apiGroups: [""]
    resources: [limitranges]
    verbs: [list]
  {{- /* `helm upgrade --reuse-values` leaves a new value unset. */}}
  {{- if ne (toString .Values.grantPortForward) "false" }}
  # Lets the holders of Confman roles reach the nodes and log in. RBAC lets the operator grant only what it holds itself.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [get, create, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  {{- include "confman.loginRules" . | nindent 2 }}
  {{- end }}
---
# What the operator needs in a Kubernetes namespace that paths are delegated to, each only where it is used: to write
# projections there, and to read the Secrets of webhooks. Whoever governs that Kubernetes namespace binds them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-projector
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, update, patch, delete]
  {{- include "confman.listWorkloads" . | nindent 2 }}
---
# What a team binds to the operator where rollouts restart or watch its workloads. The policy confman-rollout limits the writes.
#   kubectl -n NAMESPACE create rolebinding confman-rollout --clusterrole=confman-rollout \
#     --serviceaccount={{ .Release.Namespace }}:confman-operator
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-rollout
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, patch]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get]
  # Whether this Kubernetes namespace has opted in to pod admission.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # A StatefulSet never replaces a pod that does not become ready, so an undo has to delete it.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  # Events name the cause when pods do not start or are restarted, such as a quota or a liveness probe.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
# What a team binds to the operator where a rollout stage has `restart`. An Eviction carries only the pod's name, so no policy can
# limit this to the workloads that have opted in. Disruption budgets apply.
#   kubectl -n NAMESPACE create rolebinding confman-evict --clusterrole=confman-evict \
#     --serviceaccount={{ .Release.Namespace }}:confman-operator
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-evict
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
# What a team binds to the operator where its webhooks have their Secrets. Only those labelled confman.io/use=webhook are used; a
# team that wants it narrower binds a Role of its own with resourceNames:
#   kubectl -n NAMESPACE create rolebinding confman-secret-reader --clusterrole=confman-secret-reader \
#     --serviceaccount={{ .Release.Namespace }}:confman-operator
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-secret-reader
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: confman-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [confman-operator]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman-stamp-keys]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: confman-operator
subjects:
  - kind: ServiceAccount
    name: confman-operator
    namespace: {{ .Release.Namespace }}
