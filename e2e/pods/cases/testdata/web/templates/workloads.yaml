apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: localhost/nginx:{{ .Values.tag }}
          # nginx reads no variables, so a script writes them to a file, as in its official image.
          command:
            - /sh
            - -c
            - |
              echo "set \$greeting $GREETING;" >/var/lib/nginx/variables.conf
              exec /nginx -e stderr -c /config/nginx.conf
          envFrom:
            - configMapRef: {name: web-env}
          readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: scratch, mountPath: /var/lib/nginx}
      volumes:
        - {name: config, configMap: {name: web-files}}
        - {name: scratch, emptyDir: {}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  # The test creates the Jobs.
  schedule: 0 0 29 2 *
  jobTemplate:
    spec:
      template:
        spec:
          automountServiceAccountToken: false
          restartPolicy: Never
          containers:
            - name: report
              image: localhost/nginx:{{ .Values.tag }}
              command: [/sh, -c, 'printf %s "$GREETING" >/dev/termination-log']
              envFrom:
                - configMapRef: {name: web-env}
