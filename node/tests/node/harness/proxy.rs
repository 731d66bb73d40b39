//! A test HTTP proxy with Basic authentication. It maps one host name to a loopback server and rejects all others.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::task::AbortOnDropHandle;

const USERNAME: &str = r"corp\ada";
/// Includes the characters that need escaping in a URL.
const PASSWORD: &str = "p@ss:w/rd%41 #?";

pub(crate) struct Proxy {
    address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
    _serving: AbortOnDropHandle<()>,
}

impl Proxy {
    pub(crate) async fn start(host: &'static str, upstream: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("an address");
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let seen = Arc::clone(&requests);
        let serving = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(relay(client, host, upstream, Arc::clone(&seen)));
            }
        });
        Self {
            address,
            requests,
            _serving: AbortOnDropHandle::new(serving),
        }
    }

    pub(crate) fn environment(&self) -> Vec<(&'static str, String)> {
        vec![
            ("CONFMAN_EGRESS_PROXY", format!("http://{}", self.address)),
            ("CONFMAN_EGRESS_PROXY_USERNAME", USERNAME.to_owned()),
            ("CONFMAN_EGRESS_PROXY_PASSWORD", format!("{PASSWORD}\n")),
        ]
    }

    /// Returns the first request line of each connection so far.
    pub(crate) fn requests(&self) -> Vec<String> {
        self.requests.lock().clone()
    }
}

async fn relay(
    mut client: TcpStream,
    host: &str,
    upstream: SocketAddr,
    seen: Arc<Mutex<Vec<String>>>,
) -> io::Result<()> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(client.read_u8().await?.into());
    }
    let line = head.lines().next().unwrap_or_default();
    seen.lock().push(line.to_owned());
    let credentials = STANDARD.encode(format!("{USERNAME}:{PASSWORD}"));
    if !head.contains(&format!("proxy-authorization: Basic {credentials}\r\n")) {
        return client.write_all(b"HTTP/1.1 407 Unauthenticated\r\n\r\n").await;
    }
    if !line.contains(host) || !head.contains("\r\nuser-agent: ") {
        return client.write_all(b"HTTP/1.1 403 Forbidden\r\n\r\n").await;
    }
    let mut server = TcpStream::connect(upstream).await?;
    if line.starts_with("CONNECT ") {
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    } else {
        server.write_all(head.as_bytes()).await?;
    }
    copy_bidirectional(&mut client, &mut server).await.map(drop)
}
