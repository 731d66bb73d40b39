//! Child processes: each logs to a file, is monitored through `/proc`, and is killed on drop.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context as _;

use crate::wait::eventually;

/// One child process; dropping it kills and reaps it, and prints the end of its log if a test is panicking.
#[derive(Debug)]
pub struct Process {
    name: String,
    child: Child,
    log: PathBuf,
}

impl Process {
    /// Output goes to `dir/name.log`.
    pub fn start(name: &str, command: &mut Command, dir: &Path) -> anyhow::Result<Self> {
        let log = dir.join(format!("{name}.log"));
        let output = File::create(&log).with_context(|| format!("create {}", log.display()))?;
        command.stdout(output.try_clone().context("share the log file")?);
        Self::start_logging(name, command.stderr(output), log)
    }

    /// Starts `command` for a test, appending its stderr to `log`, so that the log survives restarts. Leaves stdout as
    /// the command has it. The test's own `CONFMAN_LOG` is not inherited, because tests read the log.
    pub fn spawn(mut command: Command, log: &Path) -> Self {
        let file = File::options().create(true).append(true).open(log);
        command.stderr(file.expect("the log can be opened"));
        if !command.get_envs().any(|(variable, _)| variable == "CONFMAN_LOG") {
            command.env_remove("CONFMAN_LOG");
        }
        let name = command.get_program().display().to_string();
        Self::start_logging(&name, &mut command, log.to_owned()).expect("the program can be started")
    }

    fn start_logging(name: &str, command: &mut Command, log: PathBuf) -> anyhow::Result<Self> {
        let child = command
            .stdin(Stdio::null())
            .spawn()
            .with_context(|| format!("start {}", command.get_program().display()))?;
        Ok(Self {
            name: name.to_owned(),
            child,
            log,
        })
    }

    /// The error includes the tail of the log.
    pub fn expect_running(&mut self) -> anyhow::Result<()> {
        let Some(status) = self.exit_status()? else {
            return Ok(());
        };
        let tail = log_tail(&self.log, 10);
        anyhow::bail!("{} ended with {status}; the end of its log:\n{tail}", self.name);
    }

    pub fn id(&self) -> u32 {
        self.child.id()
    }

    pub fn log(&self) -> &Path {
        &self.log
    }

    pub fn exit_status(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        self.child.try_wait().context("ask for the process")
    }

    pub fn wait(&mut self) -> anyhow::Result<ExitStatus> {
        self.child.wait().context("wait for the process")
    }

    /// Sends a signal by its `kill` name, such as `STOP`.
    pub fn signal(&self, name: &str) -> anyhow::Result<()> {
        // The shell's own `kill`, because slim systems lack the program.
        let script = format!("kill -s {name} {}", self.id());
        let status = Command::new("sh").args(["-c", &script]).status();
        anyhow::ensure!(status.context("run kill")?.success(), "{} takes no signal", self.name);
        Ok(())
    }

    /// Sends a signal, and then waits like [`Self::wait_exit`].
    pub async fn stop(&mut self, signal: &str) -> ExitStatus {
        self.signal(signal).expect("the signal is sent");
        self.wait_exit().await
    }

    /// Waits for the process to exit without blocking the runtime. Fails the test after the usual deadline.
    pub async fn wait_exit(&mut self) -> ExitStatus {
        let mut status = || self.exit_status().expect("a child has a status");
        eventually("the process ends", async || status().ok_or("still running")).await
    }

    /// The pipe of a command whose stdout is piped; `None` after the first call.
    pub fn take_stdout(&mut self) -> Option<ChildStdout> {
        self.child.stdout.take()
    }

    pub fn memory(&self) -> MemoryUsage {
        MemoryUsage::for_pid(self.child.id())
    }

    /// User plus system.
    pub fn cpu_time(&self) -> Duration {
        read_cpu_time(&self.id().to_string())
    }

    pub fn kill(&mut self) {
        // Both calls fail only if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        print_log_if_panicking(&self.log);
    }
}

/// Prints the end of `log`, for a failing test whose temporary directory is about to be removed.
pub fn print_log_if_panicking(log: &Path) {
    if std::thread::panicking() {
        eprintln!("--- end of {} ---\n{}", log.display(), log_tail(log, 15));
    }
}

fn log_tail(log: &Path, count: usize) -> String {
    let log = std::fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<_> = log.lines().collect();
    lines[lines.len().saturating_sub(count)..].join("\n")
}

/// Resident memory of a process in KiB, as the kernel counts it (proc(5)); 0 once the process is gone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemoryUsage {
    pub now_kib: u64,
    pub peak_kib: u64,
}

impl MemoryUsage {
    pub(crate) fn for_pid(pid: u32) -> Self {
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
        let field = |name: &str| {
            let line = status.lines().find_map(|line| line.strip_prefix(name));
            line.and_then(|line| line.split_whitespace().next()?.parse().ok())
        };
        Self {
            now_kib: field("VmRSS:").unwrap_or(0),
            peak_kib: field("VmHWM:").unwrap_or(0),
        }
    }
}

pub fn find_memory_usage(command: &str, group: &str) -> anyhow::Result<Vec<MemoryUsage>> {
    let pids = find_pids(command, group)?;
    Ok(pids.into_iter().map(MemoryUsage::for_pid).collect())
}

/// The IDs of the processes whose command line starts with `command` and whose cgroup path contains `group`.
pub fn find_pids(command: &str, group: &str) -> anyhow::Result<Vec<u32>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir("/proc").context("list the processes")? {
        let entry = entry.context("list the processes")?;
        let Some(id) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else {
            continue;
        };
        // A process that exits meanwhile has neither file.
        let read = |file: &str| std::fs::read_to_string(entry.path().join(file)).unwrap_or_default();
        if read("cmdline").replace('\0', " ").starts_with(command) && read("cgroup").contains(group) {
            found.push(id);
        }
    }
    Ok(found)
}

/// User plus system.
pub fn own_cpu_time() -> Duration {
    read_cpu_time("self")
}

fn read_cpu_time(process: &str) -> Duration {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    // Fields after the parenthesised name (proc(5)): utime is the 12th of them, stime the 13th, in ticks of 10 ms.
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let times = after_name.split_whitespace().skip(11).take(2);
    let ticks = times.filter_map(|field| field.parse::<u64>().ok());
    Duration::from_millis(ticks.sum::<u64>() * 10)
}

/// Finds a workspace binary next to the current executable, or in a directory above it if that is a test.
pub fn workspace_binary(name: &str) -> anyhow::Result<PathBuf> {
    let own = std::env::current_exe().context("find this program")?;
    let mut candidates = own.ancestors().skip(1).map(|dir| dir.join(name));
    let found = candidates.find(|path| path.is_file());
    found.with_context(|| format!("{name} is not built: run `make build`"))
}
