# The webhooks for the objects of teams. They deny nothing, and a failure is ignored. Admission writes caBundle itself.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: confman-workloads
  labels:
    {{- include "confman.labels" . | nindent 4 }}
webhooks:
  # Keeps the published values in an adopted ConfigMap when a deployer applies its manifest.
  - name: config-map.confman.io
    admissionReviewVersions: [v1]
    clientConfig: &service
      service:
        name: confman-admission
        namespace: {{ .Release.Namespace }}
        path: /workloads
        port: 443
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [configmaps]
        operations: [UPDATE]
        scope: Namespaced
    objectSelector:
      matchLabels:
        confman.io/adopted: "true"
    matchConditions:
      - name: not-by-the-operator
        expression: "request.userInfo.username != 'system:serviceaccount:{{ .Release.Namespace }}:confman-operator'"
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
