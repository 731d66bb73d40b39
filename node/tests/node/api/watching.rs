//! Tests watch streams: resuming on the same or another node, revoked access, slow readers and limits.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use confman_api::client::{WatchEvent, WatchOptions};
use confman_api::limits;
use confman_api::watch::ChangeKind;
use confman_core::access::Role;
use confman_core::ids::NamespacePath;
use confman_launcher::wait::eventually;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::approval::workflow::{APPS, declare_apps, publish};
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::typed_client;
use crate::harness::streams::{Event, EventStream, WatchRequest};
use crate::observability::metrics::wait_metric;
use crate::replication::catch_up::{cluster, try_write, write};

/// Redeclares `path` with `roles` under a new UID, like a recreated Kubernetes object. Returns the log index.
pub(crate) async fn redeclare(cluster: &Cluster, name: &str, path: &str, roles: &[(Role, &str)]) -> u64 {
    let mut body = cluster.stamper.declare(name, path, roles, None);
    body.claim.uid = uuid::Uuid::new_v4().to_string();
    let declared = cluster.operator_client_for_all().declare_namespace(&body).await;
    declared.expect("root may declare it").position.index
}

fn key_and_version(item: &Value) -> (String, u64) {
    let key = item["key"].as_str().expect("a key").to_owned();
    (key, item["version"].as_u64().expect("a number"))
}

async fn take_events(stream: &mut EventStream, count: usize) -> Vec<Event> {
    let mut events = Vec::new();
    while events.len() < count {
        events.push(stream.next().await.expect("the stream goes on"));
    }
    events
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_delivers_requested_changes_in_log_order() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    let all = "/apps?types=values,workflow,governance&values=true";
    let (mut stream, ready) = WatchRequest::new(&cluster, all).open(&cluster).await;
    assert_eq!(ready.name.as_str(), "ready");
    assert_eq!(ready.data["index"].to_string(), ready.id());
    let (mut values, _) = WatchRequest::new(&cluster, "/apps").open(&cluster).await;
    let (_, index) = publish(&cluster, &cluster.operator_client(0), "request-1", "colour", "\"blue\"").await;

    let events = take_events(&mut stream, 3).await;
    let received: Vec<_> = events
        .iter()
        .map(|event| (event.name.as_str(), event.data["action"].as_str().expect("an action")))
        .collect();
    let expected = [
        ("workflow", "request.submitted"),
        ("workflow", "request.approved"),
        ("values", "config.published"),
    ];
    assert_eq!(received, expected);
    assert_eq!(
        events[0].data["request"],
        json!({"id": "request-1", "state": "PendingReview"})
    );
    assert_eq!(
        events[2].id(),
        format!("{index}.1"),
        "the publication follows the approval in one log entry"
    );
    let published = &events[2].data;
    assert_eq!(published["namespace"], "/apps");
    assert_eq!(published["key"], "colour");
    assert_eq!(published["version"], 1);
    assert_eq!(published["value"], "blue");
    let digest = published["digest"].as_str().expect("a digest");
    assert!(digest.starts_with("sha256:"), "{digest}");

    let only = values.next().await.expect("an event");
    assert_eq!(only.id(), events[2].id(), "the default type is values");
    assert_eq!(only.data.get("value"), None, "and without the values themselves");
    // Governance events are delivered too, and descendants are included with `recursive=true`.
    let index = redeclare(&cluster, "web", "/apps/web", &[]).await;
    let path = format!("/apps?types=governance&recursive=true&from={}", index - 1);
    let (mut below, _) = WatchRequest::new(&cluster, &path).open(&cluster).await;
    let created = below.next().await.expect("an event");
    assert_eq!(created.name.as_str(), "governance");
    assert_eq!(created.data["namespace"], "/apps/web");
}

