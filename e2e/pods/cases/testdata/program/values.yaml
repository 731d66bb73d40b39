program: nginx
tag: "1"
kind: Deployment
replicas: 3
# For a Deployment or DaemonSet; 0 leaves the default of Kubernetes.
maxUnavailable: 0
# Whether a Rollout takes its pod template from a Deployment.
workloadRef: false
# Whether the pods go to the nodes with scripted kubelets, one to each.
scripted: false
