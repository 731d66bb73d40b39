name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

# No job restores a build cache: what is signed must come from the tagged sources, and not from what another run left.
jobs:
  check:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with: { fetch-depth: 0, persist-credentials: false }
      - run: make ci-destinations
      - run: make check-release

  linux:
    needs: check
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    # The images take their libraries from here, and the binaries need this glibc or a later one.
    container:
      image: rust:1-bookworm
      options: --init
      # `make ci-container` empties it, to free disk space.
      volumes: ["/usr/local/lib/android:/runner-android-sdk"]
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with: { persist-credentials: false }
      - run: make ci-container ci-destinations
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: { go-version: stable, cache: false }
      - run: make release
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: linux-${{ matrix.arch }}
          path: ${{ env.RELEASE_DIR }}
          if-no-files-found: error

  macos:
    needs: check
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, runner: macos-15-intel }
          - { arch: arm64, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with: { persist-credentials: false }
      - run: make ci-destinations
      - run: make release-plugin
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: darwin-${{ matrix.arch }}
          path: ${{ env.RELEASE_DIR }}
          if-no-files-found: error

  publish:
    needs: [linux, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: write # The GitHub release.
      packages: write # Images, charts and their signatures.
      id-token: write # Keyless signing.
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: { go-version: stable, cache: false }
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with: { path: target/platforms }
      - run: make ci-destinations
      - run: make ci-login
        env:
          GH_TOKEN: ${{ github.token }}
      - run: make publish
      - run: make ci-release
        env:
          GH_TOKEN: ${{ github.token }}
