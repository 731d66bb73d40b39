name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - id: list
        run: make ci-suites

  # One job for each suite, because GitHub stops a job after six hours.
  suite:
    needs: list
    strategy:
      fail-fast: false
      max-parallel: 6
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    runs-on: ubuntu-24.04
    container:
      image: rust:1-bookworm
      options: --privileged --init --volume /dev:/dev
      # `make ci-container` empties it, to free disk space.
      volumes: ["/usr/local/lib/android:/runner-android-sdk"]
    steps:
      # The upgrade tests build earlier releases from their commits.
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: make ci-container PACKAGES="default-jdk-headless docker.io kubernetes-client maven"
      - uses: ./.github/actions/test-tools
      # The suites start from CI's cache. A cache for each of them would exceed GitHub's limit and evict it.
      - uses: ./.github/actions/build-cache
      - run: make nightly
        env:
          SUITES: ${{ matrix.suite }}
          CARGO_INCREMENTAL: "0"
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.suite }}
          path: target/nightly
          retention-days: 14
      - if: failure() && matrix.suite == 'fuzz'
        uses: actions/upload-artifact@v6
        with:
          name: fuzz-failures
          path: ~/.cache/confman/fuzz/failures
          retention-days: 14
