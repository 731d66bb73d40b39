//! How old local reads may be: time since the last accepted leader message whose commit index is applied here, on the
//! monotonic clock.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// Shared between the peer server, which hears the leader, and the readers.
#[derive(Clone, Debug, Default)]
pub struct Freshness {
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    /// The highest commit index of any leader's message, accepted or not.
    max_commit: u64,
    /// Everything committed at this time is applied.
    fresh_at: Option<Instant>,
    /// The oldest accepted message whose commit index was not applied yet: (commit index, heard at).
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
    /// A leader's message said that `commit` is committed, which is true whether or not the message is accepted.
    pub fn record_commit(&self, commit: u64) {
        let mut state = self.state.lock();
        state.max_commit = state.max_commit.max(commit);
    }

    /// Index up to which the log is committed, as far as leaders have told; 0 if none has.
    pub fn committed(&self) -> u64 {
        self.state.lock().max_commit
    }

    /// An accepted message of the leader, heard at `heard_at`, said that `commit` is committed; `applied` is applied.
    pub fn record_accepted(&self, commit: u64, received_at: Instant, applied: u64) {
        let mut state = self.state.lock();
        state.advance(applied);
        if applied >= commit {
            state.fresh_at = state.fresh_at.max(Some(received_at));
        } else if state.pending.is_none() {
            state.pending = Some((commit, received_at));
        }
    }

    /// Age of a read of the state with `applied` applied; none if no leader was heard since the start.
    pub fn age(&self, applied: u64) -> Option<Duration> {
        let mut state = self.state.lock();
        state.advance(applied);
        state.fresh_at.map(|at| at.elapsed())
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
