{{/* RBAC rules to read the policies, the webhook and the CRDs that operator and admission compare with what was installed. */}}
{{- define "confman.readGuards" -}}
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
{{- end }}
