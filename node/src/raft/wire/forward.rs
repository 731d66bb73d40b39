//! Converts a forwarded write and its caller's credential to and from a [`ForwardItem`].

use std::fmt;

use bytes::Bytes;
use rustls::pki_types::CertificateDer;

use super::ForwardItem;
use crate::auth::credential::Credential;

/// One write as a follower sends it to the leader.
pub(crate) struct ForwardedWrite {
    pub(crate) proposal: Bytes,
    /// The caller's credential, which the leader authenticates again.
    pub(crate) credential: Credential,
    /// The W3C trace context of the forwarding span; `None` if tracing is off.
    pub(crate) traceparent: Option<String>,
}

impl ForwardItem {
    pub(crate) fn new(id: u64, write: ForwardedWrite) -> Self {
        let mut item = Self {
            id,
            proposal: write.proposal,
            traceparent: write.traceparent,
            ..Self::default()
        };
        match write.credential {
            Credential::ApiKey(text) => item.api_key = Some(text.as_ref().to_owned()),
            Credential::Bearer(text) => item.token = Some(text.as_ref().to_owned()),
            Credential::ClientCertificate(chain) => {
                item.certificates = chain.iter().map(|certificate| certificate.as_ref().to_vec()).collect();
            }
            Credential::Operator => {}
        }
        item
    }

    /// The credential that the original caller authenticated with.
    pub(crate) fn credential(&self) -> Credential {
        if let Some(text) = &self.api_key {
            return Credential::ApiKey(text.as_str().into());
        }
        if let Some(text) = &self.token {
            return Credential::Bearer(text.as_str().into());
        }
        if self.certificates.is_empty() {
            return Credential::Operator;
        }
        let chain = self.certificates.iter().cloned().map(CertificateDer::from);
        Credential::ClientCertificate(chain.collect())
    }
}

impl fmt::Debug for ForwardItem {
    /// Omits the secret, since credentials must never be logged.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "write {} by {:?}", self.id, self.credential())
    }
}
