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
      - id: cache
        uses: ./.github/actions/build-cache
      - run: make ci
      - if: github.ref == 'refs/heads/main' && steps.cache.outputs.cache-hit != 'true'
        uses: ./.github/actions/build-cache
        with: { mode: save }

  macos:
    runs-on: macos-15
    timeout-minutes: 180
    env:
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/test-tools
      - id: cache
        uses: ./.github/actions/build-cache
      - run: make run-build
      - run: make test
      - if: github.ref == 'refs/heads/main' && steps.cache.outputs.cache-hit != 'true'
        uses: ./.github/actions/build-cache
        with: { mode: save }
