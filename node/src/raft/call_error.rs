//! Classifies failed RPCs to peers, and converts them to openraft's errors.

use confman_store::{CodecError, TypeConfig};
use openraft::AnyError;
use openraft::errors::{NetworkError, RPCError, StreamingError, Unreachable};
use tonic::{Code, Status};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PeerCallError {
    /// There is no connection: nothing was sent.
    #[error("no connection: {0}")]
    NotConnected(String),
    /// The peer rejected the call without acting: wrong node, cluster or protocol, or not enough disk space.
    #[error("refused: {0}")]
    Refused(String),
    /// Any other failure; the peer may have processed the call.
    #[error("{0}")]
    Broken(String),
}

impl PeerCallError {
    /// Returns a nonzero code that identifies the variant, so that it can be stored in an atomic.
    pub(crate) const fn kind(&self) -> u8 {
        match self {
            Self::NotConnected(_) => 1,
            Self::Refused(_) => 2,
            Self::Broken(_) => 3,
        }
    }
}

impl From<Status> for PeerCallError {
    fn from(status: Status) -> Self {
        if let Some(reason) = connect_error(&status) {
            Self::NotConnected(reason)
        } else if status.code() == Code::FailedPrecondition {
            Self::Refused(status.message().to_owned())
        } else {
            Self::Broken(format!("{:?}: {}", status.code(), status.message()))
        }
    }
}

impl From<CodecError> for PeerCallError {
    fn from(error: CodecError) -> Self {
        Self::Broken(error.to_string())
    }
}

/// Makes openraft back off only if an immediate retry cannot help: no connection, or a peer that rejects the call.
impl From<PeerCallError> for RPCError<TypeConfig> {
    fn from(error: PeerCallError) -> Self {
        match error {
            PeerCallError::NotConnected(_) | PeerCallError::Refused(_) => {
                Self::Unreachable(Unreachable::new(&AnyError::new(&error)))
            }
            PeerCallError::Broken(_) => Self::Network(NetworkError::new(&AnyError::new(&error))),
        }
    }
}

impl From<PeerCallError> for StreamingError<TypeConfig> {
    fn from(error: PeerCallError) -> Self {
        match error {
            PeerCallError::NotConnected(_) | PeerCallError::Refused(_) => {
                Self::Unreachable(Unreachable::new(&AnyError::new(&error)))
            }
            PeerCallError::Broken(_) => Self::Network(NetworkError::new(&AnyError::new(&error))),
        }
    }
}

/// Returns the connection error behind `status`, if the request never left this node.
fn connect_error(status: &Status) -> Option<String> {
    let mut cause = std::error::Error::source(status);
    while let Some(error) = cause {
        if let Some(connect) = error.downcast_ref::<tonic::ConnectError>() {
            return Some(connect.to_string());
        }
        cause = error.source();
    }
    None
}
