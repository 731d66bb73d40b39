//! Test CAs that issue node and operator certificates in the same form as the operator does.

use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use confman_core::ids::ClusterId;
use confman_launcher::certificates::{Authority, Leaf, leaf_parameters};
use confman_node::net::tls::CertificateRole;
use rcgen::CertificateParams;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

/// A self-signed certificate authority that is not tied to one cluster. All have the same name, so only the signature
/// tells them apart.
pub(crate) struct TestCa(Authority);

impl TestCa {
    pub(crate) fn new() -> Self {
        Self(Authority::new("test").expect("the CA can sign itself"))
    }

    pub(crate) fn certificate(&self) -> String {
        self.0.certificate().to_owned()
    }

    pub(crate) fn issue(&self, holder: CertificateRole, cluster: &ClusterId, address: IpAddr) -> Leaf {
        self.sign(&parameters(holder, cluster, address))
    }

    pub(crate) fn sign(&self, parameters: &CertificateParams) -> Leaf {
        self.0.sign(parameters).expect("the CA can sign")
    }

    /// Writes the files that `--tls-dir` expects, trusting only this CA.
    pub(crate) fn write(&self, leaf: &Leaf, dir: &Path) {
        leaf.write(dir, self.0.certificate()).expect("the files can be written");
    }
}

/// The parameters that [`TestCa::issue`] signs, for tests that edit them first.
pub(crate) fn parameters(holder: CertificateRole, cluster: &ClusterId, address: IpAddr) -> CertificateParams {
    leaf_parameters(holder.uri(cluster), &address.to_string()).expect("valid names")
}

pub(crate) fn tls_client(authority: Option<&TestCa>, identity: Option<&Leaf>) -> ClientConfig {
    let mut roots = RootCertStore::empty();
    if let Some(authority) = authority {
        let certificate = CertificateDer::from_pem_slice(authority.certificate().as_bytes());
        roots.add(certificate.expect("a certificate")).expect("a CA");
    }
    let builder = ClientConfig::builder_with_provider(Arc::new(confman_api::client::crypto_provider()))
        .with_safe_default_protocol_versions()
        .expect("ring speaks TLS")
        .with_root_certificates(roots);
    let Some(identity) = identity else {
        return builder.with_no_client_auth();
    };
    let chain = vec![CertificateDer::from_pem_slice(identity.certificate.as_bytes()).expect("a certificate")];
    let key = PrivateKeyDer::from_pem_slice(identity.key.as_bytes()).expect("a key");
    builder.with_client_auth_cert(chain, key).expect("they belong together")
}
