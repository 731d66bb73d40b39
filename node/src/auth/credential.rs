//! The credential that a request presented. It travels with a forwarded write, so that the leader authenticates the
//! caller itself instead of trusting the forwarding node.

use std::fmt;
use std::sync::Arc;

use confman_core::login::LoginToken;

use super::certificates::CertificateChain;

/// An unverified credential from a request.
#[derive(Clone, PartialEq, Eq)]
pub enum Credential {
    ApiKey(Arc<str>),
    /// A JWT from a trusted issuer, or a Kubernetes login token.
    Bearer(Arc<str>),
    /// A user's client certificate. For a forwarded write, the leader verifies the chain and subject again, but relies
    /// on the forwarding node to have checked that the client holds the private key.
    ClientCertificate(CertificateChain),
    /// The operator's client certificate. TLS ends at the node that receives the request, so for a forwarded write the
    /// leader relies on that node's own certificate instead.
    Operator,
}

impl fmt::Debug for Credential {
    /// Prints only the variant, so that credentials never reach the logs.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::ApiKey(_) => "ApiKey",
            Self::Bearer(_) => "Bearer",
            Self::ClientCertificate(_) => "ClientCertificate",
            Self::Operator => "Operator",
        })
    }
}

impl Credential {
    pub(crate) fn login_token(&self) -> Option<&str> {
        match self {
            Self::Bearer(text) if LoginToken::is_login_token(text) => Some(text),
            Self::Bearer(_) | Self::ApiKey(_) | Self::ClientCertificate(_) | Self::Operator => None,
        }
    }
}
