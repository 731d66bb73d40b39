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

---
# Source: confman-crds/templates/configset.yaml
# Made from the types in crds/src by `make generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .status.request
      name: Request
      type: string
    - jsonPath: .spec.edit.requestedBy.username
      name: Edited by
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The desired values of up to 2000 keys of a config namespace. Each edit creates one PublishRequest, which others approve.
        properties:
          spec:
            description: Desired values.
            properties:
              binaryValues:
                additionalProperties:
                  type: string
                description: Key to bytes in base64.
                type: object
              edit:
                description: The last edit of the values. Written by admission only.
                nullable: true
                properties:
                  contributors:
                    description: '`spec.onBehalfOf` at that time, and the authors of earlier edits that were not published. They may not approve.'
                    items:
                      type: string
                    type: array
                  deletes:
                    description: The keys that `prune` deletes.
                    items:
                      type: string
                    type: array
                  reason:
                    description: '`spec.reason` at that time.'
                    nullable: true
                    type: string
                  requestedBy:
                    description: Who made it.
                    properties:
                      clusterId:
                        default: ''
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
                        default: ''
                        description: The key that signed.
                        maxLength: 64
                        type: string
                      nonce:
                        default: ''
                        description: 'Makes it usable once: 32 hex digits.'
                        maxLength: 32
                        type: string
                      signature:
                        default: ''
                        description: Admission's MAC in base64, which it exchanges for a signature once the object is stored.
                        maxLength: 88
                        type: string
                      specDigest:
                        default: ''
                        description: Digest of the rest of the spec.
                        maxLength: 71
                        type: string
                      time:
                        default: ''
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
                    - username
                    type: object
                required:
                - requestedBy
                type: object
              jsonValues:
                additionalProperties:
                  type: string
                description: 'Key to JSON text, for what Kubernetes would alter in `values`: `null` and very large numbers.'
                type: object
              namespaceRef:
                description: The `ConfigNamespace` in the same Kubernetes namespace.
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
              onBehalfOf:
                description: User names of the authors of the last edit; they may not approve it. Adding one replaces an open request.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 16
                type: array
              prune:
                description: 'Also request the deletion of keys that this object has published and no longer lists. Default: false.'
                type: boolean
              reason:
                description: 'Why the values were last edited: at most 2048 bytes. Changing only this creates no request.'
                maxLength: 2048
                nullable: true
                type: string
              secretRefs:
                additionalProperties:
                  type: string
                description: Key to the address of a secret that is kept elsewhere, such as `vault://payments/stripe#key`.
                type: object
              values:
                description: Key to any JSON value without `null`. All values together may have 1 MiB, each 128 KiB.
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - namespaceRef
            type: object
            x-kubernetes-validations:
            - message: namespaceRef is immutable; create another ConfigSet
              rule: self.namespaceRef == oldSelf.namespaceRef
          status:
            description: How the live values compare with the spec.
            nullable: true
            properties:
              conditions:
                description: '`Ready` (the live values equal the spec), `Approved`, `Drifted`, `Conflict`, `Reconciling`, `Stalled`.'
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
              driftedKeys:
                description: The keys whose live value was changed from elsewhere.
                items:
                  type: string
                type: array
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                nullable: true
                type: integer
              publishedEdit:
                description: '`spec.edit.requestedBy.nonce` of the last edit that was published, or found live.'
                nullable: true
                type: string
              publishedKeys:
                description: The live keys that this object has published. Only these are pruned.
                items:
                  type: string
                type: array
              request:
                description: Name of the `PublishRequest` for the last edit.
                nullable: true
                type: string
              requestState:
                description: Its last known state.
                nullable: true
                type: string
              warnings:
                description: The warnings of the request for the last edit.
                items:
                  description: Something about the change of one key that is probably a mistake.
                  properties:
                    code:
                      description: '`InvalidSyntax`, `TypeChanged`, `NotRenderable` or `TooManyWarnings`.'
                      maxLength: 64
                      type: string
                    key:
                      description: The key that is changed.
                      maxLength: 253
                      type: string
                    message:
                      description: What is wrong.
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
    helm.sh/resource-policy: keep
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
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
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
            description: A cluster of Confman nodes.
            properties:
              adoptClusterId:
                description: |-
                  Id of the cluster whose Secrets and volumes a deleted object of this name has left: this one goes on with it, with all that it
                  has. `rootAdmins`, `defaults` and `identity` are as they were. It stays in the spec, and cannot be changed once the cluster works.
                maxLength: 64
                nullable: true
                pattern: ^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(-[0-9]+)?$
                type: string
              auth:
                description: Who may call the nodes over HTTP.
                nullable: true
                properties:
                  apiKeysSecretRef:
                    description: |-
                      Secret with one entry an API key: its name, and `sha256:<hex>` of its text (`confman-node keys`). `NAME-api-keys`, if there is
                      one, when not given.
                    nullable: true
                    properties:
                      name:
                        description: Its name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  serviceAccountKeyDiscovery:
                    description: Which issuer of `ServiceAccount` tokens nodes ask about unknown signing keys.
                    enum:
                    - Auto
                    - Always
                    - Never
                    nullable: true
                    type: string
                type: object
              backup:
                description: Backups, by a schedule; none are taken when not given.
                nullable: true
                properties:
                  destination:
                    description: Where they go.
                    properties:
                      claimName:
                        description: '`PersistentVolumeClaim` (`ReadWriteMany`) that is mounted at the folder of the url.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      credentialsSecretRef:
                        description: |-
                          Secret in the same Kubernetes namespace whose entries are environment variables for the bucket, such as
                          `AWS_ACCESS_KEY_ID`, `GOOGLE_SERVICE_ACCOUNT_KEY` or `AZURE_STORAGE_ACCOUNT_KEY`. Omit it to use workload identity, see
                          `serviceAccountAnnotations`.
                        nullable: true
                        properties:
                          name:
                            description: Its name.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      url:
                        description: |-
                          `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, `az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX`, or `file:///FOLDER`
                          with `claimName`.
                        maxLength: 1024
                        minLength: 1
                        type: string
                    required:
                    - url
                    type: object
                    x-kubernetes-validations:
                    - message: claimName names the volume that is mounted at the folder of a file:/// url, and belongs to no other url
                      rule: self.url.startsWith('file:') == has(self.claimName)
                    - message: url must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX or file:///FOLDER
                      rule: self.url.matches('^((s3://[^/]+|gs://[^/]+|az://[a-z0-9-]+(@[a-z0-9]+[.]blob[.]core[.]windows[.]net)?)(/.*)?|file:///.+)$')
                    - message: 'url names no storage account: write az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX, or put AZURE_STORAGE_ACCOUNT_NAME in the Secret of credentialsSecretRef'
                      rule: has(self.credentialsSecretRef) || !self.url.matches('^az://[^@/]*(/.*)?$')
                  intervalSeconds:
                    default: 86400
                    description: Seconds between two backups; 0 takes them on demand only. Default a day.
                    format: int64
                    maximum: 31536000.0
                    minimum: 0.0
                    type: integer
                  keep:
                    default: 7
                    description: 'How many are kept: 1 to 1000. Default 7.'
                    format: int32
                    maximum: 1000.0
                    minimum: 1.0
                    type: integer
                required:
                - destination
                type: object
              defaults:
                description: What holds where nothing else is said.
                nullable: true
                properties:
                  historyRetention:
                    description: How long superseded versions stay where no namespace says it; for ever when not given.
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
                  workflow:
                    description: Floor of every namespace's workflow; approval by one other person when not given.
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
                type: object
              delegations:
                description: |-
                  Which other Kubernetes namespaces may declare which config namespaces: at most 256; without an entry only this one may.
                  Once the cluster exists, a change counts in the name of an admin of `/`, and waits for another where something is added.
                items:
                  description: What objects of another Kubernetes namespace may declare.
                  properties:
                    kubernetesNamespace:
                      description: The Kubernetes namespace.
                      maxLength: 63
                      minLength: 1
                      type: string
                    paths:
                      description: 'Paths of config namespaces, such as `/teams/payments`; what is below them may be declared as well: 1 to 64.'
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
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - kubernetesNamespace
                x-kubernetes-list-type: map
              encryptionKeySecretRef:
                description: |-
                  Secret whose entry `keys` has the keys that seal secret values: lines of `NAME:BASE64` of 32 random bytes, the first seals,
                  all open. Without it, values that have to be sealed are refused.
                nullable: true
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              identity:
                description: |-
                  What can authenticate people and workloads. Once the cluster exists, a change counts in the name of an admin of `/`, and
                  waits for another.
                nullable: true
                properties:
                  aliases:
                    additionalProperties:
                      type: string
                    description: 'Login to person, as subjects: who logs in as the first is the second.'
                    maxProperties: 256
                    type: object
                  anonymousReads:
                    default: false
                    description: Whether callers without a credential may read, by the roles of `user:anonymous/anonymous`.
                    type: boolean
                  awsRoles:
                    description: |-
                      ARNs of the AWS IAM roles whose trust policy enforces the user's name as the session name; `*` matches any text. That name
                      is the person, across roles. Sessions of other roles are machines. The `EKS` preset adds the roles of IAM Identity Center.
                    items:
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  clientCaPem:
                    description: CA certificates, as PEM, whose client certificates log people in, in the realm `mtls`.
                    maxLength: 65536
                    minLength: 1
                    nullable: true
                    type: string
                  groups:
                    description: |-
                      Which groups of Kubernetes users count, as subjects in which `*` stands for any text, such as `group:payments-*`: at most 64
                      patterns. A user in more than 200 matching groups (64 at cluster version 1) cannot submit or review. All but `system:*` when not given.
                    items:
                      maxLength: 256
                      minLength: 1
                      pattern: '^group:'
                      type: string
                    maxItems: 64
                    type: array
                  humans:
                    description: Which users are people; everybody whom Kubernetes does not use itself when not given.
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
                          Up to 64 `user:` patterns, or `group:` patterns whose members are all people. Default: `user:*`. Bare IDs need a group or a
                          pattern more specific than `user:*` and `user:REALM/*`.
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 64
                        nullable: true
                        type: array
                    type: object
                  issuers:
                    description: 'Issuers of bearer tokens (`OpenID` Connect), each of another URL and realm: at most 16.'
                    items:
                      description: One issuer of bearer tokens.
                      properties:
                        algorithms:
                          description: Accepted signatures; RS256 and ES256 when not given.
                          items:
                            maxLength: 8
                            minLength: 1
                            type: string
                          maxItems: 9
                          type: array
                        audiences:
                          description: 'A token must name one of these as `aud`: 1 to 16.'
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                        caPem:
                          description: CA certificates, as PEM, for fetching the keys; the usual public ones when not given.
                          maxLength: 65536
                          minLength: 1
                          nullable: true
                          type: string
                        console:
                          description: Offers this issuer as a login in the web console.
                          nullable: true
                          properties:
                            clientId:
                              description: The client ID. It must also be in `audiences`.
                              maxLength: 256
                              minLength: 1
                              type: string
                            origins:
                              description: Other https origins that the login calls, such as a token endpoint on another host.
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
                          description: Claim with the list of groups; no groups when not given.
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                        jwks:
                          description: Its keys themselves (JWKS, as JSON text), for an issuer that nodes cannot reach.
                          maxLength: 65536
                          minLength: 1
                          nullable: true
                          type: string
                        jwksUrl:
                          description: URL of its keys (JWKS); discovered below `url` when neither this nor `jwks` is given.
                          maxLength: 512
                          minLength: 1
                          nullable: true
                          type: string
                        realm:
                          description: 'Realm of its logins: `user:REALM/NAME`; `kubernetes` for service accounts.'
                          maxLength: 63
                          minLength: 1
                          type: string
                        requireEmailVerified:
                          description: 'With `usernameClaim: email`, whether tokens without `email_verified` are rejected. Default: true. Entra ID needs false.'
                          nullable: true
                          type: boolean
                        subjects:
                          description: Whom an issuer authenticates.
                          enum:
                          - people
                          - serviceAccounts
                          - machines
                          nullable: true
                          type: string
                        url:
                          description: '`iss` of its tokens, exactly: an https URL.'
                          maxLength: 512
                          minLength: 1
                          type: string
                        usernameClaim:
                          description: Claim with the name of the login; `sub` when not given.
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
                    description: A platform's user-name formats.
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
                description: Image of `confman-node`. Defaults to the operator's node image when the cluster is created; omitting it later keeps `status.image`.
                maxLength: 512
                minLength: 1
                type: string
              imagePullSecrets:
                description: 'Secrets with the credentials of the image''s registry, as in a pod: at most 16.'
                items:
                  description: A Secret in the same Kubernetes namespace.
                  properties:
                    name:
                      description: Its name.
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
                description: Limits of the nodes.
                nullable: true
                properties:
                  diskReserveBytes:
                    description: |-
                      Bytes of the volume that stay free, an eighth of a small volume at most; below, writes are refused. 256 MiB when
                      not given.
                    format: int64
                    maximum: 1099511627776.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  loginFailures:
                    description: Failed logins from one address before its invalid credentials get 429. Valid ones are never throttled. Default 20.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  maxConnections:
                    description: Open client connections, besides those that carry a stream or long poll. Default 4096.
                    format: int64
                    maximum: 1000000.0
                    minimum: 2.0
                    nullable: true
                    type: integer
                  maxConnectionsPerAddress:
                    description: Open connections of one address; by default as many as it leaves free. Trusted proxies and sidecars are exempt.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  maxWatches:
                    description: Concurrent streams and long polls, the operator's one included. Default 16384.
                    format: int64
                    maximum: 1000000.0
                    minimum: 2.0
                    nullable: true
                    type: integer
                  maxWatchesPerPrincipal:
                    description: Concurrent streams and long polls of one principal, such as all pods of a `ServiceAccount`. Default 1024.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
              metadata:
                description: Labels and annotations of what the operator makes for the cluster.
                nullable: true
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: 'On all of it but Secrets and the claims of volumes: at most 32.'
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: 'metadata.annotations: confman.io/… are the operator''s own'
                      rule: self.all(name, !name.startsWith('confman.io/'))
                  labels:
                    additionalProperties:
                      type: string
                    description: 'On all of it but the claims of volumes, such as who pays for it: at most 32.'
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: 'metadata.labels: confman.io/… and app.kubernetes.io/name, instance, component and managed-by are the operator''s own'
                      rule: self.all(name, !name.startsWith('confman.io/') && !(name in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))
                type: object
              network:
                description: Reverse proxies in front of the nodes, and the proxy for their outgoing requests.
                nullable: true
                properties:
                  consoleUrl:
                    description: Where people reach the nodes, such as `https://confman.example.com`. Slack and Teams messages link to the console there.
                    maxLength: 300
                    minLength: 1
                    nullable: true
                    pattern: ^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?(/|/ui/?)?$
                    type: string
                  egressProxy:
                    description: HTTP proxy for OIDC signing keys, webhooks and backups. Peers, loopback, Services and cloud credential endpoints bypass it.
                    nullable: true
                    properties:
                      credentialsSecretRef:
                        description: Secret with the entries `username` and `password`, for Basic authentication. Nodes read it when they start.
                        nullable: true
                        properties:
                          name:
                            description: Its name.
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
                        description: Its URL without credentials, such as `http://proxy.example.com:3128`.
                        maxLength: 300
                        minLength: 1
                        pattern: ^http://([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:([0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/?$
                        type: string
                      webhookHosts:
                        description: |-
                          Webhook hosts that are sent to the proxy by name, such as `hooks.slack.com` or `*.logic.azure.com`: at most 64. Nodes cannot check
                          their addresses, so list only domains that you trust. Other hosts are resolved and checked by the node, and sent by address.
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
                      Networks of the reverse proxies whose `X-Forwarded-For` names the client, such as `10.0.8.0/24`: at most 32. Anything in them can
                      claim any client address.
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
                description: Logs and spans of the nodes.
                nullable: true
                properties:
                  log:
                    description: What is logged, such as `info` or `info,confman_node=debug`.
                    maxLength: 1024
                    minLength: 1
                    nullable: true
                    type: string
                  tracing:
                    description: Where spans go; none are made when not given.
                    nullable: true
                    properties:
                      endpoint:
                        description: Who receives them, such as `http://collector.monitoring:4317`.
                        maxLength: 512
                        minLength: 1
                        pattern: ^https?://
                        type: string
                      headersSecretRef:
                        description: Secret whose entry `headers` has what the receiver asks for, as `NAME=VALUE` with commas between.
                        nullable: true
                        properties:
                          name:
                            description: Its name.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      samplingRatePerMillion:
                        description: How many of a million traces are kept, where the caller has not decided it; all when not given.
                        format: int32
                        maximum: 1000000.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                    required:
                    - endpoint
                    type: object
                type: object
              paused:
                description: |-
                  While this is true, the operator changes no members, pods, volumes or other objects of the cluster. It still renews certificates,
                  stamp keys and `ServiceAccount` signing keys.
                type: boolean
              placement:
                description: Where the pods may run.
                nullable: true
                properties:
                  affinity:
                    description: On which Kubernetes nodes, near which pods, and far from which.
                    nullable: true
                    properties:
                      nodeAffinity:
                        description: On which Kubernetes nodes.
                        nullable: true
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Preferences, which are added up.
                            items:
                              description: A preference for Kubernetes nodes.
                              properties:
                                preference:
                                  description: What is preferred.
                                  properties:
                                    matchExpressions:
                                      description: Its labels.
                                      items:
                                        description: One requirement of a [`NodeTerm`].
                                        properties:
                                          key:
                                            description: Label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`, one number for `Gt` and `Lt`.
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
                                      description: 'Its fields: `metadata.name` only.'
                                      items:
                                        description: One requirement of a [`NodeTerm`].
                                        properties:
                                          key:
                                            description: Label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`, one number for `Gt` and `Lt`.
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
                                  description: How much it counts.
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
                            description: Without such a node a pod waits.
                            nullable: true
                            properties:
                              nodeSelectorTerms:
                                description: The terms.
                                items:
                                  description: What a Kubernetes node must be like; an empty term matches none.
                                  properties:
                                    matchExpressions:
                                      description: Its labels.
                                      items:
                                        description: One requirement of a [`NodeTerm`].
                                        properties:
                                          key:
                                            description: Label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`, one number for `Gt` and `Lt`.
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
                                      description: 'Its fields: `metadata.name` only.'
                                      items:
                                        description: One requirement of a [`NodeTerm`].
                                        properties:
                                          key:
                                            description: Label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`, one number for `Gt` and `Lt`.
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
                        description: Near which pods.
                        nullable: true
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Preferences, which are added up.
                            items:
                              description: A preference for, or against, being near pods.
                              properties:
                                podAffinityTerm:
                                  description: Near which pods.
                                  properties:
                                    labelSelector:
                                      description: Which pods; none when not given. Those of this cluster have the label `app.kubernetes.io/instance` with its name.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Requirements of labels.
                                          items:
                                            description: One requirement of a [`LabelSelector`].
                                            properties:
                                              key:
                                                description: The label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: How it compares with `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: None for `Exists` and `DoesNotExist`.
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
                                          description: Labels and their values.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaceSelector:
                                      description: The same by labels; an empty one selects all.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Requirements of labels.
                                          items:
                                            description: One requirement of a [`LabelSelector`].
                                            properties:
                                              key:
                                                description: The label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: How it compares with `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: None for `Exists` and `DoesNotExist`.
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
                                          description: Labels and their values.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Kubernetes namespaces of the pods; that of the cluster when neither this nor `namespaceSelector` is given.
                                      items:
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      maxItems: 32
                                      type: array
                                    topologyKey:
                                      description: Label of Kubernetes nodes whose values are the places, such as `kubernetes.io/hostname`.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: How much it counts.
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
                            description: Without such a place a pod waits.
                            items:
                              description: Pods, and what counts as the same place.
                              properties:
                                labelSelector:
                                  description: Which pods; none when not given. Those of this cluster have the label `app.kubernetes.io/instance` with its name.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Requirements of labels.
                                      items:
                                        description: One requirement of a [`LabelSelector`].
                                        properties:
                                          key:
                                            description: The label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`.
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
                                      description: Labels and their values.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaceSelector:
                                  description: The same by labels; an empty one selects all.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Requirements of labels.
                                      items:
                                        description: One requirement of a [`LabelSelector`].
                                        properties:
                                          key:
                                            description: The label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`.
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
                                      description: Labels and their values.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaces:
                                  description: Kubernetes namespaces of the pods; that of the cluster when neither this nor `namespaceSelector` is given.
                                  items:
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                  maxItems: 32
                                  type: array
                                topologyKey:
                                  description: Label of Kubernetes nodes whose values are the places, such as `kubernetes.io/hostname`.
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
                        description: Far from which pods.
                        nullable: true
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Preferences, which are added up.
                            items:
                              description: A preference for, or against, being near pods.
                              properties:
                                podAffinityTerm:
                                  description: Near which pods.
                                  properties:
                                    labelSelector:
                                      description: Which pods; none when not given. Those of this cluster have the label `app.kubernetes.io/instance` with its name.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Requirements of labels.
                                          items:
                                            description: One requirement of a [`LabelSelector`].
                                            properties:
                                              key:
                                                description: The label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: How it compares with `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: None for `Exists` and `DoesNotExist`.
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
                                          description: Labels and their values.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaceSelector:
                                      description: The same by labels; an empty one selects all.
                                      nullable: true
                                      properties:
                                        matchExpressions:
                                          description: Requirements of labels.
                                          items:
                                            description: One requirement of a [`LabelSelector`].
                                            properties:
                                              key:
                                                description: The label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: How it compares with `values`.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: None for `Exists` and `DoesNotExist`.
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
                                          description: Labels and their values.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Kubernetes namespaces of the pods; that of the cluster when neither this nor `namespaceSelector` is given.
                                      items:
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      maxItems: 32
                                      type: array
                                    topologyKey:
                                      description: Label of Kubernetes nodes whose values are the places, such as `kubernetes.io/hostname`.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: How much it counts.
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
                            description: Without such a place a pod waits.
                            items:
                              description: Pods, and what counts as the same place.
                              properties:
                                labelSelector:
                                  description: Which pods; none when not given. Those of this cluster have the label `app.kubernetes.io/instance` with its name.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Requirements of labels.
                                      items:
                                        description: One requirement of a [`LabelSelector`].
                                        properties:
                                          key:
                                            description: The label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`.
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
                                      description: Labels and their values.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaceSelector:
                                  description: The same by labels; an empty one selects all.
                                  nullable: true
                                  properties:
                                    matchExpressions:
                                      description: Requirements of labels.
                                      items:
                                        description: One requirement of a [`LabelSelector`].
                                        properties:
                                          key:
                                            description: The label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: How it compares with `values`.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: None for `Exists` and `DoesNotExist`.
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
                                      description: Labels and their values.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaces:
                                  description: Kubernetes namespaces of the pods; that of the cluster when neither this nor `namespaceSelector` is given.
                                  items:
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                  maxItems: 32
                                  type: array
                                topologyKey:
                                  description: Label of Kubernetes nodes whose values are the places, such as `kubernetes.io/hostname`.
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
                    description: Labels that a Kubernetes node must have.
                    maxProperties: 32
                    type: object
                  priorityClassName:
                    description: Priority class; pods of a store should outlive those that read from it.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  tolerations:
                    description: Taints of Kubernetes nodes that are no obstacle.
                    items:
                      description: A taint that is no obstacle, as in a pod.
                      properties:
                        effect:
                          description: Effect of the taint; every effect when not given.
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                          nullable: true
                          type: string
                        key:
                          description: Key of the taint; every key when not given, with the operator `Exists`.
                          maxLength: 317
                          minLength: 1
                          nullable: true
                          type: string
                        operator:
                          description: '`Exists` or `Equal`; `Equal` when not given.'
                          enum:
                          - Exists
                          - Equal
                          nullable: true
                          type: string
                        tolerationSeconds:
                          description: How long a pod stays once the taint `NoExecute` is there; for ever when not given.
                          format: int64
                          nullable: true
                          type: integer
                        value:
                          description: Value of the taint, with `Equal`.
                          maxLength: 63
                          nullable: true
                          type: string
                      type: object
                    maxItems: 32
                    type: array
                  topologySpreadConstraints:
                    description: How evenly pods are spread, instead of the default.
                    items:
                      description: How evenly pods are spread, as in a pod; it is always about the pods of this cluster.
                      properties:
                        maxSkew:
                          description: By how many pods two places may differ.
                          format: int32
                          maximum: 7.0
                          minimum: 1.0
                          type: integer
                        topologyKey:
                          description: Label of Kubernetes nodes whose values are the places, such as `topology.kubernetes.io/zone`.
                          maxLength: 317
                          minLength: 1
                          type: string
                        whenUnsatisfiable:
                          description: What happens to a pod that fits nowhere.
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                      type: object
                    maxItems: 8
                    type: array
                type: object
              raft:
                description: Settings of the Raft log.
                nullable: true
                properties:
                  electionTimeoutMilliseconds:
                    description: |-
                      Shortest election timeout in milliseconds, 400 when not given; the longest is 7/4 of it. A leader that is silent for the sum of both
                      is replaced. More of it suits nodes that are far from each other, or stand still at times.
                    format: int64
                    maximum: 10000.0
                    minimum: 100.0
                    nullable: true
                    type: integer
                  heartbeatMilliseconds:
                    description: Milliseconds between two heartbeats of the leader; 150 when not given.
                    format: int64
                    maximum: 1000.0
                    minimum: 50.0
                    nullable: true
                    type: integer
                  keepLogEntries:
                    description: Entries that stay in the log behind a snapshot, for nodes that were away for a moment; 200000 when not given.
                    format: int64
                    maximum: 10000000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  snapshotLogBytes:
                    description: Bytes of log since the last snapshot that trigger the next; 64 MiB when not given.
                    format: int64
                    maximum: 17179869184.0
                    minimum: 1048576.0
                    nullable: true
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: raft.electionTimeoutMilliseconds (400 when not given) must be at least twice raft.heartbeatMilliseconds (150 when not given)
                  rule: '(has(self.electionTimeoutMilliseconds) ? self.electionTimeoutMilliseconds : 400) >= 2 * (has(self.heartbeatMilliseconds) ? self.heartbeatMilliseconds : 150)'
              replicas:
                default: 3
                description: 'Number of nodes: 1, 3, 5 or 7. Nodes join and leave one at a time, while the cluster works.'
                format: int32
                type: integer
                x-kubernetes-validations:
                - message: 'replicas must be 1, 3, 5 or 7: an even number tolerates no more failures'
                  rule: self in [1, 3, 5, 7]
              requests:
                description: The `PublishRequest` objects for this cluster.
                nullable: true
                properties:
                  ttlAfterFinished:
                    description: |-
                      How long a decided request stays, as a whole number of `s`, `m`, `h` or `d`, such as `72h`; for ever when not given.
                      The audit trail keeps what happened. Objects that Argo CD, Flux or Helm track are never removed.
                    maxLength: 8
                    nullable: true
                    pattern: ^[1-9][0-9]{0,5}[smhd]$
                    type: string
                type: object
              resources:
                description: Resources of each node's container.
                nullable: true
                properties:
                  limits:
                    additionalProperties:
                      pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                      x-kubernetes-int-or-string: true
                    description: What a node may use, by resource.
                    maxProperties: 8
                    type: object
                  requests:
                    additionalProperties:
                      pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                      x-kubernetes-int-or-string: true
                    description: What a node is guaranteed, by resource.
                    maxProperties: 8
                    type: object
                type: object
              restoreFrom:
                description: |-
                  Backup of another cluster that this one begins with, instead of `rootAdmins`, `defaults` and `identity`: those are as they
                  were. Open requests are withdrawn. Cannot be changed once the cluster exists.
                nullable: true
                properties:
                  atIndex:
                    description: Restore everything up to this log index and nothing after it; all of the backup when not given.
                    format: int64
                    minimum: 1.0
                    nullable: true
                    type: integer
                  clusterId:
                    description: Id of the cluster that they are of; needed where there are backups of several.
                    maxLength: 64
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_-]+$
                    type: string
                  name:
                    description: Name of the backup; the newest when not given.
                    maxLength: 128
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9._:-]+$
                    type: string
                  source:
                    description: Where the backups are.
                    properties:
                      claimName:
                        description: '`PersistentVolumeClaim` (`ReadWriteMany`) that is mounted at the folder of the url.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      credentialsSecretRef:
                        description: |-
                          Secret in the same Kubernetes namespace whose entries are environment variables for the bucket, such as
                          `AWS_ACCESS_KEY_ID`, `GOOGLE_SERVICE_ACCOUNT_KEY` or `AZURE_STORAGE_ACCOUNT_KEY`. Omit it to use workload identity, see
                          `serviceAccountAnnotations`.
                        nullable: true
                        properties:
                          name:
                            description: Its name.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      url:
                        description: |-
                          `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, `az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX`, or `file:///FOLDER`
                          with `claimName`.
                        maxLength: 1024
                        minLength: 1
                        type: string
                    required:
                    - url
                    type: object
                    x-kubernetes-validations:
                    - message: claimName names the volume that is mounted at the folder of a file:/// url, and belongs to no other url
                      rule: self.url.startsWith('file:') == has(self.claimName)
                    - message: url must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX or file:///FOLDER
                      rule: self.url.matches('^((s3://[^/]+|gs://[^/]+|az://[a-z0-9-]+(@[a-z0-9]+[.]blob[.]core[.]windows[.]net)?)(/.*)?|file:///.+)$')
                    - message: 'url names no storage account: write az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX, or put AZURE_STORAGE_ACCOUNT_NAME in the Secret of credentialsSecretRef'
                      rule: has(self.credentialsSecretRef) || !self.url.matches('^az://[^@/]*(/.*)?$')
                required:
                - source
                type: object
              rootAdmins:
                description: |-
                  Admins of `/`, as subjects such as `user:platform` or `group:admins`: 1 to 64. Once the cluster exists, a change counts in
                  the name of a present one, and waits for another where somebody is added.
                items:
                  maxLength: 320
                  minLength: 1
                  type: string
                maxItems: 64
                minItems: 1
                type: array
              serviceAccountAnnotations:
                additionalProperties:
                  type: string
                description: |-
                  Annotations of the nodes' `ServiceAccount`, by which clouds give pods their rights: at most 32. Pods that run keep the rights that
                  they began with.
                maxProperties: 32
                type: object
              storage:
                default:
                  size: 10Gi
                description: The volume of each node. It can grow, where its storage class lets it.
                properties:
                  size:
                    default: 10Gi
                    description: Size, such as `10Gi`. Default `10Gi`.
                    maxLength: 32
                    minLength: 1
                    pattern: ^[0-9]+(\.[0-9]+)?([KMGTPE]i|[kMGTPE])?$
                    type: string
                  storageClassName:
                    description: Storage class; the default one when not given.
                    maxLength: 253
                    nullable: true
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'storage.storageClassName can be replaced and not taken away: write the name of the default class'
                  rule: has(self.storageClassName) || !has(oldSelf.storageClassName)
              tls:
                description: TLS on the port for clients; plain HTTP when not given.
                nullable: true
                properties:
                  hosts:
                    description: 'More names that clients use, beside those of the Services: at most 32 DNS names.'
                    items:
                      maxLength: 253
                      minLength: 1
                      pattern: ^(\*\.)?[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                      type: string
                    maxItems: 32
                    type: array
                  includeServiceNames:
                    description: |-
                      Set to false to request only `hosts` from cert-manager: a public issuer such as Let's Encrypt refuses the names of Services.
                      Default true.
                    nullable: true
                    type: boolean
                  issuerRef:
                    description: Who issues it, as in a `Certificate` of cert-manager.
                    nullable: true
                    properties:
                      group:
                        description: API group of another kind of issuer; `cert-manager.io` when not given.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      kind:
                        description: '`Issuer` or `ClusterIssuer`, or a kind of `group`; `Issuer` when not given.'
                        maxLength: 63
                        minLength: 1
                        nullable: true
                        type: string
                      name:
                        description: Its name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  mode:
                    description: Where the certificate comes from.
                    enum:
                    - managed
                    - secret
                    - certManager
                    type: string
                  secretRef:
                    description: |-
                      Secret of type `kubernetes.io/tls`, which you or a tool of yours renews; its `ca.crt`, if there is one, is published for
                      clients.
                    nullable: true
                    properties:
                      name:
                        description: Its name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                required:
                - mode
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
                description: What becomes of the volumes.
                nullable: true
                properties:
                  deletionPolicy:
                    default: Retain
                    description: When the cluster is deleted or loses nodes.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  lostAfterSeconds:
                    description: |-
                      Seconds after which a volume counts as lost whose only machine is not in this Kubernetes any more; the node then gets an
                      empty one. 600 when not given.
                    format: int64
                    maximum: 604800.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                type: object
              webhooks:
                description: How the nodes send webhooks.
                nullable: true
                properties:
                  allow:
                    description: 'Internal networks that webhooks may connect to, such as `10.96.0.10/32`: at most 32. Public addresses are open without.'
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
                    description: 'Public networks of your own that webhooks must not connect to, such as the IPv6 ranges of pods: at most 32. `allow` overrides it.'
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
            required:
            - rootAdmins
            type: object
          status:
            default:
              reviews: []
            description: What the operator sees of a cluster.
            properties:
              clusterId:
                description: Identity of the cluster in its log; set once, when it is bootstrapped.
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
                  `Ready`, `Reconciling`, `Stalled`, `Available` (a majority serves), `AdmissionEnforced` (policies and webhook are as
                  installed; nothing that people write is relayed while they are not), `BackupSucceeded`, `GovernancePending`,
                  `GovernanceDiffers`, `IdentityRules` (only people can approve).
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
              endpoint:
                description: Where pods of this Kubernetes read, as a URL.
                nullable: true
                type: string
              governance:
                description: Looser `rootAdmins`, `identity` or `delegations` that wait for another admin of `/`; what was in force still is.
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
              image:
                description: Node image in use. It stays in effect while `spec.image` is omitted, also across operator upgrades.
                nullable: true
                type: string
              leader:
                description: Pod that leads.
                nullable: true
                type: string
              members:
                description: Members of the Raft cluster.
                items:
                  description: One member of the Raft cluster.
                  properties:
                    id:
                      description: Random identity on its volume, decimal.
                      type: string
                    matchedIndex:
                      description: Log index up to which it is known to have what the leader has; looked at once a minute.
                      format: int64
                      nullable: true
                      type: integer
                    name:
                      description: Its pod.
                      type: string
                    role:
                      description: '`Leader`, `Follower`, `Candidate`, `Learner` or `Unknown`.'
                      type: string
                    version:
                      description: Version of the program, where the node answers.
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
                description: Generation of the spec that this status is about.
                format: int64
                nullable: true
                type: integer
              readyReplicas:
                description: Pods that serve.
                format: int32
                nullable: true
                type: integer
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
                description: 'The inbox: each admin of `/` who agrees to `governance` or not adds one entry, in their own name.'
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
              signedGovernanceStamp:
                description: Digest of the signed stamp in force, if the annotation holds its MAC. The next stamp names it as its predecessor.
                maxLength: 71
                nullable: true
                type: string
              term:
                description: Raft term.
                format: int64
                nullable: true
                type: integer
            type: object
        required:
        - spec
        title: ConfmanCluster
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name: a cluster''s Services and pods are named after it, so it must be a DNS label that begins with a letter, of at most 50 characters'
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 50
        - message: spec.adoptClusterId says which cluster this is, and cannot be changed any more
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || has(self.spec.adoptClusterId) == has(oldSelf.spec.adoptClusterId) && (!has(self.spec.adoptClusterId) || self.spec.adoptClusterId == oldSelf.spec.adoptClusterId)'
        - message: spec.defaults holds from bootstrap on and cannot be changed any more; change the settings of / instead
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || has(self.spec.defaults) == has(oldSelf.spec.defaults) && (!has(self.spec.defaults) || self.spec.defaults == oldSelf.spec.defaults)'
        - message: spec.restoreFrom holds for the beginning of a cluster and cannot be changed any more
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || has(self.spec.restoreFrom) == has(oldSelf.spec.restoreFrom) && (!has(self.spec.restoreFrom) || self.spec.restoreFrom == oldSelf.spec.restoreFrom)'
        - message: 'spec.storage.size: volumes cannot shrink'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterId) || quantity(self.spec.storage.size).compareTo(quantity(oldSelf.spec.storage.size)) >= 0'
        - message: 'spec.storage.storageClassName cannot be changed any more: back the cluster up, and restore it into a new one'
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
    helm.sh/resource-policy: keep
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
            description: Asks admission to bind the caller to a public key. Nothing in it is secret.
            properties:
              clusterRef:
                description: The cluster to log in to.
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
              publicKey:
                description: 'An Ed25519 public key: 32 bytes in base64.'
                maxLength: 44
                minLength: 44
                type: string
              user:
                description: Who created the object. Written by admission.
                nullable: true
                properties:
                  groups:
                    default: []
                    description: The groups that count in the cluster.
                    items:
                      maxLength: 256
                      type: string
                    maxItems: 256
                    type: array
                  keyId:
                    description: The stamp key that made `mac`.
                    maxLength: 64
                    type: string
                  mac:
                    description: Shows admission that it wrote these fields itself.
                    maxLength: 256
                    type: string
                  time:
                    description: When, RFC 3339.
                    maxLength: 40
                    type: string
                  uid:
                    description: User id, where there is one.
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
                description: Write any text here, and admission replaces it with the signed login as JSON. Useless without the private key.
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
    helm.sh/resource-policy: keep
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
    - jsonPath: .status.state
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
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A request to publish a change of one key, or of several at once. Creating it is submitting it; others approve it in its status.
        properties:
          spec:
            description: A request to publish one change.
            properties:
              binary:
                description: 'The value as bytes in base64: at most 131072 bytes decoded.'
                maxLength: 174768
                nullable: true
                type: string
              changes:
                description: 'A change set, in place of `key` and the fields of its change: 1 to 2000 keys that are published together or not at all.'
                items:
                  description: The change of one key in a change set.
                  properties:
                    binary:
                      description: 'The value as bytes in base64: at most 131072 bytes decoded.'
                      maxLength: 174768
                      nullable: true
                      type: string
                    draft:
                      description: 'A draft that was written over HTTP, instead of a value: also the way for values that are too large for an object.'
                      nullable: true
                      properties:
                        digest:
                          description: 'Digest of its value, as the node answered it: `sha256:` and 64 hex digits. A draft that was changed since is another.'
                          maxLength: 71
                          pattern: ^sha256:[0-9a-f]{64}$
                          type: string
                      required:
                      - digest
                      type: object
                    expectedVersion:
                      description: The live version that the change was made against, 0 for none; whatever is live at submission when not given.
                      format: int64
                      minimum: 0.0
                      nullable: true
                      type: integer
                    json:
                      description: 'The value as JSON text, kept exactly as written: at most 131072 bytes.'
                      maxLength: 131072
                      minLength: 1
                      nullable: true
                      type: string
                    key:
                      description: The key.
                      maxLength: 253
                      minLength: 1
                      type: string
                    operation:
                      description: '`Put` (default), `Delete` or `Rollback`.'
                      enum:
                      - Put
                      - Delete
                      - Rollback
                      type: string
                    secretRef:
                      description: 'The value as the address of a secret that is kept elsewhere, such as `vault://payments/stripe#key`: at most 2048 bytes.'
                      maxLength: 2048
                      nullable: true
                      pattern: ^(vault://|keyvault://|k8s://secret/|env://)[!-~]+$
                      type: string
                    text:
                      description: 'The value as a string: at most 131072 bytes.'
                      maxLength: 131072
                      nullable: true
                      type: string
                    toVersion:
                      description: The version to go back to; of operation `Rollback` only.
                      format: int64
                      minimum: 1.0
                      nullable: true
                      type: integer
                    value:
                      description: Any JSON value.
                      nullable: true
                      x-kubernetes-preserve-unknown-fields: true
                  required:
                  - key
                  type: object
                maxItems: 2000
                minItems: 1
                type: array
              configSetRef:
                description: The `ConfigSet` whose edit this is. Only the operator creates such requests.
                nullable: true
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              draft:
                description: 'A draft that was written over HTTP, instead of a value: also the way for values that are too large for an object.'
                nullable: true
                properties:
                  digest:
                    description: 'Digest of its value, as the node answered it: `sha256:` and 64 hex digits. A draft that was changed since is another.'
                    maxLength: 71
                    pattern: ^sha256:[0-9a-f]{64}$
                    type: string
                required:
                - digest
                type: object
              expectedVersion:
                description: The live version that the change was made against, 0 for none; whatever is live at submission when not given.
                format: int64
                minimum: 0.0
                nullable: true
                type: integer
              json:
                description: 'The value as JSON text, kept exactly as written: at most 131072 bytes.'
                maxLength: 131072
                minLength: 1
                nullable: true
                type: string
              key:
                description: 'The key: up to 253 bytes of visible characters and inner spaces, without `/`.'
                maxLength: 253
                type: string
              namespaceRef:
                description: The `ConfigNamespace` in the same Kubernetes namespace.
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
              onBehalfOf:
                description: User names that it was made on behalf of; they may not approve it.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 16
                type: array
                x-kubernetes-list-type: set
              operation:
                description: 'What to do with it: `Put` a new value, `Delete` it, or `Rollback` to an earlier version.'
                enum:
                - Put
                - Delete
                - Rollback
                type: string
              reason:
                description: 'Why: at most 2048 bytes.'
                maxLength: 2048
                nullable: true
                type: string
              requestedBy:
                description: Who asked, as the API server authenticated them. Written by admission only.
                nullable: true
                properties:
                  clusterId:
                    default: ''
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
                    default: ''
                    description: The key that signed.
                    maxLength: 64
                    type: string
                  nonce:
                    default: ''
                    description: 'Makes it usable once: 32 hex digits.'
                    maxLength: 32
                    type: string
                  signature:
                    default: ''
                    description: Admission's MAC in base64, which it exchanges for a signature once the object is stored.
                    maxLength: 88
                    type: string
                  specDigest:
                    default: ''
                    description: Digest of the rest of the spec.
                    maxLength: 71
                    type: string
                  time:
                    default: ''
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
                - username
                type: object
              secretRef:
                description: 'The value as the address of a secret that is kept elsewhere, such as `vault://payments/stripe#key`: at most 2048 bytes.'
                maxLength: 2048
                nullable: true
                pattern: ^(vault://|keyvault://|k8s://secret/|env://)[!-~]+$
                type: string
              text:
                description: 'The value as a string: at most 131072 bytes.'
                maxLength: 131072
                nullable: true
                type: string
              toVersion:
                description: The version to go back to; of operation `Rollback` only.
                format: int64
                minimum: 1.0
                nullable: true
                type: integer
              value:
                description: Any JSON value.
                nullable: true
                x-kubernetes-preserve-unknown-fields: true
            required:
            - namespaceRef
            type: object
            x-kubernetes-validations:
            - message: 'spec is immutable: what people review must not change; make a new request, or keep the value in a ConfigSet'
              rule: self == oldSelf
            - message: give either key and operation, or changes
              rule: 'has(self.changes) ? !has(self.key) && !has(self.operation) && !has(self.expectedVersion) : has(self.key) && has(self.operation)'
            - message: operation Put takes exactly one of value, json, text, binary, secretRef and draft; Delete and Rollback take none of them
              rule: '[has(self.text), has(self.json), has(self.binary), has(self.secretRef), has(self.draft)].filter(given, given).size() <= (has(self.operation) && self.operation == ''Put'' ? 1 : 0)'
            - message: toVersion is the version that operation Rollback goes back to; no other operation has one
              rule: has(self.toVersion) == (has(self.operation) && self.operation == 'Rollback')
          status:
            default:
              reviews: []
            description: The inbox of reviewers, and the mirror of what the Raft log says.
            properties:
              baseVersions:
                additionalProperties:
                  format: int64
                  type: integer
                description: 'Of a change set: the keys that it changes, each with the version that it was made against.'
                maxProperties: 2000
                nullable: true
                type: object
              conditions:
                description: '`Ready` (published), `Reconciling`, `Stalled`.'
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
                description: Approvals that count.
                format: int32
                nullable: true
                type: integer
              diff:
                description: |-
                  What it changes, for people: lines that begin with `-` (goes), `+` (comes) or a space. Secrets are not shown. At most
                  16 KiB; the last line says if there is more.
                maxLength: 16384
                nullable: true
                type: string
              digest:
                description: 'What an approval binds to: cluster, path, key, operation, value and base version.'
                maxLength: 71
                nullable: true
                type: string
              eligibleApprovers:
                description: 'Who may approve it, as role subjects such as `group:leads` or `user:bob`: the first 64. Empty once it is decided.'
                items:
                  maxLength: 600
                  type: string
                maxItems: 64
                type: array
              observedGeneration:
                description: Generation of the spec that this status is about.
                format: int64
                nullable: true
                type: integer
              publishedVersion:
                description: The version that it published.
                format: int64
                nullable: true
                type: integer
              recorded:
                description: Every step with its place in the Raft log, oldest first.
                items:
                  description: One recorded step.
                  properties:
                    actor:
                      description: In whose name.
                      type: string
                    index:
                      description: Raft index.
                      format: int64
                      type: integer
                    step:
                      description: '`Submitted`, `Approved`, `Rejected`, `Withdrawn`, `Published` or `Superseded`.'
                      type: string
                    term:
                      description: Raft term.
                      format: int64
                      type: integer
                    time:
                      description: When.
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
              requiredApprovals:
                description: Approvals needed.
                format: int32
                nullable: true
                type: integer
              reviews:
                default: []
                description: 'The inbox: each reviewer adds one entry, in their own name.'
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
              state:
                description: '`PendingReview`, `Approved`, `Published`, `Rejected`, `Withdrawn` or `Superseded`; none until the cluster has it.'
                maxLength: 32
                nullable: true
                type: string
              violations:
                description: 'What the schema does not allow, where that is why it goes no further: the first 50.'
                items:
                  description: Something that the schema does not allow.
                  properties:
                    message:
                      description: What is wrong.
                      maxLength: 1024
                      type: string
                    pointer:
                      description: Where, as a JSON pointer whose first part is the key; empty where the namespace as a whole is meant.
                      maxLength: 1024
                      type: string
                  required:
                  - message
                  - pointer
                  type: object
                maxItems: 50
                type: array
              warnings:
                description: 'What looks like a mistake, such as a `.yaml` key that does not parse. Once it is decided: as last seen before that.'
                items:
                  description: Something about the change of one key that is probably a mistake.
                  properties:
                    code:
                      description: '`InvalidSyntax`, `TypeChanged`, `NotRenderable` or `TooManyWarnings`.'
                      maxLength: 64
                      type: string
                    key:
                      description: The key that is changed.
                      maxLength: 253
                      type: string
                    message:
                      description: What is wrong.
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
            - message: a review cannot be removed
              rule: '!has(oldSelf.reviews) || (has(self.reviews) && oldSelf.reviews.all(o, self.reviews.exists(n, n.reviewer == o.reviewer)))'
            - message: the request is decided; its reviews stay as they are
              rule: '!has(oldSelf.state) || !(oldSelf.state in [''Published'', ''Rejected'', ''Withdrawn'', ''Superseded'']) || !has(oldSelf.reviews) || (has(self.reviews) && self.reviews == oldSelf.reviews)'
        required:
        - spec
        title: PublishRequest
        type: object
        x-kubernetes-validations:
        - message: reviews cannot be removed
          rule: '!has(oldSelf.status) || !has(oldSelf.status.reviews) || (has(self.status) && has(self.status.reviews))'
        - message: nobody reviews their own request; somebody else must approve it
          rule: '!has(self.status) || !has(self.status.reviews) || !has(self.spec.requestedBy) || self.status.reviews.all(r, r.reviewer != self.spec.requestedBy.username || r.decision in [''Withdraw'', ''Publish''])'
        - message: only the requester withdraws a request
          rule: '!has(self.status) || !has(self.status.reviews) || !has(self.spec.requestedBy) || self.status.reviews.all(r, r.decision != ''Withdraw'' || r.reviewer == self.spec.requestedBy.username)'
        - message: nobody reviews a request that was made on their own behalf
          rule: '!has(self.status) || !has(self.status.reviews) || !has(self.spec.onBehalfOf) || self.status.reviews.all(r, r.decision in [''Withdraw'', ''Publish''] || !(r.reviewer in self.spec.onBehalfOf))'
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
# What the operator may do everywhere: read our kinds and write their status. It reads no Secret outside of the Kubernetes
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
  # The next stamp key is vouched for to each cluster by name.
  - apiGroups: [confman.io]
    resources: [confmanclusters]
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
    verbs: [get]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-admission]
    verbs: [get]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [confignamespaces.confman.io, configsets.confman.io, publishrequests.confman.io]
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
  # Whether a node that does not answer can come back.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [persistentvolumes]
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
    verbs: [get]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [confman-admission]
    verbs: [get]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [confignamespaces.confman.io, configsets.confman.io, publishrequests.confman.io]
    verbs: [get]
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
  # Lets the holders of Confman roles port-forward to the nodes. RBAC lets the operator grant only what it holds itself.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [get, create, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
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
    verbs: [get, list, watch, create, update, delete]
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
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# confman-view without logging in, so that the built-in view stays read-only.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-aggregate-to-view
  labels:
    app.kubernetes.io/part-of: confman
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces, configsets, publishrequests]
    verbs: [get, list, watch]
