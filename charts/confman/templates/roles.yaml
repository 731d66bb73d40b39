# Roles for people. They open the door at the API server; the nodes' own roles decide what counts.
# Whoever may read Secrets, make pods or exec into them in a cluster's Kubernetes namespace controls that cluster: its CA and the
# courier's key are Secrets there. So give people exactly these roles there, and never the built-in edit or admin. For the same
# reason the built-in roles gain only reading our kinds, which hold no Secret, and logging in.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-view
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces, configsets, publishrequests]
    verbs: [get, list, watch]
  {{- include "confman.eventRules" . | nindent 2 }}
  {{- include "confman.loginRules" . | nindent 2 }}
---
# The built-in view reads no Secrets, so it gets none of the kinds that hold values. Nor may it log in, which is a write.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-aggregate-to-view
  labels:
    {{- include "confman.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [get, list, watch]
---
# The built-in edit and admin include view, and read Secrets anyway. They get the rest of confman-view, so that a namespace's admins
# can bind it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-aggregate-to-edit
  labels:
    {{- include "confman.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [confman.io]
    resources: [configsets, publishrequests]
    verbs: [get, list, watch]
  {{- include "confman.loginRules" . | nindent 2 }}
---
# Asks for changes, and withdraws or deletes its own. Whoever acts on a change may look at where it goes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-edit
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, confignamespaces]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [configsets, publishrequests]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [confman.io]
    resources: [publishrequests/status]
    verbs: [get, patch]
  {{- include "confman.eventRules" . | nindent 2 }}
  {{- include "confman.loginRules" . | nindent 2 }}
---
# Reviews changes of others. Bind it with resourceNames of your own for single config namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-reviewer
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, configsets, publishrequests]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [publishrequests/status]
    verbs: [get, patch]
  - apiGroups: [confman.io]
    resources: [confignamespaces]
    verbs: [get, list, watch, approve]
  {{- include "confman.eventRules" . | nindent 2 }}
  {{- include "confman.loginRules" . | nindent 2 }}
---
# Declares config namespaces, their roles and their workflow. Who can log in to a cluster is governed too: changing that takes
# this role and confman-cluster-admin.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-governor
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confignamespaces]
    verbs: [get, list, watch, create, update, patch, delete, govern]
  # To agree to what others loosen.
  - apiGroups: [confman.io]
    resources: [confignamespaces/status, confmanclusters/status]
    verbs: [get, patch]
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [get, list, watch, govern]
  {{- include "confman.eventRules" . | nindent 2 }}
  {{- include "confman.loginRules" . | nindent 2 }}
---
# Makes and removes clusters, and chooses the image that their nodes run: that is control over them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-cluster-admin
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [confman.io]
    resources: [confmanclusters/scale]
    verbs: [get, update, patch]
  {{- include "confman.eventRules" . | nindent 2 }}
  {{- include "confman.loginRules" . | nindent 2 }}
---
# Lets `kubectl confman` reach the nodes and log in, and shows no value; bind it in the cluster's Kubernetes namespace. The operator
# grants the same to users and groups that hold a Confman role, unless grantPortForward is false. The nodes decide what a user may see.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-reach-nodes
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  {{- include "confman.loginRules" . | nindent 2 }}
---
# Lets root admins act for every team; bind it with a ClusterRoleBinding, as cluster.adminsOnCall does.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: confman-on-call
  labels:
    {{- include "confman.labels" . | nindent 4 }}
rules:
  - apiGroups: [confman.io]
    resources: [confmanclusters, configsets]
    verbs: [get, list, watch]
  - apiGroups: [confman.io]
    resources: [publishrequests]
    verbs: [get, list, watch, create, update, patch]
  - apiGroups: [confman.io]
    resources: [confignamespaces]
    verbs: [get, list, watch, update, patch, approve, govern]
  - apiGroups: [confman.io]
    resources: [confignamespaces/status, publishrequests/status]
    verbs: [get, patch]
  # `kubectl confman recover` submits the content of held ConfigMaps, whose names it has from their ConfigNamespace.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
  {{- include "confman.loginRules" . | nindent 2 }}
