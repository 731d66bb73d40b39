//! The credential that a request presented. It travels with a forwarded write, so that the leader authenticates the
//! caller itself instead of trusting the forwarding node.

use std::fmt;
use std::sync::Arc;

use confman_core::login::LoginToken;

use super::certificates::CertificateChain;
pub use crate::compat::auth_credential::*;

/// An unverified credential from a request.
#[derive(Clone, PartialEq, Eq)]
pub enum Credential {
    ApiKey(Arc<str>),
    /// An issuer's token or a Kubernetes login token.
    Bearer(Arc<str>),
    /// A user's certificate. In a forwarded write, the leader trusts the forwarding node that the client proved
    /// possession of the private key, but verifies the chain and subject again.
    ClientCertificate(CertificateChain),
    /// The operator's client certificate. TLS terminates at the receiving node, so in a forwarded write that node's
    /// certificate stands in for it.
    Courier,
}

impl fmt::Debug for Credential {
    /// Prints only the variant, so that credentials never reach the logs.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::ApiKey(_) => "ApiKey",
            Self::Bearer(_) => "Bearer",
            Self::ClientCertificate(_) => "ClientCertificate",
            Self::Courier => "Courier",
        })
    }
}

impl Credential {
    pub fn login_token(&self) -> Option<&str> {
        match self {
            Self::Bearer(text) if LoginToken::is_login_token(text) => Some(text),
            Self::Bearer(_) | Self::ApiKey(_) | Self::ClientCertificate(_) | Self::Courier => None,
        }
    }
}