#[tokio::test(flavor = "multi_thread")]
async fn watch_from_listing_index_misses_no_change() {
    let cluster = cluster(Settings::nodes(1)).await;
    let writers = Writers::start(&cluster, [0; 4]);
    for _ in 0..5 {
        let listed = cluster.api(0).get("/config/apps?limit=1000").await;
        let page = listed.json();
        let items = page["items"].as_array().expect("items");
        let mut versions: BTreeMap<_, _> = items.iter().map(key_and_version).collect();
        let path = format!("/apps?from={}", listed.header("confman-index"));
        let (mut stream, _) = WatchRequest::new(&cluster, &path).open(&cluster).await;
        for event in take_events(&mut stream, 40).await {
            let (key, version) = key_and_version(&event.data);
            let known = versions.insert(key, version).unwrap_or(0);
            // The listing may be newer than its index, so a change may repeat, but none may be skipped.
            assert!(version <= known + 1, "version {version} follows {known}");
        }
    }
    writers.stop().await;
}

/// Background tasks that each write to their own keys until stopped.
struct Writers {
    writing: Arc<AtomicBool>,
    tasks: JoinSet<()>,
}

impl Writers {
    /// Starts one writer for each entry of `nodes`, targeting that node.
    fn start(cluster: &Cluster, nodes: [u8; 4]) -> Self {
        let (writing, mut tasks) = (Arc::new(AtomicBool::new(true)), JoinSet::new());
        for (writer, node) in nodes.into_iter().enumerate() {
            let (api, writing) = (cluster.api(node), writing.clone());
            tasks.spawn(async move {
                let mut written = 0_u64;
                while writing.load(Ordering::Relaxed) {
                    let path = format!("/config/apps/w{writer}-{}", written % 3);
                    api.put_text(&path, written.to_string()).await.assert_status(200);
                    written += 1;
                }
            });
        }
        Self { writing, tasks }
    }

    async fn stop(self) {
        self.writing.store(false, Ordering::Relaxed);
        self.tasks.join_all().await;
    }
}

