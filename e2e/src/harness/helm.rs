//! Runs the Helm CLI, in the version that `e2e/build/helm` pins.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::Context as _;

use crate::harness::console::Console;
use crate::harness::kubectl::{Kubectl, shell_quote};
use crate::harness::repository_root;

/// Relative to the repository root.
pub const CRDS_CHART: &str = "charts/confman-crds";
/// The chart of the operator and admission, relative to the repository root.
pub const CONFMAN_CHART: &str = "charts/confman";

#[derive(Clone, Debug, Default)]
pub struct Helm {
    /// `None` uses Helm's default kubeconfig.
    pub kubeconfig: Option<PathBuf>,
}

impl Helm {
    pub fn for_kubectl(kubectl: &Kubectl) -> Self {
        Self {
            kubeconfig: kubectl.kubeconfig.clone(),
        }
    }

    /// Runs Helm from the repository root, and shows the command and its output.
    ///
    /// # Errors
    /// If Helm fails; the error includes its stderr.
    pub fn run(&self, console: &Console, arguments: &[&str]) -> anyhow::Result<String> {
        let printed = self.run_hiding_output(console, arguments)?;
        console.output(&printed);
        Ok(printed)
    }

    pub(crate) fn run_hiding_output(&self, console: &Console, arguments: &[&str]) -> anyhow::Result<String> {
        let words: Vec<_> = arguments.iter().map(|argument| shell_quote(argument)).collect();
        console.command(&format!("helm {}", words.join(" ")));
        self.run_silently(arguments)
    }

    pub fn run_silently(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let mut command = Command::new(repository_root().join("e2e/build/helm"));
        command
            .args(arguments)
            .stdin(Stdio::null())
            .current_dir(repository_root());
        if let Some(kubeconfig) = &self.kubeconfig {
            command.env("KUBECONFIG", kubeconfig);
        }
        let output = command.output().context("run e2e/build/helm")?;
        anyhow::ensure!(
            output.status.success(),
            "helm {}: {}",
            arguments.first().unwrap_or(&""),
            String::from_utf8_lossy(&output.stderr).trim()
        );
        String::from_utf8(output.stdout).context("read what Helm printed")
    }
}
