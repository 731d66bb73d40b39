# More workloads for the main stage of checkout.yaml. The StatefulSet takes fewer workers than the others.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: checkout-queue
  namespace: confman-demo
  annotations:
    confman.io/rollout: checkout
spec:
  replicas: 2
  serviceName: checkout-queue
  minReadySeconds: 5
  selector:
    matchLabels: {app: checkout, track: queue}
  template:
    metadata:
      labels: {app: checkout, track: queue}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: app
          image: localhost/confman-reader:dev
          imagePullPolicy: IfNotPresent
          args: [work, --most=50]
          envFrom:
            - configMapRef: {name: checkout}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: checkout-agent
  namespace: confman-demo
  annotations:
    confman.io/rollout: checkout
spec:
  selector:
    matchLabels: {app: checkout, track: agent}
  template:
    metadata:
      labels: {app: checkout, track: agent}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: app
          image: localhost/confman-reader:dev
          imagePullPolicy: IfNotPresent
          args: [work]
          envFrom:
            - configMapRef: {name: checkout}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
