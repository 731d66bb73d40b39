//! The console's connection to the cluster. `ui` runs for hours, so this reconnects when pods restart or tokens expire.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use confman_api::client::{Client, ClientError};
use confman_api::problem::Problem;
use confman_api::reading::Consistency;
use confman_crds::{ClusterRef, ConfmanCluster};
use http::Request;

use super::reply::{self, Reply};
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::governance::Governed as _;

const MIN_RECONNECT_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct Backend {
    pub(super) connection: Connection,
    pub(super) cluster: ClusterRef,
    nodes: RefCell<Rc<NodeConnection>>,
    connected_at: Cell<Instant>,
}

impl Backend {
    pub(super) async fn connect(connection: Connection) -> Result<Self, Failure> {
        let cluster = connection.select_cluster(None).await?;
        Ok(Self {
            nodes: RefCell::new(Rc::new(NodeConnection::for_cluster(&connection, &cluster, None).await?)),
            cluster: ConfmanCluster::cluster_ref(&cluster),
            connection,
            connected_at: Cell::new(Instant::now()),
        })
    }

    pub(super) fn nodes(&self) -> Rc<NodeConnection> {
        Rc::clone(&self.nodes.borrow())
    }

    /// Returns a connection that remembers no object from an earlier page.
    pub(super) fn connection_for_namespace(&self, namespace: &str) -> Connection {
        self.connection.forget_reads();
        self.connection.in_namespace(Some(namespace))
    }

    pub(super) async fn relay(&self, request: &Request<Bytes>) -> Result<Reply, Problem> {
        self.call_nodes(async |client| client.relay(request).await).await
    }

    /// Runs `call` against the nodes with linearizable reads. If they were unreachable or the login has expired,
    /// reconnects and retries once, at most every `MIN_RECONNECT_INTERVAL`.
    pub(super) async fn call_nodes<T>(
        &self,
        call: impl AsyncFn(&Client) -> Result<T, ClientError>,
    ) -> Result<T, Problem> {
        let attempt = async || call(&self.nodes().client.with_consistency(Consistency::Linearizable)).await;
        let mut result = attempt().await;
        let needs_reconnect = |error: &ClientError| {
            matches!(error, ClientError::Unreachable(_)) || error.problem().is_some_and(|problem| problem.status == 401)
        };
        if result.as_ref().is_err_and(needs_reconnect) && self.connected_at.get().elapsed() >= MIN_RECONNECT_INTERVAL {
            self.connected_at.set(Instant::now());
            self.connection.forget_nodes();
            let nodes = Box::pin(NodeConnection::connect(&self.connection, Some(&self.cluster))).await;
            self.nodes.replace(Rc::new(nodes.map_err(reply::failure_to_problem)?));
            result = attempt().await;
        }
        result.map_err(|error| reply::client_error_to_problem(&error))
    }
}
