//! Errors of a reconcile.

pub use crate::compat::in_error::*;
use confman_api::causes;
use confman_api::client::{BuildError, ClientError};

/// Why a step of a reconcile failed; it is tried again after a delay.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The API server.
    #[error("{doing}")]
    Kubernetes {
        /// What was tried.
        doing: &'static str,
        /// Why it failed.
        source: Box<kube::Error>,
    },
    /// A node.
    #[error("{doing}")]
    Node {
        /// What was tried.
        doing: &'static str,
        /// Why it failed.
        source: Box<ClientError>,
    },
    /// There is no way to reach the nodes.
    #[error("reach the nodes")]
    Courier(#[from] NodeClientError),
    /// A stamp cannot be signed for now.
    #[error("{message}")]
    Unsigned {
        /// Reason of a condition.
        reason: &'static str,
        /// Its message.
        message: String,
    },
    /// A certificate.
    #[error("make certificates")]
    Certificate(#[from] crate::certificates::CertificateError),
    /// A Secret of ours does not hold what it should.
    #[error("Secret {name} is damaged: {detail}")]
    DamagedSecret {
        /// Its name.
        name: String,
        /// What is wrong.
        detail: String,
    },
    /// No randomness.
    #[error("the system gives no randomness")]
    Randomness,
    /// An object without what every stored object has.
    #[error("the object has no {0}")]
    Incomplete(&'static str),
}

impl Error {
    /// The API server failed while `doing`.
    pub fn kubernetes(doing: &'static str) -> impl FnOnce(kube::Error) -> Self {
        move |source| Self::Kubernetes {
            doing,
            source: Box::new(source),
        }
    }

    /// Whether it says nothing about the object, but of the API server or admission at the moment.
    pub fn is_outage(&self) -> bool {
        match self {
            Self::Kubernetes { doing: _, source } | Self::Courier(NodeClientError::Read(source)) => is_outage(source),
            Self::Unsigned { .. } => true,
            Self::Courier(NodeClientError::Missing(_) | NodeClientError::Build(_))
            | Self::Node { .. }
            | Self::Certificate(_)
            | Self::DamagedSecret { .. }
            | Self::Randomness
            | Self::Incomplete(_) => false,
        }
    }

    /// A node failed while `doing`.
    pub fn node(doing: &'static str) -> impl FnOnce(ClientError) -> Self {
        move |source| Self::Node {
            doing,
            source: Box::new(source),
        }
    }
}

/// Whether the API server could not be reached or had no time, or somebody else was quicker: asking again brings another answer.
pub fn is_outage(error: &kube::Error) -> bool {
    if let kube::Error::Api(status) = error {
        matches!(status.code, 409 | 429 | 500..)
    } else {
        !matches!(error, kube::Error::SerdeError(_))
    }
}

/// Whether RBAC said no.
pub fn is_forbidden(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 403)
}

/// An error with its causes, as one line; of an answer of the API server only what it said.
pub fn with_causes(error: &(dyn std::error::Error + 'static)) -> String {
    let text = causes::with_causes(error);
    let mut causes = std::iter::successors(Some(error), |error| error.source());
    match causes.find_map(api_error_message) {
        // The error's own text says it twice, and how it is represented.
        Some((error, message)) => text.replace(&error.to_string(), message),
        None => text,
    }
}

/// An answer of the API server among errors, and what it says.
fn api_error_message<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<(&'a kube::Error, &'a str)> {
    let boxed = error.downcast_ref::<Box<kube::Error>>().map(AsRef::as_ref);
    let error = error.downcast_ref().or(boxed)?;
    let kube::Error::Api(status) = error else {
        return None;
    };
    Some((error, status.message.as_str())).filter(|(_, message)| !message.is_empty())
}

/// Why there is no courier for a cluster.
#[derive(Debug, thiserror::Error)]
pub enum NodeClientError {
    /// The Secret cannot be read.
    #[error("read the Secret with the operator's client certificate")]
    Read(#[source] Box<kube::Error>),
    /// The Secret does not exist (yet), or lacks an entry.
    #[error("Secret {0} with the operator's client certificate is missing or incomplete")]
    Missing(String),
    /// The Secret holds something else.
    #[error("the Secret with the operator's client certificate cannot be used")]
    Build(#[from] BuildError),
}
