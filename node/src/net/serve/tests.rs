//! Tests of the public port's TLS handshake, and of the client details attached to requests.

use axum::routing::get;
use axum::{Extension, Router};
use rcgen::{CertificateParams, DnType, KeyPair, SanType};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio_rustls::TlsConnector;

use super::responder::Client;
use super::*;
use crate::auth::certificates::ClientCa;
use crate::auth::certificates::tests::{Authority, authority};
use crate::net::tls::PublicCertificate;

struct ClientIdentity {
    certificate: CertificateDer<'static>,
    key: PrivateKeyDer<'static>,
}

fn user_identity(authority: &Authority, change: impl FnOnce(&mut CertificateParams)) -> ClientIdentity {
    let mut params = CertificateParams::new(Vec::<String>::new()).expect("default parameters");
    params.distinguished_name.push(DnType::CommonName, "ada");
    change(&mut params);
    let key = KeyPair::generate().expect("a key can be made");
    let certificate = params.signed_by(&key, authority).expect("the CA can sign");
    ClientIdentity {
        certificate: certificate.der().clone(),
        key: PrivateKeyDer::try_from(key.serialize_der()).expect("a key"),
    }
}

fn listener(socket: TcpListener, tls: Option<Reloadable<ServerConfig>>, router: Router) -> Listener {
    Listener {
        name: "test",
        socket,
        tls,
        router: Arc::new(router),
        metrics: Metrics::default(),
        limits: ConnectionLimits::default(),
        proxies: TrustedProxies::default(),
        windows: FlowControlWindows::WIDE,
        disconnector: Disconnector::default(),
    }
}

/// A public port whose handler returns the user named by the client certificate.
struct PublicPort {
    address: SocketAddr,
    server: CertificateDer<'static>,
    client_ca: Arc<ClientCa>,
    stop: CancellationToken,
}

impl PublicPort {
    async fn start() -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let (socket, address) = bind(([127, 0, 0, 1], 0).into()).await.expect("a free port");
        let mut params = CertificateParams::new(Vec::<String>::new()).expect("default parameters");
        params.subject_alt_names = vec![SanType::IpAddress(address.ip())];
        let key = KeyPair::generate().expect("a key can be made");
        let certificate = params.self_signed(&key).expect("it can sign itself");
        std::fs::write(dir.path().join("tls.crt"), certificate.pem()).expect("the file can be written");
        std::fs::write(dir.path().join("tls.key"), key.serialize_pem()).expect("the file can be written");
        let client_ca = Arc::new(ClientCa::default());
        let tls =
            PublicCertificate::load(dir.path().to_owned(), Arc::clone(&client_ca)).expect("the certificate is good");
        let ca = Arc::clone(&client_ca);
        let who = move |Extension(client): Extension<Client>| {
            let ca = Arc::clone(&ca);
            async move {
                match &client.certificates {
                    Some(chain) => match ca.authenticate(chain, crate::time::now()) {
                        Ok(verified) => verified.login.principal.to_string(),
                        Err(error) => error.to_string(),
                    },
                    None => "nobody".to_owned(),
                }
            }
        };
        let listener = listener(socket, Some(tls.server), Router::new().route("/", get(who)));
        let stop = CancellationToken::new();
        tokio::spawn(serve(listener, TaskTracker::new(), stop.clone()));
        Self {
            address,
            server: certificate.der().clone(),
            client_ca,
            stop,
        }
    }

    /// Connects with `identity` and returns the user that the server sees. Fails if the handshake is rejected.
    async fn whoami(&self, identity: Option<&ClientIdentity>) -> io::Result<String> {
        let mut roots = rustls::RootCertStore::empty();
        roots.add(self.server.clone()).expect("a certificate");
        let provider = Arc::new(confman_api::client::crypto_provider());
        let builder = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("supported TLS versions")
            .with_root_certificates(roots);
        let config = match identity {
            Some(identity) => builder
                .with_client_auth_cert(vec![identity.certificate.clone()], identity.key.clone_key())
                .expect("the key matches"),
            None => builder.with_no_client_auth(),
        };
        let stream = TcpStream::connect(self.address).await?;
        let name = ServerName::from(self.address.ip());
        let mut stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await?;
        let request = b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
        stream.write_all(request).await?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await?;
        let (_, body) = response.rsplit_once("\r\n").ok_or(io::ErrorKind::InvalidData)?;
        Ok(body.to_owned())
    }
}

impl Drop for PublicPort {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

#[tokio::test]
async fn public_port_verifies_optional_client_certificates() {
    let (trusted, foreign) = (authority(), authority());
    let port = PublicPort::start().await;
    let ada = user_identity(&trusted, |_| {});
    let user = async |identity: &ClientIdentity| port.whoami(Some(identity)).await.ok();
    assert_eq!(user(&ada).await.as_deref(), Some("nobody"), "no CA is trusted yet");

    port.client_ca.set_roots(Some(&trusted.pem()));
    assert_eq!(user(&ada).await.as_deref(), Some("user:mtls/ada"));
    assert_eq!(port.whoami(None).await.ok().as_deref(), Some("nobody"));

    let stranger = user_identity(&foreign, |_| {});
    assert_eq!(user(&stranger).await, None, "a certificate of another CA");
    let expired = user_identity(&trusted, |params| params.not_after = rcgen::date_time_ymd(2002, 1, 1));
    assert_eq!(user(&expired).await, None, "an expired certificate");

    port.client_ca.set_roots(Some(&foreign.pem()));
    assert_eq!(user(&ada).await, None, "the CA has changed");
    assert_eq!(user(&stranger).await.as_deref(), Some("user:mtls/ada"));
}

#[tokio::test]
async fn ipv4_client_address_is_canonical_and_unforgeable() {
    let (socket, address) = bind(([0, 0, 0, 0], 0).into()).await.expect("a free port");
    let client = async |Extension(client): Extension<Client>| client.address.to_string();
    let listener = listener(socket, None, Router::new().route("/", get(client)));
    tokio::spawn(serve(listener, TaskTracker::new(), CancellationToken::new()));
    let mut stream = TcpStream::connect(("127.0.0.1", address.port()))
        .await
        .expect("it listens");
    let request = b"GET / HTTP/1.1\r\nhost: x\r\nx-forwarded-for: 192.0.2.1\r\nconnection: close\r\n\r\n";
    stream.write_all(request).await.expect("it reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("it answers");
    assert!(response.ends_with("\r\n127.0.0.1"), "{response}");
}
