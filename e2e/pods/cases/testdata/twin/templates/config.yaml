apiVersion: v1
kind: ConfigMap
metadata:
  name: web-files
  {{- if .Values.chartLabel }}
  labels:
    helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
  {{- end }}
data:
  {{- if eq .Values.program "nginx" }}
  nginx.conf: |
    daemon off;
    master_process off;
    pid /var/lib/nginx/pid;
    {{ .Values.typo | ternary "evnets" "events" }} {}
    http {
      access_log off;
      server { listen 8079; return 200; }
      server {
        listen {{ .Values.port }};
        # Only the matching image has this file.
        include /var/lib/nginx/image-{{ .Values.tag }}.conf;
        # Releases change this line.
        set $value {{ .Values.value }};
        # A hotfix changes this line.
        set $fix {{ .Values.fix }};
        # A kill switch changes this line.
        set $switch {{ .Values.switch }};
        set $extra "";
        include /config/extra*.conf;
        return 200 "$value $fix $switch$extra";
      }
    }
  {{- if .Values.extra }}
  extra.conf: |
    set $extra " extra";
  {{- end }}
  {{- else }}
  routes.yaml: |
    http:
      routers:
        health: {entryPoints: [health], rule: PathPrefix(`/`), service: ping@internal}
        web:
          entryPoints: [web]
          rule: PathPrefix(`/`)
          middlewares: [answer]
          service: {{ .Values.typo | ternary "pign" "ping" }}@internal
      middlewares:
        answer:
          headers:
            customResponseHeaders:
              X-Answer: {{ .Values.value }} {{ .Values.fix }} {{ .Values.switch }}
  {{- end }}
