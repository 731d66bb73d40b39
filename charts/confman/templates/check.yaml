# `helm test`: asks the API server for what must be refused, as a dry run, looks whether an operator leads and every cluster
# accepts changes, and, with networkPolicy, that this pod cannot reach admission.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: confman-check
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: confman-check
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
rules:
  - apiGroups: [confman.io]
    resources: [publishrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [confman-operator]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: confman-check
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: confman-check
subjects:
  - kind: ServiceAccount
    name: confman-check
    namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-check
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: confman-check
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: confman-check
subjects:
  - kind: ServiceAccount
    name: confman-check
    namespace: {{ .Release.Namespace }}
---
apiVersion: v1
kind: Pod
metadata:
  name: confman-check
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: confman-check
    {{- with .Values.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  serviceAccountName: confman-check
  {{- with include "confman.scheduling" . | trim }}
  {{- nindent 2 . }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: check
      image: {{ include "confman.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [check]
      env:
        - name: CONFMAN_NAMESPACE
          value: {{ .Release.Namespace }}
        {{- if .Values.networkPolicy.enabled }}
        - name: CONFMAN_EXPECT_BLOCKED
          value: confman-admission.{{ .Release.Namespace }}.svc:443
        {{- end }}
      resources:
        {{- toYaml .Values.operator.resources | nindent 8 }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
