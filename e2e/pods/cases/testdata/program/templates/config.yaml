apiVersion: v1
kind: ConfigMap
metadata:
  name: web
  labels:
    helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
data:
  {{- if eq .Values.program "nginx" }}
  nginx.conf: |
    daemon off;
    master_process off;
    pid /var/lib/nginx/pid;
    events {}
    http {
      access_log off;
      server {
        listen 8080;
        return 200 "file-1";
      }
    }
  {{- else if eq .Values.program "traefik" }}
  routes.yaml: |
    http:
      routers:
        web:
          rule: PathPrefix(`/`)
          middlewares: [answer]
          service: ping@internal
      middlewares:
        answer:
          headers:
            customResponseHeaders: {X-Answer: file-1}
  {{- else }}
  redis.conf: |
    save ""
    maxmemory 16mb
    dbfilename file-1
  {{- end }}
