//! Set-up that must finish before a real timer fires, such as the expiry of a change.

use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::OnceLock;
use std::task::Poll;
use std::time::{Duration, Instant};

use crate::wait::DEADLINE;

/// Covers the rounding of timestamps.
const MARGIN: Duration = Duration::from_millis(10);

/// The period of one attempt of [`ahead_of_timer`].
#[derive(Debug)]
pub struct Timer {
    seconds: u32,
    started: OnceLock<Instant>,
}

impl Timer {
    /// Starts the period and returns its seconds. Call it before setting the real timer.
    pub fn start_seconds(&self) -> u32 {
        self.started.get_or_init(Instant::now);
        self.seconds
    }

    /// Like [`Self::start_seconds`], but returns a text such as `4s`.
    pub fn start(&self) -> String {
        format!("{}s", self.start_seconds())
    }

    fn may_have_fired(&self) -> bool {
        let period = Duration::from_secs(self.seconds.into());
        self.started.get().is_some_and(|at| at.elapsed() + MARGIN >= period)
    }
}

/// Runs `set_up` until it finishes within its timer's period, which begins at `seconds` and doubles each time.
///
/// A late attempt proves nothing, so its result or panic is discarded. Each attempt must create its own fixture.
pub async fn ahead_of_timer<T>(mut seconds: u32, mut set_up: impl AsyncFnMut(&Timer) -> T) -> T {
    loop {
        let started = OnceLock::new();
        let timer = Timer { seconds, started };
        let mut attempt = Box::pin(set_up(&timer));
        let outcome = poll_fn(
            |context| match catch_unwind(AssertUnwindSafe(|| attempt.as_mut().poll(context))) {
                Ok(progress) => progress.map(Ok),
                Err(panic) => Poll::Ready(Err(panic)),
            },
        )
        .await;
        if !timer.may_have_fired() {
            return outcome.unwrap_or_else(|panic| resume_unwind(panic));
        }
        assert!(
            u64::from(seconds) < DEADLINE.as_secs(),
            "the set-up takes more than {seconds}s"
        );
        seconds = (seconds * 2).max(1);
    }
}
