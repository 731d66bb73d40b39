{{- if has .Release.Namespace (.Values.clusterNamespaces | default list) }}
{{- fail (printf "clusterNamespaces: %s is the release's own namespace; the operator must not read the stamp keys that are there" .Release.Namespace) }}
{{- end }}
{{- $cluster := include "confman.cluster" . | fromJson }}
{{- $created := ternary (list $cluster.namespace) list $cluster.create }}
{{- range concat (.Values.clusterNamespaces | default list) $created | uniq }}
---
# The operator may make Services, Secrets and a StatefulSet here.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-cluster-host
  namespace: {{ quote . }}
  labels:
    {{- include "confman.labels" $ | nindent 4 }}
  {{- if has . $created }}
  annotations:
    # The cluster outlives cluster.create, and the operator must go on renewing its certificates.
    {{- include "confman.keep" . | nindent 4 }}
  {{- end }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-cluster-host
subjects:
  - kind: ServiceAccount
    name: confman-operator
    namespace: {{ $.Release.Namespace }}
{{- end }}
