{{- if .Values.hook }}
apiVersion: batch/v1
kind: Job
metadata:
  name: hook
  annotations: {helm.sh/hook: post-upgrade}
spec:
  backoffLimit: 0
  template:
    spec:
      automountServiceAccountToken: false
      restartPolicy: Never
      volumes: [{name: config, configMap: {name: web-files}}]
      containers:
        - name: hook
          image: localhost/nginx:{{ .Values.tag }}
          command: [/sh, -c, 'while read -r line; do echo "$line"; done </config/nginx.conf']
          volumeMounts: [{name: config, mountPath: /config}]
{{- end }}
