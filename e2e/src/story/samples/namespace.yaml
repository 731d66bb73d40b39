# Where the samples live.
apiVersion: v1
kind: Namespace
metadata:
  name: confman-demo
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# The operator may make Services, Secrets and a StatefulSet here, and in no other place.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-operator
  namespace: confman-demo
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-cluster-host
subjects:
  - kind: ServiceAccount
    name: confman-operator
    namespace: confman-system
