//! Child processes that never outlive their test.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use crate::wait::eventually;

/// Path of the `confman-node` binary under test.
pub(crate) const NODE_BINARY: &str = env!("CARGO_BIN_EXE_confman-node");

/// A child process, killed on drop. Prints the end of its log if the test panics.
pub(crate) struct Process {
    child: Child,
    log: PathBuf,
}

impl Process {
    /// Spawns `command`, appending its stderr to `log`.
    pub(crate) fn start(mut command: Command, log: &Path) -> Self {
        let file = File::options()
            .create(true)
            .append(true)
            .open(log)
            .expect("the log can be opened");
        if !command.get_envs().any(|(variable, _)| variable == "CONFMAN_LOG") {
            command.env_remove("CONFMAN_LOG");
        }
        let child = command
            .stdin(Stdio::null())
            .stderr(file)
            .spawn()
            .expect("the program can be started");
        Self {
            child,
            log: log.to_owned(),
        }
    }

    pub(crate) fn child(&mut self) -> &mut Child {
        &mut self.child
    }

    /// Sends `SIGKILL` and waits for the process to exit.
    pub(crate) fn kill(&mut self) {
        self.child.kill().expect("a child can be killed");
        self.child.wait().expect("a killed child ends");
    }

    /// Sends a signal, given in `kill` syntax such as `-STOP`.
    pub(crate) fn signal(&self, signal: &str) {
        let sent = Command::new("kill")
            .arg(signal)
            .arg(self.child.id().to_string())
            .status();
        assert!(sent.expect("kill runs").success());
    }

    /// Sends `signal` and waits for the process to exit.
    pub(crate) async fn stop(&mut self, signal: &str) -> ExitStatus {
        self.signal(signal);
        self.wait_exit().await
    }

    pub(crate) async fn wait_exit(&mut self) -> ExitStatus {
        eventually("the process ends", async || self.try_wait().ok_or("still running")).await
    }

    pub(crate) fn try_wait(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child has a status")
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            let log = std::fs::read_to_string(&self.log).unwrap_or_default();
            let lines: Vec<_> = log.lines().collect();
            let tail = &lines[lines.len().saturating_sub(15)..];
            eprintln!("--- end of {} ---\n{}", self.log.display(), tail.join("\n"));
        }
    }
}
