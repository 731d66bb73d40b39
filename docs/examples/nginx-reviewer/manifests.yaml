# Every change of nginx.conf in /web and below needs `nginx -t`, besides a person's approval.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: web, namespace: config}
spec:
  clusterRef: {name: demo}
  path: /web
  roles:
    viewer: ["serviceaccount:config/nginx-reviewer"]
    publisher: ["user:ada", "user:bob"]
  workflow:
    minApprovers: 1
    approvers:
      - {keys: [nginx.conf], subjects: ["serviceaccount:config/nginx-reviewer"], machines: true}
---
# It needs no RBAC. Whoever can create pods or tokens in this Kubernetes namespace can approve in its name.
apiVersion: v1
kind: ServiceAccount
metadata: {name: nginx-reviewer, namespace: config}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: nginx-reviewer, namespace: config}
spec:
  selector:
    matchLabels: {app: nginx-reviewer}
  template:
    metadata:
      labels: {app: nginx-reviewer}
    spec:
      serviceAccountName: nginx-reviewer
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: review
          image: registry.example/nginx-reviewer:1
          args: [review, /exchange, /web]
          env:
            - {name: CONFMAN_URL, value: "https://demo.config.svc:8443"}
            - {name: CONFMAN_CA_FILE, value: /var/run/confman/ca.crt}
            - {name: CONFMAN_TOKEN_FILE, value: /var/run/confman/token}
          volumeMounts:
            - {name: credential, mountPath: /var/run/confman, readOnly: true}
            - {name: jobs, mountPath: /exchange/jobs}
            - {name: results, mountPath: /exchange/results, readOnly: true}
            - {name: review-tmp, mountPath: /tmp}
          resources: {requests: {cpu: 10m}, limits: {memory: 128Mi}}
          securityContext:
            runAsUser: 65532
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
        # This one runs unreviewed input. Mount nothing secret in it; where nginx.conf names a key file, use a dummy.
        - name: check
          image: registry.example/nginx-reviewer:1
          args: [check, /exchange]
          volumeMounts:
            - {name: jobs, mountPath: /exchange/jobs, readOnly: true}
            - {name: results, mountPath: /exchange/results}
            - {name: check-tmp, mountPath: /tmp}
          resources: {requests: {cpu: 10m}, limits: {memory: 256Mi}}
          securityContext:
            runAsUser: 101
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes:
        - name: credential
          projected:
            sources:
              - serviceAccountToken: {audience: confman, path: token}
              - configMap: {name: confman.io-server-ca}
        - {name: jobs, emptyDir: {sizeLimit: 16Mi}}
        - {name: results, emptyDir: {sizeLimit: 1Mi}}
        - {name: review-tmp, emptyDir: {sizeLimit: 64Mi}}
        - {name: check-tmp, emptyDir: {sizeLimit: 16Mi}}
