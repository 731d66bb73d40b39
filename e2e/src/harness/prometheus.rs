//! The Prometheus binary of Debian's package, unpacked into the cache so that no service is installed.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use crate::harness::kubernetes::cache_dir;

const BINARY: &str = "usr/bin/prometheus";

/// The first call downloads the package.
pub(crate) fn binary() -> anyhow::Result<PathBuf> {
    let tools = cache_dir()?.join("tools");
    let binary = tools.join("prometheus/prometheus");
    if binary.exists() {
        return Ok(binary);
    }
    std::fs::create_dir_all(tools.join("prometheus")).context("create the directory for Prometheus")?;
    let download = tempfile::tempdir_in(&tools).context("create a directory for the download")?;
    let hint = || {
        format!(
            "get Debian's package prometheus: run `apt-get update`, or copy a Prometheus binary to {}",
            binary.display()
        )
    };
    run(download.path(), "apt-get", &["download", "prometheus"]).with_context(hint)?;
    let package = std::fs::read_dir(&download)?.next().with_context(hint)??;
    let package = package.path().display().to_string();
    run(download.path(), "dpkg-deb", &["--extract", &package, "."]).with_context(hint)?;
    std::fs::rename(download.path().join(BINARY), &binary).with_context(hint)?;
    Ok(binary)
}

fn run(directory: &Path, program: &str, arguments: &[&str]) -> anyhow::Result<()> {
    let output = Command::new(program).args(arguments).current_dir(directory).output();
    let output = output.with_context(|| format!("run {program}"))?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "{program}: {}", stderr.trim());
    Ok(())
}
