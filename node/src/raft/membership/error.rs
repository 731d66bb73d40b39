//! The outcomes and errors of membership changes, and their conversion to and from gRPC messages.

use confman_store::TypeConfig;
use confman_store::types::NodeId;
use openraft::errors::{ChangeMembershipError, ClientWriteError};
use tonic::{Code, Status};

use crate::raft::wire::{MembershipResponse, MembershipState};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MembershipError {
    /// The node is not the leader, and no other leader was found in time.
    #[error("the cluster has no leader; nothing was changed")]
    NoLeader,
    /// The current membership does not allow the change.
    #[error("{0}")]
    Refused(String),
    #[error("no member has the id {0}")]
    NotFound(NodeId),
    /// The change may or may not have been applied.
    #[error("it is not known whether the change was made: {0}; look at the status of the cluster")]
    Unknown(String),
}

/// The state of the affected node after a successful change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MembershipOutcome {
    /// The node is a learner, and will be promoted once it has caught up.
    Learner(NodeId),
    Voter(NodeId),
    Removed(NodeId),
    /// The node is now the leader.
    Leads(NodeId),
}

impl MembershipResponse {
    /// Encodes the result of a membership change.
    pub(crate) fn from_outcome(outcome: MembershipOutcome) -> Self {
        let (state, node_id) = match outcome {
            MembershipOutcome::Learner(id) => (MembershipState::Learner, id),
            MembershipOutcome::Voter(id) => (MembershipState::Voter, id),
            MembershipOutcome::Removed(id) => (MembershipState::Removed, id),
            MembershipOutcome::Leads(id) => (MembershipState::Leads, id),
        };
        Self {
            node_id,
            state: state.into(),
        }
    }

    /// Decodes the result. Fails on an unknown state, which means that the leader runs a newer version.
    pub(crate) fn into_outcome(self) -> Result<MembershipOutcome, MembershipError> {
        match self.state() {
            MembershipState::Learner => Ok(MembershipOutcome::Learner(self.node_id)),
            MembershipState::Voter => Ok(MembershipOutcome::Voter(self.node_id)),
            MembershipState::Removed => Ok(MembershipOutcome::Removed(self.node_id)),
            MembershipState::Leads => Ok(MembershipOutcome::Leads(self.node_id)),
            MembershipState::Unspecified => {
                let detail = "the leader is newer than this node".to_owned();
                Err(MembershipError::Unknown(detail))
            }
        }
    }
}

pub(super) fn from_raft_error(error: ClientWriteError<TypeConfig>) -> MembershipError {
    match error {
        // A new leader must commit an entry of its own first, which takes only a moment.
        ClientWriteError::ForwardToLeader(_)
        | ClientWriteError::ChangeMembershipError(ChangeMembershipError::UncommittedLeaderLog(_)) => {
            MembershipError::NoLeader
        }
        ClientWriteError::LogEntryDiscarded(_) => MembershipError::Unknown(error.to_string()),
        ClientWriteError::ChangeMembershipError(error) => MembershipError::Refused(error.to_string()),
        ClientWriteError::PreconditionFailed(_) => {
            MembershipError::Refused("the membership has just changed; retry".to_owned())
        }
    }
}

impl From<MembershipError> for Status {
    fn from(error: MembershipError) -> Self {
        match error {
            MembershipError::NoLeader => Self::aborted(error.to_string()),
            MembershipError::Refused(detail) => Self::failed_precondition(detail),
            MembershipError::NotFound(id) => Self::not_found(id.to_string()),
            MembershipError::Unknown(detail) => Self::unknown(detail),
        }
    }
}

pub(super) fn from_status(status: &Status) -> MembershipError {
    let detail = status.message().to_owned();
    match (status.code(), detail.parse()) {
        (Code::Aborted, _) => MembershipError::NoLeader,
        (Code::FailedPrecondition, _) => MembershipError::Refused(detail),
        (Code::NotFound, Ok(id)) => MembershipError::NotFound(id),
        (code, _) => MembershipError::Unknown(format!("{code:?}: {detail}")),
    }
}
