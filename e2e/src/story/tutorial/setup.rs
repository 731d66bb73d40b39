//! Provides what the pages assume: pushed images, Helm, the checkout's charts, and a kubeconfig with one context.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use super::OWNER;
use crate::harness::repository_root;
use crate::story::DemoContext;
use confman_launcher::processes::workspace_binary;

const PLUGIN: &str = "kubectl-confman";
const REGISTRY: &str = "registry.example/tools";
const NGINX_IMAGE: &str = "docker.io/library/nginx:stable";

pub(super) fn prepare_guide(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let nginx = tool_path("nginx")?;
    demo.kubernetes.load_image(demo.console, NGINX_IMAGE, &nginx)?;
    prepare(demo)
}

pub(super) fn prepare_tutorial(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let load_curl = format!("e2e/suites/curl-image {}", demo.kubernetes.name);
    demo.kubectl.run_confirming_prompts(demo.console, &load_curl)?;
    remove_plugin(demo)?;
    prepare(demo)
}

/// Also hides a plugin that the developer has installed.
fn remove_plugin(demo: &mut DemoContext<'_>) -> anyhow::Result<()> {
    std::fs::remove_file(demo.dir.join("bin").join(PLUGIN)).context("unlink the plugin")?;
    for (name, value) in &mut demo.kubectl.variables {
        if *name == "PATH" {
            let dirs = value.split(':').filter(|dir| !Path::new(dir).join(PLUGIN).exists());
            *value = dirs.collect::<Vec<_>>().join(":");
        }
    }
    let is_missing = format!("! command -v {PLUGIN}");
    demo.kubectl.run_confirming_prompts(demo.console, &is_missing).map(drop)
}

fn prepare(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let (console, kubernetes) = (demo.console, demo.kubernetes);
    for program in ["confman-node", "confman-operator"] {
        let reference = format!("{REGISTRY}/{program}:{}", env!("CARGO_PKG_VERSION"));
        kubernetes.load_image(console, &reference, &workspace_binary(program)?)?;
    }

    let helm = std::env::var("HELM_MAJOR").map_or_else(|_| "helm4".to_owned(), |major| format!("helm{major}"));
    symlink(tool_path(&helm)?, demo.dir.join("bin/helm")).context("link Helm")?;
    // The pages write files, so they do not run in the checkout itself.
    for name in ["charts", "manifests"] {
        symlink(repository_root().join(name), demo.dir.join(name)).with_context(|| format!("link {name}"))?;
    }

    let kubeconfig = demo.dir.join(OWNER);
    let view = ["config", "view", "--minify", "--flatten", "--context", OWNER];
    std::fs::write(&kubeconfig, kubernetes.kubectl.run_silently(&view)?).context("write the owner's kubeconfig")?;
    demo.kubectl.kubeconfig = Some(kubeconfig);
    // Colours would split the lines that the pages quote.
    demo.kubectl.variables.retain(|(name, _)| *name != "CLICOLOR_FORCE");
    demo.kubectl.variables.push(("NO_COLOR", "1".to_owned()));
    demo.run_as_admin(&["config", "get-contexts"])?;
    Ok(format!("the only login is {OWNER}"))
}

fn tool_path(name: &str) -> anyhow::Result<PathBuf> {
    let output = Command::new(repository_root().join("e2e/build/tool"))
        .args(["--path", name])
        .output()
        .context("run e2e/build/tool")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "get {name}: {}", stderr.trim());
    Ok(PathBuf::from(String::from_utf8_lossy(&output.stdout).trim()))
}
