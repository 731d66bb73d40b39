//! Measures how stale a follower's state may be: the monotonic time since the last accepted leader message whose commit
//! index has been applied here.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// A state older than this counts as cut off. It exceeds the time of an election at the default settings.
const MAX_STATE_AGE: Duration = Duration::from_secs(3);

/// Whether a node is cut off, given the age of its state. `None` means that it has never heard a leader.
pub(crate) fn is_cut_off(state_age: Option<Duration>) -> bool {
    state_age.is_none_or(|age| age > MAX_STATE_AGE)
}

/// Updated by the peer server as leader messages arrive, and queried by reads.
#[derive(Clone, Debug, Default)]
pub struct Freshness {
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    /// The highest commit index in any leader's message, accepted or not.
    max_commit: u64,
    /// The latest instant for which all entries committed by then are known to be applied.
    fresh_at: Option<Instant>,
    /// The commit index and arrival time of the oldest accepted message that is not applied yet.
    pending: Option<(u64, Instant)>,
}

impl State {
    fn advance(&mut self, applied: u64) {
        if let Some((commit, received_at)) = self.pending
            && applied >= commit
        {
            self.fresh_at = self.fresh_at.max(Some(received_at));
            self.pending = None;
        }
    }
}

impl Freshness {
    /// Records the commit index of a leader's message, which is valid even if the message is rejected.
    pub(crate) fn record_commit(&self, commit: u64) {
        let mut state = self.state.lock();
        state.max_commit = state.max_commit.max(commit);
    }

    /// The highest commit index reported by any leader, or 0.
    pub(crate) fn max_commit_index(&self) -> u64 {
        self.state.lock().max_commit
    }

    /// Records that an accepted leader message carried the index `commit`, while this node had applied up to `applied`.
    pub(crate) fn record_accepted(&self, commit: u64, received_at: Instant, applied: u64) {
        let mut state = self.state.lock();
        state.advance(applied);
        if applied >= commit {
            state.fresh_at = state.fresh_at.max(Some(received_at));
        } else if state.pending.is_none() {
            state.pending = Some((commit, received_at));
        }
    }

    /// Returns the age of the state at index `applied`, or `None` if it has not been current since startup.
    pub(crate) fn age(&self, applied: u64) -> Option<Duration> {
        let mut state = self.state.lock();
        state.advance(applied);
        state.fresh_at.map(|at| at.elapsed())
    }

    /// Whether a leader has confirmed the state at index `applied` within the time of an election.
    pub(super) fn is_recent(&self, applied: u64) -> bool {
        !is_cut_off(self.age(applied))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_counts_once_commit_index_is_applied() {
        let freshness = Freshness::default();
        assert_eq!(freshness.age(10), None, "no leader was heard");
        let received_at = Instant::now();
        freshness.record_accepted(7, received_at, 5);
        assert_eq!(freshness.age(6), None, "7 is not applied yet");
        assert!(freshness.age(7).is_some());
    }

    #[test]
    fn later_message_does_not_hide_earlier_applied_one() {
        let freshness = Freshness::default();
        let start = Instant::now();
        freshness.record_accepted(7, start, 5);
        freshness.record_accepted(900, start + Duration::from_millis(5), 5);
        assert!(freshness.age(7).is_some(), "7 is applied, although 900 is not");
    }
}
