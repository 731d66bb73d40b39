//! Runs the Go tests in `e2e/gitops` against a local cluster on which Confman serves.

use std::process::Command;

use anyhow::Context as _;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::processes::workspace_binary;
use confman_e2e::harness::repository_root;
use confman_e2e::story;

/// Installs Confman on a temporary cluster, and runs the tests that `CONFMAN_GITOPS_CASES` selects, or else `all_cases`.
pub(crate) fn run_on_new_cluster(suite: &str, arguments: &[&str], all_cases: &str) -> anyhow::Result<()> {
    let name = format!("confman-{suite}-{}", std::process::id());
    let selected = std::env::var("CONFMAN_GITOPS_CASES").unwrap_or_default();
    let cases = if selected.is_empty() { all_cases } else { &selected };
    Kubernetes::with_temporary_cluster(&Console::default(), &name, Origin::Local, |console, kubernetes| {
        story::run_setup(console, kubernetes)?;
        run(kubernetes, arguments, cases)
    })
}

/// Runs `go test` with `arguments`, for the tests that match the pattern `cases`.
pub(crate) fn run(kubernetes: &Kubernetes, arguments: &[&str], cases: &str) -> anyhow::Result<()> {
    let kubectl = &kubernetes.kubectl;
    let kubeconfig = kubectl.kubeconfig.as_ref().context("a local one has a kubeconfig")?;
    // The Go tests find `kubectl`, the plugin and the audit verifier through `PATH`.
    let dir = kubectl.program.parent().context("kubectl is in a folder")?;
    let plugin = workspace_binary("kubectl-confman")?;
    let binaries = plugin.parent().context("the plugin is in a folder")?;
    let path = std::env::var("PATH").context("read PATH")?;
    let status = Command::new(repository_root().join("e2e/scripts/go"))
        .args("test -count=1 -p=1 -parallel=3 -v -timeout=90m -run".split(' '))
        .arg(cases)
        .args(arguments)
        .current_dir(repository_root().join("e2e/gitops"))
        .env("PATH", format!("{}:{}:{path}", dir.display(), binaries.display()))
        .env("CONFMAN_GITOPS_KUBECONFIG", kubeconfig)
        .status()
        .context("run go")?;
    anyhow::ensure!(status.success(), "e2e/gitops: {status}");
    Ok(())
}
