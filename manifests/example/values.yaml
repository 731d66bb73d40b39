# The values. Each edit becomes a publish request in the name of whoever applies it, and someone else must approve that.
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: defaults, namespace: config}
spec:
  namespaceRef: {name: environments}
  values:
    timeout-ms: 5000
---
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: staging, namespace: config}
spec:
  namespaceRef: {name: gateway-staging}
  values:
    rate-limit: 100
---
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: prod, namespace: config}
spec:
  namespaceRef: {name: gateway-prod}
  values:
    rate-limit: 1000
---
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: stripe, namespace: config}
spec:
  namespaceRef: {name: stripe}
  values:
    api-version: "2024-01-01"
  # A manifest must not hold a secret, so this is a reference, which the application resolves.
  secretRefs:
    webhook-secret: vault://payments/stripe#webhook-secret
