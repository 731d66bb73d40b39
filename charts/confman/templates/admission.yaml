{{- $port := .Values.admission.port | default 8443 | int }}
{{- $observePort := .Values.admission.observePort | default 8081 | int }}
{{- if .Values.admission.hostNetwork }}
{{- $level := dig "metadata" "labels" "pod-security.kubernetes.io/enforce" "privileged" (lookup "v1" "Namespace" "" .Release.Namespace) }}
{{- if ne $level "privileged" }}
{{- fail (printf "admission.hostNetwork: the Pod Security Standard %s forbids it. Run: kubectl label namespace %s --overwrite pod-security.kubernetes.io/enforce=privileged" $level .Release.Namespace) }}
{{- end }}
{{- end -}}
# The stamping service: two replicas, so that people can ask and review while one moves.
apiVersion: v1
kind: Service
metadata:
  name: confman-admission
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  selector:
    app.kubernetes.io/name: confman-admission
  ports:
    - name: webhook
      port: 443
      targetPort: webhook
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: confman-admission
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: confman-admission
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: confman-admission
  namespace: {{ .Release.Namespace }}
  labels: &labels
    app.kubernetes.io/name: confman-admission
    {{- include "confman.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.admission.replicas }}
  # A pod counts once kube-proxy has surely heard of it: until then the API server would be refused a connection.
  minReadySeconds: 3
  {{- if .Values.admission.hostNetwork }}
  # A new pod may need the host, and so the ports, of an old one.
  strategy:
    rollingUpdate: {maxUnavailable: 1}
  {{- end }}
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: confman-admission
  template:
    metadata:
      labels: *labels
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: confman-admission
      terminationGracePeriodSeconds: 30
      {{- if .Values.admission.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- with include "confman.scheduling" . | trim }}
      {{- nindent 6 . }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *selector
      containers:
        - name: admission
          image: {{ include "confman.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [admission]
          env:
            - name: CONFMAN_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: CONFMAN_NODE_IMAGE
              value: {{ include "confman.nodeImage" . | quote }}
            {{- if ne $port 8443 }}
            - name: CONFMAN_WEBHOOK_ADDRESS
              value: 0.0.0.0:{{ $port }}
            {{- end }}
            {{- if ne $observePort 8081 }}
            - name: CONFMAN_OBSERVE_ADDRESS
              value: 0.0.0.0:{{ $observePort }}
            {{- end }}
            {{- with .Values.logLevel }}
            - name: CONFMAN_LOG
              value: {{ quote . }}
            {{- end }}
            {{- if .Values.admission.callersCaConfigMap }}
            - name: CONFMAN_CLIENT_CA_FILE
              value: /callers/ca.crt
            {{- end }}
          ports:
            - name: webhook
              containerPort: {{ $port }}
            - name: observe
              containerPort: {{ $observePort }}
          livenessProbe:
            httpGet:
              path: /healthz
              port: observe
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: observe
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            {{- toYaml .Values.admission.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- if .Values.admission.callersCaConfigMap }}
          volumeMounts:
            - name: callers
              mountPath: /callers
              readOnly: true
          {{- end }}
      {{- with .Values.admission.callersCaConfigMap }}
      volumes:
        - name: callers
          configMap:
            name: {{ quote . }}
      {{- end }}
