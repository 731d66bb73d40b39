//! Measures the CPU time of a validation, so that a busy or throttled node reaches the same verdict as an idle one.

use std::cell::Cell;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

thread_local! {
    /// The work that this thread has done in [`Stopwatch::pause`].
    pub(super) static PAUSED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    /// The work that other threads have done for this one.
    static DELEGATED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Must be read on the thread that started it.
#[derive(Clone, Copy, Debug)]
pub struct Stopwatch {
    started: Duration,
}

impl Stopwatch {
    pub fn start() -> Self {
        Self {
            started: counted_work(),
        }
    }

    pub fn elapsed(self) -> Duration {
        counted_work().saturating_sub(self.started)
    }

    /// Runs `wait` with all of this thread's stopwatches paused. Calls may be nested.
    pub fn pause<T>(wait: impl FnOnce() -> T) -> T {
        let stopwatch = Self::start();
        let result = wait();
        let uncounted = stopwatch.elapsed();
        PAUSED.set(PAUSED.get() + uncounted);
        result
    }

    /// Counts the `work` that another thread has done for this one.
    pub(super) fn add_delegated(work: Duration) {
        DELEGATED.set(DELEGATED.get() + work);
    }
}

fn counted_work() -> Duration {
    let own = Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default();
    (own + DELEGATED.get()).saturating_sub(PAUSED.get())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validator_cache::ValidatorCache;

    const SPAN: Duration = Duration::from_millis(50);

    fn work() {
        let stopwatch = Stopwatch::start();
        while stopwatch.elapsed() < SPAN {}
    }

    #[test]
    fn only_work_counts_on_whichever_thread_it_runs() {
        let stopwatch = Stopwatch::start();
        std::thread::sleep(SPAN);
        Stopwatch::pause(|| Stopwatch::pause(work));
        assert!(stopwatch.elapsed() < SPAN);

        ValidatorCache::new(0).run_exclusive(work);
        assert!(stopwatch.elapsed() >= SPAN);
    }
}
