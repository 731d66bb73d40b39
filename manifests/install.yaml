# Everything that comes once for each Kubernetes, rendered from charts by `make generate`:
#   kubectl apply --server-side -f manifests/install.yaml
---
# Where operator and admission run. Only restricted pods may.
apiVersion: v1
kind: Namespace
metadata:
  name: confman-system
  labels:
    app.kubernetes.io/part-of: confman
    pod-security.kubernetes.io/enforce: restricted
---
# Source: confman-crds/templates/confignamespace.yaml
# Made from the types in crds/src by `make generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: confignamespaces.confman.io
spec:
  group: confman.io
  names:
    categories:
    - confman
    kind: ConfigNamespace
    plural: confignamespaces
    shortNames:
    - cns
    singular: confignamespace
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.path
      name: Path
      type: string
    - jsonPath: .status.summary.ready
      name: Ready
      type: string
    - jsonPath: .status.summary.reason
      name: Reason
      type: string
    - jsonPath: .spec.workflow.minApprovers
      name: Approvers
      type: integer
    - jsonPath: .status.keys
      name: Keys
      type: integer
    - jsonPath: .status.pendingRequests
      name: Pending
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Delivered")].reason
      name: Delivery
      type: string
    - jsonPath: .status.conditions[?(@.type=="Drifted")].reason
      name: Drift
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A config namespace: a path in a Confman cluster, with its roles, approval workflow, schema, webhooks and ConfigMap projections.'
        properties:
          spec:
            description: The desired state of a config namespace.
            properties:
              clusterRef:
                description: The `ConfmanCluster` that stores the namespace. Immutable.
                properties:
                  name:
                    description: Name of the `ConfmanCluster`.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: |-
                      Kubernetes namespace of the `ConfmanCluster`. A cluster in another namespace must list this one in
                      `spec.delegations`. Default: this object's namespace.
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: clusterRef is immutable
                  rule: self == oldSelf
              deletionPolicy:
                description: |-
                  What the operator deletes with this object. `Retain`: nothing. `Delete`: its projected `ConfigMap`s, and the config
                  namespace if it is empty and deleting it needs no approval. Published values are never deleted, and the
                  object's roles and webhooks end in either case. Default: `Retain`.
                enum:
                - Retain
                - Delete
                nullable: true
                type: string
              description:
                description: 'Free-form description: at most 2048 bytes.'
                maxLength: 2048
                nullable: true
                type: string
              displayName:
                description: 'Human-readable name: at most 128 bytes.'
                maxLength: 128
                nullable: true
                type: string
              freeze:
                description: |-
                  Change freeze: stops publishing in this namespace and all descendants. Approved requests wait, and undo still
                  works. `{}` freezes immediately. Lifting a freeze early needs approval; see
                  `docs/guides/undo-and-scheduling.md`.
                nullable: true
                properties:
                  from:
                    description: 'When the freeze starts, as an RFC 3339 time. Default: now.'
                    maxLength: 64
                    nullable: true
                    type: string
                  reason:
                    description: Why publishing is frozen; shown on the requests that wait for the freeze to end.
                    maxLength: 256
                    nullable: true
                    type: string
                  until:
                    description: 'When the freeze ends, as an RFC 3339 time. Default: it lasts until it is removed.'
                    maxLength: 64
                    nullable: true
                    type: string
                type: object
              historyRetention:
                description: |-
                  Retention of old versions. A version is deleted only when it exceeds both the version limit and the age limit.
                  Default: inherited from the parent, else keep all.
                nullable: true
                properties:
                  allCopies:
                    description: |-
                      Whether the limits also apply every hour, and to deleted keys, deleted namespaces and closed requests. The nodes
                      set it whenever the limits are set or edited, so send it only to extend older retention, which needs approval.
                    type: boolean
                  days:
                    description: Minimum number of days to retain a version.
                    format: int32
                    maximum: 36500.0
                    minimum: 0.0
                    type: integer
                  versions:
                    description: 'Minimum number of versions to retain per key: 2 or more.'
                    format: int32
                    maximum: 1000000.0
                    minimum: 2.0
                    type: integer
                required:
                - days
                - versions
                type: object
              inherit:
                default: true
                description: |-
                  Whether the namespace inherits roles, schemas and values from its ancestors. The ancestors' workflow applies
                  even if this is false. Default: true.
                type: boolean
              inheritRoles:
                description: |-
                  Whether the namespace inherits roles. If false, it still inherits values, schemas and workflow, and root admins
                  keep their role. Changing it needs approval; see `docs/security/authorization.md`. Default: as `inherit`.
                nullable: true
                type: boolean
              owner:
                description: 'Contact details of the team that owns the namespace: at most 256 bytes.'
                maxLength: 256
                nullable: true
                type: string
              path:
                description: 'Path of the config namespace, such as `/teams/payments`: at most 16 segments and 512 bytes. Immutable.'
                maxLength: 512
                minLength: 1
                pattern: ^/([a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?(/[a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?){0,15})?$
                type: string
                x-kubernetes-validations:
                - message: path is immutable
                  rule: self == oldSelf
              projections:
                description: '`ConfigMap`s that the operator keeps in sync with the published values: at most 16.'
                items:
                  description: A `ConfigMap` in the same Kubernetes namespace that holds the published values; see `docs/guides/projections.md`.
                  properties:
                    acceptDeploys:
                      description: |-
                        Whether a deploy's new content in the adopted `ConfigMap` is published without a review; see
                        `docs/reference/deploys.md`. Turning it on loosens governance. Default: false.
                      nullable: true
                      type: boolean
                    configMapName:
                      description: |-
                        Name of the `ConfigMap`. The operator adopts an existing one only if its annotation `confman.io/adopt` names this
                        `ConfigNamespace`, and once its content is published.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                      type: string
                    dialect:
                      description: |-
                        The parser that a `dotenv` file is quoted for: `sh` (a POSIX shell), `docker` (Docker and kustomize) or `node`
                        (Node.js). See `docs/reference/formats.md`. Default: `sh`.
                      enum:
                      - sh
                      - docker
                      - node
                      nullable: true
                      type: string
                    effective:
                      description: |-
                        Whether to include inherited values. A projection that accepts deploys cannot, and one from before 0.10 does not
                        until you set this. In `status.projections`, absent means false. Default: true.
                      nullable: true
                      type: boolean
                    fileName:
                      description: |-
                        Name of the file, for all formats but `keys`. Default: `config.json`, `config.yaml`, `config.env` or
                        `config.properties`.
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      pattern: ^\.?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$
                      type: string
                    files:
                      description: 'Names of the only files that the `ConfigMap` gets. Default: all files.'
                      items:
                        maxLength: 253
                        minLength: 1
                        type: string
                      maxItems: 2000
                      type: array
                    folder:
                      description: |-
                        Projects only the nested keys in this folder, without its name: `web/nginx.conf` becomes `nginx.conf`. Immutable.
                        Default: all keys.
                      maxLength: 250
                      minLength: 1
                      nullable: true
                      pattern: ^[-._a-zA-Z0-9]+$
                      type: string
                    format:
                      description: 'File format. `keys`: one file per key. `json`, `yaml`, `dotenv` and `properties`: all keys in one file.'
                      enum:
                      - keys
                      - json
                      - yaml
                      - dotenv
                      - properties
                      type: string
                    rollout:
                      description: |-
                        Restarts workloads in stages when the values change; see `docs/reference/rollouts.md`. Default: nothing is
                        restarted.
                      nullable: true
                      properties:
                        bake:
                          description: 'Bake time: how long all stages must stay healthy after the last stage has passed. Default: `10m`.'
                          maxLength: 32
                          nullable: true
                          pattern: ^([0-9]+[dhms])+$
                          type: string
                        stages:
                          description: 'The stages, in order: 1 to 8. Each stage keeps the previous values until the stage before it has passed.'
                          items:
                            description: A group of workloads that receive a change together, through the stage's own `ConfigMap`.
                            properties:
                              checks:
                                description: 'The metrics that must stay within their thresholds from the soak to the end of the bake: at most 8.'
                                items:
                                  description: A metric that must stay within a threshold. Set exactly one of `max` and `min`.
                                  properties:
                                    max:
                                      description: The highest value that passes.
                                      nullable: true
                                      type: number
                                    min:
                                      description: The lowest value that passes.
                                      nullable: true
                                      type: number
                                    name:
                                      description: Name of the check, such as `error-rate`.
                                      maxLength: 63
                                      minLength: 1
                                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                                      type: string
                                    query:
                                      description: |-
                                        `PromQL` query, evaluated by the Prometheus of the `ConfmanCluster`: at most 1024 characters. Every series of
                                        the result must be within the threshold.
                                      maxLength: 1024
                                      minLength: 1
                                      type: string
                                  required:
                                  - name
                                  - query
                                  type: object
                                maxItems: 8
                                type: array
                              configMapName:
                                description: |-
                                  The `ConfigMap` that these workloads use. Default: the projection's `configMapName` for the last stage, and
                                  `CONFIGMAPNAME-STAGE` for the others.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                type: string
                              deadline:
                                description: 'How long a pod that runs the change may stay unready before the stage fails. Default: `10m`.'
                                maxLength: 32
                                nullable: true
                                pattern: ^([0-9]+[dhms])+$
                                type: string
                              name:
                                description: Name of the stage, such as `canary`.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                                type: string
                              soak:
                                description: |-
                                  How long the restarted pods must stay healthy before the stage passes, such as `5m`. Default: the time that the
                                  stage's slowest liveness probe takes to kill a container twice, and at least `2m`.
                                maxLength: 32
                                nullable: true
                                pattern: ^([0-9]+[dhms])+$
                                type: string
                              workloads:
                                description: |-
                                  The workloads to restart: 1 to 16. Each opts in with the annotation `confman.io/rollout`, set to the name of
                                  this `ConfigNamespace`.
                                items:
                                  description: A workload in the same Kubernetes namespace.
                                  properties:
                                    argoRollout:
                                      description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                                      type: boolean
                                    kind:
                                      description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                                      enum:
                                      - Deployment
                                      - StatefulSet
                                      - DaemonSet
                                      - Rollout
                                      type: string
                                    name:
                                      description: Name of the workload.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                maxItems: 16
                                minItems: 1
                                type: array
                            required:
                            - name
                            - workloads
                            type: object
                          maxItems: 8
                          minItems: 1
                          type: array
                      required:
                      - stages
                      type: object
                  required:
                  - configMapName
                  - format
                  type: object
                  x-kubernetes-validations:
                  - message: dialect is for format dotenv
                    rule: '!has(self.dialect) || self.format == ''dotenv'''
                  - message: format keys has a file for each key, and no fileName
                    rule: '!has(self.fileName) || self.format != ''keys'''
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - configMapName
                x-kubernetes-list-type: map
              roles:
                description: |-
                  Role assignments: at most 256 subjects in all, each `user:NAME`, `group:NAME`, `serviceaccount:NAMESPACE/NAME`
                  or `key:NAME`.
                nullable: true
                properties:
                  admin:
                    description: Subjects that can read, submit, review, and change roles and workflow.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  editor:
                    description: Subjects that can read, and submit changes.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  publisher:
                    description: Subjects that can read, submit, and approve or reject other people's changes.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  secretReader:
                    description: Subjects that can read published values, including secrets. No other role includes this one.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  viewer:
                    description: Subjects that can read published values. The machines among them also get secrets.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                type: object
              rollout:
                description: |-
                  Delivers each change in stages to applications that read over HTTP or at start-up, in place of `watch`; see
                  `docs/guides/rollouts.md`. Default: all of them get a change at once.
                nullable: true
                properties:
                  bake:
                    description: 'How long a change can still fail after it has reached every reader. Default: `10m`.'
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  stages:
                    description: |-
                      The stages, in order: 1 to 8. Each adds to the readers of those before it. After the last, every reader gets the
                      change.
                    items:
                      description: The readers that get a change together. Set at most one of `pods`, `readers` and `namespaces`.
                      properties:
                        acceptChecks:
                          description: |-
                            Whether a failed check of one of `namespaces` undoes the change, as a failure of its pods does. Otherwise the change
                            is only withheld. Default: false.
                          type: boolean
                        checks:
                          description: |-
                            The metrics that must stay within their thresholds from this stage to the end of the bake: at most 8. `$pods` in
                            a query is a regular expression for the names of the pods that have the change.
                          items:
                            description: A metric that must stay within a threshold. Set exactly one of `max` and `min`.
                            properties:
                              max:
                                description: The highest value that passes.
                                nullable: true
                                type: number
                              min:
                                description: The lowest value that passes.
                                nullable: true
                                type: number
                              name:
                                description: Name of the check, such as `error-rate`.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                                type: string
                              query:
                                description: |-
                                  `PromQL` query, evaluated by the Prometheus of the `ConfmanCluster`: at most 1024 characters. Every series of
                                  the result must be within the threshold.
                                maxLength: 1024
                                minLength: 1
                                type: string
                            required:
                            - name
                            - query
                            type: object
                          maxItems: 8
                          type: array
                        deadline:
                          description: |-
                            How long a pod that has the change may stay unready before the stage fails. Default: `10m`, or for a restarted
                            canary three times what its siblings took to start, and at least `1m`.
                          maxLength: 32
                          nullable: true
                          pattern: ^([0-9]+[dhms])+$
                          type: string
                        name:
                          description: Name of the stage, such as `canary`.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                          type: string
                        namespaces:
                          description: |-
                            Paths of the descendants that get the change before the others: at most 16. A failure of their pods fails this
                            stage.
                          items:
                            maxLength: 512
                            minLength: 1
                            type: string
                          maxItems: 16
                          type: array
                        perWorkload:
                          description: |-
                            Whether `pods` counts for each workload, so that each has its own canary. Default: false, which counts them
                            together.
                          type: boolean
                        pods:
                          description: |-
                            How many pods of `workloads` get the change: a number, or a percentage such as `25%`, which is rounded up.
                            Default: all of them.
                          nullable: true
                          pattern: ^[0-9]{1,3}%$
                          x-kubernetes-int-or-string: true
                        promote:
                          description: |-
                            What follows a stage's soak. `automatic`: the next stage. `manual`: it waits for `kubectl confman rollout promote`.
                            Default: `automatic`.
                          enum:
                          - automatic
                          - manual
                          nullable: true
                          type: string
                        readers:
                          description: 'The subjects that get the change, such as `key:canary`: at most 16.'
                          items:
                            maxLength: 320
                            minLength: 1
                            type: string
                          maxItems: 16
                          type: array
                        restart:
                          description: |-
                            Whether `workloads` read only at start-up, over HTTP or from a projected `ConfigMap`. The stage then evicts its
                            number of pods, and the others get a rolling restart at the end. Default: false.
                          type: boolean
                        soak:
                          description: |-
                            How long the stage must stay healthy once its readers have fetched the change. Default: the time that its slowest
                            liveness probe takes to kill a container twice, and at least `2m`.
                          maxLength: 32
                          nullable: true
                          pattern: ^([0-9]+[dhms])+$
                          type: string
                        workloads:
                          description: 'The workloads whose pods must stay healthy: at most 16.'
                          items:
                            description: A workload in the same Kubernetes namespace.
                            properties:
                              argoRollout:
                                description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                                type: boolean
                              kind:
                                description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                                enum:
                                - Deployment
                                - StatefulSet
                                - DaemonSet
                                - Rollout
                                type: string
                              name:
                                description: Name of the workload.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                                type: string
                            required:
                            - kind
                            - name
                            type: object
                          maxItems: 16
                          type: array
                      required:
                      - name
                      type: object
                    maxItems: 8
                    minItems: 1
                    type: array
                required:
                - stages
                type: object
              schema:
                description: |-
                  JSON Schema that validates the values, in addition to the ancestors' schemas. Set exactly one of `inline`, `ref`
                  and `configMapRef`; see `docs/guides/schemas.md`.
                nullable: true
                properties:
                  configMapRef:
                    description: |-
                      A schema in a `ConfigMap` in the same Kubernetes namespace, pinned by its digest: an edit takes effect only with
                      a new digest.
                    nullable: true
                    properties:
                      digest:
                        description: 'SHA-256 of the entry: `sha256:` followed by the 64 hex digits that `sha256sum` prints.'
                        maxLength: 71
                        pattern: ^sha256:[0-9a-f]{64}$
                        type: string
                      key:
                        description: Key of the `ConfigMap` entry, such as `schema.json`. The entry holds JSON text of at most 1 MiB.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      name:
                        description: Name of the `ConfigMap`, in the same Kubernetes namespace.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                    required:
                    - digest
                    - key
                    - name
                    type: object
                  inline:
                    description: 'The schema as JSON text: at most 262144 bytes.'
                    maxLength: 262144
                    minLength: 2
                    nullable: true
                    type: string
                  ref:
                    description: One revision of a schema that is stored in the cluster.
                    nullable: true
                    properties:
                      path:
                        description: Path of the schema under `/api/v1/schemas`, such as `/teams/payments`.
                        maxLength: 512
                        minLength: 1
                        type: string
                      revision:
                        description: Revision number of the schema, starting at 1.
                        format: int64
                        minimum: 1.0
                        type: integer
                    required:
                    - path
                    - revision
                    type: object
                type: object
                x-kubernetes-validations:
                - message: give exactly one of inline, ref and configMapRef
                  rule: '[has(self.inline), has(self.ref), has(self.configMapRef)].filter(given, given).size() == 1'
              temporaryRoles:
                description: |-
                  Roles that end by themselves: at most 64. Granting or extending one needs approval. An entry that has ended grants
                  nothing, and may stay.
                items:
                  description: A role with an end date.
                  properties:
                    role:
                      description: The role to grant. An admin of `/` cannot be temporary.
                      enum:
                      - viewer
                      - secretReader
                      - editor
                      - publisher
                      - admin
                      type: string
                    subject:
                      description: 'Who gets the role: `user:NAME`, `group:NAME`, `serviceaccount:NAMESPACE/NAME` or `key:NAME`.'
                      maxLength: 320
                      minLength: 1
                      type: string
                    until:
                      description: When the role ends, as an RFC 3339 time such as `2027-01-15T00:00:00Z`.
                      maxLength: 64
                      type: string
                  required:
                  - role
                  - subject
                  - until
                  type: object
                maxItems: 64
                type: array
              watch:
                description: |-
                  Workloads and checks to watch after each publish, for applications that read over HTTP; see
                  `docs/guides/rollouts.md`. Default: nothing is watched.
                nullable: true
                properties:
                  bake:
                    description: 'How long the workloads and checks must stay healthy after a publish. Default: `10m`.'
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  checks:
                    description: 'The metrics that must stay within their thresholds: at most 8.'
                    items:
                      description: A metric that must stay within a threshold. Set exactly one of `max` and `min`.
                      properties:
                        max:
                          description: The highest value that passes.
                          nullable: true
                          type: number
                        min:
                          description: The lowest value that passes.
                          nullable: true
                          type: number
                        name:
                          description: Name of the check, such as `error-rate`.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                          type: string
                        query:
                          description: |-
                            `PromQL` query, evaluated by the Prometheus of the `ConfmanCluster`: at most 1024 characters. Every series of
                            the result must be within the threshold.
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      - query
                      type: object
                    maxItems: 8
                    type: array
                  deadline:
                    description: 'How long a pod may stay unready before the watch fails. Default: `10m`.'
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  workloads:
                    description: 'The workloads whose pods must stay healthy: at most 16.'
                    items:
                      description: A workload in the same Kubernetes namespace.
                      properties:
                        argoRollout:
                          description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                          type: boolean
                        kind:
                          description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                          enum:
                          - Deployment
                          - StatefulSet
                          - DaemonSet
                          - Rollout
                          type: string
                        name:
                          description: Name of the workload.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                      - kind
                      - name
                      type: object
                    maxItems: 16
                    type: array
                type: object
              webhooks:
                description: 'Webhooks that receive the namespace''s events: at most 16.'
                items:
                  description: A receiver of the namespace's events; see `docs/guides/webhooks.md`.
                  properties:
                    events:
                      description: 'Event types to send. Default: all.'
                      items:
                        description: A type of event that a webhook can subscribe to.
                        enum:
                        - submitted
                        - approved
                        - rejected
                        - published
                        - rolledBack
                        - rotationDue
                        - commented
                        type: string
                      maxItems: 7
                      type: array
                      x-kubernetes-list-type: set
                    format:
                      description: 'Payload format: `generic` (Confman''s JSON), `slack` or `teams`. Default: `generic`.'
                      enum:
                      - generic
                      - slack
                      - teams
                      nullable: true
                      type: string
                    headers:
                      additionalProperties:
                        maxLength: 1024
                        minLength: 1
                        type: string
                      description: 'Extra HTTP headers: at most 16. `{secret}` in a value is replaced by the Secret''s `token`.'
                      maxProperties: 16
                      type: object
                    name:
                      description: Name of the webhook, unique in the namespace.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9-]+$
                      type: string
                    recursive:
                      description: 'Also send the events of descendant namespaces. Default: false.'
                      nullable: true
                      type: boolean
                    secretRef:
                      description: |-
                        Secret in the same Kubernetes namespace, labelled `confman.io/use: webhook`. Its entries are `key` (one to four
                        signing keys, one per line, each `whsec_` followed by base64), `namespace` (the only config namespace that may
                        use the Secret) and `token` (the value of `{secret}`, if that is used).
                      properties:
                        name:
                          description: Name of the Secret.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                    url:
                      description: |-
                        The https URL that receives the events; its host must have a public address. `{secret}` in the path or query is
                        replaced by the Secret's `token`.
                      maxLength: 2048
                      minLength: 1
                      type: string
                    values:
                      description: |-
                        Whether messages about requests include old and new values; secrets are never included. Default: the cluster's
                        default, which is true in a new cluster.
                      nullable: true
                      type: boolean
                  required:
                  - name
                  - secretRef
                  - url
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              workflow:
                description: 'Approval rules for changes; see `docs/concepts/approvals.md`. Default: inherited from the parent.'
                nullable: true
                properties:
                  approvers:
                    description: |-
                      Up to 32 rules that require approvals from given users or groups for given keys. Every matching rule applies,
                      including those of ancestors. Removing or weakening one needs approval.
                    items:
                      description: Requires approvals from given people or machines for changes of given keys.
                      properties:
                        count:
                          description: 'How many of the change''s approvers must be among `subjects`. Default: 1.'
                          format: int32
                          maximum: 16.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        keys:
                          description: 1 to 16 key patterns, such as `db.*` or `db/*`; `*` matches any text.
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                        machines:
                          description: |-
                            Whether machines meet the rule instead of people, such as `serviceaccount:ci/lint` or `key:lint`. They need only
                            the role `viewer`, and never count towards `minApprovers`. Default: false.
                          type: boolean
                        subjects:
                          description: 1 to 32 subjects, such as `group:dba`. A rule grants no role, so people also need the role `publisher`.
                          items:
                            maxLength: 320
                            minLength: 1
                            type: string
                          maxItems: 32
                          minItems: 1
                          type: array
                      required:
                      - keys
                      - subjects
                      type: object
                    maxItems: 32
                    type: array
                  autoUndo:
                    description: |-
                      Whether every change here and below, except of a secret, is undone automatically if its rollout or watch fails,
                      until `maxUndoWindow` has passed. A request opts out with `undoWindow: 0s`. Turning it off needs
                      approval. Default: inherited, else false.
                    nullable: true
                    type: boolean
                  channels:
                    description: |-
                      Where people can submit and review: `kubernetes`, `http` or both. Default: inherited, else the channel through
                      which the namespace is managed.
                    items:
                      description: How requests and reviews are submitted.
                      enum:
                      - kubernetes
                      - http
                      type: string
                    maxItems: 2
                    type: array
                    x-kubernetes-list-type: set
                  defaultUndoWindow:
                    description: 'The undo window of requests that set no `undoWindow`, such as `1h`. Default: inherited, else none.'
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  maxKeysPerRequest:
                    description: 'Maximum number of keys that one request can change; 1 forbids change sets. Default: inherited, else 2000.'
                    format: int32
                    maximum: 2000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  maxUndoWindow:
                    description: |-
                      The longest undo window, at most `7d`; `0s` forbids undo. Raising it needs approval. Default: inherited, else
                      `7d`.
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  minApprovers:
                    description: |-
                      Number of distinct people, other than the requester, who must approve: 0 to 16. 0 needs `requireApproval: false`,
                      and publishes the requests of the role `publisher` unreviewed. Default: inherited, else 1.
                    format: int32
                    maximum: 16.0
                    minimum: 0.0
                    type: integer
                  protectInherited:
                    description: |-
                      Whether this namespace's approvals and freezes also apply to changes of the values that it inherits. `true` also
                      binds its descendants, and turning it off needs approval. Default: inherited, else true, except below the
                      accepted deploys of a cluster from before 0.3.
                    nullable: true
                    type: boolean
                  publish:
                    description: |-
                      How an approved change is published. `automatic`: by the last approval. `manual`: by a reviewer. Default:
                      inherited, else `automatic`.
                    enum:
                    - automatic
                    - manual
                    nullable: true
                    type: string
                  pullRequests:
                    description: |-
                      Counts the approvals of the merged pull requests behind a change, which the nodes verify with the forge. Not
                      inherited. Setting or changing it needs approval. Default: only approvals in Confman count.
                    nullable: true
                    properties:
                      branch:
                        description: The branch that pull requests are merged into, such as `main`.
                        maxLength: 256
                        minLength: 1
                        type: string
                      configSet:
                        description: 'Name of the `ConfigSet` in the first file. Default: the only one in that file.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      files:
                        description: |-
                          1 to 16 paths from the repository's root: a `ConfigSet` manifest, followed by its patches, or with `valuesPath`
                          a chart's `values.yaml`, followed by other values files. Later files take precedence.
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 16
                        minItems: 1
                        type: array
                      forge:
                        description: Name of a forge in the cluster's `identity.forges`.
                        maxLength: 63
                        minLength: 1
                        type: string
                      minNativeApprovals:
                        description: |-
                          How many approvals must be given in Confman, however many the pull requests got. Lowering it needs approval.
                          Default: 0.
                        format: int32
                        maximum: 16.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                      repository:
                        description: The repository, as `OWNER/NAME`.
                        maxLength: 256
                        minLength: 3
                        type: string
                      repositoryId:
                        description: |-
                          The repository's numeric ID, which is `id` in the forge's API. It pins the repository, whose name someone else
                          could take after a rename or deletion. Default: the ID that the nodes find when they first verify a pull
                          request.
                        format: int64
                        minimum: 0.0
                        type: integer
                      valuesPath:
                        description: |-
                          Makes `files` Helm values files, and names the mapping in them that holds the values, such as `confman.values`.
                          Write a dot in a key as `\.`. If the path ends in `.values`, the keys beside that one are the rest of the
                          `ConfigSet`'s spec. Excludes `configSet`. Default: `files` are manifests.
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                    required:
                    - branch
                    - files
                    - forge
                    - repository
                    type: object
                  requireApproval:
                    description: |-
                      Whether changes need approval. If false, the role `publisher` can write directly over HTTP, which is audited as
                      unreviewed. Default: true on `/` or with `minApprovers`, else inherited.
                    type: boolean
                  rollback:
                    description: |-
                      Whether a rollback needs approval. `instant`: a publisher or admin rolls one key back without approval. `reviewed`:
                      it needs approval. Default: inherited, else `reviewed`.
                    enum:
                    - instant
                    - reviewed
                    nullable: true
                    type: string
                  warnings:
                    description: |-
                      Which warnings block a change. `warn`: none. `deny`: invalid files, changed types and unrenderable keys.
                      Default: inherited, else those that break a file that parses, or a format that is in use.
                    enum:
                    - warn
                    - deny
                    nullable: true
                    type: string
                type: object
            required:
            - clusterRef
            - path
            type: object
          status:
            default:
              reviews: []
            description: The observed state of a config namespace.
            properties:
              acceptedGeneration:
                description: The last generation that a cluster has accepted whole. `kubectl confman recover` declares only that one again.
                format: int64
                nullable: true
                type: integer
              adoptedConfigMaps:
                description: The `ConfigMap`s that the projections have adopted. They stay adopted even if a deploy removes their annotations.
                items:
                  type: string
                maxItems: 16
                type: array
              clusterId:
                description: |-
                  ID of the cluster in which the namespace was created. A recreated cluster has a different ID and does not
                  contain the namespace.
                maxLength: 64
                nullable: true
                type: string
              conditions:
                description: |-
                  Conditions: `Ready`, `Reconciling`, `Stalled` and, where they apply, `Frozen`, `GovernancePending`, `Projected`,
                  `Delivered`, `Drifted`, `DeploysBlocked`, `CaPublished`, `SchemaValid`, `RotationDue` and `WebhooksReady`.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      format: int64
                      minimum: 0.0
                      type: integer
                    reason:
                      maxLength: 1024
                      minLength: 1
                      type: string
                    status:
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      maxLength: 316
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              connection:
                description: How applications in this Kubernetes namespace reach the nodes.
                nullable: true
                properties:
                  caConfigMap:
                    description: |-
                      Name of the `ConfigMap` in this Kubernetes namespace whose `ca.crt` verifies the nodes. Absent for plain HTTP,
                      for a certificate that comes without a CA, and while the condition `CaPublished` is false.
                    nullable: true
                    type: string
                  url:
                    description: Base URL inside Kubernetes, without `/api/v1`. It uses `https` if the cluster offers TLS.
                    type: string
                  valuesUrl:
                    description: URL that returns this namespace's values, including inherited ones, as one JSON object.
                    nullable: true
                    type: string
                required:
                - url
                type: object
              deletionPolicy:
                description: |-
                  What the operator deletes with this object. `Retain`: nothing. `Delete`: its projected `ConfigMap`s, and the config
                  namespace if it is empty and deleting it needs no approval. Published values are never deleted, and the
                  object's roles and webhooks end in either case. Default: `Retain`.
                enum:
                - Retain
                - Delete
                nullable: true
                type: string
              deploys:
                description: The last deploy of each adopted `ConfigMap`, unless it is both in effect and recorded.
                items:
                  description: The last deploy of an adopted `ConfigMap`, until it is both in effect and recorded.
                  properties:
                    configMapName:
                      description: Name of the `ConfigMap`.
                      type: string
                    message:
                      description: What the deploy waits for, or what went wrong and how to go on.
                      type: string
                    state:
                      description: How far the deploy has come.
                      enum:
                      - Pending
                      - RollingOut
                      - Updating
                      - Undone
                      - Refused
                      - Unrecorded
                      - Ignored
                      type: string
                  required:
                  - configMapName
                  - message
                  - state
                  type: object
                maxItems: 16
                type: array
              governance:
                description: A change that loosens governance and awaits approval. The previous settings stay in effect.
                nullable: true
                properties:
                  acceptedReviews:
                    additionalProperties:
                      type: string
                    description: |-
                      The approvals in `status.reviews` that the nodes have accepted, as a map of user name to the time of the
                      review's stamp.
                    maxProperties: 64
                    type: object
                  approvedBy:
                    description: The admins who have approved so far.
                    items:
                      maxLength: 600
                      type: string
                    maxItems: 32
                    type: array
                  digest:
                    description: Digest of the change. A review must give it as `reviewedDigest`.
                    maxLength: 71
                    type: string
                  loosens:
                    description: One-line summary of the settings that the change loosens.
                    maxLength: 1024
                    type: string
                  requestId:
                    description: ID of the publish request for this change.
                    maxLength: 64
                    type: string
                  requestedBy:
                    description: The user who submitted the change.
                    maxLength: 600
                    type: string
                  unmetRules:
                    description: The approvals that only certain people can give, such as `1 approval from user:ada for acceptDeploys`.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 64
                    type: array
                required:
                - digest
                - loosens
                - requestId
                - requestedBy
                type: object
              governanceStamp:
                description: Digest of the stamp (signed attestation) of the governance in effect.
                maxLength: 71
                nullable: true
                type: string
              heldConfigMaps:
                description: The `ConfigMap`s that stay as they are, because their content is not from this cluster's history, as after a restore.
                items:
                  description: A `ConfigMap` whose content the cluster cannot account for. `kubectl confman recover` submits that content for review.
                  properties:
                    name:
                      description: Name of the `ConfigMap`.
                      type: string
                    revision:
                      description: Its annotation `confman.io/revision`, which is a log index of the lost history.
                      format: int64
                      nullable: true
                      type: integer
                  required:
                  - name
                  type: object
                type: array
              keys:
                description: Number of keys with a published value, capped at 10000.
                format: int64
                nullable: true
                type: integer
              manualChanges:
                description: The `ConfigMap`s that are paused or edited by hand, and such changes that are not in the audit log yet.
                nullable: true
                properties:
                  configMaps:
                    default: []
                    description: The `ConfigMap`s that are paused or edited.
                    items:
                      description: A `ConfigMap` as the operator last saw it.
                      properties:
                        editedDigest:
                          description: The digest of its content, if that was edited by hand.
                          nullable: true
                          type: string
                        name:
                          description: Name of the `ConfigMap`.
                          type: string
                        paused:
                          description: Whether it is paused.
                          type: boolean
                      required:
                      - name
                      - paused
                      type: object
                    type: array
                  unaudited:
                    default: []
                    description: The changes that are not in the audit log yet, oldest first, as while the nodes are unreachable.
                    items:
                      description: One pause, unpause or hand edit.
                      properties:
                        action:
                          description: '`Paused`, `Unpaused` or `Edited`.'
                          enum:
                          - Paused
                          - Unpaused
                          - Edited
                          type: string
                        configMap:
                          description: Name of the `ConfigMap`.
                          type: string
                        fieldManager:
                          description: The tool that made it, if the `managedFields` tell.
                          nullable: true
                          type: string
                        keys:
                          description: The names of the edited keys.
                          items:
                            type: string
                          type: array
                        repeats:
                          description: How many earlier changes of this kind it also stands for, because too many were waiting.
                          format: uint32
                          minimum: 0.0
                          nullable: true
                          type: integer
                        seenAt:
                          description: When the operator saw it, in RFC 3339.
                          type: string
                      required:
                      - action
                      - configMap
                      - seenAt
                      type: object
                    type: array
                type: object
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              pendingRequests:
                description: Number of open publish requests, including those submitted over HTTP; capped at 10000.
                format: int64
                nullable: true
                type: integer
              projections:
                description: 'The projections in effect: those of the last spec that the nodes accepted.'
                items:
                  description: A `ConfigMap` in the same Kubernetes namespace that holds the published values; see `docs/guides/projections.md`.
                  properties:
                    acceptDeploys:
                      description: |-
                        Whether a deploy's new content in the adopted `ConfigMap` is published without a review; see
                        `docs/reference/deploys.md`. Turning it on loosens governance. Default: false.
                      nullable: true
                      type: boolean
                    configMapName:
                      description: |-
                        Name of the `ConfigMap`. The operator adopts an existing one only if its annotation `confman.io/adopt` names this
                        `ConfigNamespace`, and once its content is published.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                      type: string
                    dialect:
                      description: |-
                        The parser that a `dotenv` file is quoted for: `sh` (a POSIX shell), `docker` (Docker and kustomize) or `node`
                        (Node.js). See `docs/reference/formats.md`. Default: `sh`.
                      enum:
                      - sh
                      - docker
                      - node
                      nullable: true
                      type: string
                    effective:
                      description: |-
                        Whether to include inherited values. A projection that accepts deploys cannot, and one from before 0.10 does not
                        until you set this. In `status.projections`, absent means false. Default: true.
                      nullable: true
                      type: boolean
                    fileName:
                      description: |-
                        Name of the file, for all formats but `keys`. Default: `config.json`, `config.yaml`, `config.env` or
                        `config.properties`.
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      pattern: ^\.?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$
                      type: string
                    files:
                      description: 'Names of the only files that the `ConfigMap` gets. Default: all files.'
                      items:
                        maxLength: 253
                        minLength: 1
                        type: string
                      maxItems: 2000
                      type: array
                    folder:
                      description: |-
                        Projects only the nested keys in this folder, without its name: `web/nginx.conf` becomes `nginx.conf`. Immutable.
                        Default: all keys.
                      maxLength: 250
                      minLength: 1
                      nullable: true
                      pattern: ^[-._a-zA-Z0-9]+$
                      type: string
                    format:
                      description: 'File format. `keys`: one file per key. `json`, `yaml`, `dotenv` and `properties`: all keys in one file.'
                      enum:
                      - keys
                      - json
                      - yaml
                      - dotenv
                      - properties
                      type: string
                    rollout:
                      description: |-
                        Restarts workloads in stages when the values change; see `docs/reference/rollouts.md`. Default: nothing is
                        restarted.
                      nullable: true
                      properties:
                        bake:
                          description: 'Bake time: how long all stages must stay healthy after the last stage has passed. Default: `10m`.'
                          maxLength: 32
                          nullable: true
                          pattern: ^([0-9]+[dhms])+$
                          type: string
                        stages:
                          description: 'The stages, in order: 1 to 8. Each stage keeps the previous values until the stage before it has passed.'
                          items:
                            description: A group of workloads that receive a change together, through the stage's own `ConfigMap`.
                            properties:
                              checks:
                                description: 'The metrics that must stay within their thresholds from the soak to the end of the bake: at most 8.'
                                items:
                                  description: A metric that must stay within a threshold. Set exactly one of `max` and `min`.
                                  properties:
                                    max:
                                      description: The highest value that passes.
                                      nullable: true
                                      type: number
                                    min:
                                      description: The lowest value that passes.
                                      nullable: true
                                      type: number
                                    name:
                                      description: Name of the check, such as `error-rate`.
                                      maxLength: 63
                                      minLength: 1
                                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                                      type: string
                                    query:
                                      description: |-
                                        `PromQL` query, evaluated by the Prometheus of the `ConfmanCluster`: at most 1024 characters. Every series of
                                        the result must be within the threshold.
                                      maxLength: 1024
                                      minLength: 1
                                      type: string
                                  required:
                                  - name
                                  - query
                                  type: object
                                maxItems: 8
                                type: array
                              configMapName:
                                description: |-
                                  The `ConfigMap` that these workloads use. Default: the projection's `configMapName` for the last stage, and
                                  `CONFIGMAPNAME-STAGE` for the others.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                type: string
                              deadline:
                                description: 'How long a pod that runs the change may stay unready before the stage fails. Default: `10m`.'
                                maxLength: 32
                                nullable: true
                                pattern: ^([0-9]+[dhms])+$
                                type: string
                              name:
                                description: Name of the stage, such as `canary`.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                                type: string
                              soak:
                                description: |-
                                  How long the restarted pods must stay healthy before the stage passes, such as `5m`. Default: the time that the
                                  stage's slowest liveness probe takes to kill a container twice, and at least `2m`.
                                maxLength: 32
                                nullable: true
                                pattern: ^([0-9]+[dhms])+$
                                type: string
                              workloads:
                                description: |-
                                  The workloads to restart: 1 to 16. Each opts in with the annotation `confman.io/rollout`, set to the name of
                                  this `ConfigNamespace`.
                                items:
                                  description: A workload in the same Kubernetes namespace.
                                  properties:
                                    argoRollout:
                                      description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                                      type: boolean
                                    kind:
                                      description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                                      enum:
                                      - Deployment
                                      - StatefulSet
                                      - DaemonSet
                                      - Rollout
                                      type: string
                                    name:
                                      description: Name of the workload.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                maxItems: 16
                                minItems: 1
                                type: array
                            required:
                            - name
                            - workloads
                            type: object
                          maxItems: 8
                          minItems: 1
                          type: array
                      required:
                      - stages
                      type: object
                  required:
                  - configMapName
                  - format
                  type: object
                  x-kubernetes-validations:
                  - message: dialect is for format dotenv
                    rule: '!has(self.dialect) || self.format == ''dotenv'''
                  - message: format keys has a file for each key, and no fileName
                    rule: '!has(self.fileName) || self.format != ''keys'''
                maxItems: 16
                type: array
              refusedReviews:
                description: Reviews that the nodes did not accept, with the reason.
                items:
                  description: A review that the nodes did not accept.
                  properties:
                    decision:
                      description: The `decision` of the review that was not accepted.
                      maxLength: 32
                      type: string
                    message:
                      description: Human-readable explanation.
                      maxLength: 1024
                      type: string
                    reason:
                      description: Machine-readable reason, such as `SelfApproval`.
                      maxLength: 64
                      type: string
                    reviewedAt:
                      description: Time of the review's stamp, which distinguishes a repeated review from the earlier one.
                      maxLength: 32
                      nullable: true
                      type: string
                    reviewer:
                      description: The reviewer's user name.
                      maxLength: 256
                      type: string
                  required:
                  - decision
                  - message
                  - reason
                  - reviewer
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - reviewer
                x-kubernetes-list-type: map
              reviews:
                default: []
                description: |-
                  Reviews of the pending change in `governance`. Each admin approves or rejects it by adding one entry in their
                  own name.
                items:
                  description: One person's review.
                  properties:
                    comment:
                      description: 'Review comment: at most 2048 bytes.'
                      maxLength: 2048
                      nullable: true
                      type: string
                    decision:
                      description: |-
                        `Approve`, `Reject`, `Publish` (an approved request, under `workflow.publish: manual`), `Withdraw` (requester
                        only) or `Undo` (a published request, within its undo window).
                      enum:
                      - Approve
                      - Reject
                      - Publish
                      - Withdraw
                      - Undo
                      type: string
                    reviewedDigest:
                      description: 'Digest of the reviewed change: `status.digest`, or `status.governance.digest` for a governance change.'
                      maxLength: 71
                      minLength: 1
                      type: string
                    reviewer:
                      description: The reviewer's own Kubernetes user name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    stamp:
                      description: Attestation of the reviewer's identity and of this review. Written by admission only.
                      nullable: true
                      properties:
                        clusterId:
                          description: ID of the cluster that the stamp is valid for.
                          maxLength: 64
                          type: string
                        groups:
                          description: The user's groups that match the cluster's `identity.groups`, which by default excludes only `system:*`.
                          items:
                            maxLength: 256
                            type: string
                          maxItems: 200
                          type: array
                        keyId:
                          description: ID of the stamp key that admission used.
                          maxLength: 64
                          type: string
                        objectUid:
                          description: UID of the reviewed object.
                          maxLength: 64
                          type: string
                        requester:
                          description: Requester of the reviewed change.
                          maxLength: 256
                          type: string
                        signature:
                          description: MAC over this stamp, in base64. Admission exchanges the MAC for a signature once the object is stored.
                          maxLength: 88
                          type: string
                        time:
                          description: Time of the review.
                          maxLength: 32
                          type: string
                        uid:
                          description: User UID, if any.
                          maxLength: 256
                          nullable: true
                          type: string
                        username:
                          description: User name.
                          maxLength: 256
                          minLength: 1
                          type: string
                      required:
                      - clusterId
                      - keyId
                      - objectUid
                      - requester
                      - signature
                      - time
                      - username
                      type: object
                  required:
                  - decision
                  - reviewedDigest
                  - reviewer
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - reviewer
                x-kubernetes-list-type: map
              revision:
                description: Raft log index of the namespace's last change.
                format: int64
                nullable: true
                type: integer
              rollout:
                description: The `spec.rollout` that is in effect.
                nullable: true
                properties:
                  bake:
                    description: 'How long a change can still fail after it has reached every reader. Default: `10m`.'
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  stages:
                    description: |-
                      The stages, in order: 1 to 8. Each adds to the readers of those before it. After the last, every reader gets the
                      change.
                    items:
                      description: The readers that get a change together. Set at most one of `pods`, `readers` and `namespaces`.
                      properties:
                        acceptChecks:
                          description: |-
                            Whether a failed check of one of `namespaces` undoes the change, as a failure of its pods does. Otherwise the change
                            is only withheld. Default: false.
                          type: boolean
                        checks:
                          description: |-
                            The metrics that must stay within their thresholds from this stage to the end of the bake: at most 8. `$pods` in
                            a query is a regular expression for the names of the pods that have the change.
                          items:
                            description: A metric that must stay within a threshold. Set exactly one of `max` and `min`.
                            properties:
                              max:
                                description: The highest value that passes.
                                nullable: true
                                type: number
                              min:
                                description: The lowest value that passes.
                                nullable: true
                                type: number
                              name:
                                description: Name of the check, such as `error-rate`.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                                type: string
                              query:
                                description: |-
                                  `PromQL` query, evaluated by the Prometheus of the `ConfmanCluster`: at most 1024 characters. Every series of
                                  the result must be within the threshold.
                                maxLength: 1024
                                minLength: 1
                                type: string
                            required:
                            - name
                            - query
                            type: object
                          maxItems: 8
                          type: array
                        deadline:
                          description: |-
                            How long a pod that has the change may stay unready before the stage fails. Default: `10m`, or for a restarted
                            canary three times what its siblings took to start, and at least `1m`.
                          maxLength: 32
                          nullable: true
                          pattern: ^([0-9]+[dhms])+$
                          type: string
                        name:
                          description: Name of the stage, such as `canary`.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                          type: string
                        namespaces:
                          description: |-
                            Paths of the descendants that get the change before the others: at most 16. A failure of their pods fails this
                            stage.
                          items:
                            maxLength: 512
                            minLength: 1
                            type: string
                          maxItems: 16
                          type: array
                        perWorkload:
                          description: |-
                            Whether `pods` counts for each workload, so that each has its own canary. Default: false, which counts them
                            together.
                          type: boolean
                        pods:
                          description: |-
                            How many pods of `workloads` get the change: a number, or a percentage such as `25%`, which is rounded up.
                            Default: all of them.
                          nullable: true
                          pattern: ^[0-9]{1,3}%$
                          x-kubernetes-int-or-string: true
                        promote:
                          description: |-
                            What follows a stage's soak. `automatic`: the next stage. `manual`: it waits for `kubectl confman rollout promote`.
                            Default: `automatic`.
                          enum:
                          - automatic
                          - manual
                          nullable: true
                          type: string
                        readers:
                          description: 'The subjects that get the change, such as `key:canary`: at most 16.'
                          items:
                            maxLength: 320
                            minLength: 1
                            type: string
                          maxItems: 16
                          type: array
                        restart:
                          description: |-
                            Whether `workloads` read only at start-up, over HTTP or from a projected `ConfigMap`. The stage then evicts its
                            number of pods, and the others get a rolling restart at the end. Default: false.
                          type: boolean
                        soak:
                          description: |-
                            How long the stage must stay healthy once its readers have fetched the change. Default: the time that its slowest
                            liveness probe takes to kill a container twice, and at least `2m`.
                          maxLength: 32
                          nullable: true
                          pattern: ^([0-9]+[dhms])+$
                          type: string
                        workloads:
                          description: 'The workloads whose pods must stay healthy: at most 16.'
                          items:
                            description: A workload in the same Kubernetes namespace.
                            properties:
                              argoRollout:
                                description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                                type: boolean
                              kind:
                                description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                                enum:
                                - Deployment
                                - StatefulSet
                                - DaemonSet
                                - Rollout
                                type: string
                              name:
                                description: Name of the workload.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                                type: string
                            required:
                            - kind
                            - name
                            type: object
                          maxItems: 16
                          type: array
                      required:
                      - name
                      type: object
                    maxItems: 8
                    minItems: 1
                    type: array
                required:
                - stages
                type: object
              rollouts:
                description: The progress of each projection that has a `rollout`.
                items:
                  description: The progress of one projection's rollout.
                  properties:
                    bakingSince:
                      description: Time since which all stages have had the content and been healthy. The bake period starts at this time.
                      nullable: true
                      type: string
                    blocked:
                      description: Why the operator cannot read or write the projected content.
                      nullable: true
                      type: string
                    changes:
                      description: |-
                        Log indexes of the most recent changes that this rollout delivers. A newer publish normally waits for the
                        rollout to finish, but not if it overwrites one of these changes.
                      items:
                        format: int64
                        type: integer
                      type: array
                    configMapName:
                      description: The `configMapName` of the projection.
                      type: string
                    deferred:
                      description: |-
                        Log indexes of the changes that the content leaves out until their turn: an undo or an urgent change goes first,
                        or an ancestor's rollout withholds them.
                      items:
                        format: int64
                        type: integer
                      type: array
                    deliveredEarly:
                      description: Log indexes above `lastGood.revision` that are part of the last good content, because they went first.
                      items:
                        format: int64
                        type: integer
                      type: array
                    digest:
                      description: Digest of the content that is being rolled out.
                      type: string
                    failed:
                      description: The most recent changes that have failed and are still published. Later changes do not carry them along.
                      items:
                        description: A change whose rollout has failed.
                        properties:
                          contentRevision:
                            description: Log index of the content that failed with it.
                            format: int64
                            type: integer
                          failedPods:
                            description: Whether pods failed, and not only a check.
                            type: boolean
                          message:
                            description: Why it has failed.
                            type: string
                          replaced:
                            description: Whether all of its keys have been published again since.
                            type: boolean
                          retrying:
                            description: Whether someone has asked to roll it out again.
                            type: boolean
                          revision:
                            description: Log index of the publish.
                            format: int64
                            type: integer
                        required:
                        - contentRevision
                        - message
                        - revision
                        type: object
                      type: array
                    firstRevision:
                      description: Log index at which the rollout was configured. Changes before this index did not restart any workload.
                      format: int64
                      type: integer
                    held:
                      description: Log indexes of the failed changes that the content leaves out.
                      items:
                        format: int64
                        type: integer
                      type: array
                    lastGood:
                      description: The last content that finished its bake. A failed stage is rolled back to it.
                      nullable: true
                      properties:
                        digest:
                          description: Digest of the content; empty if the content was not retained.
                          type: string
                        revision:
                          description: Log index of the content.
                          format: int64
                          type: integer
                      required:
                      - digest
                      - revision
                      type: object
                    partlyWithheld:
                      description: Log indexes of the most recent changes that touched both secrets and other keys.
                      items:
                        format: int64
                        type: integer
                      type: array
                    pendingOutcomes:
                      description: Outcomes that the audit log does not have yet, oldest first.
                      items:
                        description: How the rollout or watch of a change has ended.
                        properties:
                          endedAt:
                            description: Time at which the operator saw the outcome.
                            type: string
                          message:
                            description: Where the change was delivered, or why it was not.
                            type: string
                          reason:
                            description: The outcome, as a reason of the `Delivered` condition.
                            type: string
                          requestId:
                            description: ID of the publish request.
                            nullable: true
                            type: string
                          revision:
                            description: Log index of the publish.
                            format: int64
                            type: integer
                        required:
                        - endedAt
                        - message
                        - reason
                        - revision
                        type: object
                      type: array
                    problem:
                      description: The current problem with the rollout's `ConfigMap`s, also reported in the `Projected` condition.
                      nullable: true
                      properties:
                        message:
                          description: The message of the `Projected` condition.
                          type: string
                        reason:
                          description: The reason of the `Projected` condition.
                          type: string
                      required:
                      - message
                      - reason
                      type: object
                    replaced:
                      description: Log indexes of the most recent changes that were overwritten before their rollout had finished.
                      items:
                        format: int64
                        type: integer
                      type: array
                    retries:
                      description: Number of times that stages were rolled back from this content to the last good content.
                      format: int32
                      type: integer
                    retryAnnotation:
                      description: The last value of the annotation `confman.io/retry-rollout` that was acted on.
                      nullable: true
                      type: string
                    revision:
                      description: Log index of the content that is being rolled out.
                      format: int64
                      type: integer
                    stages:
                      description: The progress of each stage, in order.
                      items:
                        description: The progress of one stage.
                        properties:
                          blocked:
                            description: Which check blocks the stage, and why.
                            nullable: true
                            type: string
                          changeBlamed:
                            description: Whether the stage's failure is attributed to the change.
                            type: boolean
                          checks:
                            description: Results of the stage's checks, while a change is being monitored.
                            items:
                              description: The last result of a check.
                              properties:
                                breaches:
                                  description: Number of consecutive evaluations in which the check was beyond its threshold.
                                  format: int32
                                  type: integer
                                checkedAt:
                                  description: Time of the last evaluation.
                                  nullable: true
                                  type: string
                                error:
                                  description: Why the Prometheus query failed.
                                  nullable: true
                                  type: string
                                failedBefore:
                                  description: |-
                                    Whether the check was already beyond its threshold in the minute before the change. If so, the check does not
                                    trigger an undo.
                                  nullable: true
                                  type: boolean
                                interruptions:
                                  description: Number of times that the check interrupted the soak or bake and then passed again.
                                  format: int32
                                  type: integer
                                name:
                                  description: Name of the check.
                                  type: string
                                query:
                                  description: The check's `PromQL` query.
                                  type: string
                                since:
                                  description: Time at which the check entered its current state.
                                  nullable: true
                                  type: string
                                state:
                                  description: 'State of the check: `Pending`, `Passing`, `Breaching`, `NoData` or `Error`.'
                                  enum:
                                  - Pending
                                  - Passing
                                  - Breaching
                                  - NoData
                                  - Error
                                  type: string
                                threshold:
                                  description: The check's threshold, such as `max 0.05`.
                                  type: string
                                value:
                                  description: 'The worst value of the result: the one closest to the threshold, or furthest beyond it.'
                                  nullable: true
                                  type: string
                              required:
                              - name
                              - query
                              - state
                              - threshold
                              type: object
                            type: array
                          configMapName:
                            description: Name of the stage's `ConfigMap`.
                            type: string
                          deferred:
                            description: Whether the `ConfigMap` keeps its files until the earlier stages are healthy with a new setting, such as a format.
                            type: boolean
                          deliveredRevision:
                            description: Log index of the last content that passed this stage.
                            format: int64
                            type: integer
                          digest:
                            description: Digest of the content in the stage's `ConfigMap`.
                            type: string
                          failedPods:
                            description: Whether the failure is one of pods, and not only of a check.
                            type: boolean
                          failedRevision:
                            description: Log index of the content that was blamed for a failure of this stage. Cleared when a rollout finishes.
                            format: int64
                            nullable: true
                            type: integer
                          failure:
                            description: Why the stage has failed.
                            nullable: true
                            type: string
                          held:
                            description: Whether the `ConfigMap` keeps content that the cluster cannot account for.
                            type: boolean
                          name:
                            description: Name of the stage.
                            type: string
                          pendingUndos:
                            description: IDs of the publish requests that still have to be undone because of the failure.
                            items:
                              type: string
                            type: array
                          restart:
                            description: |-
                              Value that the operator writes to the pod template annotation `confman.io/config-revision` to restart the
                              stage's workloads. Cleared when the stage passes.
                            nullable: true
                            type: string
                          restoredAt:
                            description: |-
                              Time at which the stage was rolled back to the last good content. Its next rollout waits until its checks have
                              recovered.
                            nullable: true
                            type: string
                          revision:
                            description: Log index of the content in the stage's `ConfigMap`.
                            format: int64
                            type: integer
                          soakingSince:
                            description: Time since which the stage has been continuously healthy. The soak period starts at this time.
                            nullable: true
                            type: string
                          startedAt:
                            description: Time at which the stage received its content. Checks use the minute before as their baseline.
                            nullable: true
                            type: string
                          untested:
                            description: Whether the stage passed although none of its pods ran the change.
                            type: boolean
                          workloads:
                            description: The progress of the stage's workloads.
                            items:
                              description: The progress of one workload in adopting the content of its stage.
                              properties:
                                argoRollout:
                                  description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                                  type: boolean
                                crashLoop:
                                  description: Describes a pod that is crash-looping while no change is being monitored.
                                  nullable: true
                                  type: string
                                denial:
                                  description: Why the API server denies the restart of the workload.
                                  nullable: true
                                  type: string
                                desired:
                                  description: Number of pods that the workload should have.
                                  format: int32
                                  type: integer
                                interruptedAt:
                                  description: Start time of the last interruption.
                                  nullable: true
                                  type: string
                                interruptions:
                                  description: Number of times that a pod restarted or lost readiness since all pods were first ready.
                                  format: int32
                                  type: integer
                                kind:
                                  description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                                  enum:
                                  - Deployment
                                  - StatefulSet
                                  - DaemonSet
                                  - Rollout
                                  type: string
                                marks:
                                  additionalProperties:
                                    type: string
                                  description: The annotations with which it last opted in. Admission gives them back if the workload is created again.
                                  type: object
                                message:
                                  description: Which pod is stuck and why, or what blocks the workload.
                                  nullable: true
                                  type: string
                                name:
                                  description: Name of the workload.
                                  type: string
                                readingTemplate:
                                  description: Digest of the last pod template whose pods were seen to read over HTTP.
                                  nullable: true
                                  type: string
                                readyPods:
                                  description: |-
                                    Pod timestamps recorded when all pods were last ready. The operator compares against them to detect
                                    interruptions.
                                  nullable: true
                                  properties:
                                    changedAt:
                                      description: The last time that one of the pods became ready or had a container exit.
                                      type: string
                                    createdAt:
                                      description: Creation time of the newest pod.
                                      type: string
                                  required:
                                  - changedAt
                                  - createdAt
                                  type: object
                                restart:
                                  description: Which values its pods have started with, if it reads only at start-up.
                                  nullable: true
                                  properties:
                                    annotation:
                                      description: |-
                                        The value of the pod template annotation `confman.io/config-revision`, while a rolling restart is running; empty
                                        to remove it.
                                      nullable: true
                                      type: string
                                    canaryValues:
                                      description: Identifies the values that a stage tries on some of the pods.
                                      nullable: true
                                      type: string
                                    configMaps:
                                      description: The `ConfigMap`s that hold the values; none if they come over HTTP.
                                      items:
                                        type: string
                                      type: array
                                    confirmedAt:
                                      description: Time since which every starting container is certain to get `canaryValues` from its `ConfigMap`.
                                      nullable: true
                                      type: string
                                    deployed:
                                      description: Identifies the last deploys that reached the pods without a restart by the operator.
                                      nullable: true
                                      type: string
                                    evicting:
                                      description: Beginnings of the UIDs of the pods to evict.
                                      items:
                                        type: string
                                      type: array
                                    exposed:
                                      description: Beginnings of the UIDs of the pods that have started with `canaryValues`.
                                      items:
                                        type: string
                                      type: array
                                    files:
                                      description: Identifies the files that the pods use, unless they use all.
                                      nullable: true
                                      type: string
                                    goodAnnotation:
                                      description: The value of that annotation when the pods last had only good values.
                                      nullable: true
                                      type: string
                                    offer:
                                      description: Asks admission to make the next new pods canaries.
                                      nullable: true
                                      properties:
                                        configMaps:
                                          description: The `ConfigMap`s that have a copy for `canaryValues`.
                                          items:
                                            type: string
                                          type: array
                                        expiresAt:
                                          description: Time at which it ends, so that none is left open while the operator is down.
                                          type: string
                                        podNames:
                                          description: For a `StatefulSet`, the only pods that may.
                                          items:
                                            type: string
                                          type: array
                                        pods:
                                          description: How many pods may take the offer.
                                          format: int32
                                          type: integer
                                      required:
                                      - configMaps
                                      - expiresAt
                                      - pods
                                      type: object
                                    outdated:
                                      description: Beginnings of the UIDs of the pods that lack `values`, in a workload that is restarted by evictions alone.
                                      items:
                                        type: string
                                      type: array
                                    refreshedBy:
                                      description: Time by which the kubelet has updated the files of the running pods.
                                      nullable: true
                                      type: string
                                    refusedSince:
                                      description: Time since which evictions have been refused.
                                      nullable: true
                                      type: string
                                    repairedAt:
                                      description: Time of the last repair of one of these `ConfigMap`s whose pods have been listed for replacement.
                                      nullable: true
                                      type: string
                                    returning:
                                      description: Whether pods are being replaced to take a change from them.
                                      type: boolean
                                    since:
                                      description: Time since which a starting container can get the newest of these values.
                                      nullable: true
                                      type: string
                                    spared:
                                      description: The pods that have not had the running changes, and stay if those are taken back.
                                      nullable: true
                                      properties:
                                        annotation:
                                          description: Their annotation `confman.io/config-revision`; empty if they have none.
                                          type: string
                                        runs:
                                          description: For each pod, the beginning of its UID and the time at which a container last started.
                                          items:
                                            type: string
                                          type: array
                                        values:
                                          description: Identifies those values.
                                          type: string
                                      required:
                                      - annotation
                                      - runs
                                      - values
                                      type: object
                                    startupValues:
                                      description: For a program that reloads its files, identifies the part of `values` that it reads only at start-up.
                                      nullable: true
                                      type: string
                                    triedAt:
                                      description: Time of the last such try.
                                      nullable: true
                                      type: string
                                    tries:
                                      description: How many times in a row pods were replaced without one of them getting `canaryValues`.
                                      format: int32
                                      type: integer
                                    values:
                                      description: Identifies the values that all pods have, or are being restarted for.
                                      type: string
                                  required:
                                  - values
                                  type: object
                                stage:
                                  description: Name of the first stage that lists the workload, or `watch`.
                                  nullable: true
                                  type: string
                                state:
                                  description: 'State of the workload: `Waiting` (blocked), `RollingOut`, `Soaking`, `Delivered` or `Failed`.'
                                  enum:
                                  - Waiting
                                  - RollingOut
                                  - Soaking
                                  - Delivered
                                  - Failed
                                  type: string
                                symptoms:
                                  description: What counts against a change so far, even if the pods that showed it are deleted.
                                  nullable: true
                                  properties:
                                    exits:
                                      description: How many earlier pods had a container exit.
                                      format: int32
                                      type: integer
                                    pod:
                                      description: Beginning of the UID of the pod that is unwell now.
                                      nullable: true
                                      type: string
                                    podHasExited:
                                      description: Whether a container of that pod has exited.
                                      type: boolean
                                    podUnreadySeconds:
                                      description: Seconds for which that pod has been seen unready.
                                      format: int64
                                      type: integer
                                    revision:
                                      description: Log index of the newest change that they ran.
                                      format: int64
                                      type: integer
                                    unreadySeconds:
                                      description: Seconds for which earlier pods were unready.
                                      format: int64
                                      type: integer
                                  required:
                                  - exits
                                  - podHasExited
                                  - podUnreadySeconds
                                  - revision
                                  - unreadySeconds
                                  type: object
                                template:
                                  description: Digest of the workload's pod template before the restart.
                                  nullable: true
                                  type: string
                                unreadSince:
                                  description: Time since which the operator has looked for such a read in vain.
                                  nullable: true
                                  type: string
                                unreadySince:
                                  description: Time since which the workload has been unready without making progress.
                                  nullable: true
                                  type: string
                                untested:
                                  description: Set while no pod has run the changes that were delivered at zero replicas.
                                  nullable: true
                                  properties:
                                    template:
                                      description: Identifies the pod template of that time.
                                      type: string
                                    undos:
                                      description: Those that can be undone automatically, newest first.
                                      items:
                                        description: What the nodes need in order to undo a change.
                                        properties:
                                          digest:
                                            description: Digest of its content.
                                            type: string
                                          id:
                                            description: ID of its request.
                                            type: string
                                        required:
                                        - digest
                                        - id
                                        type: object
                                      type: array
                                  required:
                                  - template
                                  type: object
                                updated:
                                  description: Number of pods that have the content.
                                  format: int32
                                  type: integer
                                wasDown:
                                  description: Whether the workload had no healthy pod before the restart, and so has no good content to roll back to.
                                  type: boolean
                                wasHealthy:
                                  description: Whether the workload was healthy before the restart. Only then can its failure undo a change.
                                  type: boolean
                                wasUpdating:
                                  description: Whether the workload was still replacing its pods before the restart.
                                  type: boolean
                              required:
                              - desired
                              - kind
                              - name
                              - state
                              - updated
                              type: object
                            type: array
                        required:
                        - configMapName
                        - deliveredRevision
                        - digest
                        - name
                        - revision
                        - workloads
                        type: object
                      type: array
                    unprojected:
                      description: Log indexes of the most recent changes that did not alter the projected content.
                      items:
                        format: int64
                        type: integer
                      type: array
                    withheld:
                      description: Log indexes of the most recent changes that touched only secrets, which are never projected.
                      items:
                        format: int64
                        type: integer
                      type: array
                  required:
                  - configMapName
                  - digest
                  - firstRevision
                  - revision
                  - stages
                  type: object
                maxItems: 16
                type: array
              signedGovernanceStamp:
                description: |-
                  Digest of the governance stamp in effect as admission signed it. Set if the stamp's annotation holds a MAC
                  instead of the signature. The next stamp references this digest as its predecessor.
                maxLength: 71
                nullable: true
                type: string
              summary:
                description: What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
                nullable: true
                properties:
                  ready:
                    description: '`True` if the `Ready` condition is, otherwise `False`.'
                    maxLength: 8
                    type: string
                  reason:
                    description: The reason of the condition that says what is wrong or awaited, or else that of `Ready`.
                    maxLength: 1024
                    type: string
                  state:
                    description: 'Only for a `PublishRequest`: `status.state`, or `Waiting` or `Refused` while the nodes do not have the request.'
                    maxLength: 32
                    nullable: true
                    type: string
                required:
                - ready
                - reason
                type: object
              watch:
                description: The `spec.watch` that is in effect.
                nullable: true
                properties:
                  bake:
                    description: 'How long the workloads and checks must stay healthy after a publish. Default: `10m`.'
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  checks:
                    description: 'The metrics that must stay within their thresholds: at most 8.'
                    items:
                      description: A metric that must stay within a threshold. Set exactly one of `max` and `min`.
                      properties:
                        max:
                          description: The highest value that passes.
                          nullable: true
                          type: number
                        min:
                          description: The lowest value that passes.
                          nullable: true
                          type: number
                        name:
                          description: Name of the check, such as `error-rate`.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                          type: string
                        query:
                          description: |-
                            `PromQL` query, evaluated by the Prometheus of the `ConfmanCluster`: at most 1024 characters. Every series of
                            the result must be within the threshold.
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      - query
                      type: object
                    maxItems: 8
                    type: array
                  deadline:
                    description: 'How long a pod may stay unready before the watch fails. Default: `10m`.'
                    maxLength: 32
                    nullable: true
                    pattern: ^([0-9]+[dhms])+$
                    type: string
                  workloads:
                    description: 'The workloads whose pods must stay healthy: at most 16.'
                    items:
                      description: A workload in the same Kubernetes namespace.
                      properties:
                        argoRollout:
                          description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                          type: boolean
                        kind:
                          description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                          enum:
                          - Deployment
                          - StatefulSet
                          - DaemonSet
                          - Rollout
                          type: string
                        name:
                          description: Name of the workload.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                      - kind
                      - name
                      type: object
                    maxItems: 16
                    type: array
                type: object
              watchProgress:
                description: The progress of the watch or `rollout` in effect.
                nullable: true
                properties:
                  blocked:
                    description: Which check blocks the watch, and why.
                    nullable: true
                    type: string
                  changeBlamed:
                    description: Whether the failure is attributed to a change.
                    type: boolean
                  checks:
                    description: Results of the watch's checks, while a change is being monitored.
                    items:
                      description: The last result of a check.
                      properties:
                        breaches:
                          description: Number of consecutive evaluations in which the check was beyond its threshold.
                          format: int32
                          type: integer
                        checkedAt:
                          description: Time of the last evaluation.
                          nullable: true
                          type: string
                        error:
                          description: Why the Prometheus query failed.
                          nullable: true
                          type: string
                        failedBefore:
                          description: |-
                            Whether the check was already beyond its threshold in the minute before the change. If so, the check does not
                            trigger an undo.
                          nullable: true
                          type: boolean
                        interruptions:
                          description: Number of times that the check interrupted the soak or bake and then passed again.
                          format: int32
                          type: integer
                        name:
                          description: Name of the check.
                          type: string
                        query:
                          description: The check's `PromQL` query.
                          type: string
                        since:
                          description: Time at which the check entered its current state.
                          nullable: true
                          type: string
                        state:
                          description: 'State of the check: `Pending`, `Passing`, `Breaching`, `NoData` or `Error`.'
                          enum:
                          - Pending
                          - Passing
                          - Breaching
                          - NoData
                          - Error
                          type: string
                        threshold:
                          description: The check's threshold, such as `max 0.05`.
                          type: string
                        value:
                          description: 'The worst value of the result: the one closest to the threshold, or furthest beyond it.'
                          nullable: true
                          type: string
                      required:
                      - name
                      - query
                      - state
                      - threshold
                      type: object
                    type: array
                  clusterId:
                    description: ID of the cluster whose log the indexes refer to.
                    type: string
                  deliveredRevision:
                    description: Log index of the newest change that finished its bake.
                    format: int64
                    type: integer
                  failed:
                    description: Log indexes of the newest changes that were blamed for a failure.
                    items:
                      format: int64
                      type: integer
                    type: array
                  failedPods:
                    description: Whether the failure is one of pods, and not only of a check.
                    type: boolean
                  failure:
                    description: Why the watch has failed.
                    nullable: true
                    type: string
                  firstRevision:
                    description: Log index at which the watch was configured. Earlier changes were not watched.
                    format: int64
                    type: integer
                  healthySince:
                    description: Time since which all workloads and checks have been continuously healthy.
                    nullable: true
                    type: string
                  pendingOutcomes:
                    description: Outcomes that the audit log does not have yet, oldest first.
                    items:
                      description: How the rollout or watch of a change has ended.
                      properties:
                        endedAt:
                          description: Time at which the operator saw the outcome.
                          type: string
                        message:
                          description: Where the change was delivered, or why it was not.
                          type: string
                        reason:
                          description: The outcome, as a reason of the `Delivered` condition.
                          type: string
                        requestId:
                          description: ID of the publish request.
                          nullable: true
                          type: string
                        revision:
                          description: Log index of the publish.
                          format: int64
                          type: integer
                      required:
                      - endedAt
                      - message
                      - reason
                      - revision
                      type: object
                    type: array
                  pendingUndos:
                    description: IDs of the publish requests that still have to be undone because of the failure.
                    items:
                      type: string
                    type: array
                  replaced:
                    description: Log indexes of the newest changes that were overwritten during their bake.
                    items:
                      format: int64
                      type: integer
                    type: array
                  revision:
                    description: Log index of the newest change or undo.
                    format: int64
                    type: integer
                  rollout:
                    description: The stage and the pending changes of `spec.rollout`.
                    nullable: true
                    properties:
                      attempt:
                        description: Log index at which the running attempt began; 0 if none is running.
                        format: int64
                        type: integer
                      beganInOutage:
                        description: Whether pods were already failing when the running urgent change began.
                        type: boolean
                      changes:
                        description: The changes that have not finished their bake, oldest first.
                        items:
                          description: A change that has not finished its bake.
                          properties:
                            failed:
                              description: Whether it has failed or was aborted.
                              type: boolean
                            firstRevision:
                              description: Lower than `revision` if the entry stands for several publishes.
                              format: int64
                              type: integer
                            fixed:
                              description: Whether it has failed, and every reader has a later change of all its keys.
                              type: boolean
                            message:
                              description: Why it has failed, or which ancestor's rollout it waits for.
                              nullable: true
                              type: string
                            revision:
                              description: Log index of the publish.
                              format: int64
                              type: integer
                            running:
                              description: Whether some readers get it.
                              type: boolean
                            source:
                              description: The request that it came from, with its namespace if it is inherited.
                              type: string
                          required:
                          - firstRevision
                          - revision
                          - source
                          type: object
                        type: array
                      copies:
                        description: The copies that exist.
                        items:
                          type: string
                        type: array
                      coversAll:
                        description: Whether this progress covers the projections and the watch too, so that `status.rollouts` only mirrors it.
                        type: boolean
                      disconnected:
                        description: The workloads that neither use a projection nor read over HTTP, and so get no change.
                        items:
                          type: string
                        type: array
                      excluded:
                        description: Beginnings of the UIDs of the pods that were failing before they got the changes. They do not count.
                        items:
                          type: string
                        type: array
                      failedAt:
                        description: Time of the last failure. The next attempt waits until the checks have recovered.
                        nullable: true
                        type: string
                      failedAttempt:
                        description: The attempt that `failure` belongs to.
                        format: int64
                        type: integer
                      fetched:
                        description: The subjects, and the beginnings of the UIDs of the pods, that have fetched the running changes.
                        items:
                          type: string
                        type: array
                      fetchingSince:
                        description: Time since which the stage has waited for readers to fetch.
                        nullable: true
                        type: string
                      hadPodAdmission:
                        description: Whether the Kubernetes namespace has had pod admission.
                        type: boolean
                      latest:
                        description: Log indexes of the changes that ran last.
                        items:
                          format: int64
                          type: integer
                        type: array
                      message:
                        description: What the running stage or bake waits for, and until when.
                        nullable: true
                        type: string
                      missing:
                        description: The workloads that do not exist, such as `Deployment shop`.
                        items:
                          type: string
                        type: array
                      missingBlocks:
                        description: Whether the missing workloads block ordinary changes, because the namespace has readers.
                        type: boolean
                      outage:
                        description: Why changes that were not to blame for a failure were queued again. They start once the workloads are healthy.
                        nullable: true
                        type: string
                      overdueAttempt:
                        description: The last attempt in which an activation has left a stage without waiting any longer for its pods.
                        format: int64
                        nullable: true
                        type: integer
                      partlySecret:
                        description: Like `secret`, for changes that have other keys too.
                        items:
                          format: int64
                          type: integer
                        type: array
                      refusal:
                        description: Why the nodes do not start the queued changes.
                        nullable: true
                        type: string
                      requeuedAt:
                        description: Log index of the newest change at the time when the running ones were last queued again.
                        format: int64
                        nullable: true
                        type: integer
                      retryAnnotation:
                        description: The last value of the annotation `confman.io/retry-rollout` that was acted on.
                        nullable: true
                        type: string
                      revision:
                        description: Log index of the rollout's last move.
                        format: int64
                        type: integer
                      secret:
                        description: |-
                          Log indexes of the most recent changes that reached no pod, since their keys are secrets and pods read
                          `ConfigMap`s.
                        items:
                          format: int64
                          type: integer
                        type: array
                      stage:
                        description: Name of the running stage; absent during the bake.
                        nullable: true
                        type: string
                      unprojected:
                        description: Log indexes of the most recent changes that altered nothing that the workloads read.
                        items:
                          format: int64
                          type: integer
                        type: array
                      untested:
                        description: Whether a stage of the latest changes ran no pod.
                        type: boolean
                      unused:
                        description: The most recent changes with keys that do not reach every workload.
                        items:
                          description: The parts of a change that workloads leave out, as through `items` or `subPath`.
                          properties:
                            all:
                              description: Whether that is true of all its keys.
                              type: boolean
                            keys:
                              description: The first few keys that no workload gets.
                              items:
                                type: string
                              type: array
                            revision:
                              description: Log index of the publish.
                              format: int64
                              type: integer
                            workloads:
                              description: The workloads that get none of its keys.
                              items:
                                type: string
                              type: array
                          required:
                          - revision
                          type: object
                        type: array
                      usesCopies:
                        description: Whether canaries get copies of their `ConfigMap`s through pod admission.
                        type: boolean
                    required:
                    - attempt
                    - failedAttempt
                    - revision
                    type: object
                  startedAt:
                    description: |-
                      Publish time of the first change after `suspectsAfter`. Checks use the minute before this time as their
                      baseline.
                    nullable: true
                    type: string
                  suspectsAfter:
                    description: Log index after which changes are held responsible if the watch fails.
                    format: int64
                    type: integer
                  undone:
                    description: Whether the newest publish is an undo.
                    type: boolean
                  workloads:
                    description: The health of the watched workloads.
                    items:
                      description: The progress of one workload in adopting the content of its stage.
                      properties:
                        argoRollout:
                          description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                          type: boolean
                        crashLoop:
                          description: Describes a pod that is crash-looping while no change is being monitored.
                          nullable: true
                          type: string
                        denial:
                          description: Why the API server denies the restart of the workload.
                          nullable: true
                          type: string
                        desired:
                          description: Number of pods that the workload should have.
                          format: int32
                          type: integer
                        interruptedAt:
                          description: Start time of the last interruption.
                          nullable: true
                          type: string
                        interruptions:
                          description: Number of times that a pod restarted or lost readiness since all pods were first ready.
                          format: int32
                          type: integer
                        kind:
                          description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                          enum:
                          - Deployment
                          - StatefulSet
                          - DaemonSet
                          - Rollout
                          type: string
                        marks:
                          additionalProperties:
                            type: string
                          description: The annotations with which it last opted in. Admission gives them back if the workload is created again.
                          type: object
                        message:
                          description: Which pod is stuck and why, or what blocks the workload.
                          nullable: true
                          type: string
                        name:
                          description: Name of the workload.
                          type: string
                        readingTemplate:
                          description: Digest of the last pod template whose pods were seen to read over HTTP.
                          nullable: true
                          type: string
                        readyPods:
                          description: |-
                            Pod timestamps recorded when all pods were last ready. The operator compares against them to detect
                            interruptions.
                          nullable: true
                          properties:
                            changedAt:
                              description: The last time that one of the pods became ready or had a container exit.
                              type: string
                            createdAt:
                              description: Creation time of the newest pod.
                              type: string
                          required:
                          - changedAt
                          - createdAt
                          type: object
                        restart:
                          description: Which values its pods have started with, if it reads only at start-up.
                          nullable: true
                          properties:
                            annotation:
                              description: |-
                                The value of the pod template annotation `confman.io/config-revision`, while a rolling restart is running; empty
                                to remove it.
                              nullable: true
                              type: string
                            canaryValues:
                              description: Identifies the values that a stage tries on some of the pods.
                              nullable: true
                              type: string
                            configMaps:
                              description: The `ConfigMap`s that hold the values; none if they come over HTTP.
                              items:
                                type: string
                              type: array
                            confirmedAt:
                              description: Time since which every starting container is certain to get `canaryValues` from its `ConfigMap`.
                              nullable: true
                              type: string
                            deployed:
                              description: Identifies the last deploys that reached the pods without a restart by the operator.
                              nullable: true
                              type: string
                            evicting:
                              description: Beginnings of the UIDs of the pods to evict.
                              items:
                                type: string
                              type: array
                            exposed:
                              description: Beginnings of the UIDs of the pods that have started with `canaryValues`.
                              items:
                                type: string
                              type: array
                            files:
                              description: Identifies the files that the pods use, unless they use all.
                              nullable: true
                              type: string
                            goodAnnotation:
                              description: The value of that annotation when the pods last had only good values.
                              nullable: true
                              type: string
                            offer:
                              description: Asks admission to make the next new pods canaries.
                              nullable: true
                              properties:
                                configMaps:
                                  description: The `ConfigMap`s that have a copy for `canaryValues`.
                                  items:
                                    type: string
                                  type: array
                                expiresAt:
                                  description: Time at which it ends, so that none is left open while the operator is down.
                                  type: string
                                podNames:
                                  description: For a `StatefulSet`, the only pods that may.
                                  items:
                                    type: string
                                  type: array
                                pods:
                                  description: How many pods may take the offer.
                                  format: int32
                                  type: integer
                              required:
                              - configMaps
                              - expiresAt
                              - pods
                              type: object
                            outdated:
                              description: Beginnings of the UIDs of the pods that lack `values`, in a workload that is restarted by evictions alone.
                              items:
                                type: string
                              type: array
                            refreshedBy:
                              description: Time by which the kubelet has updated the files of the running pods.
                              nullable: true
                              type: string
                            refusedSince:
                              description: Time since which evictions have been refused.
                              nullable: true
                              type: string
                            repairedAt:
                              description: Time of the last repair of one of these `ConfigMap`s whose pods have been listed for replacement.
                              nullable: true
                              type: string
                            returning:
                              description: Whether pods are being replaced to take a change from them.
                              type: boolean
                            since:
                              description: Time since which a starting container can get the newest of these values.
                              nullable: true
                              type: string
                            spared:
                              description: The pods that have not had the running changes, and stay if those are taken back.
                              nullable: true
                              properties:
                                annotation:
                                  description: Their annotation `confman.io/config-revision`; empty if they have none.
                                  type: string
                                runs:
                                  description: For each pod, the beginning of its UID and the time at which a container last started.
                                  items:
                                    type: string
                                  type: array
                                values:
                                  description: Identifies those values.
                                  type: string
                              required:
                              - annotation
                              - runs
                              - values
                              type: object
                            startupValues:
                              description: For a program that reloads its files, identifies the part of `values` that it reads only at start-up.
                              nullable: true
                              type: string
                            triedAt:
                              description: Time of the last such try.
                              nullable: true
                              type: string
                            tries:
                              description: How many times in a row pods were replaced without one of them getting `canaryValues`.
                              format: int32
                              type: integer
                            values:
                              description: Identifies the values that all pods have, or are being restarted for.
                              type: string
                          required:
                          - values
                          type: object
                        stage:
                          description: Name of the first stage that lists the workload, or `watch`.
                          nullable: true
                          type: string
                        state:
                          description: 'State of the workload: `Waiting` (blocked), `RollingOut`, `Soaking`, `Delivered` or `Failed`.'
                          enum:
                          - Waiting
                          - RollingOut
                          - Soaking
                          - Delivered
                          - Failed
                          type: string
                        symptoms:
                          description: What counts against a change so far, even if the pods that showed it are deleted.
                          nullable: true
                          properties:
                            exits:
                              description: How many earlier pods had a container exit.
                              format: int32
                              type: integer
                            pod:
                              description: Beginning of the UID of the pod that is unwell now.
                              nullable: true
                              type: string
                            podHasExited:
                              description: Whether a container of that pod has exited.
                              type: boolean
                            podUnreadySeconds:
                              description: Seconds for which that pod has been seen unready.
                              format: int64
                              type: integer
                            revision:
                              description: Log index of the newest change that they ran.
                              format: int64
                              type: integer
                            unreadySeconds:
                              description: Seconds for which earlier pods were unready.
                              format: int64
                              type: integer
                          required:
                          - exits
                          - podHasExited
                          - podUnreadySeconds
                          - revision
                          - unreadySeconds
                          type: object
                        template:
                          description: Digest of the workload's pod template before the restart.
                          nullable: true
                          type: string
                        unreadSince:
                          description: Time since which the operator has looked for such a read in vain.
                          nullable: true
                          type: string
                        unreadySince:
                          description: Time since which the workload has been unready without making progress.
                          nullable: true
                          type: string
                        untested:
                          description: Set while no pod has run the changes that were delivered at zero replicas.
                          nullable: true
                          properties:
                            template:
                              description: Identifies the pod template of that time.
                              type: string
                            undos:
                              description: Those that can be undone automatically, newest first.
                              items:
                                description: What the nodes need in order to undo a change.
                                properties:
                                  digest:
                                    description: Digest of its content.
                                    type: string
                                  id:
                                    description: ID of its request.
                                    type: string
                                required:
                                - digest
                                - id
                                type: object
                              type: array
                          required:
                          - template
                          type: object
                        updated:
                          description: Number of pods that have the content.
                          format: int32
                          type: integer
                        wasDown:
                          description: Whether the workload had no healthy pod before the restart, and so has no good content to roll back to.
                          type: boolean
                        wasHealthy:
                          description: Whether the workload was healthy before the restart. Only then can its failure undo a change.
                          type: boolean
                        wasUpdating:
                          description: Whether the workload was still replacing its pods before the restart.
                          type: boolean
                      required:
                      - desired
                      - kind
                      - name
                      - state
                      - updated
                      type: object
                    type: array
                required:
                - clusterId
                - deliveredRevision
                - firstRevision
                - revision
                - suspectsAfter
                type: object
              writtenConfigMaps:
                description: The `ConfigMap`s that the projections have written. Any other may still await its first values.
                items:
                  type: string
                type: array
            type: object
        required:
        - spec
        title: ConfigNamespace
        type: object
    selectableFields:
    - jsonPath: .spec.path
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: confman-crds/templates/configset.yaml
# Made from the types in crds/src by `make generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: configsets.confman.io
spec:
  group: confman.io
  names:
    categories:
    - confman
    kind: ConfigSet
    plural: configsets
    shortNames:
    - cset
    singular: configset
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.namespaceRef.name
      name: Namespace
      type: string
    - jsonPath: .status.summary.ready
      name: Ready
      type: string
    - jsonPath: .status.summary.reason
      name: Reason
      type: string
    - jsonPath: .status.request
      name: Request
      type: string
    - jsonPath: .spec.edit.requestedBy.username
      name: Edited by
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Delivered")].reason
      name: Delivery
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Pruned")].message
      name: Note
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The desired values of up to 2000 keys of a config namespace. Each edit creates one PublishRequest, which others approve.
        properties:
          spec:
            description: The desired values of a set of keys in one config namespace.
            properties:
              autoUndo:
                description: |-
                  Undo an edit automatically if its rollout or watch fails. Changing it replaces an open request.
                  Default: `workflow.autoUndo`.
                type: boolean
              availableFor:
                description: |-
                  How long after submission the standby change can be activated: at most `366d`. Only with `standby`.
                  Default: `90d`.
                maxLength: 32
                nullable: true
                pattern: ^([0-9]+[dhms])+$
                type: string
              binaryValues:
                additionalProperties:
                  type: string
                description: Map of key to bytes in base64.
                type: object
              edit:
                description: Metadata of the last edit of the values. Written by admission only.
                nullable: true
                properties:
                  autoUndo:
                    description: '`spec.autoUndo` at the time of the edit.'
                    type: boolean
                  availableFor:
                    description: '`spec.availableFor` at the time of the edit.'
                    nullable: true
                    type: string
                  contributors:
                    description: '`spec.onBehalfOf` at the time of the edit, plus the authors of earlier unpublished edits. They cannot approve.'
                    items:
                      type: string
                    type: array
                  deletes:
                    description: The keys that the edit prunes.
                    items:
                      type: string
                    type: array
                  expiresAfter:
                    description: '`spec.expiresAfter` at the time of the edit.'
                    nullable: true
                    type: string
                  leftovers:
                    description: 'The keys that the set dropped before 0.10 and left live. Only an explicit `prune: true` prunes them.'
                    items:
                      type: string
                    type: array
                  publishAt:
                    description: '`spec.publishAt` at the time of the edit, unless it was already in the past.'
                    nullable: true
                    type: string
                  reason:
                    description: '`spec.reason` at the time of the edit.'
                    nullable: true
                    type: string
                  renewals:
                    description: |-
                      How often the operator has had this edit stamped again with other `deletes`, as when a key moves to another set.
                      Absent if it may not, because the edit does not prune or was made before 0.9.
                    format: int32
                    nullable: true
                    type: integer
                  replaced:
                    additionalProperties:
                      additionalProperties:
                        type: string
                      type: object
                    description: |-
                      For each author of unpublished edits, the digests of the values that they replaced, by key. An author stops being a
                      contributor once those values are back.
                    type: object
                  requestedBy:
                    description: The user who made the edit, as the API server authenticated them.
                    properties:
                      clusterId:
                        default: ''
                        description: ID of the cluster that the stamp is valid for.
                        maxLength: 64
                        type: string
                      groups:
                        description: The user's groups that match the cluster's `identity.groups`, which by default excludes only `system:*`.
                        items:
                          maxLength: 256
                          type: string
                        maxItems: 200
                        type: array
                      keyId:
                        default: ''
                        description: ID of the stamp key that admission used.
                        maxLength: 64
                        type: string
                      nonce:
                        default: ''
                        description: 'Nonce that prevents replay: 32 hex digits.'
                        maxLength: 32
                        type: string
                      signature:
                        default: ''
                        description: MAC over this stamp, in base64. Admission exchanges the MAC for a signature once the object is stored.
                        maxLength: 88
                        type: string
                      specDigest:
                        default: ''
                        description: Digest of the spec, excluding `requestedBy`.
                        maxLength: 71
                        type: string
                      time:
                        default: ''
                        description: Time of submission.
                        maxLength: 32
                        type: string
                      uid:
                        description: User UID, if any.
                        maxLength: 256
                        nullable: true
                        type: string
                      username:
                        description: User name.
                        maxLength: 256
                        minLength: 1
                        type: string
                    required:
                    - username
                    type: object
                  standby:
                    description: '`spec.standby` at the time of the edit.'
                    nullable: true
                    type: string
                  undoWindow:
                    description: '`spec.undoWindow` at the time of the edit.'
                    nullable: true
                    type: string
                  urgent:
                    description: '`spec.urgent` at the time of the edit.'
                    type: boolean
                required:
                - requestedBy
                type: object
              expiresAfter:
                description: |-
                  Take the change back this long after publishing, such as `1h`: at most `30d`. With `standby`, the longest
                  activation. Default: never, or `1h` with `standby`.
                maxLength: 32
                nullable: true
                pattern: ^([0-9]+[dhms])+$
                type: string
              jsonValues:
                additionalProperties:
                  type: string
                description: |-
                  Map of key to JSON text. Use it for content that Kubernetes would alter in `values`: `null` and very large
                  numbers.
                type: object
              namespaceRef:
                description: The `ConfigNamespace` in the same Kubernetes namespace. Immutable.
                properties:
                  name:
                    description: Name of the `ConfigNamespace`.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              onBehalfOf:
                description: |-
                  User names of the authors of the last edit, who cannot approve it. Adding a name replaces the open request
                  with a new one.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 16
                type: array
              prune:
                description: 'Request the deletion of keys that this set has listed and no set lists any more. `false` leaves them live. Default: true.'
                nullable: true
                type: boolean
              publishAt:
                description: |-
                  Publish no earlier than this time, in RFC 3339. Changing it replaces an open request; edits after that time ignore
                  it. Default: once approved.
                maxLength: 64
                nullable: true
                type: string
              reason:
                description: 'Reason for the last edit: at most 2048 bytes. Changing only this field creates no request.'
                maxLength: 2048
                nullable: true
                type: string
              secretRefs:
                additionalProperties:
                  type: string
                description: Map of key to a reference to an external secret, such as `vault://payments/stripe#key`.
                type: object
              standby:
                description: |-
                  Keep the approved change under this name, such as `payments-off`, instead of publishing it. Any human reviewer
                  can then activate it alone with `kubectl confman activate`.
                maxLength: 63
                nullable: true
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                type: string
              undoWindow:
                description: |-
                  The undo window of each edit's request, such as `1h`; `0s` for no undo. Changing it replaces an open request.
                  Default: `workflow.defaultUndoWindow`.
                maxLength: 32
                nullable: true
                pattern: ^([0-9]+[dhms])+$
                type: string
              urgent:
                description: |-
                  Go ahead of other changes in a rollout, soak only briefly, and pass a freeze that the requester and approvers
                  could lift. Default: false.
                type: boolean
              values:
                description: Map of key to a JSON value that contains no `null`. At most 1 MiB for all values together.
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - namespaceRef
            type: object
            x-kubernetes-validations:
            - message: namespaceRef is immutable; create another ConfigSet
              rule: self.namespaceRef == oldSelf.namespaceRef
          status:
            description: 'The observed state of a `ConfigSet`: how the live values compare with its spec.'
            nullable: true
            properties:
              conditions:
                description: |-
                  Conditions: `Ready` (the live values equal the spec, apart from temporary ones; or the edit is on standby or has
                  expired), `Approved`, `Drifted`, `Conflict`, `Pruned` (`False` while a dropped key stays live), `Reconciling`,
                  `Stalled`, `PullRequestVerified` (with `workflow.pullRequests`) and, with rollouts or a watch, `Delivered`.
                  `Succeeded` is `True` once the spec is approved, live and delivered, `False` if that has failed, and else `Unknown`.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      format: int64
                      minimum: 0.0
                      type: integer
                    reason:
                      maxLength: 1024
                      minLength: 1
                      type: string
                    status:
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      maxLength: 316
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              delivery:
                description: Progress of the change in each workload, if the namespace has rollouts. The `Delivered` condition summarizes it.
                items:
                  description: Progress of a change in one workload.
                  properties:
                    argoRollout:
                      description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                      type: boolean
                    desired:
                      description: Number of pods that the workload should have.
                      format: int32
                      type: integer
                    kind:
                      description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                      enum:
                      - Deployment
                      - StatefulSet
                      - DaemonSet
                      - Rollout
                      type: string
                    message:
                      description: Which pod is stuck and why, or what blocks the workload.
                      nullable: true
                      type: string
                    name:
                      description: Name of the workload.
                      type: string
                    stage:
                      description: Name of the stage.
                      type: string
                    state:
                      description: 'State of the change in this workload: `Waiting`, `RollingOut`, `Soaking`, `Delivered` or `Failed`.'
                      enum:
                      - Waiting
                      - RollingOut
                      - Soaking
                      - Delivered
                      - Failed
                      type: string
                    updated:
                      description: Number of pods that have the change.
                      format: int32
                      type: integer
                  required:
                  - desired
                  - kind
                  - name
                  - stage
                  - state
                  - updated
                  type: object
                type: array
              driftedKeys:
                description: The keys whose live value was changed outside this `ConfigSet`.
                items:
                  type: string
                type: array
              effective:
                description: |-
                  The keys of the last edit whose old or new value is inherited. Copied from `status.effective` of the edit's
                  request.
                items:
                  maxLength: 2048
                  type: string
                maxItems: 51
                type: array
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              pendingKeys:
                additionalProperties:
                  description: What a `ConfigSet` still has to do to a key.
                  enum:
                  - Add
                  - Change
                  type: string
                description: 'The keys that may not yet be as in the spec: `Add` or `Change`. Other sets wait for these before they prune the same key.'
                type: object
              publishedClusterId:
                description: ID of the last cluster that was seen to have `publishedEdit`. A restored cluster has another.
                nullable: true
                type: string
              publishedEdit:
                description: |-
                  Identifies the last edit that was published, or whose values were already live, by its
                  `spec.edit.requestedBy.nonce`.
                nullable: true
                type: string
              publishedKeys:
                description: |-
                  The live keys that Git manages through this object, including those of a deleted set that it continues. Only these are
                  pruned.
                items:
                  type: string
                type: array
              publishedPath:
                description: Path of the config namespace that was seen to have `publishedEdit`.
                nullable: true
                type: string
              pullRequests:
                description: The merged pull requests that made the last edit, oldest first. Copied from the edit's request.
                items:
                  description: A merged pull request that made a part of a request's change, as the nodes verified it.
                  properties:
                    approvers:
                      description: The people whose approvals of the pull request counted when it was verified.
                      items:
                        type: string
                      type: array
                    commit:
                      description: The pull request's last commit.
                      type: string
                    notes:
                      description: 'Why a review does not count, or why the author is not established: at most 16 sentences.'
                      items:
                        type: string
                      type: array
                    number:
                      description: The pull request's number.
                      format: int64
                      type: integer
                    repository:
                      description: The repository, as `OWNER/NAME`.
                      type: string
                    url:
                      description: URL of the pull request's page.
                      type: string
                  required:
                  - commit
                  - number
                  - repository
                  - url
                  type: object
                maxItems: 32
                type: array
              request:
                description: Name of the `PublishRequest` for the last edit.
                nullable: true
                type: string
              requestState:
                description: Last known state of the `PublishRequest` for the last edit.
                nullable: true
                type: string
              summary:
                description: What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
                nullable: true
                properties:
                  ready:
                    description: '`True` if the `Ready` condition is, otherwise `False`.'
                    maxLength: 8
                    type: string
                  reason:
                    description: The reason of the condition that says what is wrong or awaited, or else that of `Ready`.
                    maxLength: 1024
                    type: string
                  state:
                    description: 'Only for a `PublishRequest`: `status.state`, or `Waiting` or `Refused` while the nodes do not have the request.'
                    maxLength: 32
                    nullable: true
                    type: string
                required:
                - ready
                - reason
                type: object
              warnings:
                description: The warnings of the request for the last edit.
                items:
                  description: A likely mistake in the change of one key.
                  properties:
                    code:
                      description: |-
                        Warning code: `InvalidSyntax`, `TypeChanged`, `NotRenderable`, `UnprotectedDescendant`, `UndoViolatesSchema`,
                        `PlainSecret`, `SecretInDescendant`, `OverriddenByFinal`, `AutoUndoWithoutTrigger`, `UndoWindowTooShort`,
                        `MixedList`, `InvalidReference` or `TooManyWarnings`.
                      maxLength: 64
                      type: string
                    key:
                      description: The key that the warning is about.
                      maxLength: 253
                      type: string
                    message:
                      description: Human-readable description of the likely mistake.
                      maxLength: 1024
                      type: string
                  required:
                  - code
                  - key
                  - message
                  type: object
                maxItems: 50
                type: array
            type: object
        required:
        - spec
        title: ConfigSet
        type: object
    selectableFields:
    - jsonPath: .spec.namespaceRef.name
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: confman-crds/templates/confmancluster.yaml
# Made from the types in crds/src by `make generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: confmanclusters.confman.io
spec:
  group: confman.io
  names:
    categories:
    - confman
    kind: ConfmanCluster
    plural: confmanclusters
    shortNames:
    - cmc
    singular: confmancluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.summary.ready
      name: Ready
      type: string
    - jsonPath: .status.summary.reason
      name: Reason
      type: string
    - jsonPath: .spec.replicas
      name: Nodes
      type: integer
    - jsonPath: .status.readyReplicas
      name: Ready nodes
      type: integer
    - jsonPath: .status.leader
      name: Leader
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A cluster of Confman nodes: a StatefulSet that replicates configuration with Raft.'
        properties:
          spec:
            description: The desired state of a cluster.
            properties:
              adoptClusterId:
                description: |-
                  ID of a deleted cluster of the same name. This cluster adopts its retained Secrets and volumes, with all data,
                  and the stored `rootAdmins`, `defaults` and `identity` stay in effect. Leave the field in the spec: it is
                  immutable after bootstrap.
                maxLength: 64
                nullable: true
                pattern: ^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(-[0-9]+)?$
                type: string
              auth:
                description: API keys and `ServiceAccount` token verification for the HTTP API.
                nullable: true
                properties:
                  apiKeysSecretRef:
                    description: |-
                      Secret with one entry per API key. An entry is named after the key and holds its hash as `sha256:HEX`; see
                      `confman-node keys`. Default: `CLUSTER-api-keys`, if it exists.
                    nullable: true
                    properties:
                      name:
                        description: Name of the Secret, in the same Kubernetes namespace.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  serviceAccountKeyDiscovery:
                    description: |-
                      Whether nodes use OIDC discovery for `ServiceAccount` signing keys that the operator has not yet delivered. `Auto`:
                      only from issuers hosted by EKS, GKE and AKS. `Always`: from any issuer with a publicly trusted certificate; anyone
                      who controls its URL can sign tokens. `Never`: from none. Default: `Auto`.
                    enum:
                    - Auto
                    - Always
                    - Never
                    nullable: true
                    type: string
                type: object
              backup:
                description: 'Scheduled backups, taken by the leader; see `docs/operations/backup-and-recovery.md`. Default: no backups.'
                nullable: true
                properties:
                  destination:
                    description: Bucket or shared volume that stores the backups.
                    properties:
                      claimName:
                        description: '`PersistentVolumeClaim` (`ReadWriteMany`) that every node mounts at the directory of a `file:` URL.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      credentialsSecretRef:
                        description: |-
                          Secret in the same Kubernetes namespace whose entries are environment variables for the bucket, such as
                          `AWS_ACCESS_KEY_ID`, `GOOGLE_SERVICE_ACCOUNT_KEY` or `AZURE_STORAGE_ACCOUNT_KEY`. A change needs no
                          restart. Omit it to use workload identity, see
                          `serviceAccountAnnotations`.
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret, in the same Kubernetes namespace.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      region:
                        description: 'Region of an S3 bucket, such as `eu-west-1`. Default: `AWS_REGION` in the Secret, or else the region of an EKS cluster.'
                        maxLength: 64
                        minLength: 1
                        nullable: true
                        pattern: ^[A-Za-z0-9._-]+$
                        type: string
                      url:
                        description: |-
                          URL of the location: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`,
                          `az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX`, or `file:///DIRECTORY` with `claimName`.
                        maxLength: 1024
                        minLength: 1
                        type: string
                    required:
                    - url
                    type: object
                    x-kubernetes-validations:
                    - message: claimName names the volume that is mounted at the directory of a file:/// url, and is not allowed with other urls
                      rule: self.url.startsWith('file:') == has(self.claimName)
                    - message: url must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX or file:///DIRECTORY
                      rule: self.url.matches('^((s3://[^/]+|gs://[^/]+|az://[a-z0-9-]+(@[a-z0-9]+[.]blob[.]core[.]windows[.]net)?)(/.*)?|file:///.+)$')
                    - message: region is only for s3:// urls
                      rule: '!has(self.region) || self.url.startsWith(''s3:'')'
                    - message: 'url names no storage account: write az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX, or put AZURE_STORAGE_ACCOUNT_NAME in the Secret of credentialsSecretRef'
                      rule: has(self.credentialsSecretRef) || !self.url.matches('^az://[^@/]*(/.*)?$')
                  intervalSeconds:
                    default: 86400
                    description: |-
                      Seconds between full backups; changes in between are shipped within seconds. 0 means on demand only, and ships
                      nothing. Default: 86400 (daily).
                    format: int64
                    maximum: 31536000.0
                    minimum: 0.0
                    type: integer
                  keep:
                    default: 7
                    description: 'Number of full backups to retain, with the changes after them: 1 to 1000. Default: 7.'
                    format: int32
                    maximum: 1000.0
                    minimum: 1.0
                    type: integer
                required:
                - destination
                type: object
              defaults:
                description: Initial workflow and history retention of `/`. Immutable after bootstrap.
                nullable: true
                properties:
                  historyRetention:
                    description: 'Retention of old versions in namespaces that set none. Default: keep all.'
                    nullable: true
                    properties:
                      allCopies:
                        description: |-
                          Whether the limits also apply every hour, and to deleted keys, deleted namespaces and closed requests. The nodes
                          set it whenever the limits are set or edited, so send it only to extend older retention, which needs approval.
                        type: boolean
                      days:
                        description: Minimum number of days to retain a version.
                        format: int32
                        maximum: 36500.0
                        minimum: 0.0
                        type: integer
                      versions:
                        description: 'Minimum number of versions to retain per key: 2 or more.'
                        format: int32
                        maximum: 1000000.0
                        minimum: 2.0
                        type: integer
                    required:
                    - days
                    - versions
                    type: object
                  workflow:
                    description: |-
                      Workflow of `/`; no namespace can have a looser one. `approvers` and `pullRequests` can only be set on a
                      `ConfigNamespace`. Default: one approval by another person.
                    nullable: true
                    properties:
                      approvers:
                        description: |-
                          Up to 32 rules that require approvals from given users or groups for given keys. Every matching rule applies,
                          including those of ancestors. Removing or weakening one needs approval.
                        items:
                          description: Requires approvals from given people or machines for changes of given keys.
                          properties:
                            count:
                              description: 'How many of the change''s approvers must be among `subjects`. Default: 1.'
                              format: int32
                              maximum: 16.0
                              minimum: 1.0
                              nullable: true
                              type: integer
                            keys:
                              description: 1 to 16 key patterns, such as `db.*` or `db/*`; `*` matches any text.
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 16
                              minItems: 1
                              type: array
                            machines:
                              description: |-
                                Whether machines meet the rule instead of people, such as `serviceaccount:ci/lint` or `key:lint`. They need only
                                the role `viewer`, and never count towards `minApprovers`. Default: false.
                              type: boolean
                            subjects:
                              description: 1 to 32 subjects, such as `group:dba`. A rule grants no role, so people also need the role `publisher`.
                              items:
                                maxLength: 320
                                minLength: 1
                                type: string
                              maxItems: 32
                              minItems: 1
                              type: array
                          required:
                          - keys
                          - subjects
                          type: object
                        maxItems: 32
                        type: array
                      autoUndo:
                        description: |-
                          Whether every change here and below, except of a secret, is undone automatically if its rollout or watch fails,
                          until `maxUndoWindow` has passed. A request opts out with `undoWindow: 0s`. Turning it off needs
                          approval. Default: inherited, else false.
                        nullable: true
                        type: boolean
                      channels:
                        description: |-
                          Where people can submit and review: `kubernetes`, `http` or both. Default: inherited, else the channel through
                          which the namespace is managed.
                        items:
                          description: How requests and reviews are submitted.
                          enum:
                          - kubernetes
                          - http
                          type: string
                        maxItems: 2
                        type: array
                        x-kubernetes-list-type: set
                      defaultUndoWindow:
                        description: 'The undo window of requests that set no `undoWindow`, such as `1h`. Default: inherited, else none.'
                        maxLength: 32
                        nullable: true
                        pattern: ^([0-9]+[dhms])+$
                        type: string
                      maxKeysPerRequest:
                        description: 'Maximum number of keys that one request can change; 1 forbids change sets. Default: inherited, else 2000.'
                        format: int32
                        maximum: 2000.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      maxUndoWindow:
                        description: |-
                          The longest undo window, at most `7d`; `0s` forbids undo. Raising it needs approval. Default: inherited, else
                          `7d`.
                        maxLength: 32
                        nullable: true
                        pattern: ^([0-9]+[dhms])+$
                        type: string
                      minApprovers:
                        description: |-
                          Number of distinct people, other than the requester, who must approve: 0 to 16. 0 needs `requireApproval: false`,
                          and publishes the requests of the role `publisher` unreviewed. Default: inherited, else 1.
                        format: int32
                        maximum: 16.0
                        minimum: 0.0
                        type: integer
                      protectInherited:
                        description: |-
                          Whether this namespace's approvals and freezes also apply to changes of the values that it inherits. `true` also
                          binds its descendants, and turning it off needs approval. Default: inherited, else true, except below the
                          accepted deploys of a cluster from before 0.3.
                        nullable: true
                        type: boolean
                      publish:
                        description: |-
                          How an approved change is published. `automatic`: by the last approval. `manual`: by a reviewer. Default:
                          inherited, else `automatic`.
                        enum:
                        - automatic
                        - manual
                        nullable: true
                        type: string
                      pullRequests:
                        description: |-
                          Counts the approvals of the merged pull requests behind a change, which the nodes verify with the forge. Not
                          inherited. Setting or changing it needs approval. Default: only approvals in Confman count.
                        nullable: true
                        properties:
                          branch:
                            description: The branch that pull requests are merged into, such as `main`.
                            maxLength: 256
                            minLength: 1
                            type: string
                          configSet:
                            description: 'Name of the `ConfigSet` in the first file. Default: the only one in that file.'
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            type: string
                          files:
                            description: |-
                              1 to 16 paths from the repository's root: a `ConfigSet` manifest, followed by its patches, or with `valuesPath`
                              a chart's `values.yaml`, followed by other values files. Later files take precedence.
                            items:
                              maxLength: 256
                              minLength: 1
                              type: string
                            maxItems: 16
                            minItems: 1
                            type: array
                          forge:
                            description: Name of a forge in the cluster's `identity.forges`.
                            maxLength: 63
                            minLength: 1
                            type: string
                          minNativeApprovals:
                            description: |-
                              How many approvals must be given in Confman, however many the pull requests got. Lowering it needs approval.
                              Default: 0.
                            format: int32
                            maximum: 16.0
                            minimum: 0.0
                            nullable: true
                            type: integer
                          repository:
                            description: The repository, as `OWNER/NAME`.
                            maxLength: 256
                            minLength: 3
                            type: string
                          repositoryId:
                            description: |-
                              The repository's numeric ID, which is `id` in the forge's API. It pins the repository, whose name someone else
                              could take after a rename or deletion. Default: the ID that the nodes find when they first verify a pull
                              request.
                            format: int64
                            minimum: 0.0
                            type: integer
                          valuesPath:
                            description: |-
                              Makes `files` Helm values files, and names the mapping in them that holds the values, such as `confman.values`.
                              Write a dot in a key as `\.`. If the path ends in `.values`, the keys beside that one are the rest of the
                              `ConfigSet`'s spec. Excludes `configSet`. Default: `files` are manifests.
                            maxLength: 256
                            minLength: 1
                            nullable: true
                            type: string
                        required:
                        - branch
                        - files
                        - forge
                        - repository
                        type: object
                      requireApproval:
                        description: |-
                          Whether changes need approval. If false, the role `publisher` can write directly over HTTP, which is audited as
                          unreviewed. Default: true on `/` or with `minApprovers`, else inherited.
                        type: boolean
                      rollback:
                        description: |-
                          Whether a rollback needs approval. `instant`: a publisher or admin rolls one key back without approval. `reviewed`:
                          it needs approval. Default: inherited, else `reviewed`.
                        enum:
                        - instant
                        - reviewed
                        nullable: true
                        type: string
                      warnings:
                        description: |-
                          Which warnings block a change. `warn`: none. `deny`: invalid files, changed types and unrenderable keys.
                          Default: inherited, else those that break a file that parses, or a format that is in use.
                        enum:
                        - warn
                        - deny
                        nullable: true
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: approvers and pullRequests cannot be cluster defaults; set them in spec.workflow of a ConfigNamespace
                      rule: (!has(self.approvers) || size(self.approvers) == 0) && !has(self.pullRequests)
                type: object
              delegations:
                description: |-
                  Which other Kubernetes namespaces may manage which config namespaces: at most 4,096. After bootstrap, only a root
                  admin can change the list, and an addition needs another root admin's approval. Default: only the cluster's own
                  Kubernetes namespace.
                items:
                  description: The config namespaces that another Kubernetes namespace may manage.
                  properties:
                    kubernetesNamespace:
                      description: The Kubernetes namespace whose `ConfigNamespace` objects may manage `paths`.
                      maxLength: 63
                      minLength: 1
                      type: string
                    paths:
                      description: 'Paths of config namespaces, such as `/teams/payments`, each with its descendants: 1 to 64.'
                      items:
                        maxLength: 512
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                  required:
                  - kubernetesNamespace
                  - paths
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-map-keys:
                - kubernetesNamespace
                x-kubernetes-list-type: map
              encryptionKeySecretRef:
                description: |-
                  Secret with the encryption keys for secret values. Its `keys` entry has one `NAME:BASE64` line per key of 32
                  random bytes. The first key encrypts, and every key can decrypt. Without this Secret, nodes reject values that
                  need encryption.
                nullable: true
                properties:
                  name:
                    description: Name of the Secret, in the same Kubernetes namespace.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              identity:
                description: |-
                  Authentication of people and workloads: OIDC issuers, client certificates and identity rules. After bootstrap,
                  only a root admin can change it, with another root admin's approval.
                nullable: true
                properties:
                  aliases:
                    additionalProperties:
                      type: string
                    description: Map of a login's subject to the subject of its person, so that several logins count as one person.
                    maxProperties: 256
                    type: object
                  anonymousReads:
                    default: false
                    description: 'Lets unauthenticated callers read, with the roles of `user:anonymous/anonymous`. Default: false.'
                    type: boolean
                  awsRoles:
                    description: |-
                      ARNs of the AWS IAM roles whose trust policy forces the session name to be the user's name; `*` matches any
                      text. The session name then identifies the person across these roles. Sessions of other roles count as machines.
                      The `EKS` preset adds the roles of IAM Identity Center.
                    items:
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  clientCaPem:
                    description: |-
                      PEM CA certificates that verify client certificates (mutual TLS), in the realm `mtls`. Their holders are machines
                      unless `humans.include` or an alias names them.
                    maxLength: 65536
                    minLength: 1
                    nullable: true
                    type: string
                  forges:
                    description: |-
                      The Git hosts that `workflow.pullRequests` can name: at most 8. A forge is trusted to say who approved a pull
                      request.
                    items:
                      description: A Git host that the nodes ask about pull requests.
                      properties:
                        bots:
                          description: Up to 64 names of accounts that are never people, even with an alias, such as `renovate`.
                          items:
                            maxLength: 64
                            minLength: 1
                            type: string
                          maxItems: 64
                          type: array
                        caPem:
                          description: 'PEM CA certificates to trust when connecting to the forge. Default: public CAs.'
                          maxLength: 65536
                          minLength: 1
                          nullable: true
                          type: string
                        groups:
                          additionalProperties:
                            items:
                              type: string
                            type: array
                          description: |-
                            Map of up to 64 groups to their members, such as `group:dba: [user:dana]`, for roles and approver rules. A
                            review on a forge carries no groups of its own.
                          maxProperties: 64
                          type: object
                        name:
                          description: |-
                            Name of the forge, and the realm of its accounts: `aliases` maps `user:NAME/NUMERIC_ID` to a person. It must
                            differ from every issuer's realm.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        secretRef:
                          description: |-
                            Secret with read-only credentials: the entry `token`, or for a GitHub App `appId`, `installationId` and
                            `privateKey`. Nodes pick up new contents without a restart. Naming another Secret needs no approval, and
                            restarts the nodes one at a time, as does changing `url`. The credentials are sent only to the `url` beside
                            them, once that is approved. Without credentials, every check fails, even for a public repository.
                          nullable: true
                          properties:
                            name:
                              description: Name of the Secret, in the same Kubernetes namespace.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        teams:
                          additionalProperties:
                            type: string
                          description: |-
                            Map of up to 64 teams to groups, such as `acme/platform: group:platform`. A team's members count as people
                            without an alias, and have the group's roles when they review a pull request. This trusts whoever maintains the
                            team.
                          maxProperties: 64
                          type: object
                        type:
                          description: 'The forge''s API: `github` (including GitHub Enterprise) or `gitea` (including Forgejo).'
                          enum:
                          - github
                          - gitea
                          type: string
                        url:
                          description: The https URL of the web interface, without a trailing slash, such as `https://github.com`.
                          maxLength: 512
                          minLength: 1
                          type: string
                      required:
                      - name
                      - type
                      - url
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  groups:
                    description: |-
                      Which Kubernetes groups Confman considers, as up to 64 patterns such as `group:payments-*`; `*` matches any
                      text. A user in more than 200 matching groups cannot submit or review. Default: all but `system:*`.
                    items:
                      maxLength: 256
                      minLength: 1
                      pattern: '^group:'
                      type: string
                    maxItems: 64
                    type: array
                  humans:
                    description: |-
                      Which users count as people; only people can approve. Default: every user except the machine and shared admin
                      accounts that `preset` knows, and client certificates.
                    nullable: true
                    properties:
                      exclude:
                        description: Up to 64 `user:` patterns that are never people, in addition to the known machine and shared admin names.
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 64
                        nullable: true
                        type: array
                      include:
                        description: |-
                          Users that count as people: up to 64 `user:` patterns, or `group:` patterns whose members are all people; `*`
                          matches any text. A user name that is a bare ID counts only through a group, or through a pattern more specific
                          than `user:*` and `user:REALM/*`. So does a client certificate, for which `user:mtls/*` is enough. Default: `user:*`.
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 64
                        nullable: true
                        type: array
                    type: object
                  issuers:
                    description: |-
                      OIDC issuers of JWT bearer tokens, each with a unique URL and realm: at most 16. See
                      `docs/security/authentication.md`.
                    items:
                      description: An OIDC issuer.
                      properties:
                        algorithms:
                          description: 'Accepted JWT signature algorithms. Default: `RS256` and `ES256`.'
                          items:
                            maxLength: 8
                            minLength: 1
                            type: string
                          maxItems: 9
                          type: array
                        audiences:
                          description: 'Accepted values of the `aud` claim: 1 to 16.'
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                        caPem:
                          description: 'PEM CA certificates to trust when fetching the signing keys. Default: public CAs.'
                          maxLength: 65536
                          minLength: 1
                          nullable: true
                          type: string
                        console:
                          description: |-
                            Offers this issuer as a login in the web console, through a public OIDC client with PKCE. Register the console's
                            `/ui/callback` as its redirect URI.
                          nullable: true
                          properties:
                            clientId:
                              description: The client ID. It must also be in `audiences`.
                              maxLength: 256
                              minLength: 1
                              type: string
                            origins:
                              description: Other https origins that the browser must reach during login, such as a token endpoint on another host.
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 16
                              type: array
                            scopes:
                              description: 'The scopes to request besides `openid`. Default: `profile` and `email`.'
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 16
                              type: array
                          required:
                          - clientId
                          type: object
                        groupsClaim:
                          description: 'Claim that holds the list of groups. Default: no groups.'
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                        jwks:
                          description: The issuer's signing keys (JWKS) as JSON text, for an issuer that nodes cannot reach.
                          maxLength: 65536
                          minLength: 1
                          nullable: true
                          type: string
                        jwksUrl:
                          description: 'URL of the issuer''s signing keys (JWKS). Default: OIDC discovery from `url`, unless `jwks` is set.'
                          maxLength: 512
                          minLength: 1
                          nullable: true
                          type: string
                        realm:
                          description: Realm of the issuer's users, as in `user:REALM/NAME`; `kubernetes` for `ServiceAccount` tokens.
                          maxLength: 63
                          minLength: 1
                          type: string
                        requireEmailVerified:
                          description: |-
                            With `usernameClaim: email`, whether nodes reject tokens without `email_verified`. Entra ID needs false.
                            Default: true.
                          nullable: true
                          type: boolean
                        subjects:
                          description: |-
                            What the issuer's tokens identify: `people`, Kubernetes `serviceAccounts`, or `machines` such as CI jobs, which can
                            submit but never approve. Default: `people`.
                          enum:
                          - people
                          - serviceAccounts
                          - machines
                          nullable: true
                          type: string
                        url:
                          description: Issuer URL (https). It must equal the tokens' `iss` claim exactly.
                          maxLength: 512
                          minLength: 1
                          type: string
                        usernameClaim:
                          description: 'Claim that holds the user name. Default: `sub`.'
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                      required:
                      - audiences
                      - realm
                      - url
                      type: object
                    maxItems: 16
                    type: array
                  preset:
                    description: |-
                      The platform that authenticates Kubernetes users, which decides the names that count as people; see
                      `docs/security/platforms.md`. Default: `Generic`.
                    enum:
                    - Generic
                    - EKS
                    - GKE
                    - AKS
                    - OpenShift
                    nullable: true
                    type: string
                type: object
              image:
                description: |-
                  Container image of `confman-node`. Default: the operator's node image when the cluster is created; omitting it
                  later keeps `status.image`.
                maxLength: 512
                minLength: 1
                type: string
              imagePullSecrets:
                description: 'Image pull Secrets, as in a pod: at most 16.'
                items:
                  description: A Secret in the same Kubernetes namespace.
                  properties:
                    name:
                      description: Name of the Secret, in the same Kubernetes namespace.
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              limits:
                description: Per-node limits on disk usage, failed logins, connections and watch streams.
                nullable: true
                properties:
                  diskReserveBytes:
                    description: |-
                      Free disk space in bytes below which writes are rejected; capped at an eighth of the volume. Default: 268435456
                      (256 MiB).
                    format: int64
                    maximum: 1099511627776.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  loginFailures:
                    description: |-
                      Number of failed logins from one address after which further invalid credentials from it get 429. Valid
                      credentials are never throttled. Default: 20.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  maxConnections:
                    description: 'Maximum client connections, not counting those that carry a stream or long poll. Default: 4096.'
                    format: int64
                    maximum: 1000000.0
                    minimum: 2.0
                    nullable: true
                    type: integer
                  maxConnectionsPerAddress:
                    description: |-
                      Maximum connections from one address. Trusted proxies and sidecars are exempt. Default: as many as the node
                      still has free, so at most half of `maxConnections`.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  maxWatches:
                    description: |-
                      Maximum concurrent streams and long polls, including the operator's. Default: 16 per MiB of the
                      container's memory limit, at most 16384.
                    format: int64
                    maximum: 1000000.0
                    minimum: 2.0
                    nullable: true
                    type: integer
                  maxWatchesPerPrincipal:
                    description: |-
                      Maximum concurrent streams and long polls of one principal, such as all pods of a `ServiceAccount`. Default:
                      three quarters of `maxWatches`.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
              metadata:
                description: Extra labels and annotations for the objects that the operator creates.
                nullable: true
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: 'Annotations for all generated objects except Secrets and persistent volume claims: at most 32.'
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: 'metadata.annotations: confman.io/… are the operator''s own'
                      rule: self.all(name, !name.startsWith('confman.io/'))
                  labels:
                    additionalProperties:
                      type: string
                    description: 'Labels for all generated objects except persistent volume claims: at most 32.'
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: 'metadata.labels: confman.io/… and app.kubernetes.io/name, instance, component and managed-by are the operator''s own'
                      rule: self.all(name, !name.startsWith('confman.io/') && !(name in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))
                type: object
              network:
                description: Trusted reverse proxies, the egress proxy and the console's URL.
                nullable: true
                properties:
                  consoleUrl:
                    description: |-
                      External URL of the nodes, such as `https://confman.example.com` or `https://example.com/confman`. Slack and Teams
                      messages use it to link to the console.
                    maxLength: 300
                    minLength: 1
                    nullable: true
                    pattern: ^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[A-Za-z0-9._~-]+)*/?$
                    type: string
                  egressProxy:
                    description: |-
                      HTTP proxy through which nodes fetch OIDC signing keys, send webhooks and store backups. Traffic to peers,
                      loopback, Services and cloud credential endpoints bypasses it.
                    nullable: true
                    properties:
                      credentialsSecretRef:
                        description: Secret with the entries `username` and `password`, for Basic authentication. Nodes read it when they start.
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret, in the same Kubernetes namespace.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      noProxy:
                        description: 'More destinations that bypass the proxy: domains with their subdomains, IP addresses and CIDRs. At most 64.'
                        items:
                          maxLength: 253
                          minLength: 1
                          pattern: ^[A-Za-z0-9._:/-]+$
                          type: string
                        maxItems: 64
                        type: array
                      url:
                        description: Proxy URL without credentials, such as `http://proxy.example.com:3128`. The proxy must support `CONNECT`.
                        maxLength: 300
                        minLength: 1
                        pattern: ^http://([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:([0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/?$
                        type: string
                      webhookHosts:
                        description: |-
                          Webhook hosts that nodes let the proxy resolve, such as `hooks.slack.com` or `*.api.powerplatform.com`: at most 64.
                          Nodes cannot check the addresses of these hosts, so list only domains that you trust. For any other host, the
                          node resolves the name, checks the address and gives the proxy that address.
                        items:
                          maxLength: 253
                          minLength: 1
                          pattern: ^(\*\.)?([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z]([a-z0-9-]*[a-z0-9])?$
                          type: string
                        maxItems: 64
                        type: array
                    required:
                    - url
                    type: object
                  trustedProxies:
                    description: |-
                      CIDRs of the reverse proxies whose `X-Forwarded-For` header nodes trust, such as `10.0.8.0/24`: at most 32. Any
                      host in them can claim any client address.
                    items:
                      maxLength: 43
                      minLength: 1
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-validations:
                    - message: 'network.trustedProxies: networks such as 10.0.8.0/24 or fd00::/8, with no bit set behind the prefix'
                      rule: self.all(network, isCIDR(network) && cidr(network) == cidr(network).masked())
                type: object
              observability:
                description: Logging and tracing. Nodes always serve Prometheus metrics on port 9090.
                nullable: true
                properties:
                  log:
                    description: 'Log level or filter, such as `info,confman_node=debug`. Default: `info`.'
                    maxLength: 1024
                    minLength: 1
                    nullable: true
                    type: string
                  tracing:
                    description: 'OpenTelemetry tracing, exported by OTLP over gRPC. Default: disabled.'
                    nullable: true
                    properties:
                      endpoint:
                        description: URL of the OTLP collector, such as `http://collector.monitoring:4317`.
                        maxLength: 512
                        minLength: 1
                        pattern: ^https?://
                        type: string
                      headersSecretRef:
                        description: Secret whose `headers` entry has the headers for the collector, as comma-separated `NAME=VALUE` pairs.
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret, in the same Kubernetes namespace.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      samplingRatePerMillion:
                        description: 'Traces sampled per million, unless the caller made the sampling decision. Default: all.'
                        format: int32
                        maximum: 1000000.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                    required:
                    - endpoint
                    type: object
                type: object
              owner:
                description: |-
                  A root admin, as `user:NAME`, who runs a new cluster alone. Review is off until two people are root admins and have
                  approved that; the condition `ReviewOff` shows it. After bootstrap, the field can only be removed.
                maxLength: 320
                nullable: true
                pattern: ^user:.+$
                type: string
              paused:
                description: |-
                  Pauses reconciliation: the operator changes no members, pods, volumes or other objects of the cluster. It still
                  rotates certificates, stamp keys and `ServiceAccount` signing keys. Default: false.
                type: boolean
              placement:
                description: 'Pod scheduling. Default: pods spread across the available hosts and zones.'
                nullable: true
                properties:
                  affinity:
                    description: Node affinity, pod affinity and pod anti-affinity, as in a pod.
                    nullable: true
                    properties:
                      nodeAffinity:
                        description: Node affinity, as in a pod.
                        nullable: true
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              Preferred node selector terms. The scheduler scores each Kubernetes node by the total weight of the terms that
                              it matches.
                            items:
                              description: A weighted node selector term.
                              properties:
                                preference:
                                  description: The preferred node selector term.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on node labels.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: Label key or field name.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`; one integer for `Gt` and `Lt`.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                    matchFields:
                                      description: 'Requirements on node fields: `metadata.name` only.'
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: Label key or field name.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`; one integer for `Gt` and `Lt`.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                  type: object
                                weight:
                                  description: 'Weight: 1 to 100.'
                                  format: int32
                                  maximum: 100.0
                                  minimum: 1.0
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            maxItems: 16
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: 'Hard requirement: a pod stays pending until a Kubernetes node matches.'
                            nullable: true
                            properties:
                              nodeSelectorTerms:
                                description: Node selector terms; at least one must match.
                                items:
                                  description: Requirements that must all match. An empty term matches no Kubernetes node.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on node labels.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: Label key or field name.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`; one integer for `Gt` and `Lt`.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                    matchFields:
                                      description: 'Requirements on node fields: `metadata.name` only.'
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: Label key or field name.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`; one integer for `Gt` and `Lt`.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                  type: object
                                maxItems: 16
                                minItems: 1
                                type: array
                            required:
                            - nodeSelectorTerms
                            type: object
                        type: object
                      podAffinity:
                        description: Pod affinity, as in a pod.
                        nullable: true
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              Preferred pod affinity terms. The scheduler scores each Kubernetes node by the weights of the terms that it
                              satisfies.
                            items:
                              description: A weighted pod affinity term.
                              properties:
                                podAffinityTerm:
                                  description: The preferred pod affinity term.
                                  properties:
                                    labelSelector:
                                      description: |-
                                        Selects the other pods by label. This cluster's pods have the cluster's name in the label
                                        `app.kubernetes.io/instance`. Default: no pods.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements that must all match.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: Label key.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: Relationship of the key to `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                                items:
                                                  maxLength: 63
                                                  type: string
                                                maxItems: 64
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          maxItems: 32
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaceSelector:
                                      description: Selects the Kubernetes namespaces of the pods by label. An empty selector matches all.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements that must all match.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: Label key.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: Relationship of the key to `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                                items:
                                                  maxLength: 63
                                                  type: string
                                                maxItems: 64
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          maxItems: 32
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: 'Kubernetes namespaces of the pods. Default: the cluster''s, unless `namespaceSelector` is set.'
                                      items:
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      maxItems: 32
                                      type: array
                                    topologyKey:
                                      description: Node label that defines the topology domains, such as `kubernetes.io/hostname`.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: 'Weight: 1 to 100.'
                                  format: int32
                                  maximum: 100.0
                                  minimum: 1.0
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            maxItems: 16
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: 'Hard requirements: a pod stays pending until all are met.'
                            items:
                              description: 'A pod affinity term: the other pods to consider, and the topology domain in which to join or avoid them.'
                              properties:
                                labelSelector:
                                  description: |-
                                    Selects the other pods by label. This cluster's pods have the cluster's name in the label
                                    `app.kubernetes.io/instance`. Default: no pods.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements that must all match.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: Label key.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                            items:
                                              maxLength: 63
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaceSelector:
                                  description: Selects the Kubernetes namespaces of the pods by label. An empty selector matches all.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements that must all match.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: Label key.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                            items:
                                              maxLength: 63
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaces:
                                  description: 'Kubernetes namespaces of the pods. Default: the cluster''s, unless `namespaceSelector` is set.'
                                  items:
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                  maxItems: 32
                                  type: array
                                topologyKey:
                                  description: Node label that defines the topology domains, such as `kubernetes.io/hostname`.
                                  maxLength: 317
                                  minLength: 1
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            maxItems: 16
                            type: array
                        type: object
                      podAntiAffinity:
                        description: Pod anti-affinity, as in a pod.
                        nullable: true
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              Preferred pod affinity terms. The scheduler scores each Kubernetes node by the weights of the terms that it
                              satisfies.
                            items:
                              description: A weighted pod affinity term.
                              properties:
                                podAffinityTerm:
                                  description: The preferred pod affinity term.
                                  properties:
                                    labelSelector:
                                      description: |-
                                        Selects the other pods by label. This cluster's pods have the cluster's name in the label
                                        `app.kubernetes.io/instance`. Default: no pods.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements that must all match.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: Label key.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: Relationship of the key to `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                                items:
                                                  maxLength: 63
                                                  type: string
                                                maxItems: 64
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          maxItems: 32
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaceSelector:
                                      description: Selects the Kubernetes namespaces of the pods by label. An empty selector matches all.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements that must all match.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: Label key.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: Relationship of the key to `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                                items:
                                                  maxLength: 63
                                                  type: string
                                                maxItems: 64
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          maxItems: 32
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: 'Kubernetes namespaces of the pods. Default: the cluster''s, unless `namespaceSelector` is set.'
                                      items:
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      maxItems: 32
                                      type: array
                                    topologyKey:
                                      description: Node label that defines the topology domains, such as `kubernetes.io/hostname`.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: 'Weight: 1 to 100.'
                                  format: int32
                                  maximum: 100.0
                                  minimum: 1.0
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            maxItems: 16
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: 'Hard requirements: a pod stays pending until all are met.'
                            items:
                              description: 'A pod affinity term: the other pods to consider, and the topology domain in which to join or avoid them.'
                              properties:
                                labelSelector:
                                  description: |-
                                    Selects the other pods by label. This cluster's pods have the cluster's name in the label
                                    `app.kubernetes.io/instance`. Default: no pods.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements that must all match.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: Label key.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                            items:
                                              maxLength: 63
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaceSelector:
                                  description: Selects the Kubernetes namespaces of the pods by label. An empty selector matches all.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements that must all match.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: Label key.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: Relationship of the key to `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: Values to compare with. Empty for `Exists` and `DoesNotExist`.
                                            items:
                                              maxLength: 63
                                              type: string
                                            maxItems: 64
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      maxItems: 32
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaces:
                                  description: 'Kubernetes namespaces of the pods. Default: the cluster''s, unless `namespaceSelector` is set.'
                                  items:
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                  maxItems: 32
                                  type: array
                                topologyKey:
                                  description: Node label that defines the topology domains, such as `kubernetes.io/hostname`.
                                  maxLength: 317
                                  minLength: 1
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            maxItems: 16
                            type: array
                        type: object
                    type: object
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: 'Node selector, as in a pod: labels that a Kubernetes node must have.'
                    maxProperties: 32
                    type: object
                  priorityClassName:
                    description: |-
                      Priority class of the pods. Choose a higher priority than that of the applications that read configuration from
                      this cluster.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  tolerations:
                    description: Tolerations for the cluster's pods.
                    items:
                      description: A toleration, as in a pod.
                      properties:
                        effect:
                          description: 'Taint effect. Default: all effects.'
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                          nullable: true
                          type: string
                        key:
                          description: Taint key. Omit it, with the operator `Exists`, to match all keys.
                          maxLength: 317
                          minLength: 1
                          nullable: true
                          type: string
                        operator:
                          description: 'How the taint is matched: `Exists` or `Equal`. Default: `Equal`.'
                          enum:
                          - Exists
                          - Equal
                          nullable: true
                          type: string
                        tolerationSeconds:
                          description: 'Seconds before a `NoExecute` taint evicts the pod. Default: never.'
                          format: int64
                          nullable: true
                          type: integer
                        value:
                          description: Taint value, for the operator `Equal`.
                          maxLength: 63
                          nullable: true
                          type: string
                      type: object
                    maxItems: 32
                    type: array
                  topologySpreadConstraints:
                    description: Topology spread constraints for the cluster's pods. They replace the default spread across hosts and zones.
                    items:
                      description: A topology spread constraint, as in a pod. It always selects this cluster's pods.
                      properties:
                        maxSkew:
                          description: Largest allowed difference in the number of pods between two domains.
                          format: int32
                          maximum: 7.0
                          minimum: 1.0
                          type: integer
                        minDomains:
                          description: Number of domains to spread across, even if fewer have a Kubernetes node now. It needs `DoNotSchedule`.
                          format: int32
                          maximum: 7.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        topologyKey:
                          description: Node label that defines the topology domains, such as `topology.kubernetes.io/zone`.
                          maxLength: 317
                          minLength: 1
                          type: string
                        whenUnsatisfiable:
                          description: What the scheduler does with a pod that cannot satisfy the constraint.
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                      type: object
                      x-kubernetes-validations:
                      - message: 'minDomains needs whenUnsatisfiable: DoNotSchedule'
                        rule: '!has(self.minDomains) || self.whenUnsatisfiable == ''DoNotSchedule'''
                    maxItems: 8
                    type: array
                type: object
              prometheus:
                description: |-
                  The Prometheus that the operator queries for the checks of rollouts and watches. Through such checks, admins of
                  any config namespace can read its metrics. Default: none, so a rollout or watch with checks is blocked.
                nullable: true
                properties:
                  secretRef:
                    description: 'Secret with a bearer token in `token`, a CA in `ca.crt`, or both. Default: no token, and the public CAs.'
                    nullable: true
                    properties:
                      name:
                        description: Name of the Secret, in the same Kubernetes namespace.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  tenant:
                    description: 'The tenant of Mimir or Cortex, sent as `X-Scope-OrgID`. A vertical bar separates several. Default: no header.'
                    maxLength: 512
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9!._*'()-]+(\|[A-Za-z0-9!._*'()-]+)*$
                    type: string
                  url:
                    description: Base URL of the Prometheus HTTP API, without credentials, such as `http://prometheus.monitoring:9090`.
                    maxLength: 512
                    minLength: 1
                    pattern: ^https?://([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?(/[A-Za-z0-9._~/-]*)?$
                    type: string
                required:
                - url
                type: object
              raft:
                description: Raft snapshots, log retention and election timing.
                nullable: true
                properties:
                  electionTimeoutMilliseconds:
                    description: |-
                      Minimum election timeout in milliseconds, at least twice the heartbeat interval. The maximum timeout is 7/4 of
                      this value. Followers replace a leader that is silent for the minimum plus the maximum. Raise the value for high
                      latency or stalling hosts. Default: 400.
                    format: int64
                    maximum: 10000.0
                    minimum: 100.0
                    nullable: true
                    type: integer
                  heartbeatMilliseconds:
                    description: 'The leader''s heartbeat interval in milliseconds. Default: 150.'
                    format: int64
                    maximum: 1000.0
                    minimum: 50.0
                    nullable: true
                    type: integer
                  keepLogEntries:
                    description: 'Log entries retained after a snapshot, so that lagging followers can catch up. Default: 200000.'
                    format: int64
                    maximum: 10000000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  snapshotLogBytes:
                    description: 'Log size in bytes since the last snapshot that triggers a new one. Default: 67108864 (64 MiB).'
                    format: int64
                    maximum: 17179869184.0
                    minimum: 1048576.0
                    nullable: true
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: raft.electionTimeoutMilliseconds (default 400) must be at least twice raft.heartbeatMilliseconds (default 150)
                  rule: '(has(self.electionTimeoutMilliseconds) ? self.electionTimeoutMilliseconds : 400) >= 2 * (has(self.heartbeatMilliseconds) ? self.heartbeatMilliseconds : 150)'
              replicas:
                default: 3
                description: 'Number of nodes: 1, 3, 5 or 7. The operator adds and removes nodes one at a time, without downtime. Default: 3.'
                format: int32
                type: integer
                x-kubernetes-validations:
                - message: 'replicas must be 1, 3, 5 or 7: an even number tolerates no more failures'
                  rule: self in [1, 3, 5, 7]
              requests:
                description: Cleanup of finished `PublishRequest` objects.
                nullable: true
                properties:
                  ttlAfterFinished:
                    description: |-
                      Time after which the operator deletes a finished request, as a whole number of `s`, `m`, `h` or `d`, such as
                      `72h`. The audit log keeps its history. Objects that Argo CD, Flux or Helm track are never deleted. Default:
                      keep all.
                    maxLength: 8
                    nullable: true
                    pattern: ^[1-9][0-9]{0,5}[smhd]$
                    type: string
                type: object
              resources:
                description: 'CPU and memory requests and limits of each node''s container. Default: `status.defaultRequests`.'
                nullable: true
                properties:
                  limits:
                    additionalProperties:
                      pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                      x-kubernetes-int-or-string: true
                    description: Resource limits, as in a container.
                    maxProperties: 8
                    type: object
                  requests:
                    additionalProperties:
                      pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                      x-kubernetes-int-or-string: true
                    description: Resource requests, as in a container.
                    maxProperties: 8
                    type: object
                type: object
              restoreFrom:
                description: |-
                  Bootstraps this cluster from a backup of another. Governance comes from the backup, without the root admins and
                  logins that this spec omits. Open requests are withdrawn. Immutable after bootstrap.
                nullable: true
                properties:
                  atIndex:
                    description: 'Point-in-time recovery: restore up to and including this log index. Later revocations are repeated.'
                    format: int64
                    minimum: 1.0
                    nullable: true
                    type: integer
                  clusterId:
                    description: ID of the cluster that was backed up. Required if the source has backups of several clusters.
                    maxLength: 64
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_-]+$
                    type: string
                  name:
                    description: 'Restore the state at the end of this backup. Default: the newest state, including the shipped changes.'
                    maxLength: 128
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9._:-]+$
                    type: string
                  source:
                    description: Bucket or shared volume that holds the backups.
                    properties:
                      claimName:
                        description: '`PersistentVolumeClaim` (`ReadWriteMany`) that every node mounts at the directory of a `file:` URL.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      credentialsSecretRef:
                        description: |-
                          Secret in the same Kubernetes namespace whose entries are environment variables for the bucket, such as
                          `AWS_ACCESS_KEY_ID`, `GOOGLE_SERVICE_ACCOUNT_KEY` or `AZURE_STORAGE_ACCOUNT_KEY`. A change needs no
                          restart. Omit it to use workload identity, see
                          `serviceAccountAnnotations`.
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret, in the same Kubernetes namespace.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      region:
                        description: 'Region of an S3 bucket, such as `eu-west-1`. Default: `AWS_REGION` in the Secret, or else the region of an EKS cluster.'
                        maxLength: 64
                        minLength: 1
                        nullable: true
                        pattern: ^[A-Za-z0-9._-]+$
                        type: string
                      url:
                        description: |-
                          URL of the location: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`,
                          `az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX`, or `file:///DIRECTORY` with `claimName`.
                        maxLength: 1024
                        minLength: 1
                        type: string
                    required:
                    - url
                    type: object
                    x-kubernetes-validations:
                    - message: claimName names the volume that is mounted at the directory of a file:/// url, and is not allowed with other urls
                      rule: self.url.startsWith('file:') == has(self.claimName)
                    - message: url must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX or file:///DIRECTORY
                      rule: self.url.matches('^((s3://[^/]+|gs://[^/]+|az://[a-z0-9-]+(@[a-z0-9]+[.]blob[.]core[.]windows[.]net)?)(/.*)?|file:///.+)$')
                    - message: region is only for s3:// urls
                      rule: '!has(self.region) || self.url.startsWith(''s3:'')'
                    - message: 'url names no storage account: write az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX, or put AZURE_STORAGE_ACCOUNT_NAME in the Secret of credentialsSecretRef'
                      rule: has(self.credentialsSecretRef) || !self.url.matches('^az://[^@/]*(/.*)?$')
                required:
                - source
                type: object
              rootAdmins:
                default: []
                description: |-
                  Admins of `/`, as subjects such as `user:platform` or `group:admins`: 1 to 64, counting `owner`. After
                  bootstrap, only a root admin can change the list, and while review is on, an addition needs another's approval.
                items:
                  maxLength: 320
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              serviceAccountAnnotations:
                additionalProperties:
                  type: string
                description: |-
                  Annotations of the nodes' `ServiceAccount`, for cloud workload identity: at most 32. Running pods keep the
                  identity that they started with.
                maxProperties: 32
                type: object
              storage:
                default:
                  size: 10Gi
                description: The persistent volume of each node.
                properties:
                  size:
                    default: 10Gi
                    description: 'Volume size. It can grow if the storage class allows volume expansion, and cannot go below `status.storageSize`. Default: `10Gi`.'
                    maxLength: 32
                    minLength: 1
                    pattern: ^[0-9]+(\.[0-9]+)?([KMGTPE]i|[kMGTPE])?$
                    type: string
                  storageClassName:
                    description: 'Storage class. Immutable after bootstrap. Default: the default storage class of Kubernetes.'
                    maxLength: 253
                    nullable: true
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'storage.storageClassName cannot be removed: set it to the name of the default storage class'
                  rule: has(self.storageClassName) || !has(oldSelf.storageClassName)
              tls:
                description: |-
                  TLS on the client ports; see `docs/operations/configuration.md`. Nodes reload certificates without a restart.
                  Default: TLS with a `managed` certificate on ports 8080 and 8443.
                nullable: true
                properties:
                  hosts:
                    description: 'DNS names for the certificate, in addition to the Service names: at most 32.'
                    items:
                      maxLength: 253
                      minLength: 1
                      pattern: ^(\*\.)?[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                      type: string
                    maxItems: 32
                    type: array
                  includeServiceNames:
                    description: |-
                      Set to false to request only `hosts` from cert-manager: public issuers such as Let's Encrypt refuse Service
                      names. Default: true.
                    nullable: true
                    type: boolean
                  issuerRef:
                    description: 'For the mode `certManager`: the issuer, as in a cert-manager `Certificate`.'
                    nullable: true
                    properties:
                      group:
                        description: 'API group of an external issuer. Default: `cert-manager.io`.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      kind:
                        description: '`Issuer`, `ClusterIssuer`, or the kind of an external issuer. Default: `Issuer`.'
                        maxLength: 63
                        minLength: 1
                        nullable: true
                        type: string
                      name:
                        description: Name of the issuer.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  keepPlainHttp:
                    description: |-
                      Serves plain HTTP on port 8080, so that tokens and values travel unencrypted there. Port 8443 always uses TLS.
                      Default: false.
                    type: boolean
                  mode:
                    default: managed
                    description: |-
                      Source of the certificate. `managed`: the operator issues it from the cluster's CA and renews it every eight
                      hours. `secret`: you provide it in `secretRef`. `certManager`: cert-manager issues it from `issuerRef`. Default:
                      `managed`.
                    enum:
                    - managed
                    - secret
                    - certManager
                    type: string
                  secretRef:
                    description: |-
                      For the mode `secret`: a `kubernetes.io/tls` Secret that you renew. The operator publishes its `ca.crt`, if any,
                      for clients.
                    nullable: true
                    properties:
                      name:
                        description: Name of the Secret, in the same Kubernetes namespace.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                type: object
                x-kubernetes-validations:
                - message: tls.secretRef belongs to the mode secret, which needs it
                  rule: (self.mode == 'secret') == has(self.secretRef)
                - message: tls.issuerRef belongs to the mode certManager, which needs it
                  rule: (self.mode == 'certManager') == has(self.issuerRef)
                - message: 'tls.hosts: in the mode secret, the names are those of your certificate'
                  rule: self.mode != 'secret' || !has(self.hosts)
                - message: 'tls.includeServiceNames: false needs the mode certManager and at least one name in tls.hosts'
                  rule: '!has(self.includeServiceNames) || self.includeServiceNames || (self.mode == ''certManager'' && has(self.hosts) && size(self.hosts) > 0)'
              volumes:
                description: Retention and replacement of the persistent volumes.
                nullable: true
                properties:
                  deletionPolicy:
                    default: Retain
                    description: |-
                      What happens to a volume when the cluster is deleted or scaled down. `Retain`: the volume stays until a new node
                      needs a volume of the same name. `Delete`: the volume is deleted with its pod. Default: `Retain`.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  lostAfterSeconds:
                    description: |-
                      Seconds after which a volume counts as lost, once the only Kubernetes node that can mount it is removed. The
                      operator then replaces the volume with an empty one. Default: 600.
                    format: int64
                    maximum: 604800.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                type: object
              webhooks:
                description: Networks that webhooks may and may not connect to.
                nullable: true
                properties:
                  allow:
                    description: |-
                      Internal CIDRs that webhooks may connect to, such as `10.96.0.10/32`: at most 32. Default: public addresses
                      only.
                    items:
                      maxLength: 43
                      minLength: 1
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-validations:
                    - message: 'webhooks.allow: networks such as 10.96.0.0/12 or fd00::/8, with no bit set behind the prefix'
                      rule: self.all(network, isCIDR(network) && cidr(network) == cidr(network).masked())
                  ownNetworks:
                    description: |-
                      Your own public CIDRs that webhooks must not connect to, such as the IPv6 ranges of pods: at most 32. `allow`
                      takes precedence over this list.
                    items:
                      maxLength: 43
                      minLength: 1
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-validations:
                    - message: 'webhooks.ownNetworks: networks such as 203.0.113.0/24 or 2001:db8::/56, with no bit set behind the prefix'
                      rule: self.all(network, isCIDR(network) && cidr(network) == cidr(network).masked())
                type: object
            type: object
          status:
            default:
              reviews: []
            description: The observed state of a cluster.
            properties:
              archiveCheck:
                description: |-
                  The last comparison of the finished `PublishRequest` objects with the nodes. It is repeated daily, and after an
                  erasure or a restore.
                nullable: true
                properties:
                  clusterId:
                    description: The cluster's ID at that time. A restore changes it.
                    maxLength: 64
                    type: string
                  purgeIndex:
                    description: The check covered every erasure up to this log index.
                    format: int64
                    nullable: true
                    type: integer
                  time:
                    description: When the check began, in RFC 3339 format.
                    maxLength: 64
                    type: string
                required:
                - clusterId
                - time
                type: object
              backupBehindSince:
                description: |-
                  Time of the oldest committed change that has not reached the backup destination. Absent while that is less than ten
                  seconds ago.
                maxLength: 32
                nullable: true
                type: string
              claimsCheckedFor:
                description: |-
                  For a restored or adopted cluster: this object's UID, once the operator has set aside the paths whose
                  `ConfigNamespace` is not back yet. Those keep their roles and webhooks.
                maxLength: 64
                nullable: true
                type: string
              clusterId:
                description: ID of the cluster, as recorded in its Raft log at bootstrap.
                maxLength: 64
                nullable: true
                type: string
              clusterVersion:
                description: The replicated cluster version, which enables new features once every node supports them.
                format: int32
                nullable: true
                type: integer
              conditions:
                description: |-
                  Conditions: `Ready`, `Reconciling`, `Stalled`, `Available` (the cluster has a leader and quorum),
                  `AdmissionEnforced` (the admission policies and webhook are intact; otherwise the operator forwards no requests
                  or reviews), `BackupSucceeded`, `GovernancePending`, `GovernanceDiffers`, `IdentityRules` (the identity rules
                  let only people approve), `ReviewOff` (the owner publishes alone), `OrphanedPaths` (paths keep the roles of a
                  `ConfigNamespace` that is missing since a restore, or since before cluster version 10) and `Spread` (no host or zone holds a quorum).
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      format: int64
                      minimum: 0.0
                      type: integer
                    reason:
                      maxLength: 1024
                      minLength: 1
                      type: string
                    status:
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      maxLength: 316
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              defaultRequests:
                additionalProperties:
                  pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                  x-kubernetes-int-or-string: true
                description: |-
                  What each node requests of a resource that `spec.resources` does not name. Chosen when the cluster is created,
                  without the resources of a `LimitRange`. A cluster from before release 0.10 has none.
                maxProperties: 8
                type: object
              endpoint:
                description: URL of the HTTP API on port 8080, for clients inside Kubernetes. Its scheme shows whether plain HTTP is open.
                nullable: true
                type: string
              governance:
                description: |-
                  A change that loosens `rootAdmins`, `identity` or `delegations` and awaits another root admin's approval. The
                  previous settings stay in effect.
                nullable: true
                properties:
                  acceptedReviews:
                    additionalProperties:
                      type: string
                    description: |-
                      The approvals in `status.reviews` that the nodes have accepted, as a map of user name to the time of the
                      review's stamp.
                    maxProperties: 64
                    type: object
                  approvedBy:
                    description: The admins who have approved so far.
                    items:
                      maxLength: 600
                      type: string
                    maxItems: 32
                    type: array
                  digest:
                    description: Digest of the change. A review must give it as `reviewedDigest`.
                    maxLength: 71
                    type: string
                  loosens:
                    description: One-line summary of the settings that the change loosens.
                    maxLength: 1024
                    type: string
                  requestId:
                    description: ID of the publish request for this change.
                    maxLength: 64
                    type: string
                  requestedBy:
                    description: The user who submitted the change.
                    maxLength: 600
                    type: string
                  unmetRules:
                    description: The approvals that only certain people can give, such as `1 approval from user:ada for acceptDeploys`.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 64
                    type: array
                required:
                - digest
                - loosens
                - requestId
                - requestedBy
                type: object
              governanceStamp:
                description: Digest of the stamp (signed attestation) of the governance in effect.
                maxLength: 71
                nullable: true
                type: string
              image:
                description: Node image in use. It stays in effect while `spec.image` is omitted, also across operator upgrades.
                nullable: true
                type: string
              lastBackupTime:
                description: Time of the newest backup that a node has reported.
                maxLength: 32
                nullable: true
                type: string
              leader:
                description: Name of the leader's pod.
                nullable: true
                type: string
              members:
                description: Members of the Raft cluster.
                items:
                  description: One member of the Raft cluster.
                  properties:
                    id:
                      description: Random node ID, stored on the node's volume, in decimal.
                      type: string
                    matchedIndex:
                      description: Highest log index known to be replicated to this member; refreshed once a minute.
                      format: int64
                      nullable: true
                      type: integer
                    name:
                      description: Pod name.
                      type: string
                    role:
                      description: 'Raft role: `Leader`, `Follower`, `Candidate`, `Learner` or `Unknown`.'
                      type: string
                    version:
                      description: Version of `confman-node`, if the node is reachable.
                      nullable: true
                      type: string
                  required:
                  - id
                  - name
                  - role
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              plainHttpByDefault:
                description: |-
                  Whether plain HTTP stays open while `spec.tls` is omitted. True only for a cluster that had no `spec.tls` under a
                  release before 0.10, until that is set.
                nullable: true
                type: boolean
              readyReplicas:
                description: Number of ready pods.
                format: int32
                nullable: true
                type: integer
              refusedReviews:
                description: Reviews that the nodes did not accept, with the reason.
                items:
                  description: A review that the nodes did not accept.
                  properties:
                    decision:
                      description: The `decision` of the review that was not accepted.
                      maxLength: 32
                      type: string
                    message:
                      description: Human-readable explanation.
                      maxLength: 1024
                      type: string
                    reason:
                      description: Machine-readable reason, such as `SelfApproval`.
                      maxLength: 64
                      type: string
                    reviewedAt:
                      description: Time of the review's stamp, which distinguishes a repeated review from the earlier one.
                      maxLength: 32
                      nullable: true
                      type: string
                    reviewer:
                      description: The reviewer's user name.
                      maxLength: 256
                      type: string
                  required:
                  - decision
                  - message
                  - reason
                  - reviewer
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - reviewer
                x-kubernetes-list-type: map
              reviews:
                default: []
                description: |-
                  Reviews of the pending change in `governance`. Each root admin approves or rejects it by adding one entry in
                  their own name.
                items:
                  description: One person's review.
                  properties:
                    comment:
                      description: 'Review comment: at most 2048 bytes.'
                      maxLength: 2048
                      nullable: true
                      type: string
                    decision:
                      description: |-
                        `Approve`, `Reject`, `Publish` (an approved request, under `workflow.publish: manual`), `Withdraw` (requester
                        only) or `Undo` (a published request, within its undo window).
                      enum:
                      - Approve
                      - Reject
                      - Publish
                      - Withdraw
                      - Undo
                      type: string
                    reviewedDigest:
                      description: 'Digest of the reviewed change: `status.digest`, or `status.governance.digest` for a governance change.'
                      maxLength: 71
                      minLength: 1
                      type: string
                    reviewer:
                      description: The reviewer's own Kubernetes user name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    stamp:
                      description: Attestation of the reviewer's identity and of this review. Written by admission only.
                      nullable: true
                      properties:
                        clusterId:
                          description: ID of the cluster that the stamp is valid for.
                          maxLength: 64
                          type: string
                        groups:
                          description: The user's groups that match the cluster's `identity.groups`, which by default excludes only `system:*`.
                          items:
                            maxLength: 256
                            type: string
                          maxItems: 200
                          type: array
                        keyId:
                          description: ID of the stamp key that admission used.
                          maxLength: 64
                          type: string
                        objectUid:
                          description: UID of the reviewed object.
                          maxLength: 64
                          type: string
                        requester:
                          description: Requester of the reviewed change.
                          maxLength: 256
                          type: string
                        signature:
                          description: MAC over this stamp, in base64. Admission exchanges the MAC for a signature once the object is stored.
                          maxLength: 88
                          type: string
                        time:
                          description: Time of the review.
                          maxLength: 32
                          type: string
                        uid:
                          description: User UID, if any.
                          maxLength: 256
                          nullable: true
                          type: string
                        username:
                          description: User name.
                          maxLength: 256
                          minLength: 1
                          type: string
                      required:
                      - clusterId
                      - keyId
                      - objectUid
                      - requester
                      - signature
                      - time
                      - username
                      type: object
                  required:
                  - decision
                  - reviewedDigest
                  - reviewer
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - reviewer
                x-kubernetes-list-type: map
              serverCaDigest:
                description: Digest of the CAs that clients verify the nodes with. Absent if the certificate comes without a CA.
                maxLength: 71
                nullable: true
                type: string
              signedGovernanceStamp:
                description: |-
                  Digest of the governance stamp in effect as admission signed it. Set if the stamp's annotation holds a MAC
                  instead of the signature. The next stamp references this digest as its predecessor.
                maxLength: 71
                nullable: true
                type: string
              storageSize:
                description: The size that every volume has reached. `spec.storage.size` can be lowered to it.
                maxLength: 64
                nullable: true
                type: string
              summary:
                description: What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
                nullable: true
                properties:
                  ready:
                    description: '`True` if the `Ready` condition is, otherwise `False`.'
                    maxLength: 8
                    type: string
                  reason:
                    description: The reason of the condition that says what is wrong or awaited, or else that of `Ready`.
                    maxLength: 1024
                    type: string
                  state:
                    description: 'Only for a `PublishRequest`: `status.state`, or `Waiting` or `Refused` while the nodes do not have the request.'
                    maxLength: 32
                    nullable: true
                    type: string
                required:
                - ready
                - reason
                type: object
              term:
                description: The current Raft term.
                format: int64
                nullable: true
                type: integer
              tlsEndpoint:
                description: URL of the HTTP API on port 8443, which always uses TLS. Set once every node serves that port.
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: ConfmanCluster
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name: a cluster''s Services and pods are named after it, so it must be a DNS label that begins with a letter, of at most 50 characters'
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 50
        - message: 'spec.rootAdmins: name at least one admin, or set spec.owner for a new cluster that one person runs'
          rule: has(self.spec.owner) || (has(self.spec.rootAdmins) && size(self.spec.rootAdmins) > 0)
        - message: 'spec.defaults.workflow: spec.owner decides requireApproval and minApprovers of /; remove them, or remove spec.owner'
          rule: '!has(self.spec.owner) || !has(self.spec.defaults) || !has(self.spec.defaults.workflow) || (!has(self.spec.defaults.workflow.requireApproval) && !has(self.spec.defaults.workflow.minApprovers))'
        - message: spec.owner cannot be added or changed after bootstrap; change spec.rootAdmins instead, or create a new cluster
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || !has(self.spec.owner) || (has(oldSelf.spec.owner) && self.spec.owner == oldSelf.spec.owner)'
        - message: spec.adoptClusterId is immutable after bootstrap
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || has(self.spec.adoptClusterId) == has(oldSelf.spec.adoptClusterId) && (!has(self.spec.adoptClusterId) || self.spec.adoptClusterId == oldSelf.spec.adoptClusterId)'
        - message: spec.defaults is immutable after bootstrap; change the settings of / instead
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || has(self.spec.defaults) == has(oldSelf.spec.defaults) && (!has(self.spec.defaults) || self.spec.defaults == oldSelf.spec.defaults)'
        - message: spec.restoreFrom is immutable after bootstrap
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || has(self.spec.restoreFrom) == has(oldSelf.spec.restoreFrom) && (!has(self.spec.restoreFrom) || self.spec.restoreFrom == oldSelf.spec.restoreFrom)'
        - message: 'spec.storage.size: volumes cannot shrink below status.storageSize'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || quantity(self.spec.storage.size).compareTo(quantity(oldSelf.spec.storage.size)) >= 0 || (has(oldSelf.status.storageSize) && quantity(self.spec.storage.size).compareTo(quantity(oldSelf.status.storageSize)) >= 0)'
        - message: 'spec.storage.storageClassName is immutable after bootstrap: back the cluster up, and restore it into a new one'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || has(self.spec.storage.storageClassName) == has(oldSelf.spec.storage.storageClassName) && (!has(self.spec.storage.storageClassName) || self.spec.storage.storageClassName == oldSelf.spec.storage.storageClassName)'
    served: true
    storage: true
    subresources:
      scale:
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.readyReplicas
      status: {}

---
# Source: confman-crds/templates/confmanlogin.yaml
# Made from the types in crds/src by `make generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: confmanlogins.confman.io
spec:
  group: confman.io
  names:
    kind: ConfmanLogin
    plural: confmanlogins
    singular: confmanlogin
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.user.username
      name: User
      type: string
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Binds the user who creates it to a public key for ten minutes. Created by kubectl confman, deleted by admission.
        properties:
          spec:
            description: 'Requests a login: admission binds the caller''s identity to a public key. The spec contains nothing secret.'
            properties:
              clusterRef:
                description: The cluster to log in to.
                properties:
                  name:
                    description: Name of the `ConfmanCluster`.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: |-
                      Kubernetes namespace of the `ConfmanCluster`. A cluster in another namespace must list this one in
                      `spec.delegations`. Default: this object's namespace.
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              publicKey:
                description: 'An Ed25519 public key: 32 bytes in base64.'
                maxLength: 44
                minLength: 44
                type: string
              user:
                description: The user who created the object. Written by admission.
                nullable: true
                properties:
                  groups:
                    default: []
                    description: The user's groups that match the cluster's `identity.groups`.
                    items:
                      maxLength: 256
                      type: string
                    maxItems: 256
                    type: array
                  keyId:
                    description: ID of the stamp key that computed `mac`.
                    maxLength: 64
                    type: string
                  mac:
                    description: MAC by which admission verifies that it wrote these fields.
                    maxLength: 256
                    type: string
                  time:
                    description: Time of the login, in RFC 3339.
                    maxLength: 40
                    type: string
                  uid:
                    description: User UID, if any.
                    maxLength: 256
                    nullable: true
                    type: string
                  username:
                    description: User name.
                    maxLength: 256
                    type: string
                required:
                - keyId
                - mac
                - time
                - username
                type: object
            required:
            - clusterRef
            - publicKey
            type: object
            x-kubernetes-validations:
            - message: spec is immutable
              rule: self == oldSelf
          status:
            description: The outcome of a login.
            nullable: true
            properties:
              stamp:
                description: |-
                  The signed login as JSON. To obtain it, write any text to this field; admission replaces the text. The login is
                  useless without the private key.
                maxLength: 16384
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: ConfmanLogin
        type: object
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: confman-crds/templates/publishrequest.yaml
# Made from the types in crds/src by `make generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: publishrequests.confman.io
spec:
  group: confman.io
  names:
    categories:
    - confman
    kind: PublishRequest
    plural: publishrequests
    shortNames:
    - cpr
    singular: publishrequest
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.namespaceRef.name
      name: Namespace
      type: string
    - jsonPath: .spec.key
      name: Key
      type: string
    - jsonPath: .status.summary.state
      name: State
      type: string
    - jsonPath: .status.countedApprovals
      name: Approvals
      type: integer
    - jsonPath: .status.requiredApprovals
      name: Needed
      type: integer
    - jsonPath: .status.publishedVersion
      name: Version
      type: integer
    - jsonPath: .spec.requestedBy.username
      name: Requested by
      type: string
    - jsonPath: .status.summary.reason
      name: Reason
      type: string
    - jsonPath: .status.conditions[?(@.type=="Delivered")].reason
      name: Delivery
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A request to publish a change of one key, or of several atomically. Creating it submits it; reviewers approve it in its status.
        properties:
          spec:
            description: The requested change. Immutable.
            properties:
              amends:
                description: |-
                  ID of the unpublished request of which this is the next revision: the UID of its object. If it is open, it
                  is withdrawn. `kubectl confman amend` sets it.
                maxLength: 64
                minLength: 1
                nullable: true
                type: string
              autoUndo:
                description: 'Undo the change automatically if its rollout or watch fails. Default: `workflow.autoUndo`.'
                type: boolean
              availableFor:
                description: |-
                  How long after submission the standby change can be activated: at most `366d`. Only with `standby`.
                  Default: `90d`.
                maxLength: 32
                nullable: true
                pattern: ^([0-9]+[dhms])+$
                type: string
              binary:
                description: 'The value as bytes in base64: at most 1 MiB decoded.'
                maxLength: 1398104
                nullable: true
                type: string
              changes:
                description: |-
                  A change set: 1 to 2000 keys that are published atomically. Use it instead of `key`, `operation` and the value
                  fields.
                items:
                  description: The change of one key in a change set.
                  properties:
                    binary:
                      description: 'The value as bytes in base64: at most 1 MiB decoded.'
                      maxLength: 1398104
                      nullable: true
                      type: string
                    draft:
                      description: Publishes a draft that was written over HTTP. Use it for values that are too large for a Kubernetes object.
                      nullable: true
                      properties:
                        digest:
                          description: |-
                            Digest of the draft's value, as the node returned it: `sha256:` and 64 hex digits. It no longer matches once the
                            draft changes.
                          maxLength: 71
                          pattern: ^sha256:[0-9a-f]{64}$
                          type: string
                      required:
                      - digest
                      type: object
                    expectedVersion:
                      description: |-
                        The live version that the change is based on; 0 if the key must not exist. It can also be the version that
                        deleted the key. Default: the live version at submission.
                      format: int64
                      minimum: 0.0
                      nullable: true
                      type: integer
                    json:
                      description: 'The value as JSON text, kept exactly as written: at most 1 MiB.'
                      maxLength: 1048576
                      minLength: 1
                      nullable: true
                      type: string
                    key:
                      description: The key to change.
                      maxLength: 253
                      minLength: 1
                      type: string
                    operation:
                      description: 'The operation on the key: `Put`, `Delete` or `Rollback`. Default: `Put`.'
                      enum:
                      - Put
                      - Delete
                      - Rollback
                      type: string
                    secretRef:
                      description: 'The value as a reference to an external secret, such as `vault://payments/stripe#key`: at most 2048 bytes.'
                      maxLength: 2048
                      nullable: true
                      pattern: ^(vault://|keyvault://|k8s://secret/|env://)[!-~]+$
                      type: string
                    text:
                      description: 'The value as a string: at most 1 MiB.'
                      maxLength: 1048576
                      nullable: true
                      type: string
                    toVersion:
                      description: The version to roll back to. Only for `Rollback`.
                      format: int64
                      minimum: 1.0
                      nullable: true
                      type: integer
                    value:
                      description: The new value, as any JSON.
                      nullable: true
                      x-kubernetes-preserve-unknown-fields: true
                  required:
                  - key
                  type: object
                maxItems: 2000
                minItems: 1
                type: array
              configSetRef:
                description: The `ConfigSet` whose edit this request publishes. Only the operator creates such requests.
                nullable: true
                properties:
                  name:
                    description: Name of the `ConfigSet`.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              draft:
                description: Publishes a draft that was written over HTTP. Use it for values that are too large for a Kubernetes object.
                nullable: true
                properties:
                  digest:
                    description: |-
                      Digest of the draft's value, as the node returned it: `sha256:` and 64 hex digits. It no longer matches once the
                      draft changes.
                    maxLength: 71
                    pattern: ^sha256:[0-9a-f]{64}$
                    type: string
                required:
                - digest
                type: object
              expectedRevision:
                description: |-
                  The content revision that the config namespace must still have: a later change of any of its keys supersedes
                  the request. `kubectl confman restore` sets it. Default: only the request's keys are checked.
                format: int64
                minimum: 0.0
                nullable: true
                type: integer
              expectedVersion:
                description: |-
                  The live version that the change is based on; 0 if the key must not exist. It can also be the version that
                  deleted the key. Default: the live version at submission.
                format: int64
                minimum: 0.0
                nullable: true
                type: integer
              expiresAfter:
                description: |-
                  Take the change back this long after publishing, such as `1h`: at most `30d`. With `standby`, the longest
                  activation. Default: never, or `1h` with `standby`.
                maxLength: 32
                nullable: true
                pattern: ^([0-9]+[dhms])+$
                type: string
              json:
                description: 'The value as JSON text, kept exactly as written: at most 1 MiB.'
                maxLength: 1048576
                minLength: 1
                nullable: true
                type: string
              key:
                description: 'The key to change: up to 253 bytes of visible characters and inner spaces. A nested key has slashes.'
                maxLength: 253
                type: string
              namespaceRef:
                description: The `ConfigNamespace` in the same Kubernetes namespace.
                properties:
                  name:
                    description: Name of the `ConfigNamespace`.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              onBehalfOf:
                description: User names of the people on whose behalf the request is submitted. They cannot approve it.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 16
                type: array
                x-kubernetes-list-type: set
              operation:
                description: '`Put` a new value, `Delete` the key, or `Rollback` to an earlier version. Default: `Put`.'
                enum:
                - Put
                - Delete
                - Rollback
                type: string
              publishAt:
                description: 'Publish no earlier than this time, in RFC 3339, as `YYYY-MM-DDThh:mm:ssZ`. Default: once approved.'
                maxLength: 64
                nullable: true
                type: string
              reason:
                description: 'Reason for the change: at most 2048 bytes.'
                maxLength: 2048
                nullable: true
                type: string
              requestedBy:
                description: The requester, as the API server authenticated them. Written by admission only.
                nullable: true
                properties:
                  clusterId:
                    default: ''
                    description: ID of the cluster that the stamp is valid for.
                    maxLength: 64
                    type: string
                  groups:
                    description: The user's groups that match the cluster's `identity.groups`, which by default excludes only `system:*`.
                    items:
                      maxLength: 256
                      type: string
                    maxItems: 200
                    type: array
                  keyId:
                    default: ''
                    description: ID of the stamp key that admission used.
                    maxLength: 64
                    type: string
                  nonce:
                    default: ''
                    description: 'Nonce that prevents replay: 32 hex digits.'
                    maxLength: 32
                    type: string
                  signature:
                    default: ''
                    description: MAC over this stamp, in base64. Admission exchanges the MAC for a signature once the object is stored.
                    maxLength: 88
                    type: string
                  specDigest:
                    default: ''
                    description: Digest of the spec, excluding `requestedBy`.
                    maxLength: 71
                    type: string
                  time:
                    default: ''
                    description: Time of submission.
                    maxLength: 32
                    type: string
                  uid:
                    description: User UID, if any.
                    maxLength: 256
                    nullable: true
                    type: string
                  username:
                    description: User name.
                    maxLength: 256
                    minLength: 1
                    type: string
                required:
                - username
                type: object
              reverts:
                description: ID of the published request that this one takes back. `kubectl confman revert` sets it.
                maxLength: 64
                minLength: 1
                nullable: true
                type: string
              secretRef:
                description: 'The value as a reference to an external secret, such as `vault://payments/stripe#key`: at most 2048 bytes.'
                maxLength: 2048
                nullable: true
                pattern: ^(vault://|keyvault://|k8s://secret/|env://)[!-~]+$
                type: string
              standby:
                description: |-
                  Keep the approved change under this name, such as `payments-off`, instead of publishing it. Any human reviewer
                  can then activate it alone with `kubectl confman activate`.
                maxLength: 63
                nullable: true
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                type: string
              text:
                description: 'The value as a string: at most 1 MiB.'
                maxLength: 1048576
                nullable: true
                type: string
              toVersion:
                description: The version to roll back to. Only for `Rollback`.
                format: int64
                minimum: 1.0
                nullable: true
                type: integer
              undoWindow:
                description: |-
                  How long after publishing the requester or any reviewer can undo the change alone, such as `1h`; `0s` for no
                  undo. Default: `workflow.defaultUndoWindow`.
                maxLength: 32
                nullable: true
                pattern: ^([0-9]+[dhms])+$
                type: string
              urgent:
                description: |-
                  Go ahead of other changes in a rollout, soak only briefly, and pass a freeze that the requester and approvers
                  could lift. Default: false.
                type: boolean
              value:
                description: The new value, as any JSON.
                nullable: true
                x-kubernetes-preserve-unknown-fields: true
            required:
            - namespaceRef
            type: object
            x-kubernetes-validations:
            - message: 'spec is immutable: what people review must not change; make a new request, or keep the value in a ConfigSet'
              rule: self == oldSelf
            - message: give either key or changes
              rule: 'has(self.changes) ? !has(self.key) && !has(self.operation) && !has(self.expectedVersion) : has(self.key)'
            - message: operation Put takes exactly one of value, json, text, binary, secretRef and draft; Delete and Rollback take none of them
              rule: '[has(self.text), has(self.json), has(self.binary), has(self.secretRef), has(self.draft)].filter(given, given).size() <= (has(self.key) && (!has(self.operation) || self.operation == ''Put'') ? 1 : 0)'
            - message: toVersion is the version that operation Rollback goes back to; no other operation has one
              rule: has(self.toVersion) == (has(self.operation) && self.operation == 'Rollback')
          status:
            default:
              reviews: []
            description: 'The observed state of a request: its reviews, and its progress as recorded in the Raft log.'
            properties:
              archived:
                description: |-
                  True once nothing more is expected to happen to the request, so that the operator no longer watches it. The
                  field selector `status.archived!=true` lists the others.
                type: boolean
              autoUndo:
                description: 'Whether reviewers approve an automatic undo: `spec.autoUndo`, or the namespace''s default.'
                nullable: true
                type: boolean
              availableUntil:
                description: When a standby change can no longer be activated.
                maxLength: 32
                nullable: true
                type: string
              baseVersions:
                additionalProperties:
                  format: int64
                  type: integer
                description: 'For a change set: map of each changed key to the version that its change is based on.'
                maxProperties: 2000
                nullable: true
                type: object
              conditions:
                description: |-
                  Conditions: `Ready` (the change is published or on standby), `Reconciling`, `Stalled`, `PullRequestVerified` (with
                  `workflow.pullRequests`) and, with rollouts or a watch, `Delivered`.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      format: int64
                      minimum: 0.0
                      type: integer
                    reason:
                      maxLength: 1024
                      minLength: 1
                      type: string
                    status:
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      maxLength: 316
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              countedApprovals:
                description: |-
                  Number of valid approvals so far, including those of pull requests. An open request with several pull requests
                  shows that of the one that lacks the most.
                format: int32
                nullable: true
                type: integer
              delivery:
                description: Progress of the change in each workload, if the namespace has rollouts. The `Delivered` condition summarizes it.
                items:
                  description: Progress of a change in one workload.
                  properties:
                    argoRollout:
                      description: 'Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.'
                      type: boolean
                    desired:
                      description: Number of pods that the workload should have.
                      format: int32
                      type: integer
                    kind:
                      description: 'Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.'
                      enum:
                      - Deployment
                      - StatefulSet
                      - DaemonSet
                      - Rollout
                      type: string
                    message:
                      description: Which pod is stuck and why, or what blocks the workload.
                      nullable: true
                      type: string
                    name:
                      description: Name of the workload.
                      type: string
                    stage:
                      description: Name of the stage.
                      type: string
                    state:
                      description: 'State of the change in this workload: `Waiting`, `RollingOut`, `Soaking`, `Delivered` or `Failed`.'
                      enum:
                      - Waiting
                      - RollingOut
                      - Soaking
                      - Delivered
                      - Failed
                      type: string
                    updated:
                      description: Number of pods that have the change.
                      format: int32
                      type: integer
                  required:
                  - desired
                  - kind
                  - name
                  - stage
                  - state
                  - updated
                  type: object
                type: array
              diff:
                description: |-
                  The change of the effective values as a diff: lines begin with `-` (removed), `+` (added) or a space. Secrets
                  are masked. Truncated at 16 KiB, with a note on the last line.
                maxLength: 16384
                nullable: true
                type: string
              digest:
                description: |-
                  Digest of the cluster, path, key, operation, value, base version, and publishing options. A review
                  must give it as `reviewedDigest`.
                maxLength: 71
                nullable: true
                type: string
              effective:
                description: |-
                  The keys whose old or new value is inherited, such as `timeout: 30 (from /environments) → 3`. Secrets are masked.
                  Also the keys for which pods may have a temporary or canary value. After 50 keys, a last line counts the rest.
                items:
                  maxLength: 2048
                  type: string
                maxItems: 51
                type: array
              eligibleApprovers:
                description: |-
                  Subjects whose role lets them approve the request, such as `group:leads` or `user:bob`: the first 64. Empty once
                  the request is decided.
                items:
                  maxLength: 600
                  type: string
                maxItems: 64
                type: array
              expiresAt:
                description: When a published request with `spec.expiresAfter` is or was to be taken back.
                maxLength: 32
                nullable: true
                type: string
              nativeApprovalsMissing:
                description: How many more approvals `minNativeApprovals` needs in Confman, besides those of the pull requests.
                format: int32
                nullable: true
                type: integer
              needsAdmin:
                description: |-
                  True while the request is open and a `final` value in it would override a descendant's own value. The approvers
                  must then include an admin of both the config namespace and its parent.
                type: boolean
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              publishedVersion:
                description: The version of the key that the request published.
                format: int64
                nullable: true
                type: integer
              pullRequests:
                description: The merged pull requests that made this change, oldest first. Each needs enough approvals by itself.
                items:
                  description: A merged pull request that made a part of a request's change, as the nodes verified it.
                  properties:
                    approvers:
                      description: The people whose approvals of the pull request counted when it was verified.
                      items:
                        type: string
                      type: array
                    commit:
                      description: The pull request's last commit.
                      type: string
                    notes:
                      description: 'Why a review does not count, or why the author is not established: at most 16 sentences.'
                      items:
                        type: string
                      type: array
                    number:
                      description: The pull request's number.
                      format: int64
                      type: integer
                    repository:
                      description: The repository, as `OWNER/NAME`.
                      type: string
                    url:
                      description: URL of the pull request's page.
                      type: string
                  required:
                  - commit
                  - number
                  - repository
                  - url
                  type: object
                maxItems: 32
                type: array
              recorded:
                description: The request's history with Raft log positions, oldest first.
                items:
                  description: A step in the request's history.
                  properties:
                    actor:
                      description: The principal that performed the step.
                      type: string
                    index:
                      description: Index of the step's Raft log entry.
                      format: int64
                      type: integer
                    step:
                      description: 'Kind of step: `Submitted`, `Approved`, `Rejected`, `Withdrawn`, `Published` or `Superseded`.'
                      type: string
                    term:
                      description: Raft term of the step's log entry.
                      format: int64
                      type: integer
                    time:
                      description: Time of the step.
                      type: string
                  required:
                  - actor
                  - index
                  - step
                  - term
                  - time
                  type: object
                maxItems: 64
                type: array
              refusedReviews:
                description: Reviews that the nodes did not accept, with the reason.
                items:
                  description: A review that the nodes did not accept.
                  properties:
                    decision:
                      description: The `decision` of the review that was not accepted.
                      maxLength: 32
                      type: string
                    message:
                      description: Human-readable explanation.
                      maxLength: 1024
                      type: string
                    reason:
                      description: Machine-readable reason, such as `SelfApproval`.
                      maxLength: 64
                      type: string
                    reviewedAt:
                      description: Time of the review's stamp, which distinguishes a repeated review from the earlier one.
                      maxLength: 32
                      nullable: true
                      type: string
                    reviewer:
                      description: The reviewer's user name.
                      maxLength: 256
                      type: string
                  required:
                  - decision
                  - message
                  - reason
                  - reviewer
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - reviewer
                x-kubernetes-list-type: map
              requiredApprovals:
                description: Number of approvals required; 0 for an unreviewed request.
                format: int32
                nullable: true
                type: integer
              reviews:
                default: []
                description: Reviews. Each reviewer adds one entry in their own name.
                items:
                  description: One person's review.
                  properties:
                    comment:
                      description: 'Review comment: at most 2048 bytes.'
                      maxLength: 2048
                      nullable: true
                      type: string
                    decision:
                      description: |-
                        `Approve`, `Reject`, `Publish` (an approved request, under `workflow.publish: manual`), `Withdraw` (requester
                        only) or `Undo` (a published request, within its undo window).
                      enum:
                      - Approve
                      - Reject
                      - Publish
                      - Withdraw
                      - Undo
                      type: string
                    reviewedDigest:
                      description: 'Digest of the reviewed change: `status.digest`, or `status.governance.digest` for a governance change.'
                      maxLength: 71
                      minLength: 1
                      type: string
                    reviewer:
                      description: The reviewer's own Kubernetes user name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    stamp:
                      description: Attestation of the reviewer's identity and of this review. Written by admission only.
                      nullable: true
                      properties:
                        clusterId:
                          description: ID of the cluster that the stamp is valid for.
                          maxLength: 64
                          type: string
                        groups:
                          description: The user's groups that match the cluster's `identity.groups`, which by default excludes only `system:*`.
                          items:
                            maxLength: 256
                            type: string
                          maxItems: 200
                          type: array
                        keyId:
                          description: ID of the stamp key that admission used.
                          maxLength: 64
                          type: string
                        objectUid:
                          description: UID of the reviewed object.
                          maxLength: 64
                          type: string
                        requester:
                          description: Requester of the reviewed change.
                          maxLength: 256
                          type: string
                        signature:
                          description: MAC over this stamp, in base64. Admission exchanges the MAC for a signature once the object is stored.
                          maxLength: 88
                          type: string
                        time:
                          description: Time of the review.
                          maxLength: 32
                          type: string
                        uid:
                          description: User UID, if any.
                          maxLength: 256
                          nullable: true
                          type: string
                        username:
                          description: User name.
                          maxLength: 256
                          minLength: 1
                          type: string
                      required:
                      - clusterId
                      - keyId
                      - objectUid
                      - requester
                      - signature
                      - time
                      - username
                      type: object
                  required:
                  - decision
                  - reviewedDigest
                  - reviewer
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - reviewer
                x-kubernetes-list-type: map
              state:
                description: |-
                  `PendingReview`, `Approved`, `Published`, `Rejected`, `Withdrawn` or `Superseded`. Unset until the nodes accept
                  the request.
                maxLength: 32
                nullable: true
                type: string
              summary:
                description: What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
                nullable: true
                properties:
                  ready:
                    description: '`True` if the `Ready` condition is, otherwise `False`.'
                    maxLength: 8
                    type: string
                  reason:
                    description: The reason of the condition that says what is wrong or awaited, or else that of `Ready`.
                    maxLength: 1024
                    type: string
                  state:
                    description: 'Only for a `PublishRequest`: `status.state`, or `Waiting` or `Refused` while the nodes do not have the request.'
                    maxLength: 32
                    nullable: true
                    type: string
                required:
                - ready
                - reason
                type: object
              undoUntil:
                description: |-
                  End of the undo window of a published request. The undo becomes impossible earlier if one of the request's keys
                  gets a newer version.
                maxLength: 32
                nullable: true
                type: string
              undoWindow:
                description: 'The undo window that reviewers approve: `spec.undoWindow`, or the namespace''s default.'
                maxLength: 32
                nullable: true
                type: string
              undone:
                description: Details of the undo, once the change is undone. `state` stays `Published`.
                nullable: true
                properties:
                  by:
                    description: 'Who undid the change: a person, or the operator after a failed rollout.'
                    type: string
                  comment:
                    description: Reason given for the undo.
                    nullable: true
                    type: string
                  time:
                    description: Time of the undo.
                    type: string
                required:
                - by
                - time
                type: object
              unmetMachineRules:
                description: How many of `unmetRules` wait for machines.
                format: int32
                nullable: true
                type: integer
              unmetRules:
                description: What the rules in `workflow.approvers` still require, such as `1 approval from group:dba for db.*`.
                items:
                  maxLength: 1024
                  type: string
                maxItems: 64
                type: array
              violations:
                description: 'The schema violations that block the request: the first 50.'
                items:
                  description: A schema violation.
                  properties:
                    message:
                      description: Human-readable description of the violation.
                      maxLength: 1024
                      type: string
                    pointer:
                      description: JSON pointer to the invalid value, starting with the key. Empty if the violation concerns the whole namespace.
                      maxLength: 1024
                      type: string
                  required:
                  - message
                  - pointer
                  type: object
                maxItems: 50
                type: array
              warnings:
                description: Likely mistakes, such as a `.yaml` key that does not parse. A finished request keeps its last warnings.
                items:
                  description: A likely mistake in the change of one key.
                  properties:
                    code:
                      description: |-
                        Warning code: `InvalidSyntax`, `TypeChanged`, `NotRenderable`, `UnprotectedDescendant`, `UndoViolatesSchema`,
                        `PlainSecret`, `SecretInDescendant`, `OverriddenByFinal`, `AutoUndoWithoutTrigger`, `UndoWindowTooShort`,
                        `MixedList`, `InvalidReference` or `TooManyWarnings`.
                      maxLength: 64
                      type: string
                    key:
                      description: The key that the warning is about.
                      maxLength: 253
                      type: string
                    message:
                      description: Human-readable description of the likely mistake.
                      maxLength: 1024
                      type: string
                  required:
                  - code
                  - key
                  - message
                  type: object
                maxItems: 50
                type: array
            type: object
            x-kubernetes-validations:
            - message: a review cannot be removed; with kubectl apply, each reviewer needs a --field-manager of their own
              rule: '!has(oldSelf.reviews) || (has(self.reviews) && oldSelf.reviews.all(o, self.reviews.exists(n, n.reviewer == o.reviewer)))'
            - message: the request is decided; its reviews stay as they are, except for an Undo within its undo window
              rule: '!has(oldSelf.state) || !(oldSelf.state in [''Published'', ''Rejected'', ''Withdrawn'', ''Superseded'']) || !has(oldSelf.reviews) || (has(self.reviews) && (self.reviews == oldSelf.reviews || (has(oldSelf.undoUntil) && !has(oldSelf.undone) && self.reviews.all(n, n.decision == ''Undo'' || n in oldSelf.reviews))))'
        required:
        - spec
        title: PublishRequest
        type: object
        x-kubernetes-validations:
        - message: reviews cannot be removed
          rule: '!has(oldSelf.status) || !has(oldSelf.status.reviews) || (has(self.status) && has(self.status.reviews))'
        - message: nobody reviews their own request; somebody else must approve it
          rule: '!has(self.status) || !has(self.status.reviews) || !has(self.spec.requestedBy) || self.status.reviews.all(r, r.reviewer != self.spec.requestedBy.username || r.decision in [''Withdraw'', ''Publish'', ''Undo''])'
        - message: only the requester withdraws a request
          rule: '!has(self.status) || !has(self.status.reviews) || !has(self.spec.requestedBy) || self.status.reviews.all(r, r.decision != ''Withdraw'' || r.reviewer == self.spec.requestedBy.username)'
        - message: nobody reviews a request that was made on their own behalf
          rule: '!has(self.status) || !has(self.status.reviews) || !has(self.spec.onBehalfOf) || self.status.reviews.all(r, r.decision in [''Withdraw'', ''Publish'', ''Undo''] || !(r.reviewer in self.spec.onBehalfOf))'
    selectableFields:
    - jsonPath: .spec.namespaceRef.name
    - jsonPath: .status.archived
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: confman/templates/admission.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: confman-admission
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: confman-admission
---
# Source: confman/templates/admission-rbac.yaml
# What admission may do: read stored stamps and what they refer to, ask RBAC, write its own CA, and keep its own two Secrets.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: confman-admission
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
---
# Source: confman/templates/operator-rbac.yaml
# What the operator may do everywhere: read our kinds, write their status and publish a CA. It reads no Secret outside of the Kubernetes
# namespaces that bind confman-cluster-host to it, above all not the one with the stamp keys.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: confman-operator
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
---
# Source: confman/templates/admission-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-admission
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces, configsets, publishrequests]
    verbs: [get]
  # The next stamp key is vouched for to each cluster by name, and a new pod is matched with the rollouts beside it.
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [list]
  # It signs stored logins, and deletes them afterwards.
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [get, list, delete]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-admission]
    verbs: [patch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-workloads]
    verbs: [get, patch]
  # The CA of the nodes, which it asks whether a deploy is allowed.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman.io-server-ca]
    verbs: [get]
  # It signs nothing while these are not as installed.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    resourceNames:
      - confman-requester
      - confman-review
      - confman-config-set
      - confman-governance
      - confman-governance-stamp
      - confman-governance-review
      - confman-request-deletion
      - confman-request-ownership
      - confman-governance-deletion
      - confman-cluster-governance
      - confman-stamp-keys
      - confman-login
      - confman-rollout
    verbs: [get, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-admission]
    verbs: [get, watch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [confignamespaces.confman.io, configsets.confman.io, publishrequests.confman.io]
    verbs: [get, watch]
---
# Source: confman/templates/admission-rbac.yaml
# What a team binds to admission where a projection has acceptDeploys, to give new pods a copy of the deployed ConfigMap.
#   kubectl -n NAMESPACE create rolebinding confman-deploys --clusterrole=confman-deploys \
#     --serviceaccount=confman-system:confman-admission
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-deploys
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, create, update]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, list]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get, list]
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  # Which revision takes an image back, when `kubectl rollout undo` undoes only a restart by the operator.
  - apiGroups: [apps]
    resources: [replicasets, controllerrevisions]
    verbs: [list]
  # Whether this Kubernetes namespace has opted in to pod admission.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
