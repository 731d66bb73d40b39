//! Measures the CPU time of a single request. Linux reports a process's time only in ticks of 10 ms, but that of each
//! living thread in nanoseconds.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use confman_launcher::processes::Process;

/// User and system time are each rounded to a tick.
const MAX_ROUNDING: Duration = Duration::from_millis(20);

pub(super) struct CpuReading {
    total: Duration,
    threads: BTreeMap<PathBuf, Duration>,
}

impl CpuReading {
    pub(super) fn take(process: &Process) -> anyhow::Result<Self> {
        let mut threads = BTreeMap::new();
        for thread in std::fs::read_dir(format!("/proc/{}/task", process.id()))?.flatten() {
            // The thread may have ended since it was listed.
            let text = std::fs::read_to_string(thread.path().join("schedstat")).unwrap_or_default();
            if let Some(nanos) = text.split_whitespace().next() {
                threads.insert(thread.path(), Duration::from_nanos(nanos.parse()?));
            }
        }
        anyhow::ensure!(!threads.is_empty(), "this kernel has no /proc/PID/task/TID/schedstat");
        Ok(Self {
            total: process.cpu_time(),
            threads,
        })
    }

    pub(super) fn since(&self, earlier: &Self) -> Duration {
        let mut living = Duration::ZERO;
        for (thread, time) in &self.threads {
            living += time.saturating_sub(earlier.threads.get(thread).copied().unwrap_or_default());
        }
        // Only the total includes the threads that have ended meanwhile.
        let total = self.total.saturating_sub(earlier.total);
        if total > living + MAX_ROUNDING { total } else { living }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reading(total: u64, threads: [(&str, u64); 2]) -> CpuReading {
        let threads = threads.map(|(name, millis)| (PathBuf::from(name), Duration::from_millis(millis)));
        CpuReading {
            total: Duration::from_millis(total),
            threads: BTreeMap::from(threads),
        }
    }

    #[test]
    fn threads_may_start_and_end_between_readings() {
        let earlier = reading(100, [("main", 50), ("old", 50)]);
        assert_eq!(reading(110, [("main", 52), ("new", 1)]).since(&earlier).as_millis(), 3);
        assert_eq!(
            reading(600, [("main", 52), ("new", 1)]).since(&earlier).as_millis(),
            500
        );
    }
}
