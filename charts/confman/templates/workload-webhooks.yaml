# The webhooks for the objects of teams. They deny only a deploy that breaks a rule, and a failure is ignored.
# Admission writes caBundle itself.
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
  # Merges a deployer's manifest into an adopted ConfigMap, or keeps the published values.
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
      - &notByTheOperator
        name: not-by-the-operator
        expression: "request.userInfo.username != 'system:serviceaccount:{{ .Release.Namespace }}:confman-operator'"
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: NoneOnDryRun
    reinvocationPolicy: Never
    timeoutSeconds: 10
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
    timeoutSeconds: 5
  {{- end }}
  # Keeps the annotations that a deploy or a reinstall drops, and denies a new pod template whose ConfigMap was just refused.
  - name: workload.confman.io
    admissionReviewVersions: [v1]
    clientConfig: &deploys
      service:
        name: confman-admission
        namespace: {{ .Release.Namespace }}
        path: /deploys
        port: 443
    rules:
      - apiGroups: [apps]
        apiVersions: [v1]
        resources: [deployments, statefulsets, daemonsets]
        operations: [CREATE, UPDATE]
        scope: Namespaced
      - apiGroups: [argoproj.io]
        apiVersions: [v1alpha1]
        resources: [rollouts]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    namespaceSelector: &otherNamespaces
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: NotIn, values: [{{ .Release.Namespace | quote }}]}
    matchConditions:
      - *notByTheOperator
      # The two RBAC checks find the Kubernetes namespaces that bind confman-rollout and confman-deploys.
      - name: may-lose-marks-or-split-a-release
        expression: >-
          request.operation == 'CREATE'
          ? authorizer.serviceAccount('{{ .Release.Namespace }}', 'confman-operator')
          .group('apps').resource('deployments').namespace(request.namespace).check('patch').allowed()
          : ['confman.io/rollout', 'confman.io/reload'].exists(mark,
          mark in oldObject.metadata.?annotations.orValue({}) && !(mark in object.metadata.?annotations.orValue({})))
          || (object.spec.?template.orValue({}) != oldObject.spec.?template.orValue({})
          && ('confman.io/rollout' in oldObject.metadata.?annotations.orValue({})
          || authorizer.serviceAccount('{{ .Release.Namespace }}', 'confman-admission')
          .group('apps').resource('deployments').namespace(request.namespace).check('list').allowed()))
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
  # Denies pointing a Service away from pods whose ConfigMap was just refused, where confman-deploys is bound.
  - name: service.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *deploys
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [services]
        operations: [UPDATE]
        scope: Namespaced
    namespaceSelector: *otherNamespaces
    matchConditions:
      - *notByTheOperator
      - name: may-split-a-release
        expression: >-
          (object.spec.?ports.orValue([]) != oldObject.spec.?ports.orValue([])
          || object.spec.?selector.orValue({}) != oldObject.spec.?selector.orValue({}))
          && authorizer.serviceAccount('{{ .Release.Namespace }}', 'confman-admission')
          .group('apps').resource('deployments').namespace(request.namespace).check('list').allowed()
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
  # Keeps the label that turns on pod admission. An objectSelector also matches the object before the update.
  - name: namespace-label.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *deploys
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [namespaces]
        operations: [UPDATE]
        scope: Cluster
    namespaceSelector: *otherNamespaces
    objectSelector:
      matchLabels:
        confman.io/canary: "true"
    matchConditions:
      - *notByTheOperator
      - name: drops-the-label
        expression: "!('confman.io/canary' in object.metadata.?labels.orValue({}))"
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
  # Warns whoever deletes a ConfigNamespace while a change is being rolled out.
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
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
