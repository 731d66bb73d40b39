//! Classifies the result of a write attempt and decides whether to retry it.
//!
//! A write is retried only if it certainly had no effect: there was no leader, or the state that it was validated
//! against changed before it was applied. Any doubt is reported to the client as an unknown outcome.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use confman_core::ids::LogPosition;
use confman_core::outcome::{Outcome, Rejection};
use openraft::RaftTypeConfig;
use openraft::errors::{ClientWriteError, Fatal};

use crate::leader;

/// Upper bound of the backoff before a change is validated again, in milliseconds. The backoff starts at 1 ms and
/// doubles.
const MAX_BACKOFF_MS: u64 = 512;
/// How much longer than the commit timeout a follower waits for a forwarded write. The leader enforces that timeout
/// itself, so this matters only if the leader does not respond at all.
const FORWARD_MARGIN: Duration = Duration::from_secs(2);
/// How long a forwarded write still waits for a leader that has been replaced. Also the interval between calls of
/// [`ForwardWait::tick`].
pub const FORWARD_GRACE: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug)]
pub struct WriteTimeouts {
    /// How long a write waits for a leader to be elected.
    pub leader_wait: Duration,
    /// How long a write waits to be committed.
    pub commit: Duration,
}

/// Why a write got no result from the state machine.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Nothing was written: no leader within [`WriteTimeouts::leader_wait`].
    #[error("the cluster has no leader; nothing was written")]
    NoLeader,
    /// Nothing was written: the number or total size of pending writes is at its limit.
    #[error("too many writes are waiting to commit; nothing was written")]
    Overloaded,
    /// Nothing was written: the leader's volume is almost full, or no majority of nodes has free space.
    #[error("the volumes of the nodes are almost full; nothing was written")]
    StorageFull,
    /// Nothing was written: the leader does not accept the caller's credential.
    #[error("the leader does not accept the credential: {0}; nothing was written")]
    Unauthorized(String),
    /// The write may or may not have been committed.
    #[error("it is not known whether the write happened: {0}")]
    OutcomeUnknown(String),
}

/// The log position of an applied write, and the state machine's result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteResult {
    pub position: LogPosition,
    /// The state machine's result: what the write did, or why it was rejected.
    pub verdict: Result<Outcome, Rejection>,
}

/// The result of one attempt to write, before any retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteAttempt {
    /// The write has a result: its entry was applied, or the leader rejected it during validation.
    Answered(WriteResult),
    /// Not written, because the node is not the leader. The write can be retried.
    NotLeader,
    /// Not written, because too many writes are pending on the leader.
    Overloaded,
    /// Not written, because the volume is almost full.
    StorageFull,
    /// Not written, because the leader rejected the credential.
    Unauthorized(String),
    /// Possibly written, so the write must not be retried.
    Unknown(String),
}

impl WriteAttempt {
    /// Builds the attempt for an entry that was applied at `position`. A missing result counts as an unknown outcome.
    pub fn from_applied_entry(position: LogPosition, verdict: Option<Result<Outcome, Rejection>>) -> Self {
        match verdict {
            Some(verdict) => Self::Answered(WriteResult { position, verdict }),
            // Only entries without a proposal have no result, and this entry had a proposal.
            None => Self::Unknown("the entry has no verdict".to_owned()),
        }
    }

    /// Classifies openraft's `result`. `applied` converts the state machine's response.
    pub fn from_raft_result<C: RaftTypeConfig>(
        result: Result<openraft::raft::WriteResult<C>, Fatal<C>>,
        applied: impl FnOnce(C::R) -> Self,
    ) -> Self {
        match result {
            Ok(Ok(written)) => applied(written.response),
            Ok(Err(ClientWriteError::ForwardToLeader(_))) => Self::NotLeader,
            Ok(Err(error)) => Self::Unknown(error.to_string()),
            Err(fatal) => Self::Unknown(fatal.to_string()),
        }
    }

