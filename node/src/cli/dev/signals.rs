//! The signals that stop `dev`.

use std::process::Command;

use futures::StreamExt as _;
use rustix::process::Signal;
use signal_hook::iterator::exfiltrator::WithOrigin;
use signal_hook_tokio::SignalsInfo;

pub(super) struct StopSignals(SignalsInfo<WithOrigin>);

#[derive(Clone, Copy)]
pub(super) struct Stop {
    pub(super) signal: Signal,
    /// Whether a key such as Ctrl-C caused it. A terminal sends that to the command too.
    pub(super) is_typed: bool,
}

impl StopSignals {
    pub(super) fn catch() -> std::io::Result<Self> {
        let mut signals = vec![Signal::TERM, Signal::INT, Signal::QUIT];
        if !is_under_nohup() {
            signals.push(Signal::HUP);
        }
        SignalsInfo::new(signals.into_iter().map(Signal::as_raw)).map(Self)
    }

    pub(super) async fn next(&mut self) -> Stop {
        let Some(origin) = self.0.next().await else {
            return std::future::pending().await;
        };
        let signal = Signal::from_named_raw(origin.signal).unwrap_or(Signal::TERM);
        Stop {
            signal,
            is_typed: origin.process.is_none() && signal != Signal::HUP,
        }
    }
}

/// Only unsafe code can ask whether a signal is ignored, but a child inherits that.
fn is_under_nohup() -> bool {
    let hung_up = Command::new("sh").args(["-c", "kill -HUP $$"]).status();
    hung_up.is_ok_and(|status| status.success())
}
