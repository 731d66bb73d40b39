apiVersion: v2
name: confman
description: The operator and the admission of Confman, once for each Kubernetes. Install confman-crds first.
type: application
version: 0.11.0
# Tag of the images where the values name none.
appVersion: 0.11.0
kubeVersion: ">=1.33.0-0"
keywords: [configuration, governance, operator]
