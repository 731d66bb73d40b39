# Made from the types in crds/src by `make generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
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
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A config namespace: a path in a Confman cluster, who holds which role there, and what a change needs.'
        properties:
          spec:
            description: A config namespace.
            properties:
              clusterRef:
                description: The `ConfmanCluster`. Immutable.
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: |-
                      Its Kubernetes namespace; that of the object when not given. Another one must have delegated the path to the object's:
                      `spec.delegations` of the cluster.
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
                description: What goes with an object.
                enum:
                - Retain
                - Delete
                nullable: true
                type: string
              description:
                description: 'What it is for: at most 2048 bytes.'
                maxLength: 2048
                nullable: true
                type: string
              displayName:
                description: 'A name for people: at most 128 bytes.'
                maxLength: 128
                nullable: true
                type: string
              historyRetention:
                description: How long superseded versions stay; the parent's when not given, else for ever.
                nullable: true
                properties:
                  days:
                    description: Days that a version stays at least.
                    format: int32
                    maximum: 36500.0
                    minimum: 0.0
                    type: integer
                  versions:
                    description: 'Versions of a key that stay at least: 2 or more.'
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
                description: Whether roles, schemas and values of the ancestors also hold here. Their workflow holds either way. Default true.
                type: boolean
              owner:
                description: 'Contact of the owning team: at most 256 bytes.'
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
                description: '`ConfigMap`s that always hold the published values: at most 16.'
                items:
                  description: A `ConfigMap` in the same Kubernetes namespace that always holds the published values; see `docs/guides/projections.md`.
                  properties:
                    configMapName:
                      description: Its name. One that somebody else has made is left alone.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                      type: string
                    dialect:
                      description: Who reads a dotenv file.
                      enum:
                      - sh
                      - docker
                      - node
                      nullable: true
                      type: string
                    effective:
                      description: 'True: also what the namespace inherits. Own keys only when not given.'
                      nullable: true
                      type: boolean
                    fileName:
                      description: 'Name of that file. Default: `config.json`, `config.yaml`, `config.env` or `config.properties`.'
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      pattern: ^\.?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$
                      type: string
                    format:
                      description: '`keys`: a file for each key. `json`, `yaml`, `dotenv` and `properties`: all of them in one file.'
                      enum:
                      - keys
                      - json
                      - yaml
                      - dotenv
                      - properties
                      type: string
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
                description: 'Who holds which role, as subjects: `user:NAME`, `group:NAME`, `serviceaccount:NAMESPACE/NAME` or `key:NAME`.'
                nullable: true
                properties:
                  admin:
                    description: Also change roles and workflow.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  editor:
                    description: Also submit changes.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  publisher:
                    description: Also approve and reject changes of others.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  viewer:
                    description: Read published values.
                    items:
                      maxLength: 320
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                type: object
              schema:
                description: What values must look like, beside what the schemas of the ancestors ask for.
                nullable: true
                properties:
                  configMapRef:
                    description: A schema that is kept in a `ConfigMap` beside this object.
                    nullable: true
                    properties:
                      digest:
                        description: 'What `sha256sum` says of the text: `sha256:` and 64 hex digits.'
                        maxLength: 71
                        pattern: ^sha256:[0-9a-f]{64}$
                        type: string
                      key:
                        description: Its entry, JSON text of at most 1 MiB, such as `schema.json`.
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
                    description: 'The schema itself as JSON text: at most 262144 bytes.'
                    maxLength: 262144
                    minLength: 2
                    nullable: true
                    type: string
                  ref:
                    description: One revision of a schema that is stored in the cluster.
                    nullable: true
                    properties:
                      path:
                        description: 'Its path, such as `/teams/payments`: what is behind `/api/v1/schemas`.'
                        maxLength: 512
                        minLength: 1
                        type: string
                      revision:
                        description: 'Its revision: 1, 2, 3 and so on.'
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
              webhooks:
                description: 'Who is told what happens here: at most 16.'
                items:
                  description: Where events of a namespace are sent; see `docs/guides/webhooks.md`.
                  properties:
                    events:
                      description: What is sent; everything when not given.
                      items:
                        description: What is told.
                        enum:
                        - submitted
                        - approved
                        - rejected
                        - published
                        - rolledBack
                        - rotationDue
                        type: string
                      maxItems: 6
                      type: array
                      x-kubernetes-list-type: set
                    format:
                      description: How a message is written.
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
                      description: 'Further headers of each message: at most 16. `{secret}` in a value stands for the token in the Secret.'
                      maxProperties: 16
                      type: object
                    name:
                      description: Its name, unique in the namespace.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9-]+$
                      type: string
                    recursive:
                      description: 'True: also for the namespaces below.'
                      nullable: true
                      type: boolean
                    secretRef:
                      description: 'What messages are signed with: a Secret in the same Kubernetes namespace with the label `confman.io/use: webhook`.'
                      properties:
                        name:
                          description: Its name.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                    url:
                      description: An https URL of a public address; `{secret}` in its path or query stands for the token in the Secret.
                      maxLength: 2048
                      minLength: 1
                      type: string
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
                description: What a change needs; the parent's when not given.
                nullable: true
                properties:
                  channels:
                    description: 'Where people may ask and review: `kubernetes`, `http` or both. As in the parent when not given, else where the namespace is managed.'
                    items:
                      description: Where people ask and review.
                      enum:
                      - kubernetes
                      - http
                      type: string
                    maxItems: 2
                    type: array
                    x-kubernetes-list-type: set
                  maxKeysPerRequest:
                    description: 'Most keys that one request may change; 1 forbids change sets. Default: as in the parent, else 2000.'
                    format: int32
                    maximum: 2000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  minApprovers:
                    default: 1
                    description: 'Distinct people, other than the requester, who must approve: 1 to 16. Default 1.'
                    format: int32
                    maximum: 16.0
                    minimum: 1.0
                    type: integer
                  publish:
                    description: Who publishes what is approved.
                    enum:
                    - automatic
                    - manual
                    nullable: true
                    type: string
                  requireApproval:
                    default: true
                    description: False lets publishers write directly over HTTP; such writes are audited as unreviewed. Default true.
                    type: boolean
                  rollback:
                    description: How a rollback is done.
                    enum:
                    - instant
                    - reviewed
                    nullable: true
                    type: string
                  warnings:
                    description: What a warning about a change does.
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
            description: What the operator sees of a config namespace.
            properties:
              clusterId:
                description: 'Identity of the cluster that it is declared in: a cluster made anew knows nothing of it.'
                maxLength: 64
                nullable: true
                type: string
              conditions:
                description: |-
                  `Ready`, `Reconciling`, `Stalled`, and where there is something to say `GovernancePending`,
                  `Projected`, `SchemaValid`, `RotationDue` and `WebhooksReady`.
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
              governance:
                description: Looser governance that waits for others to agree; what was in force still is.
                nullable: true
                properties:
                  acceptedReviews:
                    additionalProperties:
                      type: string
                    description: 'The approvals in `status.reviews` that the nodes have accepted: user name to the time of its stamp.'
                    maxProperties: 64
                    type: object
                  approvedBy:
                    description: Who has agreed so far.
                    items:
                      maxLength: 600
                      type: string
                    maxItems: 32
                    type: array
                  digest:
                    description: What a review binds to.
                    maxLength: 71
                    type: string
                  loosens:
                    description: What it loosens, in a line.
                    maxLength: 1024
                    type: string
                  requestId:
                    description: The publish request in the cluster that decides about it.
                    maxLength: 64
                    type: string
                  requestedBy:
                    description: Who asked.
                    maxLength: 600
                    type: string
                required:
                - digest
                - loosens
                - requestId
                - requestedBy
                type: object
              governanceStamp:
                description: Digest of the governance stamp in force.
                maxLength: 71
                nullable: true
                type: string
              keys:
                description: Keys with a published value, counted up to 10000.
                format: int64
                nullable: true
                type: integer
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                nullable: true
                type: integer
              pendingRequests:
                description: Publish requests that are not decided, also those made over HTTP; counted up to 10000.
                format: int64
                nullable: true
                type: integer
              projections:
                description: 'The projections in force: those of the last spec that the cluster did not refuse.'
                items:
                  description: A `ConfigMap` in the same Kubernetes namespace that always holds the published values; see `docs/guides/projections.md`.
                  properties:
                    configMapName:
                      description: Its name. One that somebody else has made is left alone.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                      type: string
                    dialect:
                      description: Who reads a dotenv file.
                      enum:
                      - sh
                      - docker
                      - node
                      nullable: true
                      type: string
                    effective:
                      description: 'True: also what the namespace inherits. Own keys only when not given.'
                      nullable: true
                      type: boolean
                    fileName:
                      description: 'Name of that file. Default: `config.json`, `config.yaml`, `config.env` or `config.properties`.'
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      pattern: ^\.?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$
                      type: string
                    format:
                      description: '`keys`: a file for each key. `json`, `yaml`, `dotenv` and `properties`: all of them in one file.'
                      enum:
                      - keys
                      - json
                      - yaml
                      - dotenv
                      - properties
                      type: string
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
                description: Reviews that the cluster refused, with the reason.
                items:
                  description: A review that the cluster refused.
                  properties:
                    decision:
                      description: What they decided.
                      maxLength: 32
                      type: string
                    message:
                      description: The rule in words.
                      maxLength: 1024
                      type: string
                    reason:
                      description: Name of the rule that said no, such as `SelfApproval`.
                      maxLength: 64
                      type: string
                    reviewedAt:
                      description: 'Time of the review''s stamp: tells a review that is given again from the one before.'
                      maxLength: 32
                      nullable: true
                      type: string
                    reviewer:
                      description: Who.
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
                description: 'The inbox: each admin who agrees to `governance` or not adds one entry, in their own name.'
                items:
                  description: One person's review.
                  properties:
                    comment:
                      description: 'Why: at most 2048 bytes.'
                      maxLength: 2048
                      nullable: true
                      type: string
                    decision:
                      description: '`Approve`, `Reject`, `Publish` what is approved where the namespace waits for that, or by the requester `Withdraw`.'
                      enum:
                      - Approve
                      - Reject
                      - Publish
                      - Withdraw
                      type: string
                    reviewedDigest:
                      description: '`status.digest` of what was reviewed.'
                      maxLength: 71
                      minLength: 1
                      type: string
                    reviewer:
                      description: Own user name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    stamp:
                      description: Written by admission only.
                      nullable: true
                      properties:
                        clusterId:
                          description: The cluster it is for.
                          maxLength: 64
                          type: string
                        groups:
                          description: Groups other than `system:*`.
                          items:
                            maxLength: 256
                            type: string
                          maxItems: 200
                          type: array
                        keyId:
                          description: The key that signed.
                          maxLength: 64
                          type: string
                        objectUid:
                          description: UID of the reviewed object.
                          maxLength: 64
                          type: string
                        requester:
                          description: Its requester.
                          maxLength: 256
                          type: string
                        signature:
                          description: Admission's MAC in base64, which it exchanges for a signature once the object is stored.
                          maxLength: 88
                          type: string
                        time:
                          description: When.
                          maxLength: 32
                          type: string
                        uid:
                          description: User id, where there is one.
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
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - reviewer
                x-kubernetes-list-type: map
              revision:
                description: Log index of the last change.
                format: int64
                nullable: true
                type: integer
              signedGovernanceStamp:
                description: Digest of the signed stamp in force, if the annotation holds its MAC. The next stamp names it as its predecessor.
                maxLength: 71
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: ConfigNamespace
        type: object
    served: true
    storage: true
    subresources:
      status: {}
