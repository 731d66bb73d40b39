//! Tests Argo CD, Flux and Gitea with Confman on real pods: installs Confman, then runs the Go tests in `e2e/gitops`,
//! which use those tools' own code.

use std::process::Command;

use anyhow::Context as _;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::processes::workspace_binary;
use confman_e2e::harness::repository_root;
use confman_e2e::story;
use serde_json::Value;

/// Argo CD retries a rejected sync at the same revision, and starts no other sync meanwhile.
#[test]
fn argo_cd_application_retries_with_newest_commit() -> anyhow::Result<()> {
    let manifest = std::fs::read(repository_root().join("manifests/gitops/argocd/application.yaml"))?;
    let application: Value = serde_yaml::from_slice(&manifest)?;
    let retry = &application["spec"]["syncPolicy"]["retry"];
    assert_eq!(retry["refresh"], true, "retries use the newest revision");
    assert!(retry["limit"].as_i64() > Some(0), "without `refresh`, retries must end");
    Ok(())
}

/// An Application with an object left to prune stays out of sync, which stops the later waves.
#[test]
fn argo_cd_waves_prune() -> anyhow::Result<()> {
    let manifest = std::fs::read(repository_root().join("manifests/gitops/argocd/waves.yaml"))?;
    let set: Value = serde_yaml::from_slice(&manifest)?;
    let automated = &set["spec"]["template"]["spec"]["syncPolicy"]["automated"];
    assert_eq!(automated["prune"], true);
    assert_ne!(automated["enabled"], false, "Argo CD would ignore `prune`");
    let guide = std::fs::read_to_string(repository_root().join("docs/guides/gitops.md"))?;
    let sync = guide.lines().find(|line| line.contains("argocd app sync"));
    assert!(sync.context("the guide has a script")?.contains("--prune"));
    Ok(())
}

#[test]
#[ignore = "starts a Kubernetes with real pods, and builds Argo CD's code: `make gitops`"]
fn git_changes_reach_reviewers_and_stay_as_applied() -> anyhow::Result<()> {
    let console = Console::default();
    let name = format!("confman-gitops-{}", std::process::id());
    let kubernetes = Kubernetes::new(Origin::Local, &name)?;
    kubernetes.remove_on_process_exit()?;
    let result = run_gitops_tests(&console, &name);
    result.and(kubernetes.down(&console))
}

fn run_gitops_tests(console: &Console, name: &str) -> anyhow::Result<()> {
    let kubernetes = Kubernetes::up(console, Origin::Local, name)?;
    story::run_setup(console, &kubernetes)?;
    let kubectl = &kubernetes.kubectl;
    let kubeconfig = kubectl.kubeconfig.as_ref().context("a local one has a kubeconfig")?;
    // The Go tests find `kubectl`, the plugin and the audit verifier through `PATH`.
    let dir = kubectl.program.parent().context("kubectl is in a folder")?;
    let plugin = workspace_binary("kubectl-confman")?;
    let binaries = plugin.parent().context("the plugin is in a folder")?;
    let cases = std::env::var("CONFMAN_GITOPS_CASES")
        .ok()
        .filter(|cases| !cases.is_empty());
    let path = std::env::var("PATH").context("read PATH")?;
    let status = Command::new("go")
        .args("test -trimpath -count=1 -p=1 -v -timeout=30m ./... -run".split(' '))
        .arg(cases.as_deref().unwrap_or("ArgoCD|Flux|PullRequest|Waves"))
        .current_dir(repository_root().join("e2e/gitops"))
        .env("PATH", format!("{}:{}:{path}", dir.display(), binaries.display()))
        .env("CONFMAN_GITOPS_KUBECONFIG", kubeconfig)
        // Same setting as for e2e/kube, so that its compiled packages are reused.
        .env("CGO_ENABLED", "0")
        .status()
        .context("run go")?;
    anyhow::ensure!(status.success(), "e2e/gitops: {status}");
    Ok(())
}
