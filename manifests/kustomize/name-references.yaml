# Each entry is a kind that Kustomize may rename, with the fields that refer to it.
nameReference:
  - kind: ConfmanCluster
    group: confman.io
    fieldSpecs:
      - {group: confman.io, kind: ConfigNamespace, path: spec/clusterRef/name}
  - kind: ConfigNamespace
    group: confman.io
    fieldSpecs:
      - {group: confman.io, kind: ConfigSet, path: spec/namespaceRef/name}
      - {group: confman.io, kind: PublishRequest, path: spec/namespaceRef/name}
      - {kind: ConfigMap, path: metadata/annotations/confman.io\/adopt}
      - {path: metadata/annotations/confman.io\/rollout}
  - kind: ConfigMap
    version: v1
    fieldSpecs:
      - {group: confman.io, kind: ConfigNamespace, path: spec/schema/configMapRef/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/projections/configMapName}
  - kind: Secret
    version: v1
    fieldSpecs:
      - {group: confman.io, kind: ConfigNamespace, path: spec/webhooks/secretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/auth/apiKeysSecretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/backup/destination/credentialsSecretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/encryptionKeySecretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/identity/forges/secretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/imagePullSecrets/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/network/egressProxy/credentialsSecretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/observability/tracing/headersSecretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/prometheus/secretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/restoreFrom/source/credentialsSecretRef/name}
      - {group: confman.io, kind: ConfmanCluster, path: spec/tls/secretRef/name}
  - kind: Issuer
    group: cert-manager.io
    fieldSpecs:
      - {group: confman.io, kind: ConfmanCluster, path: spec/tls/issuerRef/name}
  - kind: ClusterIssuer
    group: cert-manager.io
    fieldSpecs:
      - {group: confman.io, kind: ConfmanCluster, path: spec/tls/issuerRef/name}
  - kind: Deployment
    group: apps
    fieldSpecs:
      - {group: confman.io, kind: ConfigNamespace, path: spec/projections/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/watch/workloads/name}
  - kind: StatefulSet
    group: apps
    fieldSpecs:
      - {group: confman.io, kind: ConfigNamespace, path: spec/projections/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/watch/workloads/name}
  - kind: DaemonSet
    group: apps
    fieldSpecs:
      - {group: confman.io, kind: ConfigNamespace, path: spec/projections/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/watch/workloads/name}
  - kind: Rollout
    group: argoproj.io
    fieldSpecs:
      - {group: confman.io, kind: ConfigNamespace, path: spec/projections/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/rollout/stages/workloads/name}
      - {group: confman.io, kind: ConfigNamespace, path: spec/watch/workloads/name}
