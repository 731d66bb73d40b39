//! Builds the TLS configuration of each port.
//!
//! Peers and the operator use mutual TLS with one CA per cluster. Each certificate has a URI SAN that names its cluster
//! and role, so the handshake rejects one from the right CA that is for another role or cluster.

mod files;
mod reload;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use confman_core::ids::ClusterId;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, OtherError, RootCertStore, ServerConfig,
    SignatureScheme,
};
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

pub use self::files::TlsDirectory;
use self::files::TlsMaterial;
pub(crate) use self::reload::PublicCertificate;
pub use self::reload::{NodeCertificate, Reloadable};
use crate::auth::certificates::{ClientCa, OptionalClientCertVerifier};

#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is missing or is not PEM of the expected kind.
    #[error("cannot read {}", .path.display())]
    Read {
        path: PathBuf,
        source: rustls::pki_types::pem::Error,
    },
    #[error("there is no certificate in {}", .path.display())]
    Empty { path: PathBuf },
    #[error("cannot use the certificates")]
    Rustls(#[from] rustls::Error),
    /// rustls cannot build a certificate verifier from the CA.
    #[error("cannot use the CA")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
    /// This node's certificate lacks the URI SAN that identifies it as a node of this cluster.
    #[error("the certificate of this node does not name {expected}")]
    WrongName { expected: String },
}

/// What a certificate signed by the cluster's CA identifies its holder as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CertificateRole {
    Node,
    Operator,
}

impl CertificateRole {
    /// The URI SAN that a certificate must carry for this role.
    pub fn uri(self, cluster_id: &ClusterId) -> String {
        let name = match self {
            Self::Node => "node",
            Self::Operator => "courier",
        };
        format!("spiffe://confman.io/{cluster_id}/{name}")
    }
}

struct NodeTls {
    cluster_id: ClusterId,
    provider: Arc<CryptoProvider>,
    roots: Arc<RootCertStore>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
}

impl NodeTls {
    fn new(material: &TlsMaterial, cluster_id: &ClusterId) -> Result<Self, TlsError> {
        let mut roots = RootCertStore::empty();
        for certificate in &material.authorities {
            roots.add(certificate.clone())?;
        }
        let expected = CertificateRole::Node.uri(cluster_id);
        if !material.chain.first().is_some_and(|leaf| has_uri_san(leaf, &expected)) {
            return Err(TlsError::WrongName { expected });
        }
        Ok(Self {
            cluster_id: cluster_id.clone(),
            provider: Arc::new(confman_api::client::crypto_provider()),
            roots: Arc::new(roots),
            chain: material.chain.clone(),
            key: material.key.clone_key(),
        })
    }

    /// Builds the client configuration for peers. The server must be a node of this cluster, certified for the dialled
    /// host.
    fn peer_client_config(&self) -> Result<Arc<ClientConfig>, TlsError> {
        let web_pki =
            WebPkiServerVerifier::builder_with_provider(Arc::clone(&self.roots), Arc::clone(&self.provider)).build()?;
        let verifier = NodeServerVerifier {
            web_pki,
            uri: CertificateRole::Node.uri(&self.cluster_id),
        };
        let mut config = ClientConfig::builder_with_provider(Arc::clone(&self.provider))
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_auth_cert(self.chain.clone(), self.key.clone_key())?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Arc::new(config))
    }

    /// Builds the server configuration of the peer port, which accepts only nodes of this cluster.
    fn peer_server_config(&self) -> Result<Arc<ServerConfig>, TlsError> {
        self.mutual_tls_server_config(CertificateRole::Node, &[b"h2"])
    }

    /// Builds the server configuration of the internal port, which accepts only this cluster's operator.
    fn internal_server_config(&self) -> Result<Arc<ServerConfig>, TlsError> {
        self.mutual_tls_server_config(CertificateRole::Operator, &[b"h2", b"http/1.1"])
    }

    fn mutual_tls_server_config(
        &self,
        client_role: CertificateRole,
        alpn: &[&[u8]],
    ) -> Result<Arc<ServerConfig>, TlsError> {
        let web_pki =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&self.roots), Arc::clone(&self.provider)).build()?;
        let verifier = RoleClientVerifier {
            web_pki,
            uri: client_role.uri(&self.cluster_id),
        };
        let mut config = ServerConfig::builder_with_provider(Arc::clone(&self.provider))
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_client_cert_verifier(Arc::new(verifier))
            .with_single_cert(self.chain.clone(), self.key.clone_key())?;
        // Disable resumption: a resumed session presents no certificate, and the original may have expired since.
        config.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        config.alpn_protocols = alpn.iter().map(|name| name.to_vec()).collect();
        Ok(Arc::new(config))
    }
}

