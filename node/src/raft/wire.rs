//! What peers exchange: one frame type for every call, the headers that say who speaks, and the small messages that
//! belong to no record of the store. Their schema is `node/store/proto/peer.proto`.

mod forward;
mod headers;
#[allow(unreachable_pub, clippy::pedantic, reason = "generated")]
mod proto {
    include!(concat!(env!("OUT_DIR"), "/confman.v1.rs"));
}

use bytes::Bytes;
use confman_core::cluster::FIRST_VERSION;
use confman_core::ids::Timestamp;
use tonic::Status;

pub use self::headers::{CallHeaders, CheckHeaders, LocalPeer, PROTOCOL, sender};
pub use self::proto::membership_request::Ask as MembershipAsk;
pub use self::proto::{
    ForwardAnswer, ForwardFailure, ForwardItem, ForwardRequest, ForwardResponse, Frame, HelloRequest, HelloResponse,
    MemberReport, MembershipRequest, MembershipResponse, MembershipState, SnapshotFilesThere,
};
use super::membership::error::{MembershipError, MembershipOutcome};
pub use crate::compat::raft_wire::*;

/// Largest frame: an append of 1 MiB may carry one entry that is larger.
pub const MAX_FRAME_BYTES: usize = 64 * 1024 * 1024;

impl Frame {
    /// A frame with this body.
    pub fn new(body: Bytes) -> Self {
        Self { body }
    }

    /// A frame with this message.
    pub fn from_message(message: &impl prost::Message) -> Self {
        Self::new(message.encode_to_vec().into())
    }

    /// Reads the message.
    pub fn read<M: prost::Message + Default>(self) -> Result<M, Status> {
        M::decode(self.body).map_err(|error| Status::invalid_argument(format!("cannot decode the message: {error}")))
    }
}

impl HelloResponse {
    /// Highest cluster version that its program supports.
    pub fn supported_version(&self) -> u16 {
        supported_version(self.cluster_version)
    }
}

impl MemberReport {
    /// What its clock shows, if it says.
    pub fn time(&self) -> Option<Timestamp> {
        (self.time != 0).then(|| Timestamp::from_millis(self.time))
    }

    /// Highest cluster version that its program supports.
    pub fn supported_version(&self) -> u16 {
        supported_version(self.cluster_version)
    }
}

/// A cluster version as a peer says it; one that says none supports the first.
fn supported_version(reported: u32) -> u16 {
    u16::try_from(reported).unwrap_or(u16::MAX).max(FIRST_VERSION)
}

impl MembershipResponse {
    /// The answer that says `changed`.
    pub fn of(changed: MembershipOutcome) -> Self {
        let (state, node_id) = match changed {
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

    /// What it says.
    pub fn read(self) -> Result<MembershipOutcome, MembershipError> {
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
