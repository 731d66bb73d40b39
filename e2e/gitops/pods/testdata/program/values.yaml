program: nginx
tag: "1"
kind: Deployment
replicas: 3
# Whether a Rollout takes its pod template from a Deployment.
workloadRef: false
# Whether the pods go to the nodes with scripted kubelets, one to each.
scripted: false