/// Builds the server configuration of the public port, where a client certificate is optional.
fn public_server_config(material: &TlsMaterial, client_ca: Arc<ClientCa>) -> Result<Arc<ServerConfig>, TlsError> {
    let provider = Arc::new(confman_api::client::crypto_provider());
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13, &rustls::version::TLS12])?
        .with_client_cert_verifier(Arc::new(OptionalClientCertVerifier::new(client_ca)))
        .with_single_cert(material.chain.clone(), material.key.clone_key())?;
    // Disable resumption: a client that first connected before the client CA was configured would never be asked for a
    // certificate.
    config.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}

/// Returns the metric label that describes why a TLS handshake failed.
#[expect(clippy::wildcard_enum_match_arm, reason = "rustls adds reasons from time to time")]
pub(crate) fn handshake_failure_reason(error: &io::Error) -> &'static str {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    match inner {
        Some(rustls::Error::NoCertificatesPresented) => "no-certificate",
        Some(rustls::Error::InvalidCertificate(error)) => match error {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => "expired",
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => "not-valid-yet",
            CertificateError::UnknownIssuer | CertificateError::BadSignature => "unknown-issuer",
            CertificateError::Other(_) => "other-holder",
            _ => "bad-certificate",
        },
        Some(_) | None => "broken",
    }
}

/// Returns `true` if `certificate` is valid for `host`, which is a DNS name or an IP address.
pub(crate) fn is_for_host(certificate: &CertificateDer<'_>, host: &str) -> bool {
    let Ok(name) = ServerName::try_from(host) else {
        return false;
    };
    let parsed = ParsedCertificate::try_from(certificate);
    parsed.is_ok_and(|parsed| rustls::client::verify_server_name(&parsed, &name).is_ok())
}

fn has_uri_san(certificate: &CertificateDer<'_>, uri: &str) -> bool {
    let Ok((_, parsed)) = X509Certificate::from_der(certificate) else {
        return false;
    };
    let Ok(Some(names)) = parsed.subject_alternative_name() else {
        return false;
    };
    let matches = |name: &GeneralName<'_>| matches!(name, GeneralName::URI(found) if *found == uri);
    names.value.general_names.iter().any(matches)
}

/// The certificate is valid, but for another role or cluster.
#[derive(Debug, thiserror::Error)]
#[error("the certificate does not name {expected}")]
struct MissingUriSan {
    expected: String,
}

fn require_uri_san(certificate: &CertificateDer<'_>, uri: &str) -> Result<(), rustls::Error> {
    if has_uri_san(certificate, uri) {
        return Ok(());
    }
    let expected = uri.to_owned();
    let error = CertificateError::Other(OtherError(Arc::new(MissingUriSan { expected })));
    Err(rustls::Error::InvalidCertificate(error))
}

#[derive(Debug)]
struct NodeServerVerifier {
    web_pki: Arc<WebPkiServerVerifier>,
    uri: String,
}

impl ServerCertVerifier for NodeServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let verified = self
            .web_pki
            .verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now)?;
        require_uri_san(end_entity, &self.uri)?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.web_pki.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.web_pki.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.web_pki.supported_verify_schemes()
    }
}

#[derive(Debug)]
struct RoleClientVerifier {
    web_pki: Arc<dyn ClientCertVerifier>,
    uri: String,
}

impl ClientCertVerifier for RoleClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.web_pki.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let verified = self.web_pki.verify_client_cert(end_entity, intermediates, now)?;
        require_uri_san(end_entity, &self.uri)?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.web_pki.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.web_pki.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.web_pki.supported_verify_schemes()
    }
}
