//! Tests the core workflow over HTTP (submit, approve, read), and provides helpers for it.

use confman_api::client::{Client, ClientError, OperatorClient};
use confman_api::internal::RequestReference;
use confman_api::reading::Consistency;
use confman_core::access::Role;
use confman_core::audit::AuditEvent;
use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::publish_request::{Decision, PublishRequest, RequestState};

use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{retry_transient, typed_client};

/// Name of the Kubernetes object that declares `/apps`.
pub(crate) const APPS: &str = "apps";

/// Declares `/apps` with Ada as editor, Bob and Cyd as publishers, and the reader key as viewer.
pub(crate) async fn declare_apps(cluster: &Cluster) {
    let roles = [
        (Role::Viewer, "key:reader"),
        (Role::Editor, "user:ada"),
        (Role::Publisher, "user:bob"),
        (Role::Publisher, "user:cyd"),
    ];
    cluster.declare(APPS, "/apps", &roles).await;
}

/// Submits a value as Ada and approves it as Bob. Returns the published request and its log index.
pub(crate) async fn publish(
    cluster: &Cluster,
    node_client: &OperatorClient,
    id: &str,
    key: &str,
    json: &str,
) -> (PublishRequest, u64) {
    let submission = cluster.stamper.submit(id, "ada", APPS, key, json);
    let submitted = retry_transient(async || node_client.submit(&submission).await).await;
    let request = expect_request(submitted.expect("ada may submit").outcome);
    let review = cluster.stamper.review(&request, "bob", Decision::Approve);
    let approved = retry_transient(async || node_client.review(&review).await).await;
    let approved = approved.expect("bob may approve");
    let index = approved.position.index;
    let request = expect_request(approved.outcome);
    assert_eq!(request.state, RequestState::Published);
    (request, index)
}

/// Like `publish`, with all initial nodes as endpoints. Returns the log index.
pub(crate) async fn publish_via_any_node(cluster: &Cluster, id: &str, key: &str, json: &str) -> u64 {
    let node_client = cluster.operator_client_for_all();
    publish(cluster, &node_client, id, key, json).await.1
}

pub(crate) fn expect_request(outcome: Outcome) -> PublishRequest {
    let Outcome::Request(request) = outcome else {
        unreachable!("commands about requests answer the request, not {outcome:?}")
    };
    *request
}

pub(crate) fn reader_client(cluster: &Cluster, index: u8) -> Client {
    let url = format!("http://{}", cluster.http_address(index));
    typed_client(&[url], &cluster.reader_key, std::time::Duration::from_secs(30))
}

