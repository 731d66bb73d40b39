//! Provides what the pages assume: pushed images, Helm, the checkout's charts, and a kubeconfig with one context.

use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context as _;

use super::OWNER;
use crate::harness::processes::workspace_binary;
use crate::harness::repository_root;
use crate::story::DemoContext;

const REGISTRY: &str = "registry.example/tools";
const NGINX_IMAGE: &str = "docker.io/library/nginx:stable";

pub(super) fn prepare(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let (console, kubernetes) = (demo.console, demo.kubernetes);
    for program in ["confman-node", "confman-operator"] {
        let reference = format!("{REGISTRY}/{program}:{}", env!("CARGO_PKG_VERSION"));
        kubernetes.load_image(console, &reference, &workspace_binary(program)?)?;
    }
    kubernetes.load_image(console, NGINX_IMAGE, &tool_path("nginx")?)?;

    let helm = std::env::var("HELM_MAJOR").map_or_else(|_| "helm4".to_owned(), |major| format!("helm{major}"));
    symlink(tool_path(&helm)?, demo.dir.join("bin/helm")).context("link Helm")?;
    // The tutorial writes files, so it does not run in the checkout itself.
    for name in ["charts", "manifests"] {
        symlink(repository_root().join(name), demo.dir.join(name)).with_context(|| format!("link {name}"))?;
    }

    let kubeconfig = demo.dir.join(OWNER);
    let view = ["config", "view", "--minify", "--flatten", "--context", OWNER];
    std::fs::write(&kubeconfig, kubernetes.kubectl.run_silently(&view)?).context("write the owner's kubeconfig")?;
    demo.kubectl.kubeconfig = Some(kubeconfig);
    // Colours would split the lines that the tutorial quotes.
    demo.kubectl.variables.retain(|(name, _)| *name != "CLICOLOR_FORCE");
    demo.kubectl.variables.push(("NO_COLOR", "1".to_owned()));
    demo.run_as_admin(&["config", "get-contexts"])?;
    Ok(format!("the only login is {OWNER}"))
}

fn tool_path(name: &str) -> anyhow::Result<PathBuf> {
    let output = Command::new(repository_root().join("e2e/scripts/tool"))
        .args(["--path", name])
        .output()
        .context("run e2e/scripts/tool")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "get {name}: {}", stderr.trim());
    Ok(PathBuf::from(String::from_utf8_lossy(&output.stdout).trim()))
}
