# The webhooks for the objects of teams. They deny nothing, and a failure is ignored. Admission writes caBundle itself.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: confman-workloads
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    # AKS adds a selector to every webhook that does not refuse it, with which a server-side apply would conflict.
    admissions.enforcer/disabled: "true"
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
  {{- /* `helm upgrade --reuse-values` leaves a new value unset. */}}
  {{- if ne (toString .Values.admission.pods) "false" }}
  # Points a canary pod at copies of its ConfigMaps, in the Kubernetes namespaces that have opted in.
  - name: pod.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods]
        operations: [CREATE]
        scope: Namespaced
    namespaceSelector:
      matchLabels:
        confman.io/canary: "true"
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: NotIn, values: [{{ .Release.Namespace | quote }}]}
    objectSelector:
      matchExpressions:
        - {key: app.kubernetes.io/name, operator: NotIn, values: [confman]}
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: NoneOnDryRun
    reinvocationPolicy: Never
    timeoutSeconds: 2
  {{- end }}
  # Warns whoever deletes a ConfigNamespace during a rollout.
  - name: deletion-warnings.confman.io
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: confman-admission
        namespace: {{ .Release.Namespace }}
        path: /deletions
        port: 443
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [DELETE]
        scope: Namespaced
    matchConditions:
      - name: has-unfinished-changes
        expression: "oldObject.?status.?watchProgress.?rollout.?changes.hasValue()"
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
