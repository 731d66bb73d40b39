apiVersion: {{ eq .Values.kind "Rollout" | ternary "argoproj.io/v1alpha1" "apps/v1" }}
kind: {{ .Values.kind }}
metadata: {name: web}
spec:
  selector:
    matchLabels: {app: web}
  {{- if ne .Values.kind "DaemonSet" }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  {{- if eq .Values.kind "StatefulSet" }}
  serviceName: web
  {{- else if eq .Values.kind "Rollout" }}
  strategy:
    canary: {maxUnavailable: 1}
  {{- else if .Values.maxUnavailable }}
  {{ eq .Values.kind "DaemonSet" | ternary "updateStrategy" "strategy" }}:
    rollingUpdate: {maxUnavailable: {{ .Values.maxUnavailable }}}
  {{- end }}
  {{- if .Values.workloadRef }}
  workloadRef: {apiVersion: apps/v1, kind: Deployment, name: web-template}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web-template}
spec:
  replicas: 0
  selector:
    matchLabels: {app: web}
  {{- end }}
  template: {{- include "pod" . | nindent 4 }}
