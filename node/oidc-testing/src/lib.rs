//! A mock OIDC issuer for tests: a real HTTPS server that signs tokens, rotates its keys and simulates failures.

#![expect(clippy::missing_panics_doc, reason = "test support: a panic is how a test fails")]

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use confman_core::identity::{Issuer, IssuerKeys, IssuerSubjects, SigningAlgorithm};
use parking_lot::Mutex;
use rcgen::{CertificateParams, KeyPair, SanType};
use ring::rand::SystemRandom;
use ring::signature::{self, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _, RsaEncoding, RsaKeyPair};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

/// A key that signs tokens. It uses `ring`, so signer and verifier are independent implementations.
pub struct Signer {
    id: String,
    algorithm: &'static str,
    key: Box<Key>,
}

enum Key {
    Ecdsa(EcdsaKeyPair),
    Ed25519(Ed25519KeyPair),
    Rsa(RsaKeyPair, &'static dyn RsaEncoding),
}

impl Signer {
    /// Generates a key for the JWS `algorithm`. The RSA key is a fixture, because generating one is slow.
    pub fn new(algorithm: &'static str, id: &str) -> Self {
        let random = SystemRandom::new();
        let ecdsa = |scheme| {
            let pkcs8 = EcdsaKeyPair::generate_pkcs8(scheme, &random).expect("a new key");
            Key::Ecdsa(EcdsaKeyPair::from_pkcs8(scheme, pkcs8.as_ref(), &random).expect("a valid key"))
        };
        let rsa = |scheme: &'static dyn RsaEncoding| {
            let text: String = include_str!("../rsa-key.base64").split_whitespace().collect();
            let der = STANDARD.decode(text).expect("base64");
            Key::Rsa(RsaKeyPair::from_der(&der).expect("a valid key"), scheme)
        };
        let key = match algorithm {
            "RS256" => rsa(&signature::RSA_PKCS1_SHA256),
            "RS384" => rsa(&signature::RSA_PKCS1_SHA384),
            "RS512" => rsa(&signature::RSA_PKCS1_SHA512),
            "PS256" => rsa(&signature::RSA_PSS_SHA256),
            "PS384" => rsa(&signature::RSA_PSS_SHA384),
            "PS512" => rsa(&signature::RSA_PSS_SHA512),
            "ES256" => ecdsa(&signature::ECDSA_P256_SHA256_FIXED_SIGNING),
            "ES384" => ecdsa(&signature::ECDSA_P384_SHA384_FIXED_SIGNING),
            "EdDSA" => {
                let pkcs8 = Ed25519KeyPair::generate_pkcs8(&random).expect("a new key");
                Key::Ed25519(Ed25519KeyPair::from_pkcs8(pkcs8.as_ref()).expect("a valid key"))
            }
            other => unreachable!("{other} is not a supported algorithm"),
        };
        Self {
            id: id.to_owned(),
            algorithm,
            key: Box::new(key),
        }
    }

    pub fn es256(id: &str) -> Self {
        Self::new("ES256", id)
    }

    pub fn rs256(id: &str) -> Self {
        Self::new("RS256", id)
    }

