{{- $cluster := include "confman.cluster" . | fromJson }}
{{- if $cluster.create }}
{{- $rootAdmins := list }}
{{- range $cluster.admins }}
{{- $rootAdmins = append $rootAdmins (include "confman.subject" .) }}
{{- end }}
{{- if $cluster.spec.owner }}
{{- fail "cluster.spec.owner: set cluster.owner instead, which also binds the owner's roles" }}
{{- else if $cluster.owner }}
{{- include "confman.checkOwner" . }}
{{- $_ := set $cluster.spec "owner" (include "confman.subject" $cluster.owner) }}
{{- else if and (lt (include "confman.people" $cluster.admins | fromJsonArray | len) 2) (not (include "confman.isReviewOff" .)) }}
{{- fail "cluster.admins must name at least two people, as in --set 'cluster.admins={ada,bob}': a single admin can never add another. system:* and kubernetes-admin cannot approve, and do not count. To run a new cluster alone, without review, use --set-literal cluster.owner=NAME" }}
{{- end }}
{{- /* Without a connection, as under Argo CD, an existing cluster would look like a new one. */}}
{{- $hasData := or $cluster.spec.restoreFrom $cluster.spec.adoptClusterId (dig "status" "clusterId" "" (include "confman.storedCluster" . | fromJson)) }}
{{- if and (not $hasData) (lookup "v1" "Namespace" "" "kube-system") }}
{{- include "confman.checkPreset" . }}
{{- include "confman.checkStorageClass" . }}
{{- end }}
{{- if eq $cluster.namespace .Release.Namespace }}
{{- fail (printf "cluster.namespace: %s is the release's own namespace; the operator must not read the stamp keys that are there" $cluster.namespace) }}
{{- end }}
{{- /* An empty list is left out, so that Helm does not take back the admins that `kubectl confman enable-review` adds. */}}
{{- with concat $rootAdmins ($cluster.spec.rootAdmins | default list) | uniq }}
{{- $_ := set $cluster.spec "rootAdmins" . }}
{{- else }}
{{- $_ := unset $cluster.spec "rootAdmins" }}
{{- end }}
{{- with include "confman.architecture" . | fromJson }}
{{- $_ := merge $cluster.spec (dict "placement" (dict "nodeSelector" .)) }}
{{- end }}
{{- if $cluster.createNamespace }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ quote $cluster.namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
    pod-security.kubernetes.io/enforce: restricted
  annotations:
    # Deleting the namespace would delete the volumes.
    {{- include "confman.keep" . | nindent 4 }}
{{- end }}
{{- range list "edit" "reviewer" "governor" "reach-nodes" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $cluster.name }}-admins-{{ . }}
  namespace: {{ quote $cluster.namespace }}
  labels:
    {{- include "confman.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-{{ . }}
subjects:
  {{- range $cluster.users }}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: {{ quote . }}}
  {{- end }}
{{- end }}
---
# No hook is needed: the webhook stamps only updates of a cluster, so creating one does not wait for admission.
apiVersion: confman.io/v1alpha1
kind: ConfmanCluster
metadata:
  name: {{ quote $cluster.name }}
  namespace: {{ quote $cluster.namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    {{- include "confman.keep" . | nindent 4 }}
spec:
  {{- toYaml $cluster.spec | nindent 2 }}
{{- end }}
