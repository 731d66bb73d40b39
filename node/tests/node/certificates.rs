//! Test CAs that issue node and operator certificates in the same form as the operator does.

use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use confman_core::ids::ClusterId;
use confman_node::net::tls::CertificateRole;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
    SanType,
};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

/// A PEM certificate and its private key.
pub(crate) struct TlsIdentity {
    pub(crate) certificate: String,
    pub(crate) key: String,
}

/// A self-signed certificate authority.
pub(crate) struct TestCa {
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl TestCa {
    pub(crate) fn new() -> Self {
        let mut params = CertificateParams::new(Vec::<String>::new()).expect("no names are valid names");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate().expect("a key can be made");
        Self {
            issuer: CertifiedIssuer::self_signed(params, key).expect("the CA can sign itself"),
        }
    }

    pub(crate) fn certificate(&self) -> String {
        self.issuer.pem()
    }

    /// Issues a certificate for `holder` in `cluster`, valid for `address` and `localhost`.
    pub(crate) fn issue(&self, holder: CertificateRole, cluster: &ClusterId, address: IpAddr) -> TlsIdentity {
        self.issue_with(holder, cluster, address, |_| {})
    }

    /// Like `issue`, but `customize` can edit the parameters before signing.
    pub(crate) fn issue_with(
        &self,
        holder: CertificateRole,
        cluster: &ClusterId,
        address: IpAddr,
        customize: impl FnOnce(&mut CertificateParams),
    ) -> TlsIdentity {
        let mut params = CertificateParams::new(vec!["localhost".to_owned()]).expect("a valid name");
        let uri = holder.uri(cluster).try_into().expect("ASCII");
        params
            .subject_alt_names
            .extend([SanType::URI(uri), SanType::IpAddress(address)]);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        customize(&mut params);
        self.sign(&params)
    }

    pub(crate) fn sign(&self, params: &CertificateParams) -> TlsIdentity {
        let key = KeyPair::generate().expect("a key can be made");
        let certificate = params.signed_by(&key, &self.issuer).expect("the CA can sign");
        TlsIdentity {
            certificate: certificate.pem(),
            key: key.serialize_pem(),
        }
    }
}

impl TlsIdentity {
    /// Writes the files that `--tls-dir` expects.
    pub(crate) fn write(&self, dir: &Path, authority: &TestCa) {
        self.write_trusting(dir, &[authority]);
    }

    /// Like `write`, but with several trusted CAs.
    pub(crate) fn write_trusting(&self, dir: &Path, authorities: &[&TestCa]) {
        std::fs::create_dir_all(dir).expect("the folder can be made");
        let trusted: String = authorities.iter().map(|authority| authority.certificate()).collect();
        let files = [
            ("ca.crt", &trusted),
            ("tls.crt", &self.certificate),
            ("tls.key", &self.key),
        ];
        for (name, text) in files {
            std::fs::write(dir.join(name), text).expect("the file can be written");
        }
    }
}

/// Builds a client configuration that trusts `authority` and presents `identity`, if given.
pub(crate) fn tls_client(authority: Option<&TestCa>, identity: Option<&TlsIdentity>) -> ClientConfig {
    let mut roots = RootCertStore::empty();
    if let Some(authority) = authority {
        roots.add(authority.issuer.der().clone()).expect("a CA");
    }
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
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
