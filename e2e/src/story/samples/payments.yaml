# One team: ada asks, one other person approves, and whoever holds the API key `reader` reads.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata:
  name: payments
  namespace: confman-demo
spec:
  clusterRef:
    name: demo
  path: /teams/payments
  displayName: Payments
  description: Settings of the payment services
  owner: payments@example.com
  roles:
    viewer: ["key:reader"]
    editor: ["user:ada"]
    publisher: ["user:ada", "user:bob"]
  workflow:
    requireApproval: true
    minApprovers: 1
  # What is published is also in this ConfigMap, for pods that read files.
  projections:
    - configMapName: payments-config
      format: json
