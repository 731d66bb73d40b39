//! Polls the nodes of ready clusters, since a change of leader or in the log causes no Kubernetes event. A reconcile costs
//! a dozen API calls, so only a cluster that has changed lately gets one with each poll.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use confman_crds::ConfmanCluster;
use futures::channel::mpsc::UnboundedSender;
use futures::future::join_all;
use kube::ResourceExt as _;
use kube::runtime::reflector::{ObjectRef, Store};
use serde_json::{Value, json};

use super::observe::{NODE_QUERY_TIMEOUT, fetch_node_status};
use crate::node_client::clients::node_count;
use crate::runtime::conditions::is_true;
use crate::runtime::context::Context;

const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How long a cluster counts as active after a change.
const ACTIVE_PERIOD: Duration = Duration::from_secs(20);

/// Never returns.
pub(super) async fn wake_active(
    store: &Store<ConfmanCluster>,
    wake: &UnboundedSender<ObjectRef<ConfmanCluster>>,
    context: &Context,
) {
    let mut seen = BTreeMap::<String, (Option<Value>, Instant)>::new();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let clusters = store.state_filter(is_ready);
        let mut reads = Vec::new();
        for cluster in &clusters {
            reads.push(read_state(cluster, context));
        }
        let states = join_all(reads).await;
        let mut before = std::mem::take(&mut seen);
        for (cluster, state) in clusters.iter().zip(states) {
            let uid = cluster.uid().unwrap_or_default();
            let unchanged = before.remove(&uid).filter(|(old, _)| state.is_some() && *old == state);
            let changed_at = unchanged.map_or_else(Instant::now, |(_, at)| at);
            if changed_at.elapsed() < ACTIVE_PERIOD && !context.backoffs.is_failing(&uid) {
                // Sending fails only if the controller has stopped.
                let _ = wake.unbounded_send(ObjectRef::from_obj(cluster.as_ref()));
            }
            seen.insert(uid, (state, changed_at));
        }
    }
}

fn is_ready(cluster: &ConfmanCluster) -> bool {
    cluster
        .status
        .as_ref()
        .is_some_and(|status| is_true(&status.conditions, "Ready"))
}

/// Returns what is known of `cluster` without the API server, or `None` if a node does not answer.
async fn read_state(cluster: &ConfmanCluster, context: &Context) -> Option<Value> {
    let client = tokio::time::timeout(NODE_QUERY_TIMEOUT, context.node_clients().get(cluster));
    let client = client.await.ok()?.ok()?;
    let nodes = context.node_clients().addresses(cluster, node_count(cluster));
    let statuses = join_all(nodes.iter().map(|node| fetch_node_status(&client, node))).await;
    let statuses = statuses.into_iter().collect::<Option<Vec<_>>>()?;
    let violation = context.guards.violation_in(&cluster.namespace()?);
    Some(json!([cluster.resource_version(), violation, statuses]))
}
