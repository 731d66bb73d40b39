//! Bounds the CPU time spent on failed logins.
//!
//! A forged token looks valid until its signature is checked, so rejecting unchecked tokens would reject valid ones
//! too. Instead, once failures have used up the budget, checks wait in a queue. Valid credentials use no budget.

use std::net::IpAddr;
use std::pin::pin;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::shares::Shares;

/// Failed logins may use `1 / CORE_SHARE_DIVISOR` of one core.
const CORE_SHARE_DIVISOR: u32 = 4;
/// Length of the window over which unused budget accumulates, which allows short bursts of failures.
const BURST_WINDOW: Duration = Duration::from_secs(1);
/// Maximum time charged for one failed check. A longer measurement means that the thread was preempted.
const MAX_FAILURE_COST: Duration = Duration::from_millis(20);
/// Maximum number of credential checks waiting in the queue; one address may use half. It is lower than a port's limit
/// on concurrent requests, so that the queue cannot crowd out credentials that need no signature check.
const MAX_QUEUED_CHECKS: usize = 1_024;

/// Too many credentials are waiting for verification. The rejected one may be valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("too many tokens from your address are waiting to be verified; try again")]
pub(crate) struct QueueFull;

/// The CPU time that failed logins may use, and the queue of checks that wait for more of it.
pub(super) struct FailureBudget {
    exhausted_until: Mutex<Option<Instant>>,
    queue: Shares<IpAddr>,
    /// Locked by the check at the front of the queue. tokio's mutex is fair, so checks run in arrival order.
    queue_head: tokio::sync::Mutex<()>,
}

impl Default for FailureBudget {
    fn default() -> Self {
        Self {
            exhausted_until: Mutex::default(),
            queue: Shares::new(MAX_QUEUED_CHECKS),
            queue_head: tokio::sync::Mutex::default(),
        }
    }
}

impl FailureBudget {
    /// Waits until a credential from `address` may be checked.
    pub(super) async fn wait(&self, address: IpAddr) -> Result<(), QueueFull> {
        if self.time_until_available(Instant::now()).is_none() && self.queue.in_use() == 0 {
            return Ok(());
        }
        let _queued = self.queue.take(address, 1).ok_or(QueueFull)?;
        let _head = self.queue_head.lock().await;
        // Sleep once instead of looping: callers that bypass the queue also use up budget, and must not stall the
        // queue.
        if let Some(delay) = self.time_until_available(Instant::now()) {
            tokio::time::sleep(delay.min(MAX_FAILURE_COST * CORE_SHARE_DIVISOR)).await;
        }
        Ok(())
    }

    /// Runs `check` and, if it fails, charges the time spent polling it to the budget. Time spent waiting, such as for
    /// an issuer's keys, is not charged.
    pub(super) async fn run<T, E>(&self, check: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let (mut check, mut cost) = (pin!(check), Duration::ZERO);
        let result = std::future::poll_fn(|context| {
            let started = Instant::now();
            let polled = check.as_mut().poll(context);
            cost += started.elapsed();
            polled
        })
        .await;
        if result.is_err() {
            self.charge(cost, Instant::now());
        }
        result
    }

    fn time_until_available(&self, now: Instant) -> Option<Duration> {
        let until = (*self.exhausted_until.lock())?;
        (until > now).then(|| until - now)
    }

    fn charge(&self, cost: Duration, now: Instant) {
        let mut until = self.exhausted_until.lock();
        let earliest = now.checked_sub(BURST_WINDOW).unwrap_or(now);
        let from = until.map_or(earliest, |until| until.max(earliest));
        *until = Some((from + cost.min(MAX_FAILURE_COST) * CORE_SHARE_DIVISOR).min(now + BURST_WINDOW));
    }

    #[cfg(test)]
    pub(super) fn exhaust(&self, delay: Duration) {
        *self.exhausted_until.lock() = Some(Instant::now() + delay);
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use futures::FutureExt as _;

    use super::*;

    const COST: Duration = Duration::from_millis(1);

    #[test]
    fn failure_flood_is_limited_to_quarter_core() {
        let (budget, started) = (FailureBudget::default(), Instant::now());
        let (mut now, mut used) = (started, Duration::ZERO);
        while now - started < Duration::from_mins(1) {
            now += budget.time_until_available(now).unwrap_or_default() + COST;
            used += COST;
            budget.charge(COST, now);
        }
        assert!((15_000..=15_300).contains(&used.as_millis()), "{used:?}");
        assert_eq!(budget.time_until_available(now + BURST_WINDOW), None);
    }

    #[tokio::test]
    async fn only_failures_are_charged() {
        let budget = FailureBudget::default();
        assert_eq!(budget.run(async { Ok::<(), ()>(()) }).await, Ok(()));
        assert!(budget.exhausted_until.lock().is_none());
        assert_eq!(budget.run(async { Err::<(), ()>(()) }).await, Err(()));
        assert!(budget.exhausted_until.lock().is_some());
    }

    #[tokio::test]
    async fn single_address_cannot_fill_queue() {
        let budget = FailureBudget::default();
        let address = |number: u32| IpAddr::from(Ipv4Addr::from(number));
        assert_eq!(budget.wait(address(1)).now_or_never(), Some(Ok(())));
        budget.exhaust(Duration::from_hours(1));
        let _head = budget.queue_head.lock().await;
        let mut waiting: Vec<_> = (0..MAX_QUEUED_CHECKS / 2)
            .map(|_| Box::pin(budget.wait(address(1))))
            .collect();
        assert!(waiting.iter_mut().all(|wait| wait.now_or_never().is_none()));
        assert_eq!(budget.wait(address(1)).now_or_never(), Some(Err(QueueFull)));
        assert_eq!(budget.wait(address(2)).now_or_never(), None);
    }
}
