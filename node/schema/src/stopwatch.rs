//! Measures how long validation works, without the time that it waits for memory.

use std::cell::Cell;
use std::time::{Duration, Instant};

thread_local! {
    /// The total time that this thread has spent in [`Stopwatch::pause`].
    pub(super) static PAUSED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Must be read on the thread that started it.
#[derive(Clone, Copy, Debug)]
pub struct Stopwatch {
    started: Instant,
    paused_at_start: Duration,
}

impl Stopwatch {
    pub fn start() -> Self {
        Self {
            started: Instant::now(),
            paused_at_start: PAUSED.get(),
        }
    }

    pub fn elapsed(self) -> Duration {
        let paused = PAUSED.get().saturating_sub(self.paused_at_start);
        self.started.elapsed().saturating_sub(paused)
    }

    /// Runs `wait` with all of this thread's stopwatches paused. Calls may be nested.
    pub fn pause<T>(wait: impl FnOnce() -> T) -> T {
        let (started, paused) = (Instant::now(), PAUSED.get());
        let result = wait();
        PAUSED.set(paused + started.elapsed());
        result
    }
}
