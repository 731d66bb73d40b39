//! The data that a follower sends to the leader for one write.

use bytes::Bytes;

use crate::auth::credential::Credential;

pub(crate) struct ForwardedWrite {
    /// The encoded proposal.
    pub(crate) proposal: Bytes,
    /// The caller's credential, which the leader authenticates again.
    pub(crate) credential: Credential,
    /// The W3C trace context of the forwarding span; `None` if tracing is off.
    pub(crate) traceparent: Option<String>,
}
