//! One memory budget for request bodies, the Raft pipeline, storage and caches, derived from the container's limit.

use std::path::Path;

use confman_api::limits;
pub(crate) use confman_validate::large_work;

const MIB: usize = 1 << 20;

/// How much memory a node may use, and the share of each large consumer.
///
/// The shares add up to much less than the limit: a body is copied several times on its way through the log into the state,
/// the allocator returns memory late, and connections need the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryBudget {
    limit: usize,
}

impl Default for MemoryBudget {
    fn default() -> Self {
        Self { limit: 1024 * MIB }
    }
}

impl MemoryBudget {
    /// Lower bound of the budget in bytes, used even if the memory limit is smaller.
    const MIN_BYTES: usize = 256 * MIB;
    /// Upper bound of the budget in bytes; more memory does not make a node faster.
    const MAX_BYTES: usize = 8192 * MIB;

    /// Creates a budget for a memory limit of `limit` bytes, clamped to the supported range.
    pub fn new(limit: u64) -> Self {
        Self {
            limit: usize::try_from(limit)
                .unwrap_or(usize::MAX)
                .clamp(Self::MIN_BYTES, Self::MAX_BYTES),
        }
    }

    /// Uses the memory limit of this process's cgroup, or the default if there is none.
    pub fn detect() -> Self {
        let cgroups = std::fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        cgroup_limit(&cgroups, Path::new("/sys/fs/cgroup")).map_or_else(Self::default, Self::new)
    }

    /// The total budget in bytes.
    pub const fn limit(self) -> usize {
        self.limit
    }

    /// Bytes allowed for request bodies in flight. Writes forwarded by followers have a separate allowance of the same
    /// size.
    pub(crate) const fn request_body_bytes(self) -> usize {
        self.limit / 64
    }

    /// Capacity of the rendered view cache, in bytes.
    pub(crate) const fn view_cache_bytes(self) -> usize {
        self.limit / 16
    }

    /// Capacity of the cache of compiled schemas, in bytes.
    pub(crate) const fn schema_cache_bytes(self) -> usize {
        self.limit / 8
    }

    /// Bytes of compiled schemas that the validation of one change may keep from being evicted.
    pub(crate) const fn pinned_schema_bytes(self) -> usize {
        self.limit / 4
    }

    /// Capacity of the cache of responses from Git forges, in bytes.
    pub(crate) const fn forge_cache_bytes(self) -> usize {
        self.limit / 64
    }

    /// How many large documents may be processed at once; see [`large_work`].
    pub(crate) fn large_work_concurrency(self) -> usize {
        (self.limit / (512 * MIB)).max(1)
    }

    /// Capacity of the list of recent readers, in bytes.
    pub(crate) const fn reader_log_bytes(self) -> usize {
        self.limit / 64
    }

    /// The default limit on concurrent streams and long polls. A long poll takes up to 50 KiB while it is answered.
    pub(crate) fn max_watches(self) -> usize {
        limits::WATCHES.value.min(self.limit / (64 << 10))
    }

    /// The store's cache sizes. Its write buffers fit the smallest budget, and larger ones would lengthen the replay
    /// after a crash.
    pub(crate) fn store_options(self) -> confman_store::Options {
        let default = confman_store::Options::default();
        confman_store::Options {
            block_cache_bytes: self.limit / 32,
            tail_cache_bytes: default.tail_cache_bytes.min(self.limit / 32),
            ..default
        }
    }
}

/// Returns the lowest memory limit of the cgroup named in `cgroups` (the text of `/proc/self/cgroup`) and its
/// ancestors. Inside a container, the root of `mount` is the container's own cgroup, whatever path `cgroups` names.
fn cgroup_limit(cgroups: &str, mount: &Path) -> Option<u64> {
    /// cgroup v1 represents "no limit" as a number just below 2^63.
    const UNLIMITED: u64 = 1 << 62;
    let files = cgroups.lines().filter_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        let (root, file) = match controllers {
            "" => (mount.to_owned(), "memory.max"),
            _ if controllers.split(',').any(|name| name == "memory") => (mount.join("memory"), "memory.limit_in_bytes"),
            _ => return None,
        };
        let cgroups = Path::new(path.trim_start_matches('/')).ancestors();
        Some(cgroups.map(move |cgroup| root.join(cgroup).join(file)))
    });
    let limits = files
        .flatten()
        .filter_map(|file| std::fs::read_to_string(file).ok()?.trim().parse().ok());
    limits.filter(|limit| *limit < UNLIMITED).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(cgroups: &str, files: &[(&str, &str)]) -> Option<u64> {
        let mount = tempfile::tempdir().expect("a directory");
        for (name, text) in files {
            let file = mount.path().join(name);
            std::fs::create_dir_all(file.parent().expect("a parent")).expect("a directory");
            std::fs::write(file, text).expect("a file");
        }
        cgroup_limit(cgroups, mount.path())
    }

    #[test]
    fn lowest_limit_wins_in_both_cgroup_versions() {
        assert_eq!(limit("0::/\n", &[("memory.max", "1000\n")]), Some(1000));
        assert_eq!(limit("0::/\n", &[("memory.max", "max\n")]), None);
        let nested = [
            ("pod/node/memory.max", "max\n"),
            ("pod/memory.max", "7\n"),
            ("other/memory.max", "1\n"),
        ];
        assert_eq!(limit("0::/pod/node\n", &nested), Some(7));
        let v1 = "5:cpu:/x\n4:memory:/kubepods/pod/node\n0::/\n";
        assert_eq!(limit(v1, &[("memory/memory.limit_in_bytes", "9\n")]), Some(9));
        let unlimited = [("memory/memory.limit_in_bytes", "9223372036854771712\n")];
        assert_eq!(limit(v1, &unlimited), None);
    }

    #[test]
    fn defaults_match_limits_and_minimum_fits_bodies() {
        assert_eq!(
            MemoryBudget::default().request_body_bytes(),
            limits::BODY_BYTES_IN_FLIGHT.value
        );
        assert_eq!(
            MemoryBudget::default().store_options(),
            confman_store::Options::default()
        );
        assert!(MemoryBudget::new(1).request_body_bytes() >= 2 * limits::BODY.value);
    }

    #[test]
    fn small_container_allows_fewer_watches() {
        let watches = |mib: u64| MemoryBudget::new(mib << 20).max_watches();
        assert_eq!([256, 512, 1024, 4096].map(watches), [4_096, 8_192, 16_384, 16_384]);
    }
}