/// Reads `key` in `/apps` from node `index`, as JSON text. A stale read must succeed at the first attempt.
pub(crate) async fn read_value(cluster: &Cluster, index: u8, key: &str, consistency: &str) -> Option<String> {
    let namespace = NamespacePath::parse("/apps").expect("a valid path");
    let key = ConfigKey::parse(key).expect("a valid key");
    let needs_leader = consistency != "stale";
    let consistency = Consistency::parse(consistency).expect("a consistency");
    let client = reader_client(cluster, index).with_consistency(consistency);
    let read = async || client.get_value(&namespace, &key).await;
    let value = if needs_leader {
        retry_transient(read).await
    } else {
        read().await
    };
    value
        .expect("the read succeeds")
        .map(|view| view.value.get().to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_request_is_readable_on_every_node() {
    let cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    let leader = cluster.leader().await;
    let followers: Vec<u8> = (0..3).filter(|index| *index != leader).collect();

    // Every write goes to a follower, which forwards it.
    let node_client = cluster.operator_client(followers[0]);
    let submission = cluster.stamper.submit("request-1", "ada", APPS, "rate-limit", "1000");
    let submitted = node_client.submit(&submission).await.expect("ada may submit");
    let request = expect_request(submitted.outcome.clone());
    assert_eq!(request.state, RequestState::PendingReview);
    let again = node_client
        .submit(&submission)
        .await
        .expect("a repeat is the same request");
    assert_eq!(expect_request(again.outcome), request);

    let own = cluster.stamper.review(&request, "ada", Decision::Approve);
    match node_client.review(&own).await {
        Err(ClientError::Refused(Rejection::SelfApproval { .. }, problem)) => assert_eq!(problem.status, 403),
        other => unreachable!("nobody approves their own change: {other:?}"),
    }
    assert_eq!(read_value(&cluster, leader, "rate-limit", "linearizable").await, None);

    let review = cluster.stamper.review(&request, "bob", Decision::Approve);
    let other_client = cluster.operator_client(followers[1]);
    let approved = other_client.review(&review).await.expect("bob may approve");
    let published = expect_request(approved.outcome);
    assert_eq!(published.state, RequestState::Published);
    assert_eq!(published.published_version, Some(1));

    for index in 0..3 {
        let value = read_value(&cluster, index, "rate-limit", "linearizable").await;
        assert_eq!(value.as_deref(), Some("1000"), "node {index}");
        let at_least = format!("index={}", approved.position.index);
        let value = read_value(&cluster, index, "rate-limit", &at_least).await;
        assert_eq!(value.as_deref(), Some("1000"));
    }
    let listed = node_client.list_publish_requests(RequestState::Published).await;
    let listed = listed.expect("the list is served");
    let object = published.object.as_ref().expect("it came from an object");
    assert_eq!(
        listed,
        [RequestReference {
            id: published.id.clone(),
            kubernetes_namespace: object.kubernetes_namespace.clone(),
            name: object.name.clone(),
        }]
    );
    assert_visible_to_readers(&cluster, followers[0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn list_of_large_requests_spans_several_pages() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    let node_client = cluster.operator_client(0);
    // Over 4 MiB in total.
    let json = format!("\"{}\"", "v".repeat(128 << 10));
    let ids: Vec<_> = (0..40).map(|number| format!("request-{number:02}")).collect();
    for id in &ids {
        let submission = cluster.stamper.submit(id, "ada", APPS, id, &json);
        let submitted = node_client.submit(&submission).await;
        submitted.expect("ada may submit");
    }
    let listed = node_client.list_publish_requests(RequestState::PendingReview).await;
    let listed = listed.expect("the list is served");
    let names: Vec<_> = listed.into_iter().map(|request| request.name).collect();
    assert_eq!(names, ids);
}

async fn assert_visible_to_readers(cluster: &Cluster, index: u8) {
    let api = cluster.api(index);
    let path = "/publish-requests/request-1?consistency=linearizable";
    let request = api.get(path).await.json();
    assert_eq!(request["state"], "Published");
    assert_eq!(request["approvers"], serde_json::json!(["user:bob"]));
    assert_eq!(request["value"], 1000);

    let audit = api.get("/audit/apps?order=oldest").await;
    let expected = [
        "namespace.created",
        "request.submitted",
        "request.approved",
        "config.published",
    ];
    assert_eq!(audit.item_fields("action"), expected);
    assert_hash_chain(&audit.json()["items"]);
}

/// Asserts that each audit event has a correct hash and links to the previous event's.
fn assert_hash_chain(items: &serde_json::Value) {
    let events: Vec<AuditEvent> = serde_json::from_value(items.clone()).expect("events parse");
    for pair in events.windows(2) {
        assert_eq!(pair[1].previous_hash, pair[0].hash);
    }
    for event in items.as_array().expect("items") {
        let mut unhashed = event.clone();
        let hash = unhashed.as_object_mut().expect("an object").remove("hash");
        assert_eq!(hash, Some(Digest::of_canonical(&unhashed).to_string().into()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn linearizable_follower_read_sees_last_acknowledged_write() {
    let cluster = crate::replication::catch_up::cluster(Settings::nodes(3)).await;
    let leader = cluster.leader().await;
    let follower = cluster.follower().await;
    for number in 0..50 {
        let written = cluster.api(leader).put("/config/apps/counter", number).await;
        written.assert_status(200);
        let seen = read_value(&cluster, follower, "counter", "linearizable").await;
        assert_eq!(seen, Some(number.to_string()));
    }
}
