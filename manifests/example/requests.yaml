# The first values. Whoever applies a request is its requester, and someone else must approve it.
apiVersion: confman.io/v1alpha1
kind: PublishRequest
metadata: {name: default-timeout, namespace: config}
spec:
  namespaceRef: {name: environments}
  reason: One timeout for every environment
  key: timeout-ms
  value: 5000
---
apiVersion: confman.io/v1alpha1
kind: PublishRequest
metadata: {name: staging-limit-100, namespace: config}
spec:
  namespaceRef: {name: gateway-staging}
  reason: Enough for tests
  key: rate-limit
  value: 100
---
apiVersion: confman.io/v1alpha1
kind: PublishRequest
metadata: {name: prod-limit-1000, namespace: config}
spec:
  namespaceRef: {name: gateway-prod}
  reason: Launch
  key: rate-limit
  value: 1000
---
apiVersion: confman.io/v1alpha1
kind: PublishRequest
metadata: {name: stripe-setup, namespace: config}
spec:
  namespaceRef: {name: stripe}
  reason: Connect to Stripe
  changes:
    - {key: api-version, value: "2024-01-01"}
    # A manifest must not hold a secret, so this is a reference, which the application resolves.
    - {key: webhook-secret, secretRef: "vault://payments/stripe#webhook-secret"}
