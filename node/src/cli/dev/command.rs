//! `dev -- COMMAND`: runs an application or its tests against the node.

use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use futures::FutureExt as _;
use rustix::process::{Pid, kill_process};
use tokio::process::{Child, Command};

use super::signals::{Stop, StopSignals};
use crate::cli::run::CommandFailed;

/// How long the command may clean up after a signal, while the node still serves.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

/// Runs `command` with the variables that `kubectl confman onboard` gives a pod, until it ends or a signal stops it.
/// Without a command, only waits for the signal.
pub(super) async fn run(
    command: &[String],
    url: &str,
    key_file: &Path,
    mut signals: StopSignals,
) -> anyhow::Result<()> {
    let Some((program, arguments)) = command.split_first() else {
        signals.next().await;
        return Ok(());
    };
    if let Some(stop) = signals.next().now_or_never() {
        return Err(stopped_by(stop));
    }

    let mut child = Command::new(program);
    child.args(arguments).kill_on_drop(true);
    child.env("CONFMAN_URL", url).env("CONFMAN_TOKEN_FILE", key_file);
    let mut child = child.spawn().with_context(|| format!("cannot run {program}"))?;

    let status = tokio::select! {
        status = child.wait() => status.with_context(|| format!("cannot wait for {program}"))?,
        stop = signals.next() => {
            // Whatever still runs afterwards is killed when it is dropped.
            let _ = tokio::time::timeout(GRACE_PERIOD, let_finish(&mut child, stop, signals)).await;
            return Err(stopped_by(stop));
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

/// Sees that the command gets `stop` and each later signal exactly once, since a second would cut its cleanup short.
async fn let_finish(child: &mut Child, mut stop: Stop, mut signals: StopSignals) {
    while let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
        if !stop.is_typed {
            // The command may have ended just now.
            let _ = kill_process(pid, stop.signal);
        }
        tokio::select! {
            _ = child.wait() => return,
            next = signals.next() => stop = next,
        }
    }
}

/// An interrupted test run has not passed, whatever it exits with.
fn stopped_by(stop: Stop) -> anyhow::Error {
    failed_with(Some(128 + stop.signal.as_raw()))
}

fn failed_with(code: Option<i32>) -> anyhow::Error {
    let code = code.and_then(|code| u8::try_from(code).ok()).unwrap_or(1);
    CommandFailed { code }.into()
}
