//! A throwaway certificate authority that issues the node certificates and the operator's client certificate for one
//! cluster.

use std::path::Path;

use anyhow::Context as _;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    SanType,
};

/// A certificate and its private key, both in PEM.
#[derive(Clone, Debug)]
pub struct Leaf {
    pub certificate: String,
    /// The private key, in PKCS#8.
    pub key: String,
}

impl Leaf {
    /// Writes the files that `--tls-dir` expects. `trusted` holds one or more CA certificates, in PEM.
    pub fn write(&self, dir: &Path, trusted: &str) -> anyhow::Result<()> {
        std::fs::create_dir_all(dir).with_context(|| format!("create {}", dir.display()))?;
        for (name, text) in [
            ("ca.crt", trusted),
            ("tls.crt", &self.certificate),
            ("tls.key", &self.key),
        ] {
            std::fs::write(dir.join(name), text).with_context(|| format!("write {name}"))?;
        }
        Ok(())
    }
}

pub struct Authority {
    cluster_id: String,
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    pub fn new(cluster_id: &str) -> anyhow::Result<Self> {
        let mut parameters = CertificateParams::new(Vec::<String>::new())?;
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        parameters
            .distinguished_name
            .push(DnType::CommonName, format!("confman {cluster_id}"));
        let key = KeyPair::generate()?;
        let certificate = parameters.self_signed(&key)?.pem();
        Ok(Self {
            cluster_id: cluster_id.to_owned(),
            certificate,
            issuer: Issuer::new(parameters, key),
        })
    }

    /// The CA certificate, in PEM.
    pub fn certificate(&self) -> &str {
        &self.certificate
    }

    /// Issues a certificate for `host` whose SPIFFE URI identifies it as `holder` (`node` or `courier`) of this
    /// cluster.
    pub fn leaf(&self, holder: &str, host: &str) -> anyhow::Result<Leaf> {
        let uri = format!("spiffe://confman.io/{}/{holder}", self.cluster_id);
        let mut parameters = leaf_parameters(uri, host)?;
        parameters.distinguished_name.push(DnType::CommonName, holder);
        self.sign(&parameters)
    }

    /// Issues any certificate, with a new key.
    pub fn sign(&self, parameters: &CertificateParams) -> anyhow::Result<Leaf> {
        let key = KeyPair::generate()?;
        Ok(Leaf {
            certificate: parameters.signed_by(&key, &self.issuer)?.pem(),
            key: key.serialize_pem(),
        })
    }

    /// Issues a node certificate for `host` and writes `ca.crt`, `tls.crt` and `tls.key` into `dir`.
    pub fn write_node_folder(&self, dir: &Path, host: &str) -> anyhow::Result<()> {
        self.leaf("node", host)?.write(dir, &self.certificate)
    }
}

/// Parameters of a server and client certificate for `host` and `localhost`, in the form that the operator issues.
pub fn leaf_parameters(spiffe_uri: String, host: &str) -> anyhow::Result<CertificateParams> {
    let mut parameters = CertificateParams::new(vec!["localhost".to_owned(), host.to_owned()])?;
    parameters.subject_alt_names.push(SanType::URI(spiffe_uri.try_into()?));
    parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    Ok(parameters)
}