    pub fn into_result(self) -> Result<WriteResult, ProposeError> {
        match self {
            Self::Answered(result) => Ok(result),
            Self::NotLeader => Err(ProposeError::NoLeader),
            Self::Overloaded => Err(ProposeError::Overloaded),
            Self::StorageFull => Err(ProposeError::StorageFull),
            Self::Unauthorized(detail) => Err(ProposeError::Unauthorized(detail)),
            Self::Unknown(detail) => Err(ProposeError::OutcomeUnknown(detail)),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RetryAction {
    /// Sleep, then retry: the state that the change was validated against has changed.
    Backoff(Duration),
    /// Retry when leadership changes, or after this long.
    AwaitLeader(Duration),
    /// Stop retrying, and return the result of the last attempt.
    Finish,
}

#[derive(Debug)]
pub struct RetryPolicy {
    timeouts: WriteTimeouts,
    /// When the current wait for a leader started, relative to the start of the write.
    leader_wait_start: Duration,
    backoff_ms: u64,
}

impl RetryPolicy {
    pub fn new(timeouts: WriteTimeouts) -> Self {
        Self {
            timeouts,
            leader_wait_start: Duration::ZERO,
            backoff_ms: 1,
        }
    }

    /// Decides whether and when to retry after `attempt`. `elapsed` is the time since the write started.
    pub fn next_action(&mut self, attempt: &WriteAttempt, elapsed: Duration) -> RetryAction {
        if let WriteAttempt::Answered(WriteResult { position, verdict }) = attempt
            && matches!(verdict, Err(Rejection::VerdictOutdated))
            && elapsed < self.timeouts.commit
        {
            // Of the changes validated against the same state, only the first succeeds. Jitter derived from the log
            // index spreads out the retries of the others.
            let jitter = BuildHasherDefault::<DefaultHasher>::new().hash_one(position.index);
            let delay = Duration::from_millis(jitter % self.backoff_ms);
            self.leader_wait_start = elapsed + delay;
            self.backoff_ms = MAX_BACKOFF_MS.min(2 * self.backoff_ms);
            return RetryAction::Backoff(delay);
        }
        if *attempt != WriteAttempt::NotLeader {
            return RetryAction::Finish;
        }
        let waited = elapsed.saturating_sub(self.leader_wait_start);
        leader::leader_retry_delay(waited, self.timeouts.leader_wait)
            .map_or(RetryAction::Finish, RetryAction::AwaitLeader)
    }
}

/// Tracks a follower's wait for the response to a forwarded write. A leader that loses power closes no connections, so
/// the wait also ends once that leader has been replaced.
#[derive(Debug)]
pub struct ForwardWait {
    limit: Duration,
    waited: Duration,
    was_replaced: bool,
}

impl ForwardWait {
    pub fn new(timeouts: WriteTimeouts) -> Self {
        Self {
            limit: timeouts.commit + FORWARD_MARGIN,
            waited: Duration::ZERO,
            was_replaced: false,
        }
    }

    /// Call after each [`FORWARD_GRACE`] without a response. Returns the final result, or `None` to keep waiting.
    /// `is_replaced` is true if the leader has changed. `cancel` withdraws the write, and returns false if the write
    /// was already sent.
    pub fn tick(&mut self, is_replaced: bool, cancel: impl FnOnce() -> bool) -> Option<WriteAttempt> {
        if is_replaced && cancel() {
            return Some(WriteAttempt::NotLeader);
        }
        if self.was_replaced {
            let detail = "the leader was replaced before it answered";
            return Some(WriteAttempt::Unknown(detail.to_owned()));
        }
        self.was_replaced = is_replaced;
        self.waited += FORWARD_GRACE;
        let limit = self.limit.as_millis();
        (self.waited >= self.limit)
            .then(|| WriteAttempt::Unknown(format!("the leader did not answer within {limit} ms")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUTS: WriteTimeouts = WriteTimeouts {
        leader_wait: Duration::from_secs(3),
        commit: Duration::from_secs(10),
    };

    #[test]
    fn only_ineffective_writes_are_retried_until_timeout() {
        let outdated =
            WriteAttempt::from_applied_entry(LogPosition { term: 1, index: 7 }, Some(Err(Rejection::VerdictOutdated)));
        let mut retries = RetryPolicy::new(TIMEOUTS);
        let mut after = |attempt: &WriteAttempt, seconds| retries.next_action(attempt, Duration::from_secs(seconds));
        assert_eq!(after(&WriteAttempt::Unknown(String::new()), 0), RetryAction::Finish);
        assert_eq!(after(&WriteAttempt::Overloaded, 0), RetryAction::Finish);
        let waiting = after(&WriteAttempt::NotLeader, 2);
        assert!(matches!(waiting, RetryAction::AwaitLeader(_)));
        assert_eq!(after(&WriteAttempt::NotLeader, 3), RetryAction::Finish);
        assert_eq!(after(&outdated, 5), RetryAction::Backoff(Duration::ZERO));
        let waiting = after(&WriteAttempt::NotLeader, 7);
        assert!(matches!(waiting, RetryAction::AwaitLeader(_)), "the wait starts again");
        assert_eq!(after(&outdated, 10), RetryAction::Finish);
    }

    #[test]
    fn forwarded_write_is_retried_only_if_unsent() {
        let cancelled = ForwardWait::new(TIMEOUTS).tick(true, || true);
        assert_eq!(cancelled, Some(WriteAttempt::NotLeader));
        let mut sent = ForwardWait::new(TIMEOUTS);
        assert_eq!(sent.tick(true, || false), None, "the old leader may still answer");
        assert!(matches!(sent.tick(true, || false), Some(WriteAttempt::Unknown(_))));
        let mut unanswered = ForwardWait::new(TIMEOUTS);
        let ticks = (1..100).find(|_| unanswered.tick(false, || true).is_some());
        assert_eq!(ticks, Some(24));
    }
}
