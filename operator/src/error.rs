//! The error type of reconciles, and helpers that classify and format API server errors.

use confman_api::causes;
use confman_api::client::{BuildError, ClientError};

/// A failed reconcile step. The object is retried with backoff.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{action}")]
    Kubernetes {
        /// The action that failed, such as "read the `StatefulSet`".
        action: &'static str,
        source: Box<kube::Error>,
    },
    #[error("{action}")]
    Node {
        /// The action that failed, such as "submit the request".
        action: &'static str,
        source: Box<ClientError>,
    },
    /// No client for the cluster's nodes could be built.
    #[error("reach the nodes")]
    NodeClient(#[from] NodeClientError),
    /// Admission temporarily cannot sign a stamp.
    #[error("{message}")]
    Unsigned { reason: &'static str, message: String },
    #[error("make certificates")]
    Certificate(#[from] crate::certificates::CertificateError),
    /// An operator-managed Secret has missing or invalid contents.
    #[error("Secret {name} is damaged: {detail}")]
    DamagedSecret { name: String, detail: String },
    #[error("the system gives no randomness")]
    Randomness,
    /// An object lacks a field, or a valid value, that every stored object should have.
    #[error("the object has no {0}")]
    Incomplete(&'static str),
    /// The rollout's ledger has changed since it was read, so the plan is outdated.
    #[error("the rollout has moved since it was read")]
    RolloutMoved,
}

impl Error {
    /// Returns a function for `map_err` that wraps a Kubernetes error with the `action` that failed.
    pub fn kubernetes(action: &'static str) -> impl FnOnce(kube::Error) -> Self {
        move |source| Self::Kubernetes {
            action,
            source: Box::new(source),
        }
    }

    /// Whether this is a temporary failure of the API server or admission, or a conflict, rather than a problem with
    /// the object.
    pub(crate) fn is_outage(&self) -> bool {
        match self {
            Self::Kubernetes { action: _, source } | Self::NodeClient(NodeClientError::Read(source)) => {
                is_outage(source)
            }
            Self::Unsigned { .. } | Self::RolloutMoved => true,
            Self::NodeClient(NodeClientError::Missing(_) | NodeClientError::Build(_))
            | Self::Node { .. }
            | Self::Certificate(_)
            | Self::DamagedSecret { .. }
            | Self::Randomness
            | Self::Incomplete(_) => false,
        }
    }

    /// Returns a function for `map_err` that wraps a node's error with the `action` that failed.
    pub fn node(action: &'static str) -> impl FnOnce(ClientError) -> Self {
        move |source| Self::Node {
            action,
            source: Box::new(source),
        }
    }
}

/// Whether `error` is transient: a connection failure, a conflict, throttling or a server error.
pub(crate) fn is_outage(error: &kube::Error) -> bool {
    if let kube::Error::Api(status) = error {
        matches!(status.code, 409 | 429 | 500..)
    } else {
        !matches!(error, kube::Error::SerdeError(_))
    }
}

/// An RBAC denial reads `User "…" cannot create resource "configmaps"`. Any other comes from a quota or a policy.
pub(crate) fn is_rbac_denial(message: &str) -> bool {
    message.contains("\" cannot ")
}

pub(crate) fn is_forbidden(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 403)
}

/// Formats `error` and its causes on one line, reducing an API server error to its message.
pub(crate) fn with_causes(error: &(dyn std::error::Error + 'static)) -> String {
    let text = causes::with_causes(error);
    let mut causes = std::iter::successors(Some(error), |error| error.source());
    match causes.find_map(api_error_message) {
        // `kube::Error`'s own text repeats the message and includes a debug dump.
        Some((error, message)) => text.replace(&error.to_string(), message),
        None => text,
    }
}

/// Downcasts `error` to an API server error, and returns it with its message if that is not empty.
fn api_error_message<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<(&'a kube::Error, &'a str)> {
    let boxed = error.downcast_ref::<Box<kube::Error>>().map(AsRef::as_ref);
    let error = error.downcast_ref().or(boxed)?;
    let kube::Error::Api(status) = error else {
        return None;
    };
    Some((error, status.message.as_str())).filter(|(_, message)| !message.is_empty())
}

/// Why a client for a cluster's nodes cannot be built from the Secret with the operator's client certificate.
#[derive(Debug, thiserror::Error)]
pub enum NodeClientError {
    #[error("read the Secret with the operator's client certificate")]
    Read(#[source] Box<kube::Error>),
    /// The Secret does not exist (yet), or lacks an entry.
    #[error("Secret {0} with the operator's client certificate is missing or incomplete")]
    Missing(String),
    #[error("the Secret with the operator's client certificate cannot be used")]
    Build(#[from] BuildError),
}
