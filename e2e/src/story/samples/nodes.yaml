# A cluster of three nodes. Readers show an API key: `confman-node keys generate` makes one, the Secret holds its digest.
apiVersion: confman.io/v1alpha1
kind: ConfmanCluster
metadata:
  name: demo
  namespace: confman-demo
spec:
  replicas: 3
  image: localhost/confman-node:dev
  # Admins of /, for the demo: the administrators of a local cluster and of kind, and platform, who agrees when they ask for looser rules.
  # Name two people or more instead: kubernetes-admin is a machine and never approves, and without a second person no admin can ever be
  # added. A name with a slash, as on EKS, needs its realm: user:kubernetes/arn:aws:iam::1:user/ada
  rootAdmins:
    - user:admin
    - user:kubernetes-admin
    - user:platform
  identity:
    # `admin` is usually a shared login, so it counts as a person only by this rule.
    humans: {include: ["user:*", "user:admin"]}
  storage:
    size: 1Gi
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
    limits:
      memory: 1Gi
  auth:
    apiKeysSecretRef:
      name: demo-api-keys
