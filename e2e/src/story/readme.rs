//! Runs the README's quick start exactly as written.

use anyhow::Context as _;

use super::{DemoContext, shell};
use crate::harness::kubectl::shell_quote;
use crate::harness::repository_root;

const FIRST_COMMAND: &str = "kubectl confman status\n";

/// Runs the README's quick start commands after the demo, in the shell that `make demo-shell` opens.
///
/// # Errors
/// If a command fails or its output differs from the README.
pub fn run_quick_start(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let readme = std::fs::read_to_string(repository_root().join("README.md")).context("read the README")?;
    let block = readme.split("```sh\n").find(|block| block.starts_with(FIRST_COMMAND));
    let block = block.and_then(|block| block.split("```").next());
    let commands = block.context("the README has no quick start that begins with `kubectl confman status`")?;
    let rc_file = shell::rc_file(demo.kubernetes)?.display().to_string();
    let printed = demo
        .kubectl
        .run_confirming_prompts(demo.console, &format!("source {}\n{commands}", shell_quote(&rc_file)))?;
    for expected in [
        "published as version 1",
        "\n1000\n",
        "1 (live)",
        "The audit log is intact",
    ] {
        anyhow::ensure!(
            printed.contains(expected),
            "the quick start does not print {expected:?}"
        );
    }
    Ok(format!("the {} commands of the README work", commands.lines().count()))
}
