# The stamping webhook. It matches by content, never by caller: what stamps nothing goes on while admission is down.
# Admission writes caBundle itself.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: confman-admission
  labels:
    {{- include "confman.labels" . | nindent 4 }}
  annotations:
    # AKS adds a selector to every webhook that does not refuse it. The operator would call that altered, and relay nothing.
    admissions.enforcer/disabled: "true"
webhooks:
  - name: requester.confman.io
    admissionReviewVersions: [v1]
    clientConfig: &service
      service:
        name: confman-admission
        namespace: {{ .Release.Namespace }}
        path: /review
        port: 443
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [CREATE]
        scope: Namespaced
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: review.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests/status, confignamespaces/status, confmanclusters/status]
        operations: [UPDATE]
        scope: Namespaced
    matchConditions:
      - name: reviews-changed
        expression: >-
          (has(object.status) && has(object.status.reviews) ? object.status.reviews : [])
          != (has(oldObject.status) && has(oldObject.status.reviews) ? oldObject.status.reviews : [])
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: governance.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    matchConditions:
      - name: governance-or-stamp-changed
        expression: >-
          request.operation == 'CREATE' || object.spec != oldObject.spec
          || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
          != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: cluster-governance.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanclusters]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    matchConditions:
      # A new cluster needs no stamp; one that comes with an exported object is removed.
      - name: governance-or-stamp-changed
        expression: >-
          request.operation == 'CREATE' ? has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations
          : ['rootAdmins', 'owner', 'identity', 'delegations'].exists(k, (k in object.spec) != (k in oldObject.spec)
          || (k in object.spec && object.spec[k] != oldObject.spec[k]))
          || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
          != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: login.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanlogins]
        operations: [CREATE]
        scope: Namespaced
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanlogins/status]
        operations: [UPDATE]
        scope: Namespaced
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  - name: config-set.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [configsets]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    matchConditions:
      - name: edited-or-resubmitted
        expression: >-
          request.operation == 'CREATE' || object.spec != oldObject.spec
          || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/resubmit'].orValue('') : '')
          != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/resubmit'].orValue('') : '')
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 10
  # Fails open, so a cluster can be created before admission runs. The nodes check its owner too.
  - name: cluster-warnings.confman.io
    admissionReviewVersions: [v1]
    clientConfig: *service
    rules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanclusters]
        operations: [CREATE]
        scope: Namespaced
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    reinvocationPolicy: Never
    timeoutSeconds: 2
