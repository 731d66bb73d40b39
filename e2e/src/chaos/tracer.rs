//! Simulates slow or failing disks: attaches strace to a running node to delay its sync calls or make them fail.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;

use confman_launcher::processes::Process;

const SYNC_SYSCALLS: &str = "fsync,fdatasync";

/// An attached strace process, which detaches on drop.
#[derive(Debug)]
pub(crate) struct Tracer {
    process: Process,
}

impl Tracer {
    pub(crate) fn delay(process: &Process, by: Duration, dir: &Path) -> anyhow::Result<Self> {
        Self::attach(process, &format!("delay_enter={}", by.as_micros()), dir)
    }

    /// Makes every sync of `process` fail with `EIO`.
    pub(crate) fn fail(process: &Process, dir: &Path) -> anyhow::Result<Self> {
        Self::attach(process, "error=EIO", dir)
    }

    fn attach(process: &Process, injection: &str, dir: &Path) -> anyhow::Result<Self> {
        let mut command = Command::new("strace");
        command
            .args(["-f", "-e", &format!("trace={SYNC_SYSCALLS}")])
            .args(["-e", &format!("inject={SYNC_SYSCALLS}:{injection}")])
            .args(["-p", &process.id().to_string()]);
        let name = format!("strace-{}-{injection}", process.id());
        let process = Process::start(&name, &mut command, dir)?;
        Ok(Self { process })
    }

    pub(crate) fn injection_count(&self) -> anyhow::Result<usize> {
        let log = std::fs::read_to_string(self.process.log()).context("read what strace says")?;
        let is_injected = |line: &&str| line.contains("(DELAYED)") || line.contains("(INJECTED)");
        Ok(log.lines().filter(is_injected).count())
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        // SIGINT makes strace detach cleanly, which SIGKILL would not. The signal fails if strace exited with its node.
        if self.process.signal("INT").is_ok() {
            let _ = self.process.wait();
        }
    }
}
