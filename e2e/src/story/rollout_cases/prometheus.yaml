# Prometheus for the rollout cases. Debian's build has no Kubernetes service discovery, so it finds pods by a headless Service.
apiVersion: v1
kind: Service
metadata: {name: applications, namespace: confman-demo}
spec:
  clusterIP: None
  selector: {app: rollout-case}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus, namespace: confman-demo}
data:
  prometheus.yml: |
    global: {scrape_interval: 2s}
    scrape_configs:
      - job_name: applications
        dns_sd_configs:
          - {names: [applications.confman-demo.svc.cluster.local.], type: A, port: 8080, refresh_interval: 2s}
---
apiVersion: v1
kind: Service
metadata: {name: prometheus, namespace: confman-demo}
spec:
  selector: {app: prometheus}
  ports: [{port: 9090}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: prometheus, namespace: confman-demo}
spec:
  selector:
    matchLabels: {app: prometheus}
  template:
    metadata:
      labels: {app: prometheus}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: prometheus
          image: localhost/prometheus:dev
          imagePullPolicy: IfNotPresent
          args: [--config.file=/config/prometheus.yml, --storage.tsdb.path=/data]
          readinessProbe:
            httpGet: {path: /-/ready, port: 9090}
            periodSeconds: 2
            timeoutSeconds: 10
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: data, mountPath: /data}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumes:
        - {name: config, configMap: {name: prometheus}}
        - {name: data, emptyDir: {}}