    pub fn jwk(&self) -> Value {
        let (id, encode) = (&self.id, |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes));
        match &*self.key {
            Key::Ecdsa(key) => {
                let point = &key.public_key().as_ref()[1..];
                let (x, y) = point.split_at(point.len() / 2);
                json!({"kty": "EC", "crv": format!("P-{}", x.len() * 8), "kid": id, "use": "sig", "alg": self.algorithm,
                       "x": encode(x), "y": encode(y)})
            }
            Key::Ed25519(key) => {
                json!({"kty": "OKP", "crv": "Ed25519", "kid": id, "x": encode(key.public_key().as_ref())})
            }
            Key::Rsa(key, _) => {
                let public = signature::RsaPublicKeyComponents::<Vec<u8>>::from(key.public());
                json!({"kty": "RSA", "kid": id, "use": "sig", "n": encode(&public.n), "e": encode(&public.e)})
            }
        }
    }

    pub fn token(&self, claims: &Value) -> String {
        let header = json!({"alg": self.algorithm, "kid": self.id, "typ": "JWT"});
        self.sign(&header.to_string(), &claims.to_string())
    }

    /// Signs an arbitrary header and claims, which need not be valid.
    pub fn sign(&self, header: &str, claims: &str) -> String {
        let message = format!("{}.{}", URL_SAFE_NO_PAD.encode(header), URL_SAFE_NO_PAD.encode(claims));
        let random = SystemRandom::new();
        let signed = match &*self.key {
            Key::Ecdsa(key) => {
                let signed = key.sign(&random, message.as_bytes()).expect("a signature");
                signed.as_ref().to_vec()
            }
            Key::Ed25519(key) => key.sign(message.as_bytes()).as_ref().to_vec(),
            Key::Rsa(key, scheme) => {
                let mut signed = vec![0; key.public().modulus_len()];
                key.sign(*scheme, &random, message.as_bytes(), &mut signed)
                    .expect("a signature");
                signed
            }
        };
        format!("{message}.{}", URL_SAFE_NO_PAD.encode(signed))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behavior {
    Serving,
    Disconnect,
    /// Responds with status 200 and a body that is not JSON.
    InvalidJson,
    Hang,
    /// Serves a discovery document that names a different issuer.
    WrongIssuer,
    /// Responds with a 1 MiB body.
    OversizedBody,
    /// Responds with status 302.
    Redirecting,
}

pub struct Server {
    pub address: SocketAddr,
    pub ca_pem: String,
    state: Arc<Mutex<State>>,
}

struct State {
    behavior: Behavior,
    jwks: Value,
    jwks_requests: usize,
    last_request: String,
}

impl Server {
    /// A second name in the server's certificate, for tests with a proxy that resolves it.
    pub const NAME: &str = "issuer.test";

    pub async fn start(signers: &[&Signer]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let mut params = CertificateParams::new([Self::NAME.to_owned()]).expect("a valid name");
        params.subject_alt_names.push(SanType::IpAddress(address.ip()));
        let key = KeyPair::generate().expect("a new key");
        let certificate = params.self_signed(&key).expect("a self-signed certificate");
        #[expect(deprecated, reason = "TLS uses ring, as in the programs")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let key = rustls::pki_types::PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
        let config = rustls::ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("ring supports the default TLS versions")
            .with_no_client_auth()
            .with_single_cert(vec![certificate.der().clone()], key)
            .expect("the key matches the certificate");
        let state = Arc::new(Mutex::new(State {
            behavior: Behavior::Serving,
            jwks: Value::Null,
            jwks_requests: 0,
            last_request: String::new(),
        }));
        let server = Self {
            address,
            ca_pem: certificate.pem(),
            state: Arc::clone(&state),
        };
        server.publish(signers);
        tokio::spawn(serve(listener, TlsAcceptor::from(Arc::new(config)), state));
        server
    }

    pub fn url(&self) -> String {
        format!("https://{}/realm", self.address)
    }

    /// Publishes exactly the keys of `signers`.
    pub fn publish(&self, signers: &[&Signer]) {
        let keys: Vec<_> = signers.iter().map(|signer| signer.jwk()).collect();
        self.state.lock().jwks = json!({ "keys": keys });
    }

    pub fn set_behavior(&self, behavior: Behavior) {
        self.state.lock().behavior = behavior;
    }

    pub fn jwks_request_count(&self) -> usize {
        self.state.lock().jwks_requests
    }

    /// Request line and headers of the latest request.
    pub fn last_request(&self) -> String {
        self.state.lock().last_request.clone()
    }

    /// Returns issuer settings that trust this server.
    pub fn settings(&self) -> Issuer {
        Issuer {
            realm: "corp".to_owned(),
            url: self.url(),
            audiences: vec!["confman".to_owned()],
            algorithms: vec![SigningAlgorithm::Rs256, SigningAlgorithm::Es256],
            username_claim: "sub".to_owned(),
            groups_claim: Some("groups".to_owned()),
            subjects: IssuerSubjects::People,
            keys: IssuerKeys::Discovery,
            ca_pem: Some(self.ca_pem.clone()),
            require_email_verified: None,
            console: None,
        }
    }

    pub fn claims(&self) -> Value {
        let now = UNIX_EPOCH.elapsed().expect("it is after 1970").as_secs();
        json!({"iss": self.url(), "aud": "confman", "sub": "ada", "groups": ["team-a"], "iat": now, "exp": now + 600})
    }
}

async fn serve(listener: TcpListener, acceptor: TlsAcceptor, state: Arc<Mutex<State>>) {
    while let Ok((stream, address)) = listener.accept().await {
        let (acceptor, state) = (acceptor.clone(), Arc::clone(&state));
        let local = stream.local_addr().unwrap_or(address);
        tokio::spawn(async move {
            if state.lock().behavior == Behavior::Disconnect {
                return;
            }
            let Ok(mut stream) = acceptor.accept(stream).await else {
                return;
            };
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                match stream.read_u8().await {
                    Ok(byte) => request.push(byte),
                    Err(_) => return,
                }
            }
            let request = String::from_utf8_lossy(&request).into_owned();
            let Some(body) = response_body(&request, local, &state) else {
                return std::future::pending().await;
            };
            let is_moved = state.lock().behavior == Behavior::Redirecting;
            let status = if is_moved {
                "302 Found\r\nlocation: /moved"
            } else {
                "200 OK"
            };
            let head = format!(
                "HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n",
                body.len()
            );
            // The client may already have disconnected.
            let _ = stream.write_all(format!("{head}{body}").as_bytes()).await;
            let _ = stream.shutdown().await;
        });
    }
}

/// Returns the response body, or `None` if the server should never respond.
fn response_body(request: &str, local: SocketAddr, state: &Mutex<State>) -> Option<String> {
    let mut state = state.lock();
    request.clone_into(&mut state.last_request);
    let url = format!("https://{local}/realm");
    match state.behavior {
        Behavior::Hang => None,
        Behavior::InvalidJson | Behavior::Disconnect | Behavior::Redirecting => {
            Some("<html>nothing here</html>".to_owned())
        }
        Behavior::OversizedBody => Some(" ".repeat(1 << 20)),
        Behavior::WrongIssuer => {
            Some(json!({"issuer": "https://other", "jwks_uri": format!("{url}/keys")}).to_string())
        }
        Behavior::Serving if request.starts_with("GET /realm/.well-known/openid-configuration ") => {
            Some(json!({"issuer": url, "jwks_uri": format!("{url}/keys")}).to_string())
        }
        Behavior::Serving => {
            state.jwks_requests += 1;
            Some(state.jwks.to_string())
        }
    }
}
