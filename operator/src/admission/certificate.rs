//! The webhook's serving certificate: a self-signed CA and a leaf, shared by all replicas through a Secret and renewed
//! before expiry.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use parking_lot::RwLock;
use rustls::crypto::CryptoProvider;
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{RootCertStore, ServerConfig};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::TlsAcceptor;

use super::args::AdmissionArgs;
use super::webhook_configuration;
use crate::certificates::Authority;
use crate::secret;

const SECRET_NAME: &str = "confman-admission-tls";
const CA_ENTRY: &str = "ca.crt";
const CERTIFICATE_ENTRY: &str = "tls.crt";
const KEY_ENTRY: &str = "tls.key";
const RENEW_AT_ENTRY: &str = "renew-at";
/// Lifetime of the leaf certificate. It is renewed when about a third of this remains.
const CERTIFICATE_TTL: Duration = Duration::from_hours(24 * 365);
const RENEW_BEFORE_EXPIRY: Duration = Duration::from_hours(24 * 125);
/// Time for the API server to pick up a new CA bundle before a certificate issued by that CA is served.
const CA_PROPAGATION_DELAY: Duration = Duration::from_secs(5);

/// The webhook's TLS certificate. Clones share state, so all of them serve a renewed certificate.
#[derive(Clone)]
pub struct ServingCertificate {
    current: Arc<RwLock<LoadedCertificate>>,
}

struct LoadedCertificate {
    ca_pem: String,
    expires_at: Timestamp,
    acceptor: TlsAcceptor,
    has_client_ca: bool,
}

impl ServingCertificate {
    /// Loads the certificate from its Secret, first issuing one if it is missing or due for renewal.
    pub(crate) async fn ensure(client: &Client, args: &AdmissionArgs) -> anyhow::Result<Self> {
        Ok(Self {
            current: Arc::new(RwLock::new(LoadedCertificate::ensure(client, args).await?)),
        })
    }

    /// Renews the certificate if it is due, and reloads the client CA.
    ///
    /// A new certificate is served only after the API server has had time to trust its CA. The previous CA stays in the
    /// bundle, because another replica may still serve the old certificate.
    pub(crate) async fn renew(&self, client: &Client, args: &AdmissionArgs) -> anyhow::Result<()> {
        let fresh = LoadedCertificate::ensure(client, args).await?;
        webhook_configuration::inject_ca_bundle(client, &args.webhook_configuration, fresh.ca_pem.clone()).await?;
        if fresh.ca_pem != self.ca_pem() {
            tokio::time::sleep(CA_PROPAGATION_DELAY).await;
        }
        *self.current.write() = fresh;
        Ok(())
    }

    /// Returns the current CA followed by the previous one, in PEM.
    pub(crate) fn ca_pem(&self) -> String {
        self.current.read().ca_pem.clone()
    }

    pub fn expires_at(&self) -> Timestamp {
        self.current.read().expires_at
    }

    /// Whether the API server must authenticate with a client certificate.
    pub(super) fn has_client_ca(&self) -> bool {
        self.current.read().has_client_ca
    }

    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        self.current.read().acceptor.clone()
    }
}

impl LoadedCertificate {
    async fn ensure(client: &Client, args: &AdmissionArgs) -> anyhow::Result<Self> {
        let secret = ensure_secret(client, &args.namespace, &args.certificate_hosts()).await?;
        Self::from_secret(&secret, args.client_ca_file.as_deref())
    }

    fn from_secret(secret: &Secret, client_ca: Option<&Path>) -> anyhow::Result<Self> {
        let entry = |name: &str| {
            let data = secret.data.as_ref().and_then(|data| data.get(name));
            data.map(|bytes| bytes.0.clone())
                .with_context(|| format!("Secret {SECRET_NAME} has no entry {name}"))
        };
        let chain: Vec<_> = CertificateDer::pem_slice_iter(&entry(CERTIFICATE_ENTRY)?).collect::<Result<_, _>>()?;
        let key = PrivateKeyDer::from_pem_slice(&entry(KEY_ENTRY)?)?;
        let provider = Arc::new(confman_api::client::crypto_provider());
        let verifier = match client_ca {
            Some(file) => {
                build_client_verifier(file, &provider).with_context(|| format!("read CA {}", file.display()))?
            }
            None => WebPkiClientVerifier::no_client_auth(),
        };
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain, key)?;
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(Self {
            ca_pem: String::from_utf8(entry(CA_ENTRY)?)?,
            expires_at: read_renewal_time(secret).unwrap_or_default() + RENEW_BEFORE_EXPIRY,
            acceptor: TlsAcceptor::from(Arc::new(config)),
            has_client_ca: client_ca.is_some(),
        })
    }
}

