//! The guide's commands add Argo CD's health checks to `argocd-cm`, and remove nothing from it. `argocd_cm.sh`
//! has the steps.

use std::process::{Command, Stdio};

use anyhow::Context as _;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubectl::Kubectl;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::repository_root;

#[test]
fn documented_health_checks_keep_argo_cd_settings() -> anyhow::Result<()> {
    let console = Console::default();
    let name = format!("argocd-cm-test-{}", std::process::id());
    Kubernetes::new(Origin::Local, &name)?.remove_on_process_exit()?;
    let kubernetes = Kubernetes::up_without_pods(&console, &name)?;
    let result = run_steps(&kubernetes.kubectl);
    result.and(kubernetes.down(&console))
}

fn run_steps(kubectl: &Kubectl) -> anyhow::Result<()> {
    let kubeconfig = kubectl.kubeconfig.as_ref().context("a local one has a kubeconfig")?;
    let dir = kubectl.program.parent().context("kubectl is in a folder")?;
    let path = std::env::var("PATH").context("read PATH")?;
    let output = Command::new(repository_root().join("e2e/tests/e2e/argocd_cm.sh"))
        .env("PATH", format!("{}:{path}", dir.display()))
        .env("KUBECONFIG", kubeconfig)
        .stdin(Stdio::null())
        .output()
        .context("run argocd_cm.sh")?;
    anyhow::ensure!(
        output.status.success(),
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}
