# For krew (https://krew.sigs.k8s.io). `make dist` and `make krew` replace the platforms by this machine's, with its checksum.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: confman
spec:
  version: v0.2.0
  homepage: https://confman.io
  shortDescription: Review and publish governed configuration
  description: |
    Confman is a configuration store in which nobody publishes alone. This plugin asks for changes, shows what others ask for,
    approves exactly the content that was shown, and reads values, versions and the audit trail.
  platforms:
    - selector:
        matchLabels: { os: linux, arch: amd64 }
      uri: https://confman.io/releases/v0.2.0/kubectl-confman-linux-amd64.tar.gz
      sha256: "0000000000000000000000000000000000000000000000000000000000000000"
      bin: kubectl-confman
    - selector:
        matchLabels: { os: linux, arch: arm64 }
      uri: https://confman.io/releases/v0.2.0/kubectl-confman-linux-arm64.tar.gz
      sha256: "0000000000000000000000000000000000000000000000000000000000000000"
      bin: kubectl-confman
    - selector:
        matchLabels: { os: darwin, arch: arm64 }
      uri: https://confman.io/releases/v0.2.0/kubectl-confman-darwin-arm64.tar.gz
      sha256: "0000000000000000000000000000000000000000000000000000000000000000"
      bin: kubectl-confman