---
# Source: confman/templates/roles.yaml
# The built-in edit and admin may log in, so that a namespace's admins hold every right of confman-view and can bind it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-aggregate-to-edit
  labels:
    app.kubernetes.io/part-of: confman
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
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
  - apiGroups: [confman.io]
    resources: [confmanlogins]
    verbs: [create]
  - apiGroups: [confman.io]
    resources: [confmanlogins/status]
    verbs: [patch]
---
# Source: confman/templates/roles.yaml
# Lets `kubectl confman` port-forward to the nodes; bind it in the cluster's Kubernetes namespace. The operator grants the same to
# users and groups that hold a Confman role, unless grantPortForward is false. The nodes decide what a user may see.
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
          image: localhost/confman-operator:0.2.0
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
              value: "localhost/confman-node:0.2.0"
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
              cpu: 20m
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
          image: localhost/confman-operator:0.2.0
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
              value: "localhost/confman-node:0.2.0"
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
              cpu: 20m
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
          : ['rootAdmins', 'identity', 'delegations'].exists(k, (k in object.spec) != (k in oldObject.spec)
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
  # Only warns, so a cluster can be created before admission runs.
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
        .filter(given, given).size() == (has(object.spec.operation) && object.spec.operation == 'Put' ? 1 : 0)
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
  validations:
    - expression: >-
        !variables.isNewEdit || (object.spec.edit.requestedBy.username == request.userInfo.username
        && object.spec.edit.requestedBy.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && object.spec.edit.requestedBy.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([])))
      reason: Forbidden
      messageExpression: "'spec.edit must name you, ' + request.userInfo.username + ', with your uid and groups; admission writes it'"
    - expression: >-
        request.?subResource.orValue('') != 'status'
        || authorizer.group('confman.io').resource('confignamespaces').namespace(request.namespace).name(object.spec.namespaceRef.name).check('manage').allowed()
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
    - expression: "variables.fresh.all(r, r.decision == 'Withdraw') || variables.right.check('approve').allowed()"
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
      messageExpression: "request.userInfo.username + ' may not govern config namespace ' + object.metadata.name + ': the verb `govern` is missing'"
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
      messageExpression: "request.userInfo.username + ' may not govern ' + oldObject.metadata.name + ': the verb `govern` on ' + request.resource.resource + ' is missing'"
    # What was said about something else may be cleared away.
    - expression: >-
        variables.before.all(o, variables.reviews.exists(r, r.reviewer == o.reviewer)
        || o.reviewedDigest != oldObject.?status.?governance.?digest.orValue(''))
      reason: Forbidden
      message: "a review of what still waits cannot be removed"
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
      messageExpression: "request.userInfo.username + ' may not delete config namespace ' + oldObject.metadata.name + ': the verb `govern` is missing'"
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
        ['auth', 'rootAdmins', 'identity', 'delegations', 'defaults', 'restoreFrom'].exists(k, (k in object.spec) != (k in oldObject.spec)
        || (k in object.spec && object.spec[k] != oldObject.spec[k]))
        || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
        != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
  validations:
    - expression: >-
        authorizer.group('confman.io').resource('confmanclusters').namespace(object.metadata.namespace).name(object.metadata.name).check('govern').allowed()
      reason: Forbidden
      messageExpression: >-
        request.userInfo.username + ' may not change auth, rootAdmins, identity, delegations, defaults or restoreFrom of cluster '
        + object.metadata.name + ': the verb `govern` is missing'
    # The nodes take the first three from nobody but a present admin of `/`.
    - expression: >-
        (has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations)
        || ['rootAdmins', 'identity', 'delegations'].all(k, (k in object.spec) == (k in oldObject.spec)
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
