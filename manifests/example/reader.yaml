# Stands in for the production gateway: it prints its values, and again after each change.
apiVersion: v1
kind: Namespace
metadata:
  name: gateway
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: api-gateway, namespace: gateway}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api-gateway, namespace: gateway}
spec:
  selector: {matchLabels: {app: api-gateway}}
  template:
    metadata: {labels: {app: api-gateway}}
    spec:
      serviceAccountName: api-gateway
      terminationGracePeriodSeconds: 1
      volumes:
        - name: confman
          projected:
            sources:
              # A token of two days outlasts an outage of the Kubernetes API of one.
              - serviceAccountToken: {audience: confman, expirationSeconds: 172800, path: token}
              # The operator copies the CA into the Kubernetes namespace of each ServiceAccount in roles.viewer.
              - configMap: {name: confman.io-server-ca}
        - {name: tmp, emptyDir: {}}
      containers:
        - name: watch
          image: curlimages/curl:8.11.1
          command:
            - sh
            - -c
            - |
              url=https://demo.config.svc:8443/api/v1/effective/environments/prod/us-east/api-gateway
              while true; do
                # Given the last answer's index, a read waits for a change. The token rotates, so read it each time.
                answer=$(curl -fsS --max-time 45 --cacert /confman/ca.crt --oauth2-bearer "$(cat /confman/token)" \
                  -H 'Accept: text/x-java-properties' -o /tmp/values -w '%{http_code} %header{confman-index}' \
                  "$url$query") || answer=failed
                query="?wait=30s&index=${answer#* }"
                case $answer in
                  200*) paste -s -d ' ' /tmp/values ;;
                  304*) ;;
                  *) query=; sleep 1 ;;
                esac
              done
          volumeMounts:
            - {name: confman, mountPath: /confman, readOnly: true}
            - {name: tmp, mountPath: /tmp}
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
