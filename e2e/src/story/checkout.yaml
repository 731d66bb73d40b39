# A service that reads WORKERS from its environment. Each change goes to its canary first.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-rollout
  namespace: confman-demo
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-rollout}
subjects:
  - {kind: ServiceAccount, name: confman-operator, namespace: confman-system}
---
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata:
  name: checkout
  namespace: confman-demo
spec:
  clusterRef:
    name: demo
  path: /teams/checkout
  roles:
    editor: ["user:ada"]
    publisher: ["user:bob"]
  projections:
    - configMapName: checkout
      format: keys
      rollout:
        bake: 5s
        stages:
          - name: canary
            soak: 20s
            workloads: [{kind: Deployment, name: checkout-canary}]
          - name: main
            soak: 15s
            workloads: [{kind: Deployment, name: checkout}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: checkout-canary
  namespace: confman-demo
  annotations:
    confman.io/rollout: checkout
spec:
  replicas: 1
  selector:
    matchLabels: {app: checkout, track: canary}
  template:
    metadata:
      labels: {app: checkout, track: canary}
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
            - configMapRef: {name: checkout-canary}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: checkout
  namespace: confman-demo
  annotations:
    confman.io/rollout: checkout
spec:
  replicas: 1
  selector:
    matchLabels: {app: checkout, track: main}
  template:
    metadata:
      labels: {app: checkout, track: main}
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
