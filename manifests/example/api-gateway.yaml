# Defaults, which every environment inherits. It grants no role, so only the root admins change them.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: environments, namespace: config}
spec:
  clusterRef: {name: demo}
  path: /environments
---
# In staging, Cleo and Dan approve each other's changes.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: gateway-staging, namespace: config}
spec:
  clusterRef: {name: demo}
  path: /environments/staging/api-gateway
  roles:
    publisher: ["user:cleo", "user:dan"]
---
# In production, Cleo submits, Dan approves, and the pod of reader.yaml reads.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: gateway-prod, namespace: config}
spec:
  clusterRef: {name: demo}
  path: /environments/prod/us-east/api-gateway
  roles:
    publisher: ["user:dan"]
    editor: ["user:cleo"]
    viewer: ["serviceaccount:gateway/api-gateway"]
