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
