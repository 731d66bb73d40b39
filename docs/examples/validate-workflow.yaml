# Checks the manifests in config/ on every pull request. Copy it to .github/workflows/, and set the repository variables
# CONFMAN_PLUGIN_URL and CONFMAN_PLUGIN_SHA256 to the plugin's archive of the release that your nodes run.
name: Validate configuration
on: [pull_request, merge_group]
permissions:
  contents: read
jobs:
  validate:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - name: Install the plugin
        working-directory: ${{ runner.temp }}
        env:
          URL: ${{ vars.CONFMAN_PLUGIN_URL }}
          SHA256: ${{ vars.CONFMAN_PLUGIN_SHA256 }}
        run: |
          curl -fsSL -o plugin.tar.gz "$URL"
          echo "$SHA256  plugin.tar.gz" | sha256sum --check
          mkdir bin
          tar -xzf plugin.tar.gz -C bin
          echo "$PWD/bin" >> "$GITHUB_PATH"
      # If config/ lacks a parent ConfigNamespace, add its file with both -f and --base.
      - name: Validate
        shell: bash # Sets pipefail.
        env:
          # A pull request is checked out as a merge commit, whose first parent is the target branch.
          BASE: ${{ github.event.merge_group.base_sha || 'HEAD^' }}
        run: |
          git worktree add --detach ../base "$BASE"
          mkdir -p ../base/config
          kubectl-confman validate --strict -f config --base ../base/config -o markdown >> "$GITHUB_STEP_SUMMARY" || true
          kubectl-confman validate --strict -f config --base ../base/config -o github
