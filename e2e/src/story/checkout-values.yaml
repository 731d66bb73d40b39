# A value that looks fine to a reviewer, and at which the service does not start.
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata:
  name: checkout
  namespace: confman-demo
spec:
  namespaceRef:
    name: checkout
  reason: More workers for the sale
  undoWindow: 1h
  autoUndo: true
  values:
    WORKERS: 500
