//! Tests a node that is cut off. The test takes the operator's part.

use std::path::Path;

use confman_launcher::wait::eventually;

use crate::harness::cluster::{NODE_BINARY, Settings};
use crate::harness::streams::WatchRequest;
use crate::observability::metrics::wait_metric;
use crate::replication::catch_up::{cluster, write};

#[tokio::test(flavor = "multi_thread")]
async fn cut_off_node_leaves_service_only_for_operators_lease() {
    let mut cluster = cluster(Settings::nodes(3)).await;
    let index = write(&cluster, 0, "colour", "blue").await;
    cluster.wait_all_applied(index).await;
    eventually("node 0 is current", async || {
        let status = cluster.status(0).await.map_err(|error| error.to_string())?;
        status.is_current.then_some(()).ok_or(format!("{status:?}"))
    })
    .await;
    let (mut stream, _) = WatchRequest::new(&cluster, "/apps").open(&cluster).await;
    let path = format!("/config/apps/colour?wait=60s&index={index}");
    let long_poll = tokio::spawn(cluster.api(0).get(&path).send());
    wait_metric(&cluster, 0, "confman_watchers", |watchers| watchers == 2).await;

    cluster.kill(1);
    cluster.kill(2);
    eventually("node 0 is cut off", async || {
        let status = cluster.status(0).await.map_err(|error| error.to_string())?;
        status.is_cut_off.then_some(()).ok_or(format!("{status:?}"))
    })
    .await;
    cluster.wait_ready(0).await;
    assert!(!long_poll.is_finished(), "a node does not leave by itself");

    let status = cluster.operator_client(0).leave_service().await.expect("it answers");
    assert!(status.is_cut_off && !status.is_current, "{status:?}");
    cluster.health(0, "/ready").retry_until(503, "cut off").await;
    while stream.next().await.is_some() {}
    assert!(long_poll.await.expect("it ends").is_err(), "its connection is closed");
    cluster.health(0, "").await.assert_status(200);
    cluster.api(0).get("/config/apps/colour").await.assert_contains("blue");

    // Nobody renews the lease.
    cluster.wait_ready(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restarted_node_serves_nothing_stale_while_its_peers_have_a_leader() {
    let mut cluster = cluster(Settings::nodes(3)).await;
    let index = write(&cluster, 0, "colour", "blue").await;
    cluster.wait_all_applied(index).await;
    let restarted = cluster.follower().await;
    let others: Vec<u8> = (0..3).filter(|node| *node != restarted).collect();
    cluster.process(restarted).stop("TERM").await;
    write(&cluster, others[0], "colour", "green").await;

    // As with stale DNS, the node reaches its peers, but they look for it at its old address.
    let elsewhere = format!("{}:0", cluster.ip(restarted));
    cluster.set_binary_and_env(Path::new(NODE_BINARY), "CONFMAN_PEER_ADDRESS", &elsewhere);
    cluster.start_node(restarted);
    eventually("the node knows that it is behind", async || {
        let response = cluster.health(restarted, "/ready").send().await?;
        let is_behind = response.status == 503 && response.text.contains("the other nodes have a leader");
        is_behind.then_some(()).ok_or(response.text)
    })
    .await;
    let read = cluster.api(restarted).get("/config/apps/colour");
    read.send().await.expect("it answers").assert_status(503);

    for node in others {
        cluster.kill(node);
    }
    cluster.wait_ready(restarted).await;
    let stored = cluster.api(restarted).get("/config/apps/colour").await;
    stored.assert_contains("blue");
}