---
# Source: confman/templates/operator-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-operator
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces, configsets, publishrequests]
    verbs: [get, list, watch]
  # Those for the edits of ConfigSets, and decided ones once their time is over.
  - apiGroups: [confman.io]
    resources: [publishrequests]
    verbs: [create, delete]
  # To renew an edit when the keys that it prunes change. The policy confman-config-set allows nothing else.
  - apiGroups: [confman.io]
    resources: [configsets]
    verbs: [patch]
  - apiGroups: [confman.io]
    resources: [confmanclusters/status, confignamespaces/status, configsets/status, publishrequests/status]
    verbs: [get, patch]
  - apiGroups: [confman.io]
    resources: [confmanclusters/finalizers, configsets/finalizers]
    verbs: [update]
  # The policies let whoever holds this write the status fields that no person writes.
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [manage]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch]
  # The copy of a cluster's CA beside each ConfigNamespace. Changing its owners needs delete on some platforms.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman.io-server-ca]
    verbs: [get, create, update, patch, delete]
  # Whether a node that does not answer can come back.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # Where pods may still mount the copy of a ConfigMap that is projected no longer.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  # Whether pod admission is on.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-workloads]
    verbs: [get]
  # It watches what guards our kinds, and relays nothing while that is not as installed.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    resourceNames:
      - confman-requester
      - confman-review
      - confman-config-set
      - confman-governance
      - confman-governance-stamp
      - confman-governance-review
      - confman-request-deletion
      - confman-request-ownership
      - confman-governance-deletion
      - confman-cluster-governance
      - confman-stamp-keys
      - confman-login
      - confman-rollout
    verbs: [get, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-admission]
    verbs: [get, watch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [confignamespaces.confman.io, configsets.confman.io, publishrequests.confman.io]
    verbs: [get, watch]
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The public keys of ServiceAccount tokens, for nodes that pods log in to with theirs.
  - nonResourceURLs: [/.well-known/openid-configuration, /openid/v1/jwks]
    verbs: [get]
---
# Source: confman/templates/operator-rbac.yaml
# What the operator needs where a ConfmanCluster lives. Bind it there, and only there:
#   kubectl -n NAMESPACE create rolebinding confman-cluster-host --clusterrole=confman-cluster-host \
#     --serviceaccount=confman-system:confman-operator
# Never in confman-system: it would open the Secret with the stamp keys to the operator.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-cluster-host
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [""]
    resources: [services, serviceaccounts]
    verbs: [get, create, patch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch, delete]
  # Projections of published values, the CA that clients verify nodes with, and the issuer of ServiceAccount tokens.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, update, patch, delete]
  # A ConfigMap that a workload uses is not deleted with its projection.
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # What a cluster with spec.tls.mode certManager asks for.
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, create, patch]
  # Deleted without its pods, and made again around them, where volumes are to grow.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, create, patch]
  # Pods are replaced when settings change; volumes grow, and those of removed members are made anew.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, patch, delete]
  # A new cluster's default requests give way to these.
  - apiGroups: [""]
    resources: [limitranges]
    verbs: [list]
  # Lets the holders of Confman roles reach the nodes and log in. RBAC lets the operator grant only what it holds itself.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [get, create, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/operator-rbac.yaml
