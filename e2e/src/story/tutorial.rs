//! Runs the `sh` blocks of `docs/tutorial.md` in order. Each line of a `text` block must be in the output of the block
//! before it.

use std::path::Path;
use std::process::Command;

use anyhow::Context as _;

use super::{DemoContext, shell};
use crate::harness::kubectl::shell_quote;
use crate::harness::kubernetes::Origin;
use crate::harness::repository_root;

const LOCAL_IMAGE: &str = "localhost/nginx:demo";
const PUBLIC_IMAGE: &str = "nginx:stable";

/// Gives a local cluster, which pulls no images, the nginx that the tutorial runs.
pub(super) fn load_nginx(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    if demo.kubernetes.origin != Origin::Local {
        return Ok(());
    }
    let output = Command::new(repository_root().join("e2e/scripts/tool"))
        .args(["--path", "nginx"])
        .output()
        .context("run e2e/scripts/tool")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "get nginx for the tutorial: {}", stderr.trim());
    let binary = String::from_utf8_lossy(&output.stdout);
    demo.kubernetes
        .load_image(demo.console, LOCAL_IMAGE, Path::new(binary.trim()))
}

/// Runs the tutorial after the demo, in the shell that `make demo-shell` opens and an empty directory.
///
/// # Errors
/// If a command fails, its output differs from the page, or the harmful value costs one of the first pods.
pub fn run_tutorial(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let mut page = std::fs::read_to_string(repository_root().join("docs/tutorial.md")).context("read the tutorial")?;
    if demo.kubernetes.origin != Origin::Local {
        page = page.replace(LOCAL_IMAGE, PUBLIC_IMAGE);
    }
    let dir = tempfile::tempdir().context("make a directory for the tutorial")?;
    let rc_file = shell_quote(&shell::rc_file(demo.kubernetes)?.display().to_string());
    let setup = format!(
        "source {rc_file}\ncd {}",
        shell_quote(&dir.path().display().to_string())
    );
    let mut printed = String::new();
    let mut first_pods = Vec::new();
    for block in page.split("```").skip(1).step_by(2) {
        if let Some(commands) = block.strip_prefix("sh\n") {
            let lines = format!("{setup}\n{commands}");
            printed = demo.kubectl.run_confirming_prompts(demo.console, &lines)?;
            if first_pods.is_empty() {
                first_pods = pods(demo)?;
            }
        } else if let Some(expected) = block.strip_prefix("text\n") {
            for line in expected.lines() {
                anyhow::ensure!(printed.contains(line), "the tutorial does not print {line:?}");
            }
        }
    }
    let mut untouched = pods(demo)?;
    untouched.retain(|pod| first_pods.contains(pod));
    anyhow::ensure!(
        untouched.len() == 3,
        "of {first_pods:?}, these were left alone: {untouched:?}"
    );
    Ok("the commands of the tutorial work".to_owned())
}

/// The name of each pod of the tutorial, with its number of restarts.
fn pods(demo: &DemoContext<'_>) -> anyhow::Result<Vec<String>> {
    let format = "jsonpath={range .items[*]}{.metadata.name}:{.status.containerStatuses[*].restartCount} {end}";
    let printed = demo
        .kubectl
        .run_silently(&["get", "pods", "-l", "app=cart", "-o", format])?;
    Ok(printed.split_whitespace().map(str::to_owned).collect())
}
