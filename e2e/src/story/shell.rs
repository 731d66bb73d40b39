//! Where the story types its commands, and where people go on: `kubectl` with our plugin, in the Kubernetes namespace of the
//! samples.

use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use super::NAMESPACE;
use crate::harness::kubectl::{Kubectl, quoted};
use crate::harness::kubernetes::Kubernetes;
use crate::harness::processes::beside_this_program;

/// How `kubectl` finds the plugin, and whom it asks to complete a command.
const PLUGIN: [&str; 2] = ["kubectl-confman", "kubectl_complete-confman"];
/// For a shell in which somebody sits.
const INTERACTIVE: &str = r"
if [[ $- == *i* ]]; then
    PS1='demo \$ '
    # Completion of kubectl needs what this package brings.
    if [[ -r /usr/share/bash-completion/bash_completion ]]; then
        source /usr/share/bash-completion/bash_completion
        source <(kubectl completion bash)
    fi
fi
";

/// The file that a shell reads to know this Kubernetes.
pub fn file(kubernetes: &Kubernetes) -> anyhow::Result<PathBuf> {
    Ok(kubernetes.folder()?.join("shell"))
}

/// Writes that file, and returns the `kubectl` that such a shell has.
pub(super) fn lay(kubernetes: &Kubernetes) -> anyhow::Result<Kubectl> {
    let folder = kubernetes.folder()?;
    let programs = folder.join("bin");
    std::fs::create_dir_all(&programs).with_context(|| format!("make {}", programs.display()))?;
    link_plugin(kubernetes, &beside_this_program(PLUGIN[0])?)?;
    let mut kubectl = kubernetes.kubectl.inside(NAMESPACE, &folder)?;
    if kubectl.program.is_absolute() {
        link(&kubectl.program, &programs.join("kubectl"))?;
    }
    let path = std::env::var("PATH").unwrap_or_default();
    kubectl
        .variables
        .push(("PATH", format!("{}:{path}", programs.display())));
    let kubeconfig = kubectl.kubeconfig.as_ref().context("it has a kubeconfig")?;
    let text = format!(
        "# A shell that reads this speaks to the Kubernetes of the story.\n\
         export KUBECONFIG={}\n\
         export PATH={}:$PATH\n\
         unset CONFMAN_API_KEY CONFMAN_TOKEN\n{INTERACTIVE}",
        quoted(&kubeconfig.display().to_string()),
        quoted(&programs.display().to_string()),
    );
    let file = file(kubernetes)?;
    std::fs::write(&file, text).with_context(|| format!("write {}", file.display()))?;
    Ok(kubectl)
}

/// Makes `plugin` the binary that `kubectl confman` runs.
pub(super) fn link_plugin(kubernetes: &Kubernetes, plugin: &Path) -> anyhow::Result<()> {
    let programs = kubernetes.folder()?.join("bin");
    PLUGIN.iter().try_for_each(|name| link(plugin, &programs.join(name)))
}

fn link(to: &Path, at: &Path) -> anyhow::Result<()> {
    if at.is_symlink() {
        std::fs::remove_file(at).with_context(|| format!("remove {}", at.display()))?;
    }
    symlink(to, at).with_context(|| format!("make {}", at.display()))
}

/// Becomes a shell that knows this Kubernetes.
///
/// # Errors
/// When the story has not been played there.
pub fn open(kubernetes: &Kubernetes) -> anyhow::Result<()> {
    let file = file(kubernetes)?;
    anyhow::ensure!(file.exists(), "there is no demo: run `make demo` first");
    let error = Command::new("bash").arg("--rcfile").arg(&file).arg("-i").exec();
    Err(error).context("run bash")
}
