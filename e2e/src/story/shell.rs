//! The shell environment of the demo and of `make demo-shell`: `kubectl` with our plugin, in the samples' Kubernetes
//! namespace.

use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use super::NAMESPACE;
use crate::harness::kubectl::{Kubectl, shell_quote};
use crate::harness::kubernetes::Kubernetes;
use confman_launcher::processes::workspace_binary;

/// The names under which `kubectl` finds the plugin and its completion helper.
const PLUGIN_BINARIES: [&str; 2] = ["kubectl-confman", "kubectl_complete-confman"];
/// The part of the rc file that applies only to interactive shells.
const INTERACTIVE_SETUP: &str = r"
if [[ $- == *i* ]]; then
    PS1='demo \$ '
    # Completion of kubectl needs what this package brings.
    if [[ -r /usr/share/bash-completion/bash_completion ]]; then
        source /usr/share/bash-completion/bash_completion
        source <(kubectl completion bash)
    fi
fi
";

pub(crate) fn rc_file(kubernetes: &Kubernetes) -> anyhow::Result<PathBuf> {
    Ok(kubernetes.dir()?.join("shell"))
}

/// Writes the rc file, and returns a `Kubectl` with the same environment.
pub(super) fn set_up(kubernetes: &Kubernetes) -> anyhow::Result<Kubectl> {
    let dir = kubernetes.dir()?;
    let bin_dir = dir.join("bin");
    std::fs::create_dir_all(&bin_dir).with_context(|| format!("make {}", bin_dir.display()))?;
    link_plugin(kubernetes, &workspace_binary(PLUGIN_BINARIES[0])?)?;
    let mut kubectl = kubernetes.kubectl.with_namespace(NAMESPACE, &dir)?;
    if kubectl.program.is_absolute() {
        replace_symlink(&kubectl.program, &bin_dir.join("kubectl"))?;
    }
    let path = std::env::var("PATH").unwrap_or_default();
    kubectl
        .variables
        .push(("PATH", format!("{}:{path}", bin_dir.display())));
    let kubeconfig = kubectl.kubeconfig.as_ref().context("it has a kubeconfig")?;
    let text = format!(
        "# A shell that reads this speaks to the Kubernetes of the story.\n\
         export KUBECONFIG={}\n\
         export PATH={}:$PATH\n\
         unset CONFMAN_API_KEY CONFMAN_TOKEN\n{INTERACTIVE_SETUP}",
        shell_quote(&kubeconfig.display().to_string()),
        shell_quote(&bin_dir.display().to_string()),
    );
    let file = rc_file(kubernetes)?;
    std::fs::write(&file, text).with_context(|| format!("write {}", file.display()))?;
    Ok(kubectl)
}

/// Makes `plugin` the binary that `kubectl confman` runs.
pub(super) fn link_plugin(kubernetes: &Kubernetes, plugin: &Path) -> anyhow::Result<()> {
    let bin_dir = kubernetes.dir()?.join("bin");
    PLUGIN_BINARIES
        .iter()
        .try_for_each(|name| replace_symlink(plugin, &bin_dir.join(name)))
}

fn replace_symlink(target: &Path, path: &Path) -> anyhow::Result<()> {
    if path.is_symlink() {
        std::fs::remove_file(path).with_context(|| format!("remove {}", path.display()))?;
    }
    symlink(target, path).with_context(|| format!("make {}", path.display()))
}

/// Replaces this process with an interactive shell that is set up for this cluster.
///
/// # Errors
/// If the demo has not run on the cluster.
pub fn open(kubernetes: &Kubernetes) -> anyhow::Result<()> {
    let file = rc_file(kubernetes)?;
    anyhow::ensure!(file.exists(), "there is no demo: run `make demo` first");
    let error = Command::new("bash").arg("--rcfile").arg(&file).arg("-i").exec();
    Err(error).context("run bash")
}
