{{/*
.Values.cluster as JSON. The defaults repeat values.yaml, which `helm upgrade --reuse-values` does not read.
`users` has the owner and the admins.
*/}}
{{- define "confman.cluster" -}}
{{- $defaults := dict "create" false "name" "confman" "namespace" "confman" "createNamespace" true "owner" "" "admins" list "adminsOnCall" false "spec" dict }}
{{- range $field, $value := .Values.cluster }}
{{- $_ := set $defaults $field $value }}
{{- end }}
{{- $admins := list }}
{{- range $defaults.admins }}
{{- $admins = append $admins (include "confman.username" .) }}
{{- end }}
{{- $_ := set $defaults "admins" $admins }}
{{- $_ = set $defaults "owner" (include "confman.username" $defaults.owner) }}
{{- $_ = set $defaults "create" (or $defaults.create (not (empty $defaults.owner))) }}
{{- $_ = set $defaults "users" (prepend $admins $defaults.owner | compact | uniq) }}
{{- toJson $defaults }}
{{- end }}

{{/* A username as text. Helm reads digits as a number, and stores that as a float, which is exact only up to 2^53. */}}
{{- define "confman.username" -}}
{{- if not (or (kindIs "int64" .) (kindIs "float64" .)) }}
{{- . | default "" }}
{{- else if lt (float64 .) 9007199254740992.0 }}
{{- int64 . }}
{{- else }}
{{- fail (printf "cluster.owner or cluster.admins: %v has too many digits for a number; quote it in the values file, or use --set-string" .) }}
{{- end }}
{{- end }}

{{/* The stored ConfmanCluster as JSON: empty if there is none, or without a connection, as under Argo CD. */}}
{{- define "confman.storedCluster" -}}
{{- $cluster := include "confman.cluster" . | fromJson }}
{{- if .Capabilities.APIVersions.Has "confman.io/v1alpha1/ConfmanCluster" }}
{{- lookup "confman.io/v1alpha1" "ConfmanCluster" $cluster.namespace $cluster.name | toJson }}
{{- else }}
{{- toJson dict }}
{{- end }}
{{- end }}

{{/* Not empty if the stored cluster has an owner, who may be a successor that the values cannot name as cluster.owner. */}}
{{- define "confman.isReviewOff" -}}
{{- range dig "status" "conditions" list (include "confman.storedCluster" . | fromJson) }}
{{- if and (eq .type "ReviewOff") (eq .status "True") }}true{{ end }}
{{- end }}
{{- end }}

{{/* Those of the given usernames that can approve, as JSON. The nodes know more shared logins than these. */}}
{{- define "confman.people" -}}
{{- $people := list }}
{{- range . }}
{{- if not (or (hasPrefix "system:" .) (eq . "kubernetes-admin")) }}
{{- $people = append $people . }}
{{- end }}
{{- end }}
{{- toJson $people }}
{{- end }}

{{/* Fails before anything is applied if the API server or the nodes would refuse cluster.owner. */}}
{{- define "confman.checkOwner" -}}
{{- $cluster := include "confman.cluster" . | fromJson }}
{{- if regexMatch "^(user:|group:|serviceaccount:|system:(serviceaccount:|anonymous$|confman-))" $cluster.owner }}
{{- fail (printf "cluster.owner: %q is not a user's login. Give the name that `kubectl auth whoami` prints for you, without a prefix; service accounts go in cluster.admins" $cluster.owner) }}
{{- end }}
{{- $stored := include "confman.storedCluster" . | fromJson }}
{{- if and (dig "status" "clusterId" "" $stored) (ne (dig "spec" "owner" "" $stored) (include "confman.subject" $cluster.owner)) }}
{{- fail (printf "cluster.owner cannot be added or changed: cluster %s exists, with %s as its owner. Keep that, or use --set cluster.owner=,cluster.create=true with cluster.admins. For a new cluster, set another cluster.name" $cluster.name (dig "spec" "owner" "nobody" $stored)) }}
{{- end }}
{{- if and .Release.IsInstall (not (dig "status" "clusterId" "" $stored)) }}
{{- include "confman.checkNewOwner" . }}
{{- end }}
{{- $people := include "confman.people" $cluster.users | fromJsonArray }}
{{- if and (eq (len $people) 1) (not (has $cluster.owner $people)) (not $cluster.spec.rootAdmins) }}
{{- fail (printf "cluster.admins must name at least two people to turn review on, as in --set 'cluster.admins={ada,bob}': the owner %s is a shared login, and does not count" $cluster.owner) }}
{{- end }}
{{- end }}

