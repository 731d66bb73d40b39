//! The Kubernetes objects of a cluster: creation, update and deletion.

use std::time::Duration;

use confman_api::client::{Client, ClientOptions, Credential};
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_operator_testing::api::{ApiExt as _, assert_condition};
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Secret, Service, ServiceAccount};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::ResourceExt as _;
use kube::api::DeleteParams;
use serde_json::json;

use crate::proxy::ProxyMode;
use crate::world::{CLUSTER, World};

#[tokio::test(flavor = "multi_thread")]
async fn cluster_is_created_updated_and_deleted() {
    let world = World::serving(3).await;
    let cluster = world.cluster().await;
    let status = cluster.status.clone().unwrap_or_default();
    assert_eq!(status.cluster_id, cluster.uid());
    assert_eq!(status.members.len(), 3);
    let leader = status.leader.expect("there is a leader");
    assert!(leader.starts_with("demo-"), "{leader}");
    let leaders = status.members.iter().filter(|member| member.role == "Leader");
    assert_eq!(leaders.count(), 1);
    world.api::<Service>().must_get("demo").await;
    let peers = world.api::<Service>().must_get("demo-peers").await;
    assert_eq!(peers.spec.and_then(|spec| spec.publish_not_ready_addresses), Some(true));
    world.api::<PodDisruptionBudget>().must_get("demo").await;
    world.api::<ServiceAccount>().must_get("demo").await;
    assert_issuer_published(&world).await;
    // The bootstrap token is deleted after use.
    world.api::<Secret>().wait_gone("demo-bootstrap").await;

    let image = json!({"spec": {"image": "localhost/confman-node:next"}});
    let api = world.api::<ConfmanCluster>();
    api.merge(CLUSTER, &image).await.expect("the image can be changed");
    eventually("the template follows", async || {
        let set = world.api::<StatefulSet>().must_get("demo").await;
        let image = set
            .spec
            .and_then(|spec| spec.template.spec?.containers.first()?.image.clone());
        ensure(image.as_deref() == Some("localhost/confman-node:next"), image)
    })
    .await;

    api.must_delete(CLUSTER).await;
    world.api::<StatefulSet>().wait_gone("demo").await;
    world.api::<Secret>().wait_gone("demo-nodes").await;
    // The CA and the operator's client certificate outlive the cluster object.
    for kept in ["demo-ca", "demo-courier"] {
        world.api::<Secret>().must_get(kept).await;
    }
    world.create_cluster(json!({})).await;
    let stalled = world.wait_cluster("Stalled", "True").await;
    assert_condition(&stalled, "SecretsOfAnotherCluster", "");
}

async fn assert_issuer_published(world: &World) {
    let written = world.api::<ConfigMap>().get("demo-service-accounts").await;
    let issuer = written.expect("it is there").data.unwrap_or_default();
    assert!(
        issuer["issuer"].starts_with("https://") && issuer["jwks"].contains("\"kid\""),
        "{issuer:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn recreated_cluster_is_empty_and_needs_new_stamps() {
    let world = World::serving(1).await;
    world.publish("first", "v1").await;
    let api = world.api::<ConfmanCluster>();
    api.must_delete(CLUSTER).await;
    world.api::<Secret>().wait_gone("demo-nodes").await;
    for kept in ["demo-ca", "demo-courier"] {
        world.api::<Secret>().must_delete(kept).await;
    }
    world.nodes.reset();
    world.create_cluster(json!({})).await;
    world.start_nodes().await;
    world.wait_cluster("Ready", "True").await;
    let stalled = world.wait_namespace("payments", "Stalled").await;
    let advice = format!(
        "kubectl -n {} annotate confignamespace payments confman.io/governance-stamp=again --overwrite",
        world.namespace
    );
    assert_condition(&stalled, "InvalidStamp", &advice);
    world.restamp("payments", "platform").await;
    world.wait_namespace("payments", "Ready").await;
    assert_eq!(world.read("api-version").await, None);
    world.wait_reason("first", "OfAnotherCluster").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_status_rejects_one_stamp_then_recovers() {
    let mut world = World::serving(1).await;
    world.stop_operator().await;
    let lost = json!({"status": {"governanceStamp": null}});
    let api = world.api::<ConfigNamespace>();
    api.merge_status("payments", &lost)
        .await
        .expect("the status can be changed");
    world.restamp("payments", "platform").await;
    world.restart_operator().await;
    let stalled = world.wait_namespace("payments", "Stalled").await;
    assert_condition(&stalled, "StaleGovernanceStamp", "");
    world.restamp("payments", "platform").await;
    world.wait_namespace("payments", "Ready").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recreated_namespace_object_keeps_its_path() {
    let world = World::serving(1).await;
    let api = world.api::<ConfigNamespace>();
    let first = api.must_get("payments").await;
    api.must_delete("payments").await;
    let second = world.create_namespace("payments", "/teams/payments", "platform").await;
    assert_ne!(first.uid(), second.uid());
    world.wait_namespace("payments", "Ready").await;
    world.submit_pending("after", "v1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_namespace_object_releases_its_path() {
    let world = World::serving(1).await;
    let api = world.api::<ConfigNamespace>();
    api.must_delete("payments").await;
    world.create_namespace("other", "/teams/payments", "platform").await;
    world.wait_namespace("other", "Ready").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_bootstraps_with_identity_from_spec() {
    let identity = json!({"identity": {"anonymousReads": true, "issuers": [
        {"realm": "corp", "url": "https://login.invalid", "audiences": ["confman"]}]}});
    let world = World::bootstrapped(1, identity).await;
    let client = Client::new(&ClientOptions {
        endpoints: vec![world.nodes.http_url(0)],
        credential: Credential::Anonymous,
        ca_pem: None,
        timeout: Duration::from_secs(30),
    });
    let anybody = client.expect("a client").whoami().await.expect("anybody may ask");
    assert_eq!(anybody.principal.to_string(), "user:anonymous/anonymous");
}

/// Its pod would start again, and bring back a volume claim that was deleted to start over.
#[tokio::test(flavor = "multi_thread")]
async fn cluster_deleted_during_a_reconcile_gets_no_new_stateful_set() {
    let mut world = World::bootstrapped(1, json!({})).await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "held").await;
    let (held, skipped) = (proxy.hold("GET statefulsets/demo"), proxy.call_log().len());
    let has_called = |prefix: &str| proxy.call_log()[skipped..].iter().any(|call| call.starts_with(prefix));
    let edit = json!({"metadata": {"annotations": {"example.com/edited": "yes"}}});
    let clusters = world.api::<ConfmanCluster>();
    clusters.merge(CLUSTER, &edit).await.expect("it can be annotated");
    let is_held = async || ensure(has_called("GET statefulsets/demo"), "not yet");
    eventually("a reconcile has begun", is_held).await;

    clusters.must_delete(CLUSTER).await;
    // The garbage collector may take longer to do this than the held call waits.
    let sets = world.api::<StatefulSet>();
    sets.delete(CLUSTER, &DeleteParams::default()).await.ok();
    sets.wait_gone(CLUSTER).await;
    drop(held);
    let ends = ["GET confmanclusters/demo", "PATCH statefulsets/demo"];
    let has_ended = async || ensure(ends.into_iter().any(has_called), "not yet");
    eventually("the reconcile has ended", has_ended).await;
    world.stop_operator().await;
    assert!(!has_called("PATCH statefulsets/"), "{:#?}", proxy.call_log());
}
