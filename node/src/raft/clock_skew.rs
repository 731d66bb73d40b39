//! Whether the clock of this node can be believed. A leader's clock is the time of every change, and the time in the state never goes
//! back: after one write by a clock that is a year ahead, every key that signs stamps would have ended. So a leader whose clock is
//! ahead of those of the others, or has just leapt, writes nothing until it has been compared, and hands over if it is wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_core::ids::Timestamp;
use confman_store::types::NodeId;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::raft::report::Reporter;
use crate::raft::wire::MemberReport;
use crate::raft::{Raft, handover, leadership};
#[doc(hidden)]
pub use crate::time::now;

/// How far ahead a clock may be. Clocks that anybody keeps differ by milliseconds.
const TOLERANCE: Duration = Duration::from_mins(1);
/// A clock that goes so much further than time does has been set.
const LEAP: Duration = Duration::from_secs(10);
/// Between two comparisons of a clock that is believed.
const INTERVAL: Duration = Duration::from_secs(10);
/// Least pause between two comparisons.
const SOON: Duration = Duration::from_millis(200);

/// The clock of this node, as far as it can be believed. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Clock {
    inner: Arc<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// When it was last found right, by itself and by the processor; none if it is wrong or was never compared.
    right: Mutex<Option<(Timestamp, Instant)>>,
    doubted: Notify,
}

impl Clock {
    /// What it shows; none while it cannot be believed.
    pub fn believed(&self) -> Option<Timestamp> {
        let (now, right) = (now(), *self.inner.right.lock());
        let is_believed = right.is_some_and(|(shown, at)| ahead(now, shown) <= at.elapsed() + LEAP);
        if !is_believed {
            self.inner.doubted.notify_one();
        }
        is_believed.then_some(now)
    }

    /// Compares it with those of the other voters again and again, until `stop`.
    pub async fn compare(self, raft: Raft, reporter: Reporter, stop: CancellationToken) {
        loop {
            let others = reporter.other_voters().await;
            // Before Raft runs, or who is no member yet, knows of no others. Where there are some and none answers, nothing is known that
            // was not known before.
            let is_alone = others.is_empty() && leadership::is_member(&raft, *raft.node_id());
            if is_alone || others.iter().any(Option::is_some) {
                let right = self.judge(others.into_iter().flatten());
                if let Err(right) = right {
                    // Whoever leads next goes on; without a successor nothing is written here all the same.
                    handover::hand_over(&raft, |id| right.contains(&id)).await;
                }
            }
            let is_right = self.inner.right.lock().is_some();
            let pause = async {
                tokio::time::sleep(SOON).await;
                if is_right {
                    // Either way it is compared again.
                    let _ = tokio::time::timeout(INTERVAL, self.inner.doubted.notified()).await;
                }
            };
            if stop.run_until_cancelled(pause).await.is_none() {
                return;
            }
        }
    }

    /// Compares it with those of `others`. If it is wrong: whose are right.
    fn judge(&self, others: impl Iterator<Item = MemberReport>) -> Result<(), BTreeSet<NodeId>> {
        let now = now();
        let others: BTreeMap<_, _> = others
            .filter_map(|report| Some((report.node_id, report.time()?)))
            .collect();
        let middle = median(now, others.values());
        let error = ahead(now, middle);
        let is_right = |time| ahead(time, middle) <= TOLERANCE;
        let right = is_right(now).then(|| (now, Instant::now()));
        let was_right = std::mem::replace(&mut *self.inner.right.lock(), right).is_some();
        if right.is_some() {
            return Ok(());
        }
        if was_right {
            tracing::error!(
                seconds = error.as_secs(),
                "clock skew: this node's clock is ahead of the others; it does not lead until the clock is corrected"
            );
        }
        Err(others
            .into_iter()
            .filter(|(_, time)| is_right(*time))
            .map(|(id, _)| id)
            .collect())
    }
}

/// How much later `one` is than `other`.
fn ahead(one: Timestamp, other: Timestamp) -> Duration {
    let millis = one.as_millis().saturating_sub(other.as_millis());
    Duration::from_millis(u64::try_from(millis).unwrap_or(0))
}

/// The clock in the middle; of two in the middle the earlier one, which can do no harm.
fn median<'t>(own: Timestamp, others: impl Iterator<Item = &'t Timestamp>) -> Timestamp {
    let mut all: Vec<_> = others.copied().chain([own]).collect();
    all.sort_unstable();
    all.get((all.len() - 1) / 2).copied().unwrap_or(own)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn off(seconds: i64) -> Timestamp {
        Timestamp::from_millis(now().as_millis() + seconds * 1000)
    }

    /// Compares `clock` with others that are so many seconds off; which of them, from 1, are right if it is wrong.
    fn judge(clock: &Clock, others: &[i64]) -> Option<Vec<NodeId>> {
        let reports = others.iter().zip(1..).map(|(seconds, node_id)| MemberReport {
            node_id,
            time: off(*seconds).as_millis(),
            ..MemberReport::default()
        });
        clock.judge(reports).err().map(|right| right.into_iter().collect())
    }

    #[test]
    fn a_clock_is_believed_once_it_was_compared_and_while_most_are_not_behind_it() {
        let clock = Clock::default();
        assert_eq!(clock.believed(), None, "nobody has looked yet");
        assert_eq!(judge(&clock, &[]), None, "there is no other");
        for (others, right) in [
            (&[0, 0][..], None),
            (&[-7200, -7200], Some(vec![1, 2])),
            (&[-7200, 0], None),
            (&[7200, 7200], None),
            (&[-7200], Some(vec![1])),
            (&[7200], None),
            (&[0, -7200, -7200, -7200], Some(vec![2, 3, 4])),
        ] {
            assert_eq!(judge(&clock, others), right, "{others:?}");
            assert_eq!(clock.believed().is_some(), right.is_none(), "{others:?}");
        }
    }

    #[test]
    fn a_clock_that_leaps_ahead_is_not_believed_until_it_is_compared_again() {
        let clock = Clock::default();
        // As if it had shown an hour less a moment ago.
        *clock.inner.right.lock() = Some((off(-3600), Instant::now()));
        assert_eq!(clock.believed(), None);
        assert_eq!(judge(&clock, &[0]), None);
        assert!(clock.believed().is_some());
        *clock.inner.right.lock() = Some((off(3600), Instant::now()));
        assert!(clock.believed().is_some(), "one that goes back ends nothing early");
    }
}