{{/*
Fails if a new cluster's owner has a name that expires; the patterns are those of the nodes' find_unstable_owner.
Argo CD knows the API but cannot look anything up, so it renders an existing cluster like a new one. There, and if the
values name other admins, admission and the nodes decide.
*/}}
{{- define "confman.checkNewOwner" -}}
{{- $cluster := include "confman.cluster" . | fromJson }}
{{- $isGenerated := regexMatch "(?i)(^|[/:#])(botocore-session|aws-go-sdk|aws-sdk)-[^/:#]*[0-9]$" $cluster.owner }}
{{- $isTimestamp := regexMatch "^arn:.*:sts::.*:assumed-role/[^/]*/[0-9]{19,}$" $cluster.owner }}
{{- $isAlone := not (or $cluster.admins $cluster.spec.rootAdmins) }}
{{- $hasData := or $cluster.spec.restoreFrom $cluster.spec.adoptClusterId }}
{{- if and (or $isGenerated $isTimestamp) $isAlone (not $hasData) }}
{{- $isBlind := and (.Capabilities.APIVersions.Has "confman.io/v1alpha1/ConfmanCluster") (not (lookup "v1" "Namespace" "" "kube-system")) }}
{{- if not $isBlind }}
{{- fail (printf "cluster.owner: %s has a generated AWS session name, which changes when the credentials are renewed; set role_session_name in the AWS profile, and use the name that `kubectl auth whoami` then prints. For a cluster that exists, give `helm template` the flag --is-upgrade" $cluster.owner) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Fails if the preset takes every admin of a new cluster for a machine. Rules under `identity` may say otherwise. */}}
{{- define "confman.checkPreset" -}}
{{- $cluster := include "confman.cluster" . | fromJson }}
{{- $identity := $cluster.spec.identity | default dict }}
{{- $examples := dict "EKS" "an IAM ARN" "GKE" "an email address" "AKS" "a name with @" }}
{{- $arePlain := regexMatch "^[A-Za-z0-9._ -]+$" (join " " $cluster.admins) }}
{{- $hasOtherRules := or (omit $identity "preset") $cluster.spec.rootAdmins $cluster.owner }}
{{- if and (hasKey $examples (toString $identity.preset)) $arePlain (not $hasOtherRules) }}
{{- fail (printf "cluster.admins: with the preset %s, %s cannot approve. Give the names that `kubectl auth whoami` prints, each %s. To try Confman with --as, use --set cluster.spec.identity.preset=Generic" $identity.preset (join " and " $cluster.admins) (get $examples $identity.preset)) }}
{{- end }}
{{- end }}

{{/* Fails if a new cluster's claims would get no volume. */}}
{{- define "confman.checkStorageClass" -}}
{{- $cluster := include "confman.cluster" . | fromJson }}
{{- if not (dig "storage" "storageClassName" "" $cluster.spec) }}
{{- $names := list }}
{{- $hasVolumes := false }}
{{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items }}
{{- $names = append $names .metadata.name }}
{{- range $annotation, $value := .metadata.annotations }}
{{- $hasVolumes = or $hasVolumes (and (hasSuffix "kubernetes.io/is-default-class" $annotation) (eq $value "true")) }}
{{- end }}
{{- end }}
{{- if and $names (not $hasVolumes) }}
{{- range (lookup "v1" "PersistentVolume" "" "").items }}
{{- $hasVolumes = or $hasVolumes (not .spec.storageClassName) }}
{{- end }}
{{- if not $hasVolumes }}
{{- fail (printf "Kubernetes has no default StorageClass. Choose one with --set cluster.spec.storage.storageClassName=NAME: %s" (join ", " $names)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The Confman subject of a Kubernetes username. A name with a slash needs its realm. */}}
{{- define "confman.subject" -}}
{{- if hasPrefix "system:serviceaccount:" . -}}
serviceaccount:{{ trimPrefix "system:serviceaccount:" . | replace ":" "/" }}
{{- else -}}
user:{{ if contains "/" . }}kubernetes/{{ end }}{{ . }}
{{- end }}
{{- end }}

{{/* Annotations that stop Helm, Argo CD and Flux from deleting an object that the chart no longer renders. */}}
{{- define "confman.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}
