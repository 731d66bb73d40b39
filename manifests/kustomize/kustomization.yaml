# Makes Confman's references follow namePrefix, nameSuffix and the hash suffixes of generators. Copy this directory, and list it
# under `components` in your base.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations:
  - name-references.yaml
