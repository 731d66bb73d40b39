//! A line between the operator and a node that falls silent. It carries TLS, so it knows no calls: it counts the pieces that the
//! operator sends.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use confman_operator::courier::NodeAddress;
use tokio::io::{self, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

/// Its connections end when it is dropped.
pub(crate) struct Relay {
    line: Arc<Line>,
    _serving: AbortOnDropHandle<()>,
}

struct Line {
    node: SocketAddr,
    pieces_left: AtomicUsize,
    silent: CancellationToken,
}

impl Relay {
    /// Puts itself before `node`. So many `pieces` arrive there, and the last one gets no answer.
    pub(crate) async fn before(node: &mut NodeAddress, pieces: usize) -> Self {
        let line = Arc::new(Line {
            node: node
                .courier_url
                .trim_start_matches("https://")
                .parse()
                .expect("an address"),
            pieces_left: AtomicUsize::new(pieces),
            silent: CancellationToken::new(),
        });
        let listener = TcpListener::bind((line.node.ip(), 0)).await.expect("a port is free");
        node.courier_url = format!("https://{}", listener.local_addr().expect("it is bound"));
        let shared = Arc::clone(&line);
        let serving = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((operator, _)) = listener.accept().await {
                connections.spawn(Arc::clone(&shared).carry(operator));
            }
        });
        Self {
            line,
            _serving: AbortOnDropHandle::new(serving),
        }
    }

    /// Waits for the last piece.
    pub(crate) async fn ended(&self) {
        self.line.silent.cancelled().await;
    }
}

impl Line {
    async fn carry(self: Arc<Self>, operator: TcpStream) -> io::Result<()> {
        let (mut from_node, mut to_node) = TcpStream::connect(self.node).await?.into_split();
        let (mut from_operator, mut to_operator) = operator.into_split();
        let answers = self
            .silent
            .run_until_cancelled(io::copy(&mut from_node, &mut to_operator));
        let calls = async {
            let mut piece = Vec::with_capacity(1 << 16);
            while from_operator.read_buf(&mut piece).await? > 0 && !self.silent.is_cancelled() {
                if self.pieces_left.fetch_sub(1, Ordering::Relaxed) == 1 {
                    self.silent.cancel();
                }
                to_node.write_all(&piece).await?;
                piece.clear();
            }
            io::Result::Ok(())
        };
        let _ = tokio::join!(answers, calls);
        // A node drops the calls of a connection that ends, and the last one is to be carried out.
        std::future::pending().await
    }
}