# What the operator needs in a Kubernetes namespace that paths are delegated to, each only where it is used: to write
# projections there, and to read the Secrets of webhooks. Whoever governs that Kubernetes namespace binds them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-projector
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, update, patch, delete]
  # A ConfigMap that a workload uses is not deleted with its projection.
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
---
# Source: confman/templates/operator-rbac.yaml
# What a team binds to the operator where rollouts restart or watch its workloads. The policy confman-rollout limits the writes.
#   kubectl -n NAMESPACE create rolebinding confman-rollout --clusterrole=confman-rollout \
#     --serviceaccount=confman-system:confman-operator
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-rollout
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, patch]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get]
  # Whether this Kubernetes namespace has opted in to pod admission.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # A StatefulSet never replaces a pod that does not become ready, so an undo has to delete it.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, delete]
  # Events name the cause when pods do not start or are restarted, such as a quota or a liveness probe.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
# Source: confman/templates/operator-rbac.yaml
# What a team binds to the operator where a rollout stage has `restart`. An Eviction carries only the pod's name, so no policy can
# limit this to the workloads that have opted in. Disruption budgets apply.
#   kubectl -n NAMESPACE create rolebinding confman-evict --clusterrole=confman-evict \
#     --serviceaccount=confman-system:confman-operator
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-evict
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
# Source: confman/templates/operator-rbac.yaml
# What a team binds to the operator where its webhooks have their Secrets. Only those labelled confman.io/use=webhook are used; a
# team that wants it narrower binds a Role of its own with resourceNames:
#   kubectl -n NAMESPACE create rolebinding confman-secret-reader --clusterrole=confman-secret-reader \
#     --serviceaccount=confman-system:confman-operator
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-secret-reader
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
---
# Source: confman/templates/roles.yaml
# Roles for people. They open the door at the API server; the nodes' own roles decide what counts.
# Whoever may read Secrets, make pods or exec into them in a cluster's Kubernetes namespace controls that cluster: its CA and the
# courier's key are Secrets there. So give people exactly these roles there, and never the built-in edit or admin. For the same
# reason the built-in roles gain only reading our kinds, which hold no Secret, and logging in.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-view
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces, configsets, publishrequests]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# The built-in view reads no Secrets, so it gets none of the kinds that hold values. Nor may it log in, which is a write.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-aggregate-to-view
  labels:
    app.kubernetes.io/part-of: confman
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [get, list, watch]
---
# Source: confman/templates/roles.yaml
# The built-in edit and admin include view, and read Secrets anyway. They get the rest of confman-view, so that a namespace's admins
# can bind it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-aggregate-to-edit
  labels:
    app.kubernetes.io/part-of: confman
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [confman.io]
    resources: [configsets, publishrequests]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# Asks for changes, and withdraws or deletes its own. Whoever acts on a change may look at where it goes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-edit
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [configsets, publishrequests]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [confman.io]
    resources: [publishrequests/status]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# Reviews changes of others. Bind it with resourceNames of your own for single config namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-reviewer
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, configsets, publishrequests]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [publishrequests/status]
    verbs: [get, patch]
  - apiGroups: [confman.io]
    resources: [confignamespaces]
    verbs: [get, list, watch, approve]
  - apiGroups: [""]
    resources: [events]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# Declares config namespaces, their roles and their workflow. Who can log in to a cluster is governed too: changing that takes
