//! `dev -- COMMAND`: runs an application or its tests against the node.

use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};

use crate::cli::run::CommandFailed;

/// How long the command may clean up after a signal, while the node still serves.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

/// Runs `command` with the variables that `kubectl confman onboard` gives a pod, until it ends or `stop` has a signal.
/// Without a command, only waits for the signal.
pub(super) async fn run(
    command: &[String],
    url: &str,
    key_file: &Path,
    stop: impl Future<Output = Signal>,
) -> anyhow::Result<()> {
    let Some((program, arguments)) = command.split_first() else {
        stop.await;
        return Ok(());
    };
    let mut child = Command::new(program);
    child.args(arguments).kill_on_drop(true);
    child.env("CONFMAN_URL", url).env("CONFMAN_TOKEN_FILE", key_file);
    let mut child = child.spawn().with_context(|| format!("cannot run {program}"))?;

    let status = tokio::select! {
        status = child.wait() => status.with_context(|| format!("cannot wait for {program}"))?,
        signal = stop => {
            let_finish(&mut child, signal).await;
            // An interrupted test run has not passed, whatever it exits with.
            return Err(failed_with(Some(128 + signal.as_raw())));
        }
    };
    if status.success() {
        return Ok(());
    }
    // Shells report a signal as 128 plus its number.
    Err(failed_with(
        status.code().or(status.signal().map(|signal| 128 + signal)),
    ))
}

async fn let_finish(child: &mut Child, signal: Signal) {
    // A terminal sends its interrupt to the command too, and a second one would cut its cleanup short.
    let pid = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
    if signal == Signal::TERM
        && let Some(pid) = pid
    {
        // The command may have ended just now.
        let _ = kill_process(pid, signal);
    }
    // Whatever still runs afterwards is killed when it is dropped.
    let _ = tokio::time::timeout(GRACE_PERIOD, child.wait()).await;
}

fn failed_with(code: Option<i32>) -> anyhow::Error {
    let code = code.and_then(|code| u8::try_from(code).ok()).unwrap_or(1);
    CommandFailed { code }.into()
}
