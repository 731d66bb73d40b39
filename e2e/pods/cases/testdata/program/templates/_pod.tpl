{{- define "pod" -}}
metadata:
  labels: {app: web}
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  {{- if .Values.scripted }}
  nodeSelector: {example.com/scripted: {{ .Release.Namespace }}}
  tolerations: [{key: example.com/scripted, operator: Exists}]
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  {{- end }}
  volumes:
    - {name: config, configMap: {name: web}}
    - {name: scratch, emptyDir: {}}
  containers:
    - name: web
      image: localhost/{{ .Values.program }}:{{ .Values.tag }}
      {{- if eq .Values.program "nginx" }}
      command: [/nginx, -e, stderr, -c, /etc/nginx.conf]
      readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
      volumeMounts:
        - {name: config, mountPath: /etc/nginx.conf, subPath: nginx.conf}
        - {name: scratch, mountPath: /var/lib/nginx}
      {{- else if eq .Values.program "traefik" }}
      command:
        - /traefik
        - --entrypoints.web.address=:8080
        - --providers.file.directory=/config
        - --ping.manualrouting
        - --ping.entrypoint=web
        - --global.checknewversion=false
      readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
      volumeMounts: [{name: config, mountPath: /config}]
      {{- else }}
      command: [/redis-server, /config/redis.conf]
      readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1, timeoutSeconds: 10}
      volumeMounts: [{name: config, mountPath: /config}]
    - name: gateway
      image: localhost/redis:{{ .Values.tag }}
      command: [/redis-gateway]
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
      {{- end }}
{{- end }}
