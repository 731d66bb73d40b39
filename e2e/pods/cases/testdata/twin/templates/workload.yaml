apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: {{ .Values.replicas }}
  {{- if not .Values.surge }}
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  {{- end }}
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
      annotations: {checksum/config: {{ quote .Values.checksum }}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 6
      {{- with .Values.nodeLabel }}
      nodeSelector: { {{- quote . }}: "true"}
      {{- end }}
      volumes:
        - {name: config, configMap: {name: web-files}}
        - {name: scratch, emptyDir: {}}
      containers:
        - name: web
          image: localhost/{{ .Values.program }}:{{ .Values.tag }}
          command:
            {{- if eq .Values.program "nginx" }}
            - /sh
            - -c
            - |
              : >/var/lib/nginx/image-{{ .Values.tag }}.conf
              exec /nginx -e stderr -c /config/nginx.conf
            {{- else }}
            - /traefik
            - --entrypoints.web.address=:{{ .Values.port }}
            - --entrypoints.health.address=:8079
            - --providers.file.directory=/config
            - --ping.manualrouting
            - --ping.entrypoint=web
            - --global.checknewversion=false
            {{- end }}
          ports: [{name: http, containerPort: {{ .Values.port }}}]
          {{- if ne .Values.probe "none" }}
          readinessProbe:
            httpGet: {port: {{ eq .Values.probe "route" | ternary "http" 8079 }}}
            periodSeconds: 2
            timeoutSeconds: 10
          {{- end }}
          # The pod serves until kube-proxy has removed it.
          lifecycle: {preStop: {sleep: {seconds: 4}}}
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: scratch, mountPath: /var/lib/nginx}
