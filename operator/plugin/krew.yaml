# For krew (https://krew.sigs.k8s.io). `make dist` and `make krew` append this machine's platform, with its URL and checksum.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: confman
spec:
  version: v0.11.0
  shortDescription: Review and publish governed configuration
  description: |
    Confman is a configuration store in which nobody publishes alone. This plugin asks for changes, shows what others ask for,
    approves exactly the content that was shown, and reads values, versions and the audit trail.
  platforms:
