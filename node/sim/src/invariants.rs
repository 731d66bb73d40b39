//! The properties that every run must satisfy, one per file. Each can check every event and the final state.

mod acknowledged_writes_survive;
mod approvals_count_once;
mod audit_chain_is_whole;
mod cluster_recovers;
mod committed_log_never_forks;
mod members_run;
mod one_leader_a_leadership;
mod published_was_approved;
mod reads_are_fresh;
mod replay_is_the_state;
mod replicas_are_equal;
mod versions_have_no_gaps;
mod votes_are_kept;

use std::fmt;
use std::time::Duration;

use crate::model::{Entry, Event, NodeId, StoredState};

/// A safety or liveness property of a run.
pub trait Invariant: Send {
    fn name(&self) -> &'static str;

    /// Checks the next event.
    ///
    /// # Errors
    /// A description of the violation.
    fn see(&mut self, _event: &Event) -> Result<(), String> {
        Ok(())
    }

    /// Checks the final state of the run.
    ///
    /// # Errors
    /// A description of the violation.
    fn at_end(&mut self, _final_state: &FinalState) -> Result<(), String> {
        Ok(())
    }
}

pub struct FinalState {
    /// Every entry that any member applied, in log order.
    pub log: Vec<Entry>,
    /// The state from replaying `log` from the start.
    pub replay: StoredState,
    /// The final state of each running member.
    pub members: Vec<(NodeId, StoredState)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub invariant: &'static str,
    /// The simulated time at which the violation was detected.
    pub at: Duration,
    pub detail: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = self.at.as_secs_f64();
        write!(
            formatter,
            "{} is violated at {at:.4} s: {}",
            self.invariant, self.detail
        )
    }
}

pub fn all_invariants() -> Vec<Box<dyn Invariant>> {
    vec![
        Box::<acknowledged_writes_survive::AcknowledgedWritesSurvive>::default(),
        Box::<reads_are_fresh::ReadsAreFresh>::default(),
        Box::<one_leader_a_leadership::OneLeaderALeadership>::default(),
        Box::<votes_are_kept::VotesAreKept>::default(),
        Box::<committed_log_never_forks::CommittedLogNeverForks>::default(),
        Box::<replicas_are_equal::ReplicasAreEqual>::default(),
        Box::<versions_have_no_gaps::VersionsHaveNoGaps>::default(),
        Box::<published_was_approved::PublishedWasApproved>::default(),
        Box::<approvals_count_once::ApprovalsCountOnce>::default(),
        Box::<audit_chain_is_whole::AuditChainIsWhole>::default(),
        Box::<replay_is_the_state::ReplayIsTheState>::default(),
        Box::<members_run::MembersRun>::default(),
        Box::<cluster_recovers::ClusterRecovers>::default(),
    ]
}
