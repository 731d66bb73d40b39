//! A proxy to the API server that answers port-forwards itself, because the test cluster has no kubelet.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use futures::{SinkExt as _, StreamExt as _};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_util::task::AbortOnDropHandle;

use crate::cluster::Cluster;

/// The API calls that a proxy has seen, each as its method and URL.
pub(crate) type Calls = Arc<Mutex<Vec<String>>>;

/// Returns the proxy's URL. It authenticates as the admin, so kubeconfigs choose their user by impersonation.
pub(crate) async fn start_proxy(clusters: &[&Cluster]) -> (String, AbortOnDropHandle<std::io::Result<()>>) {
    start_recording_proxy(clusters, Calls::default()).await
}

/// Like [`start_proxy`], and adds each call to `calls`.
pub(crate) async fn start_recording_proxy(
    clusters: &[&Cluster],
    calls: Calls,
) -> (String, AbortOnDropHandle<std::io::Result<()>>) {
    let route = |it: &&Cluster| {
        let path = format!("/api/v1/namespaces/{}/pods/demo-0/portforward", it.world.namespace);
        (path, it.nodes.http_address(0))
    };
    let nodes: Arc<BTreeMap<_, _>> = Arc::new(clusters.iter().map(route).collect());
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let router = axum::Router::new().fallback(async move |request: Request| {
        let call = format!("{} {}", request.method(), request.uri());
        calls.lock().expect("no holder has panicked").push(call);
        if let Some(node) = nodes.get(request.uri().path()) {
            return accept(request, *node);
        }
        let (mut head, body) = request.into_parts();
        head.headers.remove("host");
        let body = to_bytes(body, usize::MAX).await.expect("a body");
        let response = client.send(Request::from_parts(head, body.into())).await;
        response.expect("the API server answers").map(Body::new)
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let url = format!("http://{}", listener.local_addr().expect("it is bound"));
    let serving = tokio::spawn(axum::serve(listener, router).into_future());
    (url, AbortOnDropHandle::new(serving))
}

fn accept(request: Request, node: SocketAddr) -> Response {
    let key = derive_accept_key(request.headers()["sec-websocket-key"].as_bytes());
    tokio::spawn(forward(request, node));
    let response = Response::builder()
        .status(101)
        .header("connection", "Upgrade")
        .header("upgrade", "websocket")
        .header("sec-websocket-accept", key)
        .header("sec-websocket-protocol", "v4.channel.k8s.io");
    response.body(Body::empty()).expect("a response")
}

/// Each message starts with its channel: 0 for data, 1 for errors. The first on each channel holds the port.
async fn forward(request: Request, node: SocketAddr) -> anyhow::Result<()> {
    let upgraded = TokioIo::new(hyper::upgrade::on(request).await?);
    let mut socket = WebSocketStream::from_raw_socket(upgraded, Role::Server, None).await;
    let message = |channel: u8, bytes: &[u8]| Message::binary([&[channel], bytes].concat());
    for channel in [0, 1] {
        socket.send(message(channel, &8080_u16.to_le_bytes())).await?;
    }
    let (mut node, mut buffer) = (TcpStream::connect(node).await?, vec![0; 8192]);
    loop {
        tokio::select! {
            received = socket.next() => match received {
                Some(Ok(Message::Binary(bytes))) => node.write_all(&bytes[1..]).await?,
                _ => return Ok(()),
            },
            count = node.read(&mut buffer) => match count? {
                0 => return Ok(()),
                count => socket.send(message(0, &buffer[..count])).await?,
            },
        }
    }
}
