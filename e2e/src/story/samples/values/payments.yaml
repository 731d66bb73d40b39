# The values of one team. Each edit becomes one request, and its keys go live together once somebody else approves it.
# Whoever applies it is the requester.
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata:
  name: payments
  namespace: confman-demo
spec:
  namespaceRef:
    name: payments
  reason: Connect to the payment provider
  values:
    provider-url: https://pay.example.com
    provider-timeout: 30s
    provider-retries: 3
