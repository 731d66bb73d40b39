//! A mock webhook receiver on loopback, with or without TLS, whose responses tests can script.

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use rustls::{RootCertStore, ServerConfig};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_util::task::AbortOnDropHandle;

/// The host name in every receiver's certificate.
pub(crate) const HOST_NAME: &str = "hooks.test";

#[derive(Clone, Debug)]
pub(crate) enum Behaviour {
    /// Writes these bytes and closes the connection.
    Bytes(String),
    /// Writes the first string, then repeats the second forever.
    Endless(String, String),
    /// Writes nothing and keeps the connection open.
    Hang,
    /// Closes the connection without writing anything.
    Close,
}

impl Behaviour {
    /// A complete response with `status` and extra header `lines`, each ending in CRLF.
    pub(crate) fn status(status: u16, lines: &str) -> Self {
        Self::Bytes(format!("HTTP/1.1 {status} Said\r\n{lines}content-length: 2\r\n\r\nok"))
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ReceivedRequest {
    /// The request line, such as `POST /in HTTP/1.1`.
    pub(crate) line: String,
    /// Header names are lowercased.
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: Vec<u8>,
}

impl ReceivedRequest {
    /// Empty if the header is absent.
    pub(crate) fn header(&self, name: &str) -> &str {
        let found = self.headers.iter().find(|(given, _)| given == name);
        found.map_or("", |(_, value)| value.as_str())
    }
}

/// Stopped on drop.
pub(crate) struct Receiver {
    pub(crate) address: SocketAddr,
    /// Trusts the receiver's certificate. Empty without TLS.
    pub(crate) roots: RootCertStore,
    /// DER. Empty without TLS.
    pub(crate) certificate: Vec<u8>,
    state: Arc<ReceiverState>,
    _serving: AbortOnDropHandle<()>,
}

struct ReceiverState {
    behaviour: Mutex<Behaviour>,
    connections: Mutex<usize>,
    requests: Mutex<Vec<ReceivedRequest>>,
}

impl Receiver {
    /// Starts a TLS receiver with a self-signed certificate for [`HOST_NAME`].
    pub(crate) async fn tls(behaviour: Behaviour) -> Self {
        let generated = rcgen::generate_simple_self_signed([HOST_NAME.to_owned()]).expect("a certificate can be made");
        let certificate: CertificateDer<'static> = generated.cert.der().clone();
        let key = PrivatePkcs8KeyDer::from(generated.signing_key.serialize_der());
        let der = certificate.to_vec();
        let provider = Arc::new(confman_api::client::crypto_provider());
        let config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("the versions are known")
            .with_no_client_auth()
            .with_single_cert(vec![certificate], key.into())
            .expect("the key fits the certificate");
        Self::start(behaviour, Some(TlsAcceptor::from(Arc::new(config))), der).await
    }

    pub(crate) async fn plain(behaviour: Behaviour) -> Self {
        Self::start(behaviour, None, Vec::new()).await
    }

    async fn start(behaviour: Behaviour, tls: Option<TlsAcceptor>, certificate: Vec<u8>) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates([certificate.clone().into()]);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("a bound port has an address");
        let state = Arc::new(ReceiverState {
            behaviour: Mutex::new(behaviour),
            connections: Mutex::new(0),
            requests: Mutex::default(),
        });
        let serving = tokio::spawn(accept(listener, tls, Arc::clone(&state)));
        Self {
            address,
            roots,
            certificate,
            state,
            _serving: AbortOnDropHandle::new(serving),
        }
    }

    pub(crate) fn set_behaviour(&self, behaviour: Behaviour) {
        *self.state.behaviour.lock() = behaviour;
    }

    pub(crate) fn requests(&self) -> Vec<ReceivedRequest> {
        self.state.requests.lock().clone()
    }

    pub(crate) fn connections(&self) -> usize {
        *self.state.connections.lock()
    }
}

async fn accept(listener: TcpListener, tls: Option<TlsAcceptor>, state: Arc<ReceiverState>) {
    loop {
        let Ok((tcp, _)) = listener.accept().await else {
            return;
        };
        *state.connections.lock() += 1;
        let (tls, state) = (tls.clone(), Arc::clone(&state));
        tokio::spawn(async move {
            match tls {
                None => serve(tcp, &state).await,
                Some(tls) => {
                    // Some tests expect the client to reject this certificate, so a failed handshake is not an error.
                    if let Ok(stream) = tls.accept(tcp).await {
                        serve(stream, &state).await;
                    }
                }
            }
        });
    }
}

async fn serve(mut stream: impl AsyncRead + AsyncWrite + Unpin, state: &ReceiverState) {
    let Some(received) = read_request(&mut stream).await else {
        return;
    };
    state.requests.lock().push(received);
    let behaviour = state.behaviour.lock().clone();
    // The client may disconnect at any time.
    let _ = match behaviour {
        Behaviour::Bytes(text) => stream.write_all(text.as_bytes()).await,
        Behaviour::Close => Ok(()),
        Behaviour::Hang => {
            std::future::pending::<()>().await;
            Ok(())
        }
        Behaviour::Endless(start, more) => {
            let mut written = stream.write_all(start.as_bytes()).await;
            while written.is_ok() {
                written = stream.write_all(more.as_bytes()).await;
            }
            written
        }
    };
    let _ = stream.shutdown().await;
}

async fn read_request(stream: &mut (impl AsyncRead + Unpin)) -> Option<ReceivedRequest> {
    let mut bytes = Vec::new();
    let head_ends = loop {
        if let Some(found) = bytes.windows(4).position(|four| four == b"\r\n\r\n") {
            break found;
        }
        let mut chunk = [0; 4096];
        let count = stream.read(&mut chunk).await.ok().filter(|count| *count > 0)?;
        bytes.extend_from_slice(&chunk[..count]);
    };
    let head = String::from_utf8(bytes[..head_ends].to_vec()).expect("a request's head is text");
    let mut lines = head.split("\r\n");
    let line = lines.next().unwrap_or_default().to_owned();
    let headers = lines.filter_map(|line| line.split_once(": "));
    let mut received = ReceivedRequest {
        line,
        headers: headers
            .map(|(name, value)| (name.to_lowercase(), value.to_owned()))
            .collect(),
        body: bytes[head_ends + 4..].to_vec(),
    };
    let length: usize = received
        .header("content-length")
        .parse()
        .expect("a webhook has a length");
    let mut rest = vec![0; length.saturating_sub(received.body.len())];
    stream.read_exact(&mut rest).await.ok()?;
    received.body.extend_from_slice(&rest);
    Some(received)
}
