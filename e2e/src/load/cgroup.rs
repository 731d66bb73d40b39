//! Runs a node under a real memory limit.

use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::wrapper;

/// A memory cgroup for one process; removed on drop. Creating one needs root.
pub(super) struct Cgroup(PathBuf);

impl Cgroup {
    pub(super) fn new(mib: u64) -> anyhow::Result<Self> {
        let own = std::fs::read_to_string("/proc/self/cgroup").context("read this process's cgroups")?;
        let v1 = own
            .lines()
            .find_map(|line| line.split_once(":memory:"))
            .map(|(_, path)| format!("/sys/fs/cgroup/memory{path}"));
        let file = if v1.is_some() {
            "memory.limit_in_bytes"
        } else {
            "memory.max"
        };
        let parent = v1.unwrap_or_else(|| "/sys/fs/cgroup".to_owned());
        let path = Path::new(&parent).join(format!("confman-load-{}", std::process::id()));
        std::fs::create_dir(&path).with_context(|| format!("create {} (needs root)", path.display()))?;
        let cgroup = Self(path);
        std::fs::write(cgroup.0.join(file), (mib << 20).to_string()).context("set the memory limit")?;
        Ok(cgroup)
    }

    /// Writes a wrapper script to `dir` that runs `binary` in this cgroup, and returns its path.
    pub(super) fn wrap(&self, binary: &Path, dir: &Path) -> anyhow::Result<PathBuf> {
        let script = wrapper::write(binary, dir, "echo $$ >\"${0%/*}/cgroup/cgroup.procs\"\nexec")?;
        std::os::unix::fs::symlink(&self.0, dir.join("cgroup"))?;
        Ok(script)
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // A leftover empty cgroup is harmless.
        let _ = std::fs::remove_dir(&self.0);
    }
}