# this role and confman-cluster-admin.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-governor
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confignamespaces]
    verbs: [get, list, watch, create, update, patch, delete, govern]
  # To agree to what others loosen.
  - apiGroups: [confman.io]
    resources: [confignamespaces/status, confmanclusters/status]
    verbs: [get, patch]
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [get, list, watch, govern]
  - apiGroups: [""]
    resources: [events]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# Makes and removes clusters, and chooses the image that their nodes run: that is control over them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-cluster-admin
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [confman.io]
    resources: [confmanclusters/scale]
    verbs: [get, update, patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# Lets `kubectl confman` reach the nodes and log in, and shows no value; bind it in the cluster's Kubernetes namespace. The operator
# grants the same to users and groups that hold a Confman role, unless grantPortForward is false. The nodes decide what a user may see.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-reach-nodes
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# Lets root admins act for every team; bind it with a ClusterRoleBinding, as cluster.adminsOnCall does.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-on-call
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, configsets]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [publishrequests]
    verbs: [get, list, watch, create, update, patch]
  - apiGroups: [confman.io]
    resources: [confignamespaces]
    verbs: [get, list, watch, update, patch, approve, govern]
  - apiGroups: [confman.io]
    resources: [confignamespaces/status, publishrequests/status]
    verbs: [get, patch]
  # `kubectl confman recover` submits the content of held ConfigMaps, whose names it has from their ConfigNamespace.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]