/// Builds a verifier that accepts either no client certificate or one issued by the CA in `file`.
fn build_client_verifier(file: &Path, provider: &Arc<CryptoProvider>) -> anyhow::Result<Arc<dyn ClientCertVerifier>> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(file)? {
        roots.add(certificate?)?;
    }
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(provider));
    // The operator connects without a client certificate, so TLS must allow that. Only the `/review` route requires
    // one.
    Ok(verifier.allow_unauthenticated().build()?)
}

async fn ensure_secret(client: &Client, namespace: &str, hosts: &[String]) -> anyhow::Result<Secret> {
    let api = Api::<Secret>::namespaced(client.clone(), namespace);
    let found = api.get_opt(SECRET_NAME).await?;
    if let Some(secret) = &found
        && !is_renewal_due(secret)
    {
        return Ok(secret.clone());
    }
    let previous_ca = found.as_ref().and_then(|secret| secret.data.as_ref()?.get(CA_ENTRY));
    let data = issue_secret_data(hosts, previous_ca.map(|ca| String::from_utf8_lossy(&ca.0)).as_deref())?;
    let written = secret::write(&api, SECRET_NAME, found, data).await;
    match written.context("write the Secret")? {
        Some(secret) => Ok(secret),
        // Another replica wrote the Secret first; use its certificate.
        None => Ok(api.get(SECRET_NAME).await?),
    }
}

fn is_renewal_due(secret: &Secret) -> bool {
    read_renewal_time(secret).is_none_or(|due| due <= Timestamp::now())
}

fn read_renewal_time(secret: &Secret) -> Option<Timestamp> {
    secret::entry_text(secret, RENEW_AT_ENTRY)?.parse().ok()
}

/// Issues a new CA and leaf as Secret data. The CA bundle also keeps the first certificate of `previous_ca`.
fn issue_secret_data(hosts: &[String], previous_ca: Option<&str>) -> anyhow::Result<[(String, ByteString); 4]> {
    let authority = Authority::new("confman admission")?;
    let leaf = authority.issue_leaf("confman-admission", hosts, None, CERTIFICATE_TTL)?;
    let renew_at = Timestamp::now() + CERTIFICATE_TTL - RENEW_BEFORE_EXPIRY;
    let entry = |name: &str, text: String| (name.to_owned(), ByteString(text.into_bytes()));
    let bundle = authority.certificate_pem().to_owned() + first_certificate(previous_ca.unwrap_or_default());
    Ok([
        entry(CA_ENTRY, bundle),
        entry(CERTIFICATE_ENTRY, leaf.certificate_pem),
        entry(KEY_ENTRY, leaf.key_pem),
        entry(RENEW_AT_ENTRY, renew_at.to_string()),
    ])
}

/// Returns the first certificate in the PEM bundle `pem`, or an empty string if it has none.
fn first_certificate(pem: &str) -> &str {
    const END: &str = "-----END CERTIFICATE-----\n";
    pem.find(END).map_or("", |at| &pem[..at + END.len()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ca_bundle_keeps_only_new_and_previous_ca() {
        let ca_after = |before: Option<&str>| {
            let data = issue_secret_data(&["localhost".to_owned()], before).expect("a certificate");
            let (_, ca) = data.into_iter().find(|(name, _)| name == CA_ENTRY).expect("a CA");
            String::from_utf8(ca.0).expect("PEM")
        };
        let first = ca_after(None);
        let second = ca_after(Some(&first));
        let third = ca_after(Some(&second));
        assert!(second.ends_with(&first) && second.len() > first.len());
        assert!(third.ends_with(first_certificate(&second)) && !third.contains(&first));
    }
}
