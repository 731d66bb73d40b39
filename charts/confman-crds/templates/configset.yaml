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
