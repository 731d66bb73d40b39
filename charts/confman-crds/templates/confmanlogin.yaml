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
