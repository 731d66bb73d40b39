{{/*
.Values.cluster as JSON. The defaults repeat values.yaml, which `helm upgrade --reuse-values` does not read.
*/}}
{{- define "confman.cluster" -}}
{{- $defaults := dict "create" false "name" "confman" "namespace" "confman" "createNamespace" true "admins" list "adminsOnCall" false "spec" dict }}
{{- range $field, $value := .Values.cluster }}
{{- $_ := set $defaults $field $value }}
{{- end }}
{{- toJson $defaults }}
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
