apiVersion: v2
name: confman-crds
description: The kinds of Confman. Uninstalling keeps them, and with them every cluster, namespace and request.
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.33.0-0"
