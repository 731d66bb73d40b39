# The pod that reads in the story: it has an API key from a Secret and the cluster's CA, and nothing else.
apiVersion: v1
kind: Pod
metadata:
  name: reader
  namespace: confman-demo
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: reader
      image: localhost/confman-reader:dev
      imagePullPolicy: IfNotPresent
      args: ["loop", "https://demo:8443/api/v1/config/teams/payments/api-version"]
      env:
        - name: CONFMAN_API_KEY
          valueFrom:
            secretKeyRef:
              name: reader-api-key
              key: api-key
        - name: CONFMAN_CA_FILE
          value: /ca/ca.crt
      volumeMounts:
        - {name: ca, mountPath: /ca, readOnly: true}
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {memory: 64Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
  volumes:
    # Optional, because the lifecycle test reads over plain HTTP from a release that publishes no CA.
    - name: ca
      configMap: {name: demo-server-ca, optional: true}
