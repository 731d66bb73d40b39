# RBAC cannot limit a patch to one field. This policy lets the operator change only the restart annotation of workloads that have
# opted in, and delete only their stuck StatefulSet pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-rollout
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        resources: [deployments, statefulsets, daemonsets]
        operations: [UPDATE]
        scope: Namespaced
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods]
        operations: [DELETE]
        scope: Namespaced
  matchConditions:
    - name: by-the-operator
      expression: "request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:confman-operator'"
  variables:
    - name: isPod
      expression: "request.resource.resource == 'pods'"
    # Where confman-cluster-host is bound, the operator manages the StatefulSets and pods of its own nodes.
    - name: isHosted
      expression: >-
        request.resource.resource in ['statefulsets', 'pods']
        && authorizer.group('apps').resource('statefulsets').namespace(request.namespace).check('create').allowed()
    - name: isLimitedPatch
      expression: "!variables.isPod && !variables.isHosted"
    - name: now
      expression: "dyn(object)"
    - name: was
      expression: "dyn(oldObject)"
    # Pairs of maps that must be equal, each with the keys and the key prefixes that may differ. Mutating webhooks run before this
    # policy, so the annotations that GKE Autopilot writes on every update look like the operator's.
    - name: parts
      expression: >-
        [[variables.now.spec, variables.was.spec, dyn(['template']), dyn([])],
        [variables.now.spec.template, variables.was.spec.template, dyn(['metadata']), dyn([])],
        [variables.now.spec.template.metadata, variables.was.spec.template.metadata, dyn(['annotations']), dyn([])],
        [dyn(variables.now.spec.template.metadata.?annotations.orValue({})), dyn(variables.was.spec.template.metadata.?annotations.orValue({})),
        dyn(['confman.io/config-revision']), dyn(['autopilot.gke.io/'])],
        [variables.now.metadata, variables.was.metadata, dyn(['annotations', 'generation', 'managedFields', 'resourceVersion']), dyn([])],
        [dyn(variables.now.metadata.?annotations.orValue({})), dyn(variables.was.metadata.?annotations.orValue({})),
        dyn(['deprecated.daemonset.template.generation']), dyn(['autopilot.gke.io/'])]]
  validations:
    - expression: "!variables.isLimitedPatch || 'confman.io/rollout' in variables.was.metadata.?annotations.orValue({})"
      reason: Forbidden
      message: "the operator restarts only workloads with the annotation confman.io/rollout"
    - expression: >-
        !variables.isLimitedPatch || variables.parts.all(p,
        p[0].all(k, k in p[2] || (k in p[1] && p[0][k] == p[1][k]) || p[3].exists(prefix, k.startsWith(prefix)))
        && p[1].all(k, k in p[2] || k in p[0] || p[3].exists(prefix, k.startsWith(prefix))))
      reason: Forbidden
      message: "the operator changes nothing but the pod template's annotation confman.io/config-revision"
    - expression: >-
        !variables.isPod || variables.isHosted
        || ('confman.io/config-revision' in variables.was.metadata.?annotations.orValue({})
        && variables.was.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'StatefulSet')
        && !variables.was.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True'))
      reason: Forbidden
      message: "the operator deletes only unready StatefulSet pods that a rollout has restarted"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-rollout
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-rollout
  validationActions: [Deny]
