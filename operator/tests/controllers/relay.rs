//! A TCP relay between the operator and a node that hangs at a chosen point. The traffic is TLS, so it counts the
//! chunks that the operator sends rather than requests.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use confman_operator::node_client::clients::NodeAddress;
use tokio::io::{self, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

/// A running relay. Dropping it closes its connections.
pub(crate) struct Relay {
    state: Arc<RelayState>,
    _serving: AbortOnDropHandle<()>,
}

struct RelayState {
    node: SocketAddr,
    chunks_left: AtomicUsize,
    hung: CancellationToken,
}

impl Relay {
    /// Redirects `node` through a new relay. It forwards `chunks` chunks, and the last one gets no response.
    pub(crate) async fn intercept(node: &mut NodeAddress, chunks: usize) -> Self {
        let address = node.internal_url.trim_start_matches("https://");
        let state = Arc::new(RelayState {
            node: address.parse().expect("an address"),
            chunks_left: AtomicUsize::new(chunks),
            hung: CancellationToken::new(),
        });
        let listener = TcpListener::bind((state.node.ip(), 0)).await.expect("a port is free");
        node.internal_url = format!("https://{}", listener.local_addr().expect("it is bound"));
        let shared = Arc::clone(&state);
        let serving = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((operator, _)) = listener.accept().await {
                connections.spawn(Arc::clone(&shared).forward(operator));
            }
        });
        Self {
            state,
            _serving: AbortOnDropHandle::new(serving),
        }
    }

    /// Waits until the last chunk has been reached.
    pub(crate) async fn wait_for_hang(&self) {
        self.state.hung.cancelled().await;
    }
}

impl RelayState {
    async fn forward(self: Arc<Self>, operator: TcpStream) -> io::Result<()> {
        let (mut from_node, mut to_node) = TcpStream::connect(self.node).await?.into_split();
        let (mut from_operator, mut to_operator) = operator.into_split();
        let responses = self
            .hung
            .run_until_cancelled(io::copy(&mut from_node, &mut to_operator));
        let requests = async {
            let mut chunk = Vec::with_capacity(1 << 16);
            while from_operator.read_buf(&mut chunk).await? > 0 && !self.hung.is_cancelled() {
                if self.chunks_left.fetch_sub(1, Ordering::Relaxed) == 1 {
                    self.hung.cancel();
                }
                to_node.write_all(&chunk).await?;
                chunk.clear();
            }
            io::Result::Ok(())
        };
        let _ = tokio::join!(responses, requests);
        // Keep the connection open: the node cancels requests on a closed one, and the last request must take effect.
        std::future::pending().await
    }
}
