# The operator: one replica leads by its Lease, the other one waits.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: confman-operator
  namespace: {{ .Release.Namespace }}
  labels: &labels
    app.kubernetes.io/name: confman-operator
    {{- include "confman.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.operator.replicas }}
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: confman-operator
  template:
    metadata:
      labels: *labels
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: confman-operator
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
        - name: operator
          image: {{ include "confman.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [run]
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
          ports:
            - name: observe
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /healthz
              port: observe
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            # A restart does not help a starved operator, and the standby replaces one that has stopped.
            failureThreshold: 12
          readinessProbe:
            httpGet:
              path: /readyz
              port: observe
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            {{- toYaml .Values.operator.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
