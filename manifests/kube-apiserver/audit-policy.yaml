# What the API server should write down for Confman: who did what, and in whose name, but no value. It is no object: give it to
# kube-apiserver with --audit-policy-file, or put its rules before those that you have.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  # Who asked and decided. Where somebody acted as another (`--as`), `user` is who it was and `impersonatedUser` whom it seemed to be.
  - level: Metadata
    verbs: [create, update, patch, delete, deletecollection]
    resources: [{group: confman.io}]
  # Who took away or changed what guards that.
  - level: Metadata
    verbs: [create, update, patch, delete, deletecollection]
    resources:
      - {group: admissionregistration.k8s.io}
      - {group: apiextensions.k8s.io}
      - {group: rbac.authorization.k8s.io}
  # Who could have signed in the name of others, or have been a node: by the keys, or from inside a pod.
  - level: Metadata
    resources:
      - {group: "", resources: [secrets, pods/exec, pods/attach, pods/ephemeralcontainers, serviceaccounts/token]}
  - level: None
