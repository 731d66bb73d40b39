{{- if .Values.configMaps }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: web-files
  labels:
    helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
data:
  nginx.conf: |
    daemon off;
    master_process off;
    pid /var/lib/nginx/pid;
    events {}
    http {
      access_log off;
      server {
        listen 8080;
        include /var/lib/nginx/variables.conf;
        return 200 "file-1 $greeting";
      }
    }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: web-env
  labels:
    helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
data:
  GREETING: {{ .Values.greeting }}
{{- end }}
---
{{ .Values.extra }}
