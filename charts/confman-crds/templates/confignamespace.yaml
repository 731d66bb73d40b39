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
