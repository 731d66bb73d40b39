//! Tests a node that is cut off. The test takes the operator's part.

use confman_launcher::wait::eventually;

use crate::harness::cluster::Settings;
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