/// Returns the event IDs of all direct writes to `/apps` after `index`, according to the audit trail.
async fn audited_event_ids(cluster: &Cluster, index: u64) -> Vec<String> {
    let mut found = Vec::new();
    let mut cursor = String::new();
    loop {
        let path = format!("/audit/apps?order=oldest&limit=1000{cursor}");
        let page = cluster.api(0).get(&path).await.json();
        for event in page["items"].as_array().expect("items") {
            let at = event["position"]["index"].as_u64().expect("an index");
            if at > index && event["action"] == "config.unreviewed" {
                found.push(format!("{at}.{}", event["seq"]));
            }
        }
        match page["pagination"]["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return found,
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reconnecting_stream_delivers_each_change_once_in_order() {
    let cluster = cluster(Settings::nodes(3)).await;
    let start_index = write(&cluster, 0, "first", "x").await;
    cluster.wait_all_applied(start_index).await;
    let writers = Writers::start(&cluster, [0, 1, 2, 0]);
    // Each reader disconnects at different pseudo-random points.
    let readers = (0..4_u32).map(|reader| read_with_reconnects(&cluster, start_index, reader));
    let received = futures::future::join_all(readers).await;
    writers.stop().await;
    for node in 0..3 {
        let last = cluster.status(node).await.expect("the status").last_log_index;
        cluster.wait_applied(node, last).await;
    }
    let audited = audited_event_ids(&cluster, start_index).await;
    for ids in received {
        assert_eq!(ids, audited[..ids.len()], "exactly what the audit has, in its order");
    }
}

/// Reads 400 changes, reconnecting to a random node after a pseudo-random number of them.
async fn read_with_reconnects(cluster: &Cluster, start_index: u64, seed: u32) -> Vec<String> {
    let mut random = u64::from(seed) + 1;
    let mut ids: Vec<String> = Vec::new();
    let mut request = WatchRequest::new(cluster, "/apps");
    request.last_id = Some(start_index.to_string());
    while ids.len() < 400 {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        request.node = u8::try_from((random >> 33) % 3).expect("one of three");
        let count = usize::try_from((random >> 40) % 40).expect("a small number");
        let (mut stream, first) = request.open(cluster).await;
        assert_eq!(first.name, "ready", "{first:?}");
        for event in take_events(&mut stream, count).await {
            ids.push(event.id().to_owned());
            request.last_id.clone_from(&event.id);
        }
    }
    ids
}

#[tokio::test(flavor = "multi_thread")]
async fn typed_watch_fails_over_when_node_dies() {
    let mut cluster = cluster(Settings::nodes(3)).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let endpoints = [follower, leader].map(|node| format!("http://{}", cluster.http_address(node)));
    let client = typed_client(&endpoints, &cluster.reader_key, Duration::from_secs(10));
    let mut watch = client.watch(WatchOptions {
        namespace: NamespacePath::parse("/apps").expect("a path"),
        recursive: false,
        kinds: vec![ChangeKind::Values],
        values: true,
        from: None,
    });
    let first = watch.next().await.expect("it connects");
    assert!(matches!(first, WatchEvent::Ready(_)), "{first:?}");
    write(&cluster, leader, "colour", "before").await;
    let mut received = vec![changed_value(watch.next().await)];
    cluster.kill(follower);
    write(&cluster, leader, "colour", "between").await;
    received.push(changed_value(watch.next().await));
    // The watch keeps working after the killed node returns.
    cluster.start_ready(follower).await;
    write(&cluster, leader, "colour", "after").await;
    received.push(changed_value(watch.next().await));
    assert_eq!(received, ["\"before\"", "\"between\"", "\"after\""]);
}

fn changed_value(watched: Result<WatchEvent, confman_api::client::ClientError>) -> String {
    match watched.expect("the watch goes on") {
        WatchEvent::Change(_, change) => change.value.expect("a value").get().to_owned(),
        other @ (WatchEvent::Ready(_) | WatchEvent::Reset(_)) => unreachable!("no change: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_position_resets_stream_and_continues() {
    let cluster = cluster(Settings::nodes(1)).await;
    let last = write(&cluster, 0, "colour", "blue").await;
    let mut request = WatchRequest::new(&cluster, "/apps");
    let mut reasons = Vec::new();
    for id in [(last + 1_000).to_string(), format!("{last}.7")] {
        request.last_id = Some(id);
        let (mut stream, reset) = request.open(&cluster).await;
        assert_eq!(reset.name.as_str(), "reset");
        assert_eq!(reset.data["index"].to_string(), reset.id());
        reasons.push(reset.data["reason"].as_str().expect("a reason").to_owned());
        // A listing at the reset's index plus the following events gives the complete state.
        let index: u64 = reset.id().parse().expect("an index");
        assert!(index >= last, "{index}");
        let next = write(&cluster, 0, "colour", &format!("after {index}")).await;
        assert_eq!(stream.next().await.expect("an event").id(), format!("{next}.0"));
    }
    assert_eq!(reasons, ["ahead-of-log", "unknown"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_closes_when_access_is_revoked() {
    let cluster = cluster(Settings::nodes(1)).await;
    redeclare(&cluster, "web", "/apps/web", &[]).await;
    let (mut own, _) = WatchRequest::new(&cluster, "/apps").open(&cluster).await;
    let (mut below, _) = WatchRequest::new(&cluster, "/apps/web").open(&cluster).await;
    redeclare(&cluster, APPS, "/apps", &[(Role::Editor, "key:reader")]).await;
    // Downgrading to a weaker role keeps the streams open.
    try_write(&cluster, 0, "colour", "x").await.assert_status(403);
    redeclare(&cluster, APPS, "/apps", &[]).await;
    for stream in [&mut own, &mut below] {
        stream.assert_closed("access-lost").await;
        assert_eq!(stream.next().await, None, "and then it ends");
    }
    assert_eq!(cluster.api(0).get("/watch/apps").await.problem().status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_sends_heartbeats_and_closes_on_key_removal() {
    let cluster = cluster(Settings::nodes(1)).await;
    let (mut stream, _) = WatchRequest::new(&cluster, "/apps").open(&cluster).await;
    stream.wait_heartbeat().await;
    std::fs::remove_file(cluster.path("keys").join("reader")).expect("the key can be removed");
    stream.assert_closed("unauthorized").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn key_removed_beside_bad_files_gets_no_further_event() {
    let cluster = cluster(Settings::nodes(1)).await;
    let (mut stream, _) = WatchRequest::new(&cluster, "/apps").open(&cluster).await;
    let keys = cluster.path("keys");
    std::fs::write(keys.join("binary"), b"\xff\xff\x00").expect("the file can be written");
    std::os::unix::fs::symlink("..data/gone", keys.join("dangling")).expect("the link can be made");
    std::fs::remove_file(keys.join("reader")).expect("the key can be removed");
    eventually("the key is refused", async || {
        let status = cluster.api(0).get("/whoami").await.status;
        (status == 401).then_some(()).ok_or(status)
    })
    .await;

    let roles = [(Role::Publisher, "key:reader"), (Role::Viewer, "key:other")];
    redeclare(&cluster, APPS, "/apps", &roles).await;
    stream.assert_closed("unauthorized").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_promptly_ends_streams_and_long_polls() {
    let mut cluster = cluster(Settings::nodes(1)).await;
    let index = write(&cluster, 0, "colour", "blue").await;
    let (mut stream, _) = WatchRequest::new(&cluster, "/apps").open(&cluster).await;
    let path = format!("/config/apps/colour?wait=60s&index={index}");
    let waiting = tokio::spawn(cluster.api(0).get(&path).send());
    wait_metric(&cluster, 0, "confman_watchers", |watchers| watchers == 2).await;
    let status = cluster.process(0).stop("TERM").await;
    assert_eq!(status.code(), Some(0));
    stream.assert_closed("stopping").await;
    assert_eq!(waiting.await.expect("it ends").expect("an answer").status, 304);
    let log = cluster.log(0);
    assert!(!log.contains("did not stop in time"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_reader_misses_nothing_and_blocks_nobody() {
    let cluster = cluster(Settings::nodes(1)).await;
    let (mut slow, ready) = WatchRequest::new(&cluster, "/apps?values=true").open(&cluster).await;
    let start_index = ready.id().parse().expect("an index");
    // Write far more than the node buffers per watch scope, and more than the socket buffers hold.
    let value = "v".repeat(60_000);
    for number in 0..300 {
        let key = format!("key-{}", number % 7);
        write(&cluster, 0, &key, &format!("{number}-{value}")).await;
    }
    let (mut quick, _) = WatchRequest::new(&cluster, "/apps").open(&cluster).await;
    let last = write(&cluster, 0, "last", "x").await;
    assert_eq!(quick.next().await.expect("an event").id(), format!("{last}.0"));
    let events = take_events(&mut slow, 301).await;
    let received: Vec<_> = events.iter().map(|event| event.id().to_owned()).collect();
    assert_eq!(received, audited_event_ids(&cluster, start_index).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn watches_are_limited_per_principal() {
    const MAX_PER_PRINCIPAL: usize = 300;
    let cluster = cluster(Settings::nodes(1).with_env("CONFMAN_MAX_WATCHES", "400")).await;
    let url = format!("http://{}/api/v1/watch/apps", cluster.http_address(0));
    // Use several connections, since each carries a limited number of streams.
    let connections = MAX_PER_PRINCIPAL.div_ceil(limits::STREAMS_PER_CONNECTION.value);
    let clients: Vec<_> = (0..connections).map(|_| crate::harness::http::http2_client()).collect();
    let mut open = Vec::new();
    for client in clients.iter().cycle().take(MAX_PER_PRINCIPAL) {
        let request = client.get(&url).header("x-api-key", &cluster.reader_key);
        let response = request.send().await.expect("an answer");
        assert_eq!(response.status().as_u16(), 200);
        open.push(response);
    }
    let rejected = cluster.api(0).get("/watch/apps").await;
    assert!(!rejected.header("retry-after").is_empty());
    let rejected = rejected.problem();
    assert_eq!(rejected.status, 429);
    assert_eq!(rejected.limit, Some(format!("{MAX_PER_PRINCIPAL} watches")));
    // Writes still succeed at the limit, and every open stream receives the change.
    let index = write(&cluster, 0, "colour", "blue").await;
    for stream in &mut open {
        let wanted = format!("id: {index}.0\n");
        let mut text = String::new();
        while !text.contains(&wanted) {
            let bytes = stream.chunk().await.expect("a read").expect("the stream goes on");
            text.push_str(&String::from_utf8_lossy(&bytes));
        }
    }
    open.clear();
    wait_metric(&cluster, 0, "confman_watchers", |watchers| watchers == 0).await;
}
