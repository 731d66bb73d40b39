//! Wire types of the gRPC protocol between nodes: the `Frame` that wraps every message, the identity headers, and the
//! messages that are not store records. The schema is `node/store/proto/peer.proto`.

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

pub(crate) use self::forward::ForwardedWrite;
pub use self::headers::{CallHeaders, LocalPeer};
pub(crate) use self::headers::{CheckHeaders, sender_id};
pub(crate) use self::proto::ReportRequest;
pub(crate) use self::proto::membership_request::Ask as MembershipAsk;
pub(crate) use self::proto::{
    ForwardAnswer, ForwardFailure, ForwardItem, ForwardRequest, ForwardResponse, HelloRequest, HelloResponse,
    MemberReport, MembershipRequest, MembershipResponse, SnapshotFilesThere,
};
pub use self::proto::{Frame, MembershipState};

/// Maximum frame size. Append batches are limited to 1 MiB, but a single entry may be larger.
pub(crate) const MAX_FRAME_BYTES: usize = 64 * 1024 * 1024;

impl Frame {
    pub fn new(body: Bytes) -> Self {
        Self { body }
    }

    pub(crate) fn from_message(message: &impl prost::Message) -> Self {
        Self::new(message.encode_to_vec().into())
    }

    pub(crate) fn into_message<M: prost::Message + Default>(self) -> Result<M, Status> {
        M::decode(self.body).map_err(|error| Status::invalid_argument(format!("cannot decode the message: {error}")))
    }
}

impl HelloResponse {
    /// The highest cluster version that the peer's binary supports.
    pub(crate) fn supported_version(&self) -> u16 {
        to_supported_version(self.cluster_version)
    }
}

impl MemberReport {
    /// The member's wall clock time, or `None` if it reported none.
    pub(crate) fn time(&self) -> Option<Timestamp> {
        (self.time != 0).then(|| Timestamp::from_millis(self.time))
    }

    /// The highest cluster version that the member's binary supports.
    pub(crate) fn supported_version(&self) -> u16 {
        to_supported_version(self.cluster_version)
    }
}

/// Converts a reported cluster version. A peer that reports none (0) supports only the first version.
fn to_supported_version(reported: u32) -> u16 {
    u16::try_from(reported).unwrap_or(u16::MAX).max(FIRST_VERSION)
}
