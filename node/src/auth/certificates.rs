//! Authenticates users by client certificate. The chain is verified in the TLS handshake, and again by the leader when
//! a write is forwarded.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use confman_api::limits;
use confman_core::identity::{CERTIFICATE_REALM, spiffe_subject};
use confman_core::ids::Timestamp;
use confman_core::principal::{Actor, Principal, PrincipalKind};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme};
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

use super::claims::{VerifiedLogin, is_valid_name};

const MAX_CHAIN_LEN: usize = 8;
/// A URI SAN with this prefix identifies a cluster component, never a user.
const CLUSTER_URI_PREFIX: &str = "spiffe://confman.io/";

/// A certificate chain as the client sent it, leaf first.
pub type CertificateChain = Arc<[CertificateDer<'static>]>;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ClientCertificateError {
    #[error("client certificates are not accepted here")]
    NotConfigured,
    /// The certificate is signed by another CA, outside its validity period, or not for client authentication.
    #[error("the client certificate is not accepted: {0}")]
    Untrusted(String),
    /// The subject is not a valid user name, or the certificate belongs to a cluster component.
    #[error("the client certificate must have one common name of 1 to 256 bytes, at most {} organisations, and belong to a person", limits::GROUPS.value)]
    Name,
}

/// The CA that signs users' client certificates. Updated when the identity settings change.
#[derive(Default)]
pub(crate) struct ClientCa {
    verifier: ArcSwapOption<CaVerifier>,
}

struct CaVerifier(Arc<dyn ClientCertVerifier>);

impl ClientCa {
    /// Replaces the trusted roots with those in `pem`. With `None` or invalid PEM, no certificate is trusted.
    pub(crate) fn set_roots(&self, pem: Option<&str>) {
        let verifier = pem.and_then(|pem| match build_verifier(pem) {
            Ok(verifier) => Some(Arc::new(CaVerifier(verifier))),
            Err(error) => {
                tracing::error!(%error, "the client CA cannot be used; no client certificate is accepted");
                None
            }
        });
        self.verifier.store(verifier);
    }

    pub(crate) fn authenticate(
        &self,
        chain: &CertificateChain,
        now: Timestamp,
    ) -> Result<VerifiedLogin, ClientCertificateError> {
        let verifier = self.verifier.load_full().ok_or(ClientCertificateError::NotConfigured)?;
        let (leaf, intermediates) = chain.split_first().ok_or(ClientCertificateError::Name)?;
        let seconds = u64::try_from(now.as_millis() / 1000).unwrap_or(0);
        let now = UnixTime::since_unix_epoch(std::time::Duration::from_secs(seconds));
        let checked = verifier.0.verify_client_cert(leaf, intermediates, now);
        checked.map_err(|error| ClientCertificateError::Untrusted(error.to_string()))?;
        login_from_certificate(leaf).ok_or(ClientCertificateError::Name)
    }
}

fn build_verifier(pem: &str) -> Result<Arc<dyn ClientCertVerifier>, String> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
        let certificate = certificate.map_err(|error| error.to_string())?;
        roots.add(certificate).map_err(|error| error.to_string())?;
    }
    let provider = Arc::new(confman_api::client::crypto_provider());
    let built = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
    built.map_err(|error| error.to_string())
}

/// Maps the common name to a user and the organisations and SPIFFE ID to groups. Returns `None` if a name is invalid
/// or the certificate belongs to a cluster component.
fn login_from_certificate(leaf: &CertificateDer<'_>) -> Option<VerifiedLogin> {
    let (_, parsed) = X509Certificate::from_der(leaf).ok()?;
    let mut spiffe_id = None;
    if let Ok(Some(names)) = parsed.subject_alternative_name() {
        for name in &names.value.general_names {
            let GeneralName::URI(uri) = name else { continue };
            if uri.starts_with(CLUSTER_URI_PREFIX) {
                return None;
            }
            spiffe_id = spiffe_id.or_else(|| spiffe_subject(uri));
        }
    }
    let subject = parsed.subject();
    let mut names = subject.iter_common_name();
    let (name, None) = (names.next()?.as_str().ok()?, names.next()) else {
        return None;
    };
    let organisations = subject.iter_organization().map(|name| name.as_str().ok());
    let organisations: BTreeSet<&str> = organisations.collect::<Option<_>>()?;
    let is_valid = is_valid_name(name)
        && organisations.len() <= limits::GROUPS.value
        && organisations.iter().all(|organisation| is_valid_name(organisation));
    let principal = |kind, name: &str| Principal {
        kind,
        realm: CERTIFICATE_REALM.into(),
        name: name.into(),
    };
    let group = |name: &str| principal(PrincipalKind::Group, name);
    is_valid.then(|| VerifiedLogin {
        login: Actor {
            principal: principal(PrincipalKind::User, name),
            groups: organisations.iter().copied().map(group).chain(spiffe_id).collect(),
            ip: None,
        },
        expires_at: Timestamp::from_millis(parsed.validity().not_after.timestamp().saturating_mul(1000)),
    })
}

/// A TLS verifier that requests a client certificate if a client CA is configured, but does not require one.
pub(crate) struct OptionalClientCertVerifier {
    client_ca: Arc<ClientCa>,
    provider: Arc<rustls::crypto::CryptoProvider>,
}

impl OptionalClientCertVerifier {
    /// Creates a verifier that uses the roots that `client_ca` trusts at the time of each handshake.
    pub(crate) fn new(client_ca: Arc<ClientCa>) -> Self {
        Self {
            client_ca,
            provider: Arc::new(confman_api::client::crypto_provider()),
        }
    }
}

impl fmt::Debug for OptionalClientCertVerifier {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("OptionalClientCertVerifier")
    }
}

impl ClientCertVerifier for OptionalClientCertVerifier {
    fn offer_client_auth(&self) -> bool {
        self.client_ca.verifier.load().is_some()
    }

    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let unknown = || rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer);
        if intermediates.len() >= MAX_CHAIN_LEN {
            return Err(unknown());
        }
        let verifier = self.client_ca.verifier.load_full().ok_or_else(unknown)?;
        verifier.0.verify_client_cert(end_entity, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let schemes = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls12_signature(message, certificate, signature, schemes)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let schemes = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, certificate, signature, schemes)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
pub(crate) mod tests;