---
# Source: confman/templates/admission-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: confman-admission
  labels:
    app.kubernetes.io/part-of: confman
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-admission
subjects:
  - kind: ServiceAccount
    name: confman-admission
    namespace: confman-system
---
# Source: confman/templates/operator-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: confman-operator
  labels:
    app.kubernetes.io/part-of: confman
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-operator
subjects:
  - kind: ServiceAccount
    name: confman-operator
    namespace: confman-system
---
# Source: confman/templates/admission-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: confman-admission
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [""]
    resources: [secrets, configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [confman-stamp-keys, confman-admission-tls]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman-stamp-keys]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman-canary-claims, confman-refused-deploys]
    verbs: [get, update]
  # It holds a deploy back only while the operator runs.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [confman-operator]
    verbs: [get]
---
# Source: confman/templates/operator-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: confman-operator
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [confman-operator]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [confman-stamp-keys]
    verbs: [get]
---
# Source: confman/templates/admission-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-admission
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: confman-admission
subjects:
  - kind: ServiceAccount
    name: confman-admission
    namespace: confman-system

---
# Source: confman/templates/operator-rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-operator
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: confman-operator
subjects:
  - kind: ServiceAccount
    name: confman-operator
    namespace: confman-system

---
# Source: confman/templates/admission.yaml
# The stamping service: two replicas, so that people can ask and review while one moves.
apiVersion: v1
kind: Service
metadata:
  name: confman-admission
  namespace: confman-system
  labels:
    app.kubernetes.io/part-of: confman
