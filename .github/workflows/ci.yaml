name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # Real pods and fault injection need root, namespaces and loop devices.
    container:
      image: rust:1-bookworm
      options: --privileged --init --volume /dev:/dev
      # `make ci-container` empties it, to free disk space.
      volumes: ["/usr/local/lib/android:/runner-android-sdk"]
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: make ci-container
      - uses: ./.github/actions/test-tools
      - run: make ci
