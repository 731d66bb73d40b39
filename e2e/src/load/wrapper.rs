//! Shell scripts that stand in for the node's binary, to run it in another environment or under another program.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

/// Writes a script to `dir` that consists of the shell code `launch`, followed by `binary` and the script's arguments,
/// and returns its path. `launch` must use `exec`, so that the node keeps the process ID. In it, `${0%/*}` is `dir`.
pub(super) fn write(binary: &Path, dir: &Path, launch: &str) -> anyhow::Result<PathBuf> {
    std::fs::create_dir_all(dir)?;
    let binary = std::fs::canonicalize(binary).with_context(|| format!("find {}", binary.display()))?;
    // Use a symlink, so that no path needs quoting.
    std::os::unix::fs::symlink(binary, dir.join("program"))?;
    let script = dir.join("wrapper");
    std::fs::write(
        &script,
        format!("#!/bin/sh -e\n{launch} \"${{0%/*}}/program\" \"$@\"\n"),
    )?;
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755))?;
    Ok(script)
}