spec:
  selector:
    app.kubernetes.io/name: confman-admission
  ports:
    - name: webhook
      port: 443
      targetPort: webhook
---
# Source: confman/templates/admission.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: confman-admission
  namespace: confman-system
  labels: &labels
    app.kubernetes.io/name: confman-admission
    app.kubernetes.io/part-of: confman
spec:
  replicas: 2
  # A pod counts once kube-proxy has surely heard of it: until then the API server would be refused a connection.
  minReadySeconds: 3
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: confman-admission
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: confman-admission
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *selector
      containers:
        - name: admission
          image: localhost/confman-operator:0.11.0
          imagePullPolicy: IfNotPresent
          args: [admission]
          env:
            - name: CONFMAN_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: CONFMAN_NODE_IMAGE
              value: "localhost/confman-node:0.11.0"
          ports:
            - name: webhook
              containerPort: 8443
            - name: observe
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /healthz
              port: observe
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: observe
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]

---
# Source: confman/templates/operator.yaml
# The operator: one replica leads by its Lease, the other one waits.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: confman-operator
  namespace: confman-system
  labels: &labels
    app.kubernetes.io/name: confman-operator
    app.kubernetes.io/part-of: confman
spec:
  replicas: 2
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: confman-operator
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: confman-operator
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *selector
      containers:
        - name: operator
          image: localhost/confman-operator:0.11.0
          imagePullPolicy: IfNotPresent
          args: [run]
          env:
            - name: CONFMAN_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: CONFMAN_NODE_IMAGE
              value: "localhost/confman-node:0.11.0"
          ports:
            - name: observe
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /healthz
              port: observe
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            # A restart does not help a starved operator, and the standby replaces one that has stopped.
            failureThreshold: 12
          readinessProbe:
            httpGet:
              path: /readyz
              port: observe
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 200m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]

