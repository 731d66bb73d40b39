name: Build cache
description: >-
  Restores or saves the compiled dependencies and the test tools. GitHub keeps 10 GB for a repository, so there is one cache
  for each system, and only CI on main saves it.
inputs:
  mode:
    description: Either restore or save. Saving deletes the workspace's own binaries, so it must be the last step.
    default: restore
outputs:
  cache-hit:
    description: Whether the cache was found.
    value: ${{ steps.restore.outputs.cache-hit }}
runs:
  using: composite
  steps:
    # The marker target/checkout is left out, so e2e/build/prepare treats the cache as another checkout's build.
    - id: cache
      shell: bash
      env:
        HASH: >-
          ${{ hashFiles('Cargo.lock', 'Cargo.toml', 'rust-toolchain.toml', '.ci/run', 'e2e/build/rocksdb', 'e2e/build/tool',
          'e2e/kube/**/go.sum', 'e2e/kube/local/build.go', 'node/console/package-lock.json') }}
      run: |
        cat >>"$GITHUB_OUTPUT" <<END
        key=build-$RUNNER_OS-$RUNNER_ARCH-$HASH
        paths<<PATHS
        ~/.cache/confman/console
        ~/.cache/confman/kube/bin
        ~/.cache/confman/rocksdb-*
        ~/.cache/confman/target/debug
        ~/.cache/confman/tools
        PATHS
        END
    # Cargo never deletes an outdated dependency, so main starts a new cache from nothing. Other runs take the latest.
    - id: restore
      if: inputs.mode == 'restore'
      uses: actions/cache/restore@v5
      with:
        key: ${{ steps.cache.outputs.key }}
        path: ${{ steps.cache.outputs.paths }}
        restore-keys: ${{ github.event_name != 'push' && format('build-{0}-{1}-', runner.os, runner.arch) || '' }}
    # A fresh checkout compiles the workspace's own crates again in any case.
    - if: inputs.mode == 'save'
      shell: bash
      # From Rust 1.97, --target-dir demands a CACHEDIR.TAG, which is missing because e2e/build/prepare creates the folder.
      run: CARGO_TARGET_DIR=~/.cache/confman/target cargo clean --workspace --locked
    - if: inputs.mode == 'save'
      uses: actions/cache/save@v5
      with:
        key: ${{ steps.cache.outputs.key }}
        path: ${{ steps.cache.outputs.paths }}
