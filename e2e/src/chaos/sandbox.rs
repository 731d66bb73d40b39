//! Isolates a run in its own network, mount and PID namespaces (the sandbox). When its first process exits, for any
//! reason, the kernel kills the others and removes the network, the mounts and the loop devices.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use anyhow::Context as _;
use tokio::process::Child;
use tokio::signal::unix::{SignalKind, signal};

/// Each binary that a run needs, with the Debian package that provides it.
const REQUIRED_BINARIES: [(&str, &str); 14] = [
    ("ip", "iproute2"),
    ("tc", "iproute2"),
    ("nft", "nftables"),
    ("strace", "strace"),
    ("xfs_io", "xfsprogs"),
    ("mkfs.ext4", "e2fsprogs"),
    ("mount", "mount"),
    ("umount", "mount"),
    ("df", "coreutils"),
    ("fallocate", "util-linux"),
    ("unshare", "util-linux"),
    ("nsenter", "util-linux"),
    ("setpriv", "util-linux"),
    ("faketime", "faketime"),
];
const INSIDE_ENV_VAR: &str = "CONFMAN_CHAOS_INSIDE";

pub fn is_inside() -> bool {
    std::env::var_os(INSIDE_ENV_VAR).is_some()
}

/// Re-executes this binary with the same arguments in a new sandbox and returns its exit code. The sandbox is killed
/// when the thread that first polls this future exits.
pub async fn enter() -> anyhow::Result<i32> {
    check_prerequisites()?;
    let mut sandbox = Command::new("setpriv");
    sandbox
        .args(["--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork"])
        .args(["--kill-child=KILL", "--mount-proc"])
        .arg(std::env::current_exe().context("find this program")?)
        .args(std::env::args_os().skip(1))
        .env(INSIDE_ENV_VAR, "1")
        .env("PATH", search_path()?)
        .stdin(Stdio::null());
    let mut child = tokio::process::Command::from(sandbox)
        .spawn()
        .context("start unshare")?;
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    // An interrupt also reaches the process inside, which cleans up and exits.
    let status = loop {
        tokio::select! {
            status = child.wait() => break status.context("wait for unshare")?,
            _ = interrupt.recv() => {}
            _ = terminate.recv() => break kill_sandbox(&mut child).await?,
        }
    };
    // 128 means killed by a signal, as in a shell.
    Ok(status.code().unwrap_or(128))
}

/// Kills the sandbox. Unlike a terminal's interrupt, SIGTERM reaches only this process.
async fn kill_sandbox(child: &mut Child) -> anyhow::Result<ExitStatus> {
    child.kill().await.context("end the room")?;
    child.wait().await.context("wait for the room")
}

fn search_path() -> anyhow::Result<OsString> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let sbin_dirs = ["/usr/sbin", "/sbin"].map(PathBuf::from);
    std::env::join_paths(std::env::split_paths(&path).chain(sbin_dirs)).context("put the search path together")
}

/// Fails with a specific message if a binary or privilege is missing, so that a fault that cannot be injected is not
/// mistaken for a harmless one.
fn check_prerequisites() -> anyhow::Result<()> {
    let dirs: Vec<_> = std::env::split_paths(&search_path()?).collect();
    let is_installed = |program: &str| dirs.iter().any(|dir| dir.join(program).is_file());
    for (program, package) in REQUIRED_BINARIES {
        anyhow::ensure!(
            is_installed(program),
            "{program} is missing: install the Debian package {package} (e2e/build/prepare does it for root)"
        );
    }
    let status = std::fs::read_to_string("/proc/self/status").context("read the rights of this process")?;
    let is_root = status.lines().any(|line| line.starts_with("Uid:\t0\t0\t"));
    anyhow::ensure!(
        is_root,
        "network namespaces, loop devices and strace need root (CAP_SYS_ADMIN, CAP_NET_ADMIN, CAP_SYS_PTRACE)"
    );
    let has_loop = Path::new("/dev/loop-control").exists();
    anyhow::ensure!(
        has_loop,
        "/dev/loop-control is missing: this kernel has no loop devices"
    );
    Ok(())
}

/// Runs `program` to completion and returns its stdout; on failure the error includes its stderr.
pub(crate) fn run<'a>(program: &str, arguments: impl IntoIterator<Item = &'a str>) -> anyhow::Result<String> {
    run_command(Command::new(program).args(arguments))
}

pub(crate) fn run_command(command: &mut Command) -> anyhow::Result<String> {
    let program = command.get_program().display().to_string();
    let output = command.stdin(Stdio::null()).output();
    let output = output.with_context(|| format!("start {program}"))?;
    anyhow::ensure!(
        output.status.success(),
        "{program} {:?}: {} {}",
        command.get_args().collect::<Vec<_>>(),
        output.status,
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
