//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod membership {
    pub use crate::membership::{
        JoinDecision as Admission, MemberProgress as Seen, MembershipAction as Step, ObservedMembership as View,
        QUORUM_TIMEOUT as QUORUM_WAIT, RECONCILE_INTERVAL as INTERVAL, RemovalPlan as Removal,
        ReplacementAction as Replacement, VolumeInfo as Found, observe as view, unchanged_precondition as unchanged,
    };
}
pub(crate) mod progress {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use openraft::{RaftMetrics, RaftTypeConfig};

    use crate::NodeId;
    pub use crate::progress::time_since_last_response as heard_ago;

    pub fn has_quorum<C: RaftTypeConfig<NodeId = NodeId>>(
        metrics: &RaftMetrics<C>,
        voters: &BTreeSet<NodeId>,
        window: Duration,
    ) -> bool {
        let has_responded = |id: NodeId| id == metrics.id || heard_ago(metrics, id).is_some_and(|ago| ago <= window);
        voters.iter().filter(|id| has_responded(**id)).count() > voters.len() / 2
    }
}
pub(crate) mod settings {
    pub use crate::settings::{RaftTiming as Pace, raft_config as config};
}
pub(crate) mod write {
    pub use crate::write::{
        ForwardWait as Forwarding, RetryAction as Next, RetryPolicy as Retries, WriteAttempt as Attempt,
        WriteResult as Answered, WriteTimeouts as Timeouts,
    };
}
pub(crate) mod leader {
    pub use crate::leader::{leader_retry_delay as retry_after, wait_for_metrics_change as await_change};
}

pub mod snapshot {
    use openraft::alias::{SmSnapshotOf, VoteOf};
    use openraft::errors::Fatal;
    use openraft::raft::SnapshotResponse;
    use openraft::storage::RaftStateMachine;
    use openraft::{Raft, RaftTypeConfig};

    pub async fn install<C: RaftTypeConfig, SM: RaftStateMachine<C>>(
        raft: &Raft<C, SM>,
        vote: VoteOf<C>,
        snapshot: SmSnapshotOf<C, SM>,
    ) -> Result<SnapshotResponse<C>, Fatal<C>> {
        raft.install_full_snapshot(vote, snapshot).await
    }
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::NodeId;
    use crate::membership::{JoinDecision, MembershipAction, ObservedMembership, RemovalPlan, ReplacementAction};
    use crate::write::{ProposeError, RetryAction, RetryPolicy, WriteAttempt};
    use confman_core::ids::LogPosition;
    use confman_core::outcome::{Outcome, Rejection};
    use openraft::RaftTypeConfig;
    use openraft::errors::Fatal;
    use openraft::raft::WriteResult;
    use std::time::Duration;

    impl RetryPolicy {
        pub fn after(&mut self, attempt: &WriteAttempt, elapsed: Duration) -> RetryAction {
            self.next_action(attempt, elapsed)
        }
    }
    impl WriteAttempt {
        pub fn applied(position: LogPosition, verdict: Option<Result<Outcome, Rejection>>) -> Self {
            Self::from_applied_entry(position, verdict)
        }
        pub fn of<C: RaftTypeConfig>(
            result: Result<WriteResult<C>, Fatal<C>>,
            applied: impl FnOnce(C::R) -> Self,
        ) -> Self {
            Self::from_raft_result(result, applied)
        }
        pub fn answer(self) -> Result<crate::write::WriteResult, ProposeError> {
            self.into_result()
        }
    }
    impl<LogId> ObservedMembership<LogId> {
        pub fn admission(&self, id: NodeId, address: &str, is_empty: bool, max_members: usize) -> JoinDecision {
            self.check_join(id, address, is_empty, max_members)
        }
        pub fn removal(&self, id: NodeId) -> RemovalPlan {
            self.plan_removal(id)
        }
        pub fn replacement(&self, unresponsive: NodeId, found: NodeId, is_empty: bool) -> ReplacementAction {
            self.plan_replacement(unresponsive, found, is_empty)
        }
        pub fn answers(&self, id: NodeId) -> bool {
            self.is_responsive(id)
        }
        pub fn next(&self) -> MembershipAction {
            self.next_action()
        }
    }
}
