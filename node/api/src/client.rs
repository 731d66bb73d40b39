//! Typed HTTP clients for nodes: [`Client`] for the public API and [`OperatorClient`] for the internal one.
//!
//! Both fail over between their endpoints, and return a [`ClientError`] that says whether a failed write may have taken
//! effect.

mod activity;
mod audit;
mod cluster;
mod deploy;
mod events;
mod governance;
mod keys;
mod login;
mod operator;
mod pod_ips;
mod preserve;
mod projection;
mod public;
mod query;
mod read;
mod readers;
mod relay;
mod rollout;
mod sweeps;
#[cfg(test)]
mod tests;
mod transport;
mod watch;
mod workflow;
mod write;

use confman_core::outcome::Rejection;
pub use confman_core::proposal::Precondition;

use crate::problem::Problem;

pub use activity::ActivityFilter;
pub use audit::{AuditExport, AuditOrder, AuditQuery, AuditTail};
pub use login::{Login, LoginKey, LoginProvider, Session};
pub use operator::{OperatorClient, OperatorClientOptions};
pub use pod_ips::PodIps;
pub use public::{Client, ClientOptions, Credential, GovernedResult};
pub use read::{FormattedValue, KeyFilter, LongPollChange, LongPollResult, RequestFilter};
/// The body of a [relayed](Client::relay) response.
pub use reqwest::Body as RelayBody;
pub use watch::{Watch, WatchEvent, WatchOptions};
pub use write::{NewValue, RollbackResult};

/// Why a request failed. A write that may have taken effect is reported as `OutcomeUnknown`, except that a node's
/// `internal` problem stays a `Problem`, which has the trace ID.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The state machine rejected the write; nothing changed. A retry fails the same way until the state changes.
    #[error("refused: {0}")]
    Refused(Rejection, Box<Problem>),
    /// A node or a proxy responded with an error status that is neither a rejection nor an unknown outcome.
    #[error("{}", describe_problem(.0))]
    Problem(Box<Problem>),
    /// No endpoint could be reached, none responded to a read, or the request could not be built; nothing changed.
    #[error("no node can be reached: {0}")]
    Unreachable(String),
    /// The response to a read could not be parsed; nothing changed.
    #[error("the answer of the node cannot be read: {0}")]
    Unreadable(String),
    /// A write was sent, but no response arrived or a proxy responded with a server error, so it may or may not have
    /// been applied. Retry it with the same ID.
    #[error("the outcome is not known: {0}")]
    OutcomeUnknown(String),
}

fn describe_problem(problem: &Problem) -> String {
    if problem.is_from_confman() {
        format!(
            "the node answered {} {}: {}",
            problem.status, problem.title, problem.detail
        )
    } else {
        problem.detail.clone()
    }
}

impl ClientError {
    /// Returns the problem document, if a node responded with one.
    pub fn problem(&self) -> Option<&Problem> {
        match self {
            Self::Refused(_, problem) | Self::Problem(problem) => Some(problem),
            Self::Unreachable(_) | Self::Unreadable(_) | Self::OutcomeUnknown(_) => None,
        }
    }

    /// Returns `true` if the node responded with 404.
    pub fn is_not_found(&self) -> bool {
        self.problem().is_some_and(|problem| problem.status == 404)
    }

    /// Returns `true` if retrying the same request may succeed: after a timeout, rate limit, server error, full disk,
    /// connection failure, unreadable response or unknown outcome.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Refused(..) => false,
            Self::Problem(problem) => matches!(problem.status, 408 | 429 | 500 | 502 | 503 | 504 | 507),
            Self::Unreachable(_) | Self::Unreadable(_) | Self::OutcomeUnknown(_) => true,
        }
    }
}

/// The cryptography of every TLS connection.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but the alternative is a second C library"
)]
pub fn crypto_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Why a client could not be built.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// The endpoint list is empty, or an endpoint is not an HTTP(S) URL.
    #[error("endpoint {0:?} is not a URL like https://host:port")]
    BadEndpoint(String),
    /// A certificate or key is not valid PEM of the right kind.
    #[error("cannot read the {what}: {detail}")]
    BadPem {
        /// The invalid input, such as `CA` or `client key`.
        what: &'static str,
        /// The parse error.
        detail: String,
    },
    /// rustls rejected the certificate or key.
    #[error("cannot set up TLS")]
    Tls(#[source] rustls::Error),
    /// reqwest rejected the settings.
    #[error("cannot set up the HTTP client")]
    Http(#[source] reqwest::Error),
}