---
# Source: confman/templates/webhooks.yaml
# The stamping webhook. It matches by content, never by caller: what stamps nothing goes on while admission is down.
# Admission writes caBundle itself.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: confman-admission
  labels:
    app.kubernetes.io/part-of: confman
  annotations:
    # AKS adds a selector to every webhook that does not refuse it. The operator would call that altered, and relay nothing.
    admissions.enforcer/disabled: "true"
webhooks:
  - name: requester.confman.io
    admissionReviewVersions: [v1]
    clientConfig: &service
      service:
        name: confman-admission
        namespace: confman-system
        path: /review
        port: 443
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [CREATE]
        scope: Namespaced
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: review.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests/status, confignamespaces/status, confmanclusters/status]
        operations: [UPDATE]
        scope: Namespaced
    matchConditions:
      - name: reviews-changed
        expression: >-
          (has(object.status) && has(object.status.reviews) ? object.status.reviews : [])
          != (has(oldObject.status) && has(oldObject.status.reviews) ? oldObject.status.reviews : [])
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: governance.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    matchConditions:
      - name: governance-or-stamp-changed
        expression: >-
          request.operation == 'CREATE' || object.spec != oldObject.spec
          || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
          != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: cluster-governance.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanclusters]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    matchConditions:
      # A new cluster needs no stamp; one that comes with an exported object is removed.
      - name: governance-or-stamp-changed
        expression: >-
          request.operation == 'CREATE' ? has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations
          : ['rootAdmins', 'owner', 'identity', 'delegations'].exists(k, (k in object.spec) != (k in oldObject.spec)
          || (k in object.spec && object.spec[k] != oldObject.spec[k]))
          || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
          != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: login.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanlogins]
        operations: [CREATE]
        scope: Namespaced
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanlogins/status]
        operations: [UPDATE]
        scope: Namespaced
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: config-set.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [configsets]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    matchConditions:
      - name: edited-or-resubmitted
        expression: >-
          request.operation == 'CREATE' || object.spec != oldObject.spec
          || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/resubmit'].orValue('') : '')
          != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/resubmit'].orValue('') : '')
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  # Fails open, so a cluster can be created before admission runs. The nodes check its owner too.
  - name: cluster-warnings.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanclusters]
        operations: [CREATE]
        scope: Namespaced
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2

