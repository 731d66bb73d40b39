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
