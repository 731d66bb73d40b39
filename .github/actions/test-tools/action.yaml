name: Test tools
description: Installs the tools that `make prepare` does not install itself.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with: { go-version: stable, cache: false }
    - uses: actions/setup-node@v6
      with: { node-version: 26 }
    - uses: mamba-org/setup-micromamba@v2
      with: { init-shell: none }