---
# Source: confman/templates/workload-webhooks.yaml
# The webhooks for the objects of teams. They deny only a deploy that breaks a rule, and a failure is ignored.
# Admission writes caBundle itself.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: confman-workloads
  labels:
    app.kubernetes.io/part-of: confman
  annotations:
    # AKS adds a selector to every webhook that does not refuse it, with which a server-side apply would conflict.
    admissions.enforcer/disabled: "true"
webhooks:
  # Merges a deployer's manifest into an adopted ConfigMap, or keeps the published values.
  - name: config-map.confman.io
    admissionReviewVersions: [v1]
    clientConfig: &service
      service:
        name: confman-admission
        namespace: confman-system
        path: /workloads
        port: 443
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [configmaps]
        operations: [UPDATE]
        scope: Namespaced
    objectSelector:
      matchLabels:
        confman.io/adopted: "true"
    matchConditions:
      - &notByTheOperator
        name: not-by-the-operator
        expression: "request.userInfo.username != 'system:serviceaccount:confman-system:confman-operator'"
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: NoneOnDryRun
    reinvocationPolicy: Never
    timeoutSeconds: 10
  # Points a canary pod at copies of its ConfigMaps, in the Kubernetes namespaces that have opted in.
  - name: pod.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods]
        operations: [CREATE]
        scope: Namespaced
    namespaceSelector:
      matchLabels:
        confman.io/canary: "true"
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: NotIn, values: ["confman-system"]}
    objectSelector:
      matchExpressions:
        - {key: app.kubernetes.io/name, operator: NotIn, values: [confman]}
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: NoneOnDryRun
    reinvocationPolicy: Never
    timeoutSeconds: 5
  # Keeps the annotations that a deploy or a reinstall drops, and denies a new pod template whose ConfigMap was just refused.
  - name: workload.confman.io
    admissionReviewVersions: [v1]
    clientConfig: &deploys
      service:
        name: confman-admission
        namespace: confman-system
        path: /deploys
        port: 443
    rules:
      - apiGroups: [apps]
        apiVersions: [v1]
        resources: [deployments, statefulsets, daemonsets]
        operations: [CREATE, UPDATE]
        scope: Namespaced
      - apiGroups: [argoproj.io]
        apiVersions: [v1alpha1]
        resources: [rollouts]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    namespaceSelector: &otherNamespaces
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: NotIn, values: ["confman-system"]}
    matchConditions:
      - *notByTheOperator
      # The two RBAC checks find the Kubernetes namespaces that bind confman-rollout and confman-deploys.
      - name: may-lose-marks-or-split-a-release
        expression: >-
          request.operation == 'CREATE'
          ? authorizer.serviceAccount('confman-system', 'confman-operator')
          .group('apps').resource('deployments').namespace(request.namespace).check('patch').allowed()
          : ['confman.io/rollout', 'confman.io/reload'].exists(mark,
          mark in oldObject.metadata.?annotations.orValue({}) && !(mark in object.metadata.?annotations.orValue({})))
          || (object.spec.?template.orValue({}) != oldObject.spec.?template.orValue({})
          && ('confman.io/rollout' in oldObject.metadata.?annotations.orValue({})
          || authorizer.serviceAccount('confman-system', 'confman-admission')
          .group('apps').resource('deployments').namespace(request.namespace).check('list').allowed()))
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
  # Denies pointing a Service away from pods whose ConfigMap was just refused, where confman-deploys is bound.
  - name: service.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *deploys
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [services]
        operations: [UPDATE]
        scope: Namespaced
    namespaceSelector: *otherNamespaces
    matchConditions:
      - *notByTheOperator
      - name: may-split-a-release
        expression: >-
          (object.spec.?ports.orValue([]) != oldObject.spec.?ports.orValue([])
          || object.spec.?selector.orValue({}) != oldObject.spec.?selector.orValue({}))
          && authorizer.serviceAccount('confman-system', 'confman-admission')
          .group('apps').resource('deployments').namespace(request.namespace).check('list').allowed()
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
  # Keeps the label that turns on pod admission. An objectSelector also matches the object before the update.
  - name: namespace-label.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *deploys
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [namespaces]
        operations: [UPDATE]
        scope: Cluster
    namespaceSelector: *otherNamespaces
    objectSelector:
      matchLabels:
        confman.io/canary: "true"
    matchConditions:
      - *notByTheOperator
      - name: drops-the-label
        expression: "!('confman.io/canary' in object.metadata.?labels.orValue({}))"
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
  # Warns whoever deletes a ConfigNamespace while a change is being rolled out.
  - name: deletion-warnings.confman.io
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: confman-admission
        namespace: confman-system
        path: /deletions
        port: 443
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [DELETE]
        scope: Namespaced
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2

---
# Source: confman/templates/flow-schema.yaml
# The API server queues requests by user, so a busy one would make the operator's Lease renewals wait behind its reconciles. This gives
# them the priority level that Kubernetes' own controllers use for their Leases.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: confman-leader-election
  labels:
    app.kubernetes.io/part-of: confman
spec:
  priorityLevelConfiguration:
    name: leader-election
  # After the built-in schemas for leader election, and before service-accounts (9000).
  matchingPrecedence: 1000
  distinguisherMethod:
    type: ByUser
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount:
            name: confman-operator
            namespace: confman-system
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          namespaces: ["confman-system"]
          verbs: [get, create, update]

---
# Source: confman/templates/login-policy.yaml
# Admission signs a ConfmanLogin only once it is stored, so this policy is what ties it to the authenticated caller.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-login
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanlogins, confmanlogins/status]
        operations: [CREATE, UPDATE]
        scope: Namespaced
  validations:
    - expression: >-
        request.operation != 'CREATE' || (has(object.spec.user)
        && object.spec.user.username == request.userInfo.username
        && object.spec.user.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && object.spec.user.?groups.orValue([]).all(group, group in request.userInfo.?groups.orValue([])))
      reason: Forbidden
      message: "spec.user must have your own name, uid and groups; the admission webhook writes it"
    - expression: "request.operation != 'UPDATE' || object.spec == oldObject.spec"
      reason: Forbidden
      message: "spec is immutable"
    - expression: "request.operation != 'CREATE' || size(object.metadata.?finalizers.orValue([])) == 0"
      message: "a ConfmanLogin cannot have finalizers: admission must be able to delete it"
---
# Source: confman/templates/policies.yaml
# The webhook cannot authenticate its caller; these policies see the authenticated user. They let a stamp be stored only by the user
# that it names, and admission signs only stored stamps. No rule about what counts exempts anybody by
# name; rules about deletion let the controllers pass that empty a Kubernetes namespace and collect what has lost its owner.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-requester
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [CREATE]
        scope: Namespaced
  variables:
    - name: by
      expression: "object.spec.?requestedBy.orValue({})"
    # Such a request carries the stamp of its ConfigSet, which admission signs only while it is stored there.
    - name: ofConfigSet
      expression: "has(object.spec.configSetRef)"
  validations:
    - expression: >-
        !variables.ofConfigSet
        || authorizer.group('confman.io').resource('confignamespaces').namespace(request.namespace).name(object.spec.namespaceRef.name).check('manage').allowed()
      reason: Forbidden
      message: "spec.configSetRef: only the operator creates the requests of a ConfigSet"
    - expression: "variables.ofConfigSet || (has(variables.by.username) && variables.by.username == request.userInfo.username)"
      reason: Forbidden
      messageExpression: "'spec.requestedBy must name you, ' + request.userInfo.username + '; admission writes it'"
    - expression: "variables.ofConfigSet || variables.by.?uid.orValue('') == request.userInfo.?uid.orValue('')"
      reason: Forbidden
      message: "spec.requestedBy.uid is not yours; admission writes it"
    - expression: "variables.ofConfigSet || variables.by.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([]))"
      reason: Forbidden
      message: "spec.requestedBy.groups are not yours; admission writes them"
    - expression: "has(variables.by.signature) && variables.by.signature != ''"
      reason: Forbidden
      message: "spec.requestedBy carries no stamp; is the admission webhook installed?"
    # The definition cannot see an untyped field, so it counts without `value`.
    - expression: >-
        [has(object.spec.value), has(object.spec.json), has(object.spec.text), has(object.spec.binary), has(object.spec.secretRef),
        has(object.spec.draft)]
        .filter(given, given).size() == (has(object.spec.key) && object.spec.?operation.orValue('Put') == 'Put' ? 1 : 0)
      message: "spec: operation Put takes exactly one of value, json, text, binary, secretRef and draft; Delete and Rollback take none of them"
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-config-set
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [configsets, configsets/status]
        operations: [CREATE, UPDATE]
        scope: Namespaced
  variables:
    - name: isNewEdit
      expression: >-
        has(object.spec.edit) && (request.operation == 'CREATE' || !has(oldObject.spec.edit) || object.spec.edit != oldObject.spec.edit)
    - name: mayManage
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(request.namespace).name(object.spec.namespaceRef.name).check('manage').allowed()
    - name: now
      expression: "dyn(object)"
    - name: was
      expression: "dyn(oldObject)"
    # The same edit by the same author, with a new nonce and other deletions.
    - name: isRenewal
      expression: >-
        request.operation == 'UPDATE' && has(object.spec.edit) && has(oldObject.spec.edit) && has(oldObject.spec.edit.renewals)
        && variables.now.spec.all(k, k == 'edit' || (k in variables.was.spec && variables.now.spec[k] == variables.was.spec[k]))
        && variables.was.spec.all(k, k in variables.now.spec)
        && object.spec.edit.requestedBy.username == oldObject.spec.edit.requestedBy.username
        && object.spec.edit.requestedBy.?uid == oldObject.spec.edit.requestedBy.?uid
        && object.spec.edit.requestedBy.?groups == oldObject.spec.edit.requestedBy.?groups
  validations:
    - expression: >-
        request.userInfo.username != 'system:serviceaccount:confman-system:confman-operator' || request.?subResource.orValue('') == 'status'
        || (variables.isRenewal && ['labels', 'annotations', 'finalizers', 'ownerReferences'].all(k,
        k in variables.now.metadata ? k in variables.was.metadata && variables.now.metadata[k] == variables.was.metadata[k] : !(k in variables.was.metadata)))
      reason: Forbidden
      message: "the operator changes nothing but spec.edit, to renew it"
    - expression: >-
        !variables.isNewEdit || (variables.isRenewal && variables.mayManage) || (object.spec.edit.requestedBy.username == request.userInfo.username
        && object.spec.edit.requestedBy.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && object.spec.edit.requestedBy.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([])))
      reason: Forbidden
      messageExpression: "'spec.edit must name you, ' + request.userInfo.username + ', with your uid and groups; admission writes it'"
    - expression: "request.?subResource.orValue('') != 'status' || variables.mayManage"
      reason: Forbidden
      message: "this status is written by the operator"
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-review
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests/status]
        operations: [UPDATE]
        scope: Namespaced
  variables:
    - name: now
      expression: "has(object.status) ? object.status : {}"
    - name: was
      expression: "has(oldObject.status) ? oldObject.status : {}"
    - name: reviews
      expression: "has(object.status) && has(object.status.reviews) ? object.status.reviews : []"
    - name: before
      expression: "has(oldObject.status) && has(oldObject.status.reviews) ? oldObject.status.reviews : []"
    - name: fresh
      expression: "variables.reviews.filter(r, !variables.before.exists(o, o.reviewer == r.reviewer && o == r))"
    - name: right
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.spec.namespaceRef.name)
  validations:
    - expression: "variables.fresh.all(r, r.reviewer == request.userInfo.username)"
      reason: Forbidden
      messageExpression: "'you can review only in your own name, ' + request.userInfo.username"
    - expression: >-
        variables.fresh.all(r, has(r.stamp) && r.stamp.username == request.userInfo.username
        && r.stamp.objectUid == oldObject.metadata.uid && r.stamp.signature != '')
      reason: Forbidden
      message: "the review carries no stamp for this object; is the admission webhook installed?"
    - expression: >-
        variables.fresh.all(r, !has(r.stamp) || (r.stamp.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && r.stamp.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([]))))
      reason: Forbidden
      message: "the uid or groups in the review's stamp are not yours; admission writes them"
    - expression: >-
        variables.fresh.all(r, r.decision == 'Withdraw'
        || (r.decision == 'Undo' && r.reviewer == oldObject.spec.?requestedBy.?username.orValue('')))
        || variables.right.check('approve').allowed()
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not approve for config namespace ' + oldObject.spec.namespaceRef.name"
    # Every other status field, also those of later versions, without a list of them.
    - expression: >-
        variables.right.check('manage').allowed()
        || (variables.now.all(k, k == 'reviews' || (k in variables.was && variables.was[k] == variables.now[k]))
        && variables.was.all(k, k == 'reviews' || k in variables.now))
      reason: Forbidden
      message: "status fields other than reviews are written by the operator"
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [CREATE, UPDATE]
        scope: Namespaced
  matchConditions:
    # Everything in spec but what is only for reading, also fields of later versions, and in whose name it is stamped. An owner that
    # does not exist has the object collected, which is deleting it.
    - name: governance-changed
      expression: >-
        request.operation == 'CREATE'
        || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
        != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
        || object.spec.exists(k, !(k in ['displayName', 'description']) && !(k in oldObject.spec && oldObject.spec[k] == object.spec[k]))
        || oldObject.spec.exists(k, !(k in ['displayName', 'description']) && !(k in object.spec))
        || (object.metadata.?ownerReferences.orValue([]) != oldObject.metadata.?ownerReferences.orValue([])
        && !(request.userInfo.username in ['system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager']))
  validations:
    - expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(object.metadata.namespace).name(object.metadata.name).check('govern').allowed()
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not govern config namespace ' + object.metadata.name + ': the verb `govern` is missing. The ClusterRole confman-governor grants it'"
    - expression: "has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations"
      reason: Forbidden
      message: "the annotation confman.io/governance-stamp is missing; is the admission webhook installed?"
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance-stamp
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces, confmanclusters]
        operations: [CREATE, UPDATE]
        scope: Namespaced
  matchConditions:
    - name: new-stamp
      expression: >-
        has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations
        && (request.operation == 'CREATE' || object.metadata.annotations['confman.io/governance-stamp']
        != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : ''))
  # CEL cannot parse JSON. Admission signs the annotation only in canonical form, which ends with its author.
  variables:
    - name: stamp
      expression: "string(object.metadata.annotations['confman.io/governance-stamp'])"
    - name: groups
      expression: >-
        variables.stamp.find(r'"groups":\[("([^"\\]|\\.)*",?)*\]')
    - name: uid
      expression: "request.userInfo.?uid.orValue('') == '' ? 'null' : strings.quote(request.userInfo.uid)"
    - name: ownGroups
      expression: "request.userInfo.?groups.orValue([]).map(g, strings.quote(g))"
  validations:
    - expression: >-
        variables.groups != ''
        && variables.stamp.endsWith(',"user":{' + variables.groups + ',"uid":' + variables.uid
        + ',"username":' + strings.quote(request.userInfo.username) + '}}}')
        && variables.groups.substring(size('"groups":')).findAll(r'"([^"\\]|\\.)*"').all(g, g in variables.ownGroups)
      reason: Forbidden
      messageExpression: >-
        'the annotation confman.io/governance-stamp must name you, ' + request.userInfo.username
        + ', with your uid and groups; admission writes it'
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance-review
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces/status, confmanclusters/status]
        operations: [UPDATE]
        scope: Namespaced
  variables:
    - name: now
      expression: "has(object.status) ? object.status : {}"
    - name: was
      expression: "has(oldObject.status) ? oldObject.status : {}"
    - name: reviews
      expression: "object.?status.?reviews.orValue([])"
    - name: before
      expression: "oldObject.?status.?reviews.orValue([])"
    - name: fresh
      expression: "variables.reviews.filter(r, !variables.before.exists(o, o.reviewer == r.reviewer && o == r))"
    - name: right
      expression: >-
        authorizer.group('confman.io').resource(request.resource.resource).namespace(oldObject.metadata.namespace).name(oldObject.metadata.name)
  validations:
    - expression: "variables.fresh.all(r, r.reviewer == request.userInfo.username)"
      reason: Forbidden
      messageExpression: "'you can review only in your own name, ' + request.userInfo.username"
    - expression: >-
        variables.fresh.all(r, has(r.stamp) && r.stamp.username == request.userInfo.username
        && r.stamp.signature != ''
        && r.stamp.objectUid == dyn(oldObject.spec).?adoptClusterId.orValue(oldObject.metadata.uid).substring(0, 36))
      reason: Forbidden
      message: "the review carries no stamp for this object; is the admission webhook installed?"
    - expression: >-
        variables.fresh.all(r, !has(r.stamp) || (r.stamp.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && r.stamp.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([]))))
      reason: Forbidden
      message: "the uid or groups in the review's stamp are not yours; admission writes them"
    - expression: "variables.fresh.size() == 0 || variables.right.check('govern').allowed()"
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not govern ' + oldObject.metadata.name + ': the verb `govern` on ' + request.resource.resource + ' is missing. The ClusterRole confman-governor grants it'"
    # What was said about something else may be cleared away.
    - expression: >-
        variables.before.all(o, variables.reviews.exists(r, r.reviewer == o.reviewer)
        || o.reviewedDigest != oldObject.?status.?governance.?digest.orValue(''))
      reason: Forbidden
      message: "a review of a pending change cannot be removed; with kubectl apply, each reviewer needs a --field-manager of their own"
    - expression: >-
        variables.right.check('manage').allowed()
        || (variables.now.all(k, k == 'reviews' || (k in variables.was && variables.was[k] == variables.now[k]))
        && variables.was.all(k, k == 'reviews' || k in variables.now))
      reason: Forbidden
      message: "this status is written by the operator"
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-request-deletion
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [DELETE]
        scope: Namespaced
  matchConditions:
    # A Kubernetes namespace that is deleted is emptied, and what has lost its owner is collected.
    - name: by-a-person
      expression: >-
        !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager'])
    # What has ended can be cleared away: the record is in the log.
    - name: open
      expression: "!(oldObject.?status.?state.orValue('') in ['Published', 'Rejected', 'Withdrawn', 'Superseded'])"
  variables:
    - name: right
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.spec.namespaceRef.name)
  validations:
    # Deleting withdraws: the requester's right, or in the open by those who could reject.
    - expression: >-
        oldObject.spec.?requestedBy.?username.orValue('') == request.userInfo.username
        || variables.right.check('approve').allowed() || variables.right.check('manage').allowed()
      reason: Forbidden
      messageExpression: >-
        request.userInfo.username + ' may not delete the open request ' + oldObject.metadata.name + ' of '
        + oldObject.spec.?requestedBy.?username.orValue('somebody else') + ': only its requester and approvers of config namespace '
        + oldObject.spec.namespaceRef.name + ' may'
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-request-ownership
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [UPDATE]
        scope: Namespaced
  matchConditions:
    - name: by-a-person
      expression: >-
        !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager'])
    - name: ownership-changed
      expression: >-
        object.metadata.?ownerReferences.orValue([]) != oldObject.metadata.?ownerReferences.orValue([])
        || object.metadata.?finalizers.orValue([]) != oldObject.metadata.?finalizers.orValue([])
  variables:
    - name: right
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.spec.namespaceRef.name)
  validations:
    # An owner that does not exist has the request collected, which is deleting it; a finalizer keeps it from being deleted.
    - expression: >-
        oldObject.spec.?requestedBy.?username.orValue('') == request.userInfo.username
        || variables.right.check('approve').allowed() || variables.right.check('manage').allowed()
      reason: Forbidden
      messageExpression: >-
        request.userInfo.username + ' may not change ownerReferences or finalizers of request ' + oldObject.metadata.name
        + ': only its requester and approvers of config namespace ' + oldObject.spec.namespaceRef.name + ' may'
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance-deletion
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [DELETE]
        scope: Namespaced
  matchConditions:
    # A Kubernetes namespace that is deleted is emptied, and what has lost its owner is collected.
    - name: by-a-person
      expression: >-
        !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager'])
  validations:
    - expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.metadata.name).check('govern').allowed()
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not delete config namespace ' + oldObject.metadata.name + ': the verb `govern` is missing. The ClusterRole confman-governor grants it'"
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-cluster-governance
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanclusters]
        operations: [UPDATE]
        scope: Namespaced
  matchConditions:
    - name: governance-changed
      expression: >-
        ['auth', 'rootAdmins', 'owner', 'identity', 'delegations', 'defaults', 'restoreFrom'].exists(k, (k in object.spec) != (k in oldObject.spec)
        || (k in object.spec && object.spec[k] != oldObject.spec[k]))
        || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
        != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
  validations:
    - expression: >-
        authorizer.group('confman.io').resource('confmanclusters').namespace(object.metadata.namespace).name(object.metadata.name).check('govern').allowed()
      reason: Forbidden
      messageExpression: >-
        request.userInfo.username + ' may not change auth, rootAdmins, owner, identity, delegations, defaults or restoreFrom of cluster '
        + object.metadata.name + ': the verb `govern` is missing. The ClusterRole confman-governor grants it'
    # The nodes take these four from nobody but a present admin of `/`.
    - expression: >-
        (has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations)
        || ['rootAdmins', 'owner', 'identity', 'delegations'].all(k, (k in object.spec) == (k in oldObject.spec)
        && (!(k in object.spec) || object.spec[k] == oldObject.spec[k]))
      reason: Forbidden
      message: "the annotation confman.io/governance-stamp is missing; is the admission webhook installed?"
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-stamp-keys
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: confman-system
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [configmaps]
        operations: [CREATE, UPDATE, DELETE]
        scope: Namespaced
  matchConditions:
    # By the object's own name: a request to delete a collection has none.
    - name: the-public-keys
      expression: "(request.operation == 'DELETE' ? oldObject : object).metadata.name == 'confman-stamp-keys'"
    - name: not-the-end-of-the-namespace
      expression: >-
        request.operation != 'DELETE' || !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:kube-controller-manager'])
  validations:
    # A new cluster believes the key that it finds here: whoever writes it can sign in anybody's name.
    - expression: "request.userInfo.username == 'system:serviceaccount:confman-system:confman-admission'"
      reason: Forbidden
      message: "ConfigMap confman-stamp-keys is written by admission only"
---
# Source: confman/templates/rollout-policy.yaml
# RBAC cannot limit a patch to one field. This policy lets the operator change only the restart annotation of workloads that have
# opted in, and delete only their stuck StatefulSet pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-rollout
  labels:
    app.kubernetes.io/part-of: confman
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        resources: [deployments, statefulsets, daemonsets]
        operations: [UPDATE]
        scope: Namespaced
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods]
        operations: [DELETE]
        scope: Namespaced
  matchConditions:
    - name: by-the-operator
      expression: "request.userInfo.username == 'system:serviceaccount:confman-system:confman-operator'"
  variables:
    - name: isPod
      expression: "request.resource.resource == 'pods'"
    # Where confman-cluster-host is bound, the operator manages the StatefulSets and pods of its own nodes.
    - name: isHosted
      expression: >-
        request.resource.resource in ['statefulsets', 'pods']
        && authorizer.group('apps').resource('statefulsets').namespace(request.namespace).check('create').allowed()
    - name: isLimitedPatch
      expression: "!variables.isPod && !variables.isHosted"
    - name: now
      expression: "dyn(object)"
    - name: was
      expression: "dyn(oldObject)"
    # Pairs of maps that must be equal, each with the keys and the key prefixes that may differ. Mutating webhooks run before this
    # policy, so the annotations that GKE Autopilot writes on every update look like the operator's.
    - name: parts
      expression: >-
        [[variables.now.spec, variables.was.spec, dyn(['template']), dyn([])],
        [variables.now.spec.template, variables.was.spec.template, dyn(['metadata']), dyn([])],
        [variables.now.spec.template.metadata, variables.was.spec.template.metadata, dyn(['annotations']), dyn([])],
        [dyn(variables.now.spec.template.metadata.?annotations.orValue({})), dyn(variables.was.spec.template.metadata.?annotations.orValue({})),
        dyn(['confman.io/config-revision']), dyn(['autopilot.gke.io/'])],
        [variables.now.metadata, variables.was.metadata, dyn(['annotations', 'generation', 'managedFields', 'resourceVersion']), dyn([])],
        [dyn(variables.now.metadata.?annotations.orValue({})), dyn(variables.was.metadata.?annotations.orValue({})),
        dyn(['deprecated.daemonset.template.generation']), dyn(['autopilot.gke.io/'])]]
  validations:
    - expression: "!variables.isLimitedPatch || 'confman.io/rollout' in variables.was.metadata.?annotations.orValue({})"
      reason: Forbidden
      message: "the operator restarts only workloads with the annotation confman.io/rollout"
    - expression: >-
        !variables.isLimitedPatch || variables.parts.all(p,
        p[0].all(k, k in p[2] || (k in p[1] && p[0][k] == p[1][k]) || p[3].exists(prefix, k.startsWith(prefix)))
        && p[1].all(k, k in p[2] || k in p[0] || p[3].exists(prefix, k.startsWith(prefix))))
      reason: Forbidden
      message: "the operator changes nothing but the pod template's annotation confman.io/config-revision"
    - expression: >-
        !variables.isPod || variables.isHosted
        || ('confman.io/config-revision' in variables.was.metadata.?annotations.orValue({})
        && variables.was.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'StatefulSet')
        && !variables.was.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True'))
      reason: Forbidden
      message: "the operator deletes only unready StatefulSet pods that a rollout has restarted"
---
# Source: confman/templates/login-policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-login
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-login
  validationActions: [Deny]

---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-requester
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-requester
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-config-set
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-config-set
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-review
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-review
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-governance
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance-stamp
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-governance-stamp
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance-review
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-governance-review
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-request-deletion
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-request-deletion
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-request-ownership
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-request-ownership
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance-deletion
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-governance-deletion
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-cluster-governance
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-cluster-governance
  validationActions: [Deny]
---
# Source: confman/templates/policies.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-stamp-keys
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-stamp-keys
  validationActions: [Deny]

---
# Source: confman/templates/rollout-policy.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-rollout
  labels:
    app.kubernetes.io/part-of: confman
spec:
  policyName: confman-rollout
  validationActions: [Deny]
