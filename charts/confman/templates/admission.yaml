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
              containerPort: 8443
            - name: observe
              containerPort: 8081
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
