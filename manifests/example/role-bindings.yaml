# Kubernetes RBAC decides who can read and write the objects, and each ConfigNamespace's roles decide what takes effect.
# The Helm chart has bound the root admins. A pod that reads over HTTP needs no binding.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: example-viewers, namespace: config}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-view}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: all-engineers}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: example-editors, namespace: config}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-edit}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: cleo}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: dan}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: payments-devs}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: payments-oncall}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: payments-leads}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: example-reviewers, namespace: config}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-reviewer}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: cleo}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: dan}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: payments-oncall}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: payments-leads}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: example-governors, namespace: config}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-governor}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: payments-leads}
