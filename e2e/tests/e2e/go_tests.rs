//! Runs the Go tests in `e2e/pods` against a local cluster on which Confman serves.

use std::process::{Command, Stdio};

use anyhow::Context as _;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::release::released_binaries;
use confman_e2e::harness::repository_root;
use confman_e2e::story;
use confman_launcher::processes::workspace_binary;

/// The tests that share one cluster.
pub(crate) struct Suite<'a> {
    pub(crate) name: &'a str,
    /// The flags and packages for `go test`.
    pub(crate) arguments: &'a [&'a str],
    /// A pattern that matches the names of its tests.
    pub(crate) tests: &'a str,
}

/// Runs the tests that `CONFMAN_GITOPS_CASES` selects, or else all. Each suite that has one gets a temporary cluster.
///
/// With `CONFMAN_GITOPS_KEEP=1`, that cluster stays for the next run. `CONFMAN_RELEASED` tests a release.
pub(crate) fn run_on_new_clusters(suites: &[Suite<'_>]) -> anyhow::Result<()> {
    let selection = std::env::var("CONFMAN_GITOPS_CASES").unwrap_or_default();
    let (selected_tests, subtests) = selection.split_once('/').unwrap_or((&selection, ""));
    let mut results = Vec::new();
    for suite in suites {
        let mut tests = list(suite.arguments, suite.tests)?;
        if !selected_tests.is_empty() {
            let selected = list(suite.arguments, selected_tests)?;
            tests.retain(|test| selected.contains(test));
        }
        if !tests.is_empty() {
            results.push(run_on_new_cluster(
                suite,
                &format!("^({})$/{subtests}", tests.join("|")),
            ));
        }
    }
    anyhow::ensure!(!results.is_empty(), "CASES={selection} selects no test");
    results.into_iter().collect()
}

fn run_on_new_cluster(suite: &Suite<'_>, cases: &str) -> anyhow::Result<()> {
    let install_and_run = |console: &Console, kubernetes: &Kubernetes| -> anyhow::Result<()> {
        if let Ok(binaries) = released_binaries() {
            story::run_setup_on_release(console, kubernetes, binaries)?;
        } else {
            story::run_setup(console, kubernetes)?;
        }
        run(kubernetes, suite.arguments, cases)
    };
    let (console, name) = (Console::default(), format!("confman-{}", suite.name));
    if std::env::var("CONFMAN_GITOPS_KEEP").is_ok_and(|keep| keep == "1") {
        return install_and_run(&console, &Kubernetes::up(&console, Origin::Local, &name)?);
    }
    let name = format!("{name}-{}", std::process::id());
    Kubernetes::with_temporary_cluster(&console, &name, Origin::Local, install_and_run)
}

fn go() -> Command {
    let mut command = Command::new(repository_root().join("e2e/build/go"));
    command.current_dir(repository_root().join("e2e/pods"));
    command
}

/// Returns the names of the tests that match `pattern`.
fn list(arguments: &[&str], pattern: &str) -> anyhow::Result<Vec<String>> {
    let output = go()
        .args(["test", "-list", pattern])
        .args(arguments)
        .stderr(Stdio::inherit())
        .output()
        .context("run go")?;
    let listed = String::from_utf8_lossy(&output.stdout);
    anyhow::ensure!(output.status.success(), "e2e/pods: {listed}");
    let tests = listed.lines().filter(|line| line.starts_with("Test"));
    Ok(tests.map(str::to_owned).collect())
}

/// Runs `go test` with `arguments`, for the tests that match the pattern `cases`.
pub(crate) fn run(kubernetes: &Kubernetes, arguments: &[&str], cases: &str) -> anyhow::Result<()> {
    let kubectl = &kubernetes.kubectl;
    let kubeconfig = kubectl.kubeconfig.as_ref().context("a local one has a kubeconfig")?;
    // The Go tests find `kubectl`, the plugin and the audit verifier through `PATH`.
    let dir = kubectl.program.parent().context("kubectl is in a folder")?;
    let plugin = workspace_binary("kubectl-confman")?;
    let binaries = plugin.parent().context("the plugin is in a folder")?;
    let binaries = released_binaries().unwrap_or_else(|_| binaries.to_owned());
    let path = std::env::var("PATH").context("read PATH")?;
    let status = go()
        .args("test -count=1 -p=1 -parallel=3 -v -timeout=90m -run".split(' '))
        .arg(cases)
        .args(arguments)
        .env("PATH", format!("{}:{}:{path}", dir.display(), binaries.display()))
        .env("CONFMAN_GITOPS_KUBECONFIG", kubeconfig)
        .status()
        .context("run go")?;
    anyhow::ensure!(status.success(), "e2e/pods: {status}");
    Ok(())
}
