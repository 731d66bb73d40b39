# Argo CD syncs staging, and production once staging is Healthy. Needs health-waves.yaml and progressive syncs; read the limit in
# docs/guides/gitops.md. Fit repoURL, the names of the clusters, which are also those of the folders, and the Kubernetes namespace.
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata:
  name: config
  namespace: argocd
spec:
  goTemplate: true
  goTemplateOptions: [missingkey=error]
  generators:
    - list:
        elements:
          - {cluster: staging, wave: first}
          - {cluster: production, wave: second}
  strategy:
    type: RollingSync
    rollingSync:
      steps:
        - matchExpressions: [{key: wave, operator: In, values: [first]}]
        - matchExpressions: [{key: wave, operator: In, values: [second]}]
  template:
    metadata:
      name: "config-{{.cluster}}"
      labels:
        wave: "{{.wave}}"
    spec:
      project: default
      source:
        repoURL: https://git.example/platform/config.git
        targetRevision: main
        path: "{{.cluster}}"
      destination:
        name: "{{.cluster}}"
        namespace: config
      syncPolicy:
        # RollingSync turns automated sync off, but takes `prune` from here. Without it, a removed or renamed ConfigSet stops the waves.
        # Without `strategy`, or with progressive syncs off, this syncs every cluster at once.
        automated:
          prune: true
        syncOptions:
          - ServerSideApply=true
          - ApplyOutOfSyncOnly=true
