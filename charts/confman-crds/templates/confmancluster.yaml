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
