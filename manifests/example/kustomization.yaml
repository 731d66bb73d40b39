# Two teams on the ConfmanCluster `demo` in `config`; docs/tutorial.md walks through it. Whoever applies this must be both
# a root admin of Confman and an admin of Kubernetes:
#   kubectl apply -k manifests/example --as ada --as-group system:masters
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - api-gateway.yaml
  - stripe.yaml
  - role-bindings.yaml
  - values.yaml
  - reader.yaml
