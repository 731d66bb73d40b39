# One Flux takes each commit to staging, and to production only once it has succeeded there. See docs/guides/gitops.md.
# Fit url, the paths, the Secrets and the Kubernetes namespace.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: waves
  namespace: flux-system
spec:
  interval: 1m
  url: https://git.example/platform/config.git
  ref:
    branch: main
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: config-staging
  namespace: flux-system
spec:
  interval: 10m
  retryInterval: 1m
  # After this, Flux reports a failure, and looks again until approval and rollouts are over.
  timeout: 30m
  sourceRef: {kind: GitRepository, name: waves}
  path: ./staging
  kubeConfig:
    secretRef: {name: staging-kubeconfig}
  targetNamespace: config
  # The ServiceAccount flux-system/config of the target cluster.
  serviceAccountName: config
  prune: true
  wait: true
  healthCheckExprs:
    - apiVersion: confman.io/v1alpha1
      kind: ConfigSet
      current: status.?conditions.orValue([]).exists(c, c.type == 'Succeeded' && c.status == 'True')
      failed: status.?conditions.orValue([]).exists(c, c.type == 'Succeeded' && c.status == 'False')
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: config-production
  namespace: flux-system
spec:
  dependsOn: [{name: config-staging}]
  interval: 10m
  retryInterval: 1m
  timeout: 30m
  # Must be the same object as in staging. Otherwise staging's success with any earlier commit lets this one through.
  sourceRef: {kind: GitRepository, name: waves}
  path: ./production
  kubeConfig:
    secretRef: {name: production-kubeconfig}
  targetNamespace: config
  serviceAccountName: config
  prune: true
  wait: true
  healthCheckExprs:
    - apiVersion: confman.io/v1alpha1
      kind: ConfigSet
      current: status.?conditions.orValue([]).exists(c, c.type == 'Succeeded' && c.status == 'True')
      failed: status.?conditions.orValue([]).exists(c, c.type == 'Succeeded' && c.status == 'False')
