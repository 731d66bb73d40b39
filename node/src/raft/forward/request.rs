//! What a follower sends to the leader for one write.

use bytes::Bytes;

use crate::auth::credential::Credential;

/// A write for the leader.
pub(crate) struct ForwardedWrite {
    /// The encoded proposal.
    pub(crate) proposal: Bytes,
    /// What its caller was authenticated by.
    pub(crate) credential: Credential,
    /// Trace context of the span that it is a part of; none while spans are off.
    pub(crate) traceparent: Option<String>,
}
