//! `dev -- COMMAND`: runs an application or its tests against the node.

use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;

use anyhow::Context as _;
use tokio::process::Command;

/// The command did not succeed. `dev` exits with the same code.
#[derive(Debug, thiserror::Error)]
#[error("the command exited with {code}")]
pub(in crate::cli) struct CommandFailed {
    pub(in crate::cli) code: u8,
}

/// Runs `command` with the variables that `kubectl confman onboard` gives a pod. Without a command, never returns.
pub(super) async fn run(command: &[String], url: &str, key_file: &Path) -> anyhow::Result<()> {
    let Some((program, arguments)) = command.split_first() else {
        return std::future::pending().await;
    };
    let mut child = Command::new(program);
    child.args(arguments).kill_on_drop(true);
    child.env("CONFMAN_URL", url).env("CONFMAN_TOKEN_FILE", key_file);
    let status = child.status().await.with_context(|| format!("cannot run {program}"))?;
    if status.success() {
        return Ok(());
    }

    // Shells report a signal as 128 plus its number.
    let code = status.code().or(status.signal().map(|signal| 128 + signal));
    let code = code.and_then(|code| u8::try_from(code).ok()).unwrap_or(1);
    Err(CommandFailed { code }.into())
}
