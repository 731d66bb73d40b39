# The webhook cannot authenticate its caller; these policies see the authenticated user. They let a stamp be stored only by the user
# that it names, and admission signs only stored stamps. No rule about what counts exempts anybody by
# name; rules about deletion let the controllers pass that empty a Kubernetes namespace and collect what has lost its owner.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-requester
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [CREATE]
        scope: Namespaced
  variables:
    - name: by
      expression: "object.spec.?requestedBy.orValue({})"
    # Such a request carries the stamp of its ConfigSet, which admission signs only while it is stored there.
    - name: ofConfigSet
      expression: "has(object.spec.configSetRef)"
  validations:
    - expression: >-
        !variables.ofConfigSet
        || authorizer.group('confman.io').resource('confignamespaces').namespace(request.namespace).name(object.spec.namespaceRef.name).check('manage').allowed()
      reason: Forbidden
      message: "spec.configSetRef: only the operator creates the requests of a ConfigSet"
    - expression: "variables.ofConfigSet || (has(variables.by.username) && variables.by.username == request.userInfo.username)"
      reason: Forbidden
      messageExpression: "'spec.requestedBy must name you, ' + request.userInfo.username + '; admission writes it'"
    - expression: "variables.ofConfigSet || variables.by.?uid.orValue('') == request.userInfo.?uid.orValue('')"
      reason: Forbidden
      message: "spec.requestedBy.uid is not yours; admission writes it"
    - expression: "variables.ofConfigSet || variables.by.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([]))"
      reason: Forbidden
      message: "spec.requestedBy.groups are not yours; admission writes them"
    - expression: "has(variables.by.signature) && variables.by.signature != ''"
      reason: Forbidden
      message: "spec.requestedBy carries no stamp; is the admission webhook installed?"
    # The definition cannot see an untyped field, so it counts without `value`.
    - expression: >-
        [has(object.spec.value), has(object.spec.json), has(object.spec.text), has(object.spec.binary), has(object.spec.secretRef),
        has(object.spec.draft)]
        .filter(given, given).size() == (has(object.spec.key) && object.spec.?operation.orValue('Put') == 'Put' ? 1 : 0)
      message: "spec: operation Put takes exactly one of value, json, text, binary, secretRef and draft; Delete and Rollback take none of them"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-requester
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-requester
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-config-set
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [configsets, configsets/status]
        operations: [CREATE, UPDATE]
        scope: Namespaced
  variables:
    - name: isNewEdit
      expression: >-
        has(object.spec.edit) && (request.operation == 'CREATE' || !has(oldObject.spec.edit) || object.spec.edit != oldObject.spec.edit)
    - name: mayManage
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(request.namespace).name(object.spec.namespaceRef.name).check('manage').allowed()
    - name: now
      expression: "dyn(object)"
    - name: was
      expression: "dyn(oldObject)"
    # The same edit by the same author, with a new nonce and other deletions.
    - name: isRenewal
      expression: >-
        request.operation == 'UPDATE' && has(object.spec.edit) && has(oldObject.spec.edit) && has(oldObject.spec.edit.renewals)
        && variables.now.spec.all(k, k == 'edit' || (k in variables.was.spec && variables.now.spec[k] == variables.was.spec[k]))
        && variables.was.spec.all(k, k in variables.now.spec)
        && object.spec.edit.requestedBy.username == oldObject.spec.edit.requestedBy.username
        && object.spec.edit.requestedBy.?uid == oldObject.spec.edit.requestedBy.?uid
        && object.spec.edit.requestedBy.?groups == oldObject.spec.edit.requestedBy.?groups
  validations:
    - expression: >-
        request.userInfo.username != 'system:serviceaccount:{{ .Release.Namespace }}:confman-operator' || request.?subResource.orValue('') == 'status'
        || (variables.isRenewal && ['labels', 'annotations', 'finalizers', 'ownerReferences'].all(k,
        k in variables.now.metadata ? k in variables.was.metadata && variables.now.metadata[k] == variables.was.metadata[k] : !(k in variables.was.metadata)))
      reason: Forbidden
      message: "the operator changes nothing but spec.edit, to renew it"
    - expression: >-
        !variables.isNewEdit || (variables.isRenewal && variables.mayManage) || (object.spec.edit.requestedBy.username == request.userInfo.username
        && object.spec.edit.requestedBy.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && object.spec.edit.requestedBy.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([])))
      reason: Forbidden
      messageExpression: "'spec.edit must name you, ' + request.userInfo.username + ', with your uid and groups; admission writes it'"
    - expression: "request.?subResource.orValue('') != 'status' || variables.mayManage"
      reason: Forbidden
      message: "this status is written by the operator"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-config-set
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-config-set
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-review
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests/status]
        operations: [UPDATE]
        scope: Namespaced
  variables:
    - name: now
      expression: "has(object.status) ? object.status : {}"
    - name: was
      expression: "has(oldObject.status) ? oldObject.status : {}"
    - name: reviews
      expression: "has(object.status) && has(object.status.reviews) ? object.status.reviews : []"
    - name: before
      expression: "has(oldObject.status) && has(oldObject.status.reviews) ? oldObject.status.reviews : []"
    - name: fresh
      expression: "variables.reviews.filter(r, !variables.before.exists(o, o.reviewer == r.reviewer && o == r))"
    - name: right
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.spec.namespaceRef.name)
  validations:
    - expression: "variables.fresh.all(r, r.reviewer == request.userInfo.username)"
      reason: Forbidden
      messageExpression: "'you can review only in your own name, ' + request.userInfo.username"
    - expression: >-
        variables.fresh.all(r, has(r.stamp) && r.stamp.username == request.userInfo.username
        && r.stamp.objectUid == oldObject.metadata.uid && r.stamp.signature != '')
      reason: Forbidden
      message: "the review carries no stamp for this object; is the admission webhook installed?"
    - expression: >-
        variables.fresh.all(r, !has(r.stamp) || (r.stamp.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && r.stamp.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([]))))
      reason: Forbidden
      message: "the uid or groups in the review's stamp are not yours; admission writes them"
    - expression: >-
        variables.fresh.all(r, r.decision == 'Withdraw'
        || (r.decision == 'Undo' && r.reviewer == oldObject.spec.?requestedBy.?username.orValue('')))
        || variables.right.check('approve').allowed()
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not approve for config namespace ' + oldObject.spec.namespaceRef.name"
    # Every other status field, also those of later versions, without a list of them.
    - expression: >-
        variables.right.check('manage').allowed()
        || (variables.now.all(k, k == 'reviews' || (k in variables.was && variables.was[k] == variables.now[k]))
        && variables.was.all(k, k == 'reviews' || k in variables.now))
      reason: Forbidden
      message: "status fields other than reviews are written by the operator"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-review
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-review
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [CREATE, UPDATE]
        scope: Namespaced
  matchConditions:
    # Everything in spec but what is only for reading, also fields of later versions, and in whose name it is stamped. An owner that
    # does not exist has the object collected, which is deleting it.
    - name: governance-changed
      expression: >-
        request.operation == 'CREATE'
        || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
        != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
        || object.spec.exists(k, !(k in ['displayName', 'description']) && !(k in oldObject.spec && oldObject.spec[k] == object.spec[k]))
        || oldObject.spec.exists(k, !(k in ['displayName', 'description']) && !(k in object.spec))
        || (object.metadata.?ownerReferences.orValue([]) != oldObject.metadata.?ownerReferences.orValue([])
        && !(request.userInfo.username in ['system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager']))
  validations:
    - expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(object.metadata.namespace).name(object.metadata.name).check('govern').allowed()
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not govern config namespace ' + object.metadata.name + ': the verb `govern` is missing. The ClusterRole confman-governor grants it'"
    - expression: "has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations"
      reason: Forbidden
      message: "the annotation confman.io/governance-stamp is missing; is the admission webhook installed?"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-governance
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance-stamp
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces, confmanclusters]
        operations: [CREATE, UPDATE]
        scope: Namespaced
  matchConditions:
    - name: new-stamp
      expression: >-
        has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations
        && (request.operation == 'CREATE' || object.metadata.annotations['confman.io/governance-stamp']
        != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : ''))
  # CEL cannot parse JSON. Admission signs the annotation only in canonical form, which ends with its author.
  variables:
    - name: stamp
      expression: "string(object.metadata.annotations['confman.io/governance-stamp'])"
    - name: groups
      expression: >-
        variables.stamp.find(r'"groups":\[("([^"\\]|\\.)*",?)*\]')
    - name: uid
      expression: "request.userInfo.?uid.orValue('') == '' ? 'null' : strings.quote(request.userInfo.uid)"
    - name: ownGroups
      expression: "request.userInfo.?groups.orValue([]).map(g, strings.quote(g))"
  validations:
    - expression: >-
        variables.groups != ''
        && variables.stamp.endsWith(',"user":{' + variables.groups + ',"uid":' + variables.uid
        + ',"username":' + strings.quote(request.userInfo.username) + '}}}')
        && variables.groups.substring(size('"groups":')).findAll(r'"([^"\\]|\\.)*"').all(g, g in variables.ownGroups)
      reason: Forbidden
      messageExpression: >-
        'the annotation confman.io/governance-stamp must name you, ' + request.userInfo.username
        + ', with your uid and groups; admission writes it'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance-stamp
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-governance-stamp
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance-review
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces/status, confmanclusters/status]
        operations: [UPDATE]
        scope: Namespaced
  variables:
    - name: now
      expression: "has(object.status) ? object.status : {}"
    - name: was
      expression: "has(oldObject.status) ? oldObject.status : {}"
    - name: reviews
      expression: "object.?status.?reviews.orValue([])"
    - name: before
      expression: "oldObject.?status.?reviews.orValue([])"
    - name: fresh
      expression: "variables.reviews.filter(r, !variables.before.exists(o, o.reviewer == r.reviewer && o == r))"
    - name: right
      expression: >-
        authorizer.group('confman.io').resource(request.resource.resource).namespace(oldObject.metadata.namespace).name(oldObject.metadata.name)
  validations:
    - expression: "variables.fresh.all(r, r.reviewer == request.userInfo.username)"
      reason: Forbidden
      messageExpression: "'you can review only in your own name, ' + request.userInfo.username"
    - expression: >-
        variables.fresh.all(r, has(r.stamp) && r.stamp.username == request.userInfo.username
        && r.stamp.signature != ''
        && r.stamp.objectUid == dyn(oldObject.spec).?adoptClusterId.orValue(oldObject.metadata.uid).substring(0, 36))
      reason: Forbidden
      message: "the review carries no stamp for this object; is the admission webhook installed?"
    - expression: >-
        variables.fresh.all(r, !has(r.stamp) || (r.stamp.?uid.orValue('') == request.userInfo.?uid.orValue('')
        && r.stamp.?groups.orValue([]).all(g, g in request.userInfo.?groups.orValue([]))))
      reason: Forbidden
      message: "the uid or groups in the review's stamp are not yours; admission writes them"
    - expression: "variables.fresh.size() == 0 || variables.right.check('govern').allowed()"
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not govern ' + oldObject.metadata.name + ': the verb `govern` on ' + request.resource.resource + ' is missing. The ClusterRole confman-governor grants it'"
    # What was said about something else may be cleared away.
    - expression: >-
        variables.before.all(o, variables.reviews.exists(r, r.reviewer == o.reviewer)
        || o.reviewedDigest != oldObject.?status.?governance.?digest.orValue(''))
      reason: Forbidden
      message: "a review of a pending change cannot be removed; with kubectl apply, each reviewer needs a --field-manager of their own"
    - expression: >-
        variables.right.check('manage').allowed()
        || (variables.now.all(k, k == 'reviews' || (k in variables.was && variables.was[k] == variables.now[k]))
        && variables.was.all(k, k == 'reviews' || k in variables.now))
      reason: Forbidden
      message: "this status is written by the operator"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance-review
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-governance-review
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-request-deletion
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [DELETE]
        scope: Namespaced
  matchConditions:
    # A Kubernetes namespace that is deleted is emptied, and what has lost its owner is collected.
    - name: by-a-person
      expression: >-
        !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager'])
    # What has ended can be cleared away: the record is in the log.
    - name: open
      expression: "!(oldObject.?status.?state.orValue('') in ['Published', 'Rejected', 'Withdrawn', 'Superseded'])"
  variables:
    - name: right
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.spec.namespaceRef.name)
  validations:
    # Deleting withdraws: the requester's right, or in the open by those who could reject.
    - expression: >-
        oldObject.spec.?requestedBy.?username.orValue('') == request.userInfo.username
        || variables.right.check('approve').allowed() || variables.right.check('manage').allowed()
      reason: Forbidden
      messageExpression: >-
        request.userInfo.username + ' may not delete the open request ' + oldObject.metadata.name + ' of '
        + oldObject.spec.?requestedBy.?username.orValue('somebody else') + ': only its requester and approvers of config namespace '
        + oldObject.spec.namespaceRef.name + ' may'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-request-deletion
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-request-deletion
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-request-ownership
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [publishrequests]
        operations: [UPDATE]
        scope: Namespaced
  matchConditions:
    - name: by-a-person
      expression: >-
        !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager'])
    - name: ownership-changed
      expression: >-
        object.metadata.?ownerReferences.orValue([]) != oldObject.metadata.?ownerReferences.orValue([])
        || object.metadata.?finalizers.orValue([]) != oldObject.metadata.?finalizers.orValue([])
  variables:
    - name: right
      expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.spec.namespaceRef.name)
  validations:
    # An owner that does not exist has the request collected, which is deleting it; a finalizer keeps it from being deleted.
    - expression: >-
        oldObject.spec.?requestedBy.?username.orValue('') == request.userInfo.username
        || variables.right.check('approve').allowed() || variables.right.check('manage').allowed()
      reason: Forbidden
      messageExpression: >-
        request.userInfo.username + ' may not change ownerReferences or finalizers of request ' + oldObject.metadata.name
        + ': only its requester and approvers of config namespace ' + oldObject.spec.namespaceRef.name + ' may'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-request-ownership
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-request-ownership
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-governance-deletion
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confignamespaces]
        operations: [DELETE]
        scope: Namespaced
  matchConditions:
    # A Kubernetes namespace that is deleted is emptied, and what has lost its owner is collected.
    - name: by-a-person
      expression: >-
        !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager'])
  validations:
    - expression: >-
        authorizer.group('confman.io').resource('confignamespaces').namespace(oldObject.metadata.namespace).name(oldObject.metadata.name).check('govern').allowed()
      reason: Forbidden
      messageExpression: "request.userInfo.username + ' may not delete config namespace ' + oldObject.metadata.name + ': the verb `govern` is missing. The ClusterRole confman-governor grants it'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-governance-deletion
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-governance-deletion
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-cluster-governance
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [confman.io]
        apiVersions: ["*"]
        resources: [confmanclusters]
        operations: [UPDATE]
        scope: Namespaced
  matchConditions:
    - name: governance-changed
      expression: >-
        ['auth', 'rootAdmins', 'owner', 'identity', 'delegations', 'defaults', 'restoreFrom'].exists(k, (k in object.spec) != (k in oldObject.spec)
        || (k in object.spec && object.spec[k] != oldObject.spec[k]))
        || (has(object.metadata.annotations) ? object.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
        != (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'confman.io/governance-stamp'].orValue('') : '')
  validations:
    - expression: >-
        authorizer.group('confman.io').resource('confmanclusters').namespace(object.metadata.namespace).name(object.metadata.name).check('govern').allowed()
      reason: Forbidden
      messageExpression: >-
        request.userInfo.username + ' may not change auth, rootAdmins, owner, identity, delegations, defaults or restoreFrom of cluster '
        + object.metadata.name + ': the verb `govern` is missing. The ClusterRole confman-governor grants it'
    # The nodes take these four from nobody but a present admin of `/`.
    - expression: >-
        (has(object.metadata.annotations) && 'confman.io/governance-stamp' in object.metadata.annotations)
        || ['rootAdmins', 'owner', 'identity', 'delegations'].all(k, (k in object.spec) == (k in oldObject.spec)
        && (!(k in object.spec) || object.spec[k] == oldObject.spec[k]))
      reason: Forbidden
      message: "the annotation confman.io/governance-stamp is missing; is the admission webhook installed?"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-cluster-governance
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-cluster-governance
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: confman-stamp-keys
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace }}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [configmaps]
        operations: [CREATE, UPDATE, DELETE]
        scope: Namespaced
  matchConditions:
    # By the object's own name: a request to delete a collection has none.
    - name: the-public-keys
      expression: "(request.operation == 'DELETE' ? oldObject : object).metadata.name == 'confman-stamp-keys'"
    - name: not-the-end-of-the-namespace
      expression: >-
        request.operation != 'DELETE' || !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller',
        'system:kube-controller-manager'])
  validations:
    # A new cluster believes the key that it finds here: whoever writes it can sign in anybody's name.
    - expression: "request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:confman-admission'"
      reason: Forbidden
      message: "ConfigMap confman-stamp-keys is written by admission only"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: confman-stamp-keys
  labels:
    {{- include "confman.labels" . | nindent 4 }}
spec:
  policyName: confman-stamp-keys
  validationActions: [Deny]
