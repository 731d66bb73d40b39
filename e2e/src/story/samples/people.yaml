# What people may do at the API server: ask for changes, and review those of others. Whether a review counts is decided by the
# roles of each config namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: requesters
  namespace: confman-demo
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-edit
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: ada}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: bob}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: cleo}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: dan}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: platform}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: reviewers
  namespace: confman-demo
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-reviewer
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: ada}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: bob}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: cleo}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: dan}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: platform}
---
# With this the plugin finds a node to ask for values and history.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: readers
  namespace: confman-demo
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-reach-nodes
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: ada}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: bob}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: cleo}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: dan}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: platform}
---
# Changes what holds at a config namespace, and agrees when somebody else loosens it.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: governors
  namespace: confman-demo
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-governor
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: platform}
