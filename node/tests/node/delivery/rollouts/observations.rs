//! What the operator reports of a rollout's pods, as every node shows it.

use confman_api::rollout::{FailedDeploy, RolloutObservation};
use confman_core::ids::Timestamp;
use confman_node::time::now;
use serde_json::{Value, json};

use super::{Staged, canary_stage, parse};
use crate::harness::cluster::{Cluster, Settings};

/// An observation of a Deployment with one pod.
fn observation(at: Timestamp, pod: &str, address: &str) -> RolloutObservation {
    let pod = json!({"name": pod, "uid": pod, "addresses": [address], "hasChanges": false, "health": "Ready"});
    let workload = json!({"name": "Deployment web", "configMaps": [], "isMissing": false, "isReturning": false,
        "desired": 1, "updated": 0, "pods": [pod]});
    serde_json::from_value(json!({"at": at, "revision": 1, "workloads": [workload], "checks": []}))
        .expect("it is valid")
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_are_named_by_address_and_only_deleted_pods_are_omitted() {
    let staged = Staged::new(json!({})).await;
    let path = format!("/rollouts{}", staged.path);
    staged.served("colour").await;
    for (pod, address, expected) in [
        ("web-0", "192.0.2.1", json!([null, null])),
        ("web-1", "127.0.0.1", json!(["web-1", "web-1"])),
        ("web-2", "192.0.2.2", json!([])),
    ] {
        let seen = observation(now(), pod, address);
        staged
            .operator
            .report_observation(&parse(&staged.path), &seen)
            .await
            .expect("it is kept");
        let view = staged.canary().get(&path).await.json();
        let readers = view["readers"].as_array().expect("a list").iter();
        assert_eq!(readers.map(|reader| reader["pod"].clone()).collect::<Value>(), expected);
    }
    assert_eq!(staged.state().await.view.readers.len(), 2);
    // Someone else has the deleted pod's address now.
    staged.served("colour").await;
    staged.canary().get(&path).await.assert_contains("key:stranger");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_shows_the_newest_observation() {
    let cluster = Cluster::running(Settings::nodes(3)).await;
    let labels = json!({"confman.io/safeguards": json!({"rollout": {"stages": canary_stage()}}).to_string()});
    let settings = json!({"governance": {"roles": {"viewer": ["key:reader"]}}, "labels": labels});
    let command =
        cluster
            .stamper
            .declare_settings("shop", "/shop", serde_json::from_value(settings).expect("settings"));
    cluster
        .operator_client_for_all()
        .declare_namespace(&command)
        .await
        .expect("it is declared");
    for (node, millis, pod) in [(1, 3, "newest"), (1, 2, "late"), (2, 1, "oldest")] {
        let seen = observation(Timestamp::from_millis(millis), pod, "192.0.2.1");
        cluster
            .operator_client(node)
            .report_observation(&command.path, &seen)
            .await
            .expect("it is kept");
    }
    for node in 0..3 {
        cluster.api(node).get("/rollouts/shop").retry_until(200, "newest").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_lists_the_failed_deploys_that_the_caller_may_read() {
    let cluster = Cluster::running(Settings::nodes(3)).await;
    let settings = json!({"governance": {"roles": {"viewer": ["key:reader"]}}});
    let command =
        cluster
            .stamper
            .declare_settings("shop", "/shop", serde_json::from_value(settings).expect("settings"));
    cluster
        .operator_client_for_all()
        .declare_namespace(&command)
        .await
        .expect("it is declared");
    let deploys = ["/shop", "/hidden"].map(|path| FailedDeploy {
        namespace: parse(path),
        message: "was undone".to_owned(),
    });
    cluster
        .operator_client(1)
        .report_failed_deploys(&deploys)
        .await
        .expect("it is kept");
    for node in 0..3 {
        cluster.api(node).get("/now").retry_until(200, "was undone").await;
        let view = cluster.api(node).get("/now").await.json();
        assert_eq!(view["items"].as_array().map(Vec::len), Some(1), "{view}");
    }
}
