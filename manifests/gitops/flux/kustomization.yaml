# A folder of ConfigNamespaces and ConfigSets in Git, applied by Flux. Fit url, path and the Kubernetes namespace.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: config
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
  name: config
  namespace: flux-system
spec:
  interval: 10m
  retryInterval: 1m
  # Health checks wait for rollouts: by default a soak of 2m per stage and a bake of 10m, plus the restarts. Run kustomize-controller
  # with --feature-gates=CancelHealthCheckOnNewRevision=true, or a new commit waits for them too.
  timeout: 30m
  sourceRef:
    kind: GitRepository
    name: config
  path: ./production
  targetNamespace: config
  # Who asks. In the Kubernetes namespace of the Kustomization, with the rights that docs/guides/gitops.md names and no others.
  serviceAccountName: config
  # Taking an object out of Git never takes a published value back. It withdraws a request that is still open.
  prune: true
  wait: true
  # Flux knows done, failed and not yet. A request that waits for people is done: Flux has brought it to them.
  # One whose pull requests are being checked is not, since it may be published in a moment.
  healthCheckExprs:
    - apiVersion: confman.io/v1alpha1
      kind: PublishRequest
      # Flux evaluates inProgress first, so it must not hide a stalled object.
      inProgress: &rollingOut >-
        status.?conditions.orValue([]).exists(c, c.type == 'Delivered' && c.reason in ['Queued', 'RollingOut', 'Soaking', 'Baking']
        || c.type == 'PullRequestVerified' && c.reason == 'Checking')
        && !status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True')
      failed: &failed >-
        status.?conditions.orValue([]).exists(c, c.type == 'Stalled' && c.status == 'True'
        || c.type == 'Delivered' && c.reason in ['RolloutFailed', 'RolloutBlocked'])
      current: &submitted >-
        status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True'
        || c.type == 'Approved')
    - apiVersion: confman.io/v1alpha1
      kind: ConfigSet
      inProgress: *rollingOut
      failed: *failed
      current: *submitted
    - apiVersion: confman.io/v1alpha1
      kind: ConfigNamespace
      inProgress: *rollingOut
      failed: *failed
      current: >-
        status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True'
        || c.type == 'GovernancePending' && c.status == 'True')
    - apiVersion: confman.io/v1alpha1
      kind: ConfmanCluster
      failed: *failed
      current: status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
