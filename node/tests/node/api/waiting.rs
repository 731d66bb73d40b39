//! Tests long polls, `maxAge` reads, and the parameter validation of these and of watches.

use std::time::Duration;

use confman_api::client::LongPollChange;
use confman_api::problem::ProblemType;
use confman_core::ids::{ConfigKey, NamespacePath};

use crate::approval::workflow::reader_client;
use crate::harness::cluster::Settings;
use crate::replication::catch_up::{cluster, write};

#[tokio::test(flavor = "multi_thread")]
async fn long_poll_returns_when_key_changes() {
    let cluster = cluster(Settings::nodes(1)).await;
    let client = reader_client(&cluster, 0);
    let namespace = NamespacePath::parse("/apps").expect("a path");
    let colour = ConfigKey::parse("colour").expect("a key");
    let wait = |index, wait| client.wait_for_value(&namespace, &colour, index, wait);
    let index = write(&cluster, 0, "other", "x").await;
    let (short, long) = (Duration::from_millis(200), Duration::from_mins(1));

    let unchanged = wait(index, short).await.expect("an answer");
    assert!(
        matches!(unchanged.change, LongPollChange::Unchanged) && unchanged.index >= index,
        "{unchanged:?}"
    );
    let waiting = tokio::spawn({
        let (client, namespace, colour) = (client.clone(), namespace.clone(), colour.clone());
        async move { client.wait_for_value(&namespace, &colour, index, long).await }
    });
    write(&cluster, 0, "other", "y").await;
    let changed = write(&cluster, 0, "colour", "blue").await;
    let response = waiting.await.expect("it ends").expect("an answer");
    assert!(response.index >= changed, "{response:?}");
    assert!(
        matches!(&response.change, LongPollChange::Found(view) if view.value.get() == "\"blue\""),
        "{response:?}"
    );
    // An earlier change returns immediately, and a listing waits for any of its keys.
    let at_once = wait(index, long).await.expect("an answer");
    assert!(matches!(at_once.change, LongPollChange::Found(_)), "{at_once:?}");
    let listed = |query: String| cluster.api(0).get(&format!("/config/apps{query}"));
    listed(format!("?wait=60s&index={index}")).await.assert_status(200);
    listed(format!("?wait=200ms&index={changed}")).await.assert_status(304);
    listed(format!("?prefix=oth&wait=200ms&index={changed}"))
        .await
        .assert_status(304);
    let ahead = listed(format!("?wait=60s&index={}", changed + 1_000)).await;
    assert_eq!(ahead.status, 200, "ahead of the log");
}

/// Each case is (path and query, expected field).
const INVALID_PARAMETERS: &[(&str, &str)] = &[
    ("/watch/apps?from=x", "from"),
    ("/watch/apps?from=-1", "from"),
    ("/watch/apps?types=", "types"),
    ("/watch/apps?types=values,drafts", "types"),
    ("/watch/apps?recursive=yes", "recursive"),
    ("/watch/apps?values=1", "values"),
    ("/watch/apps?cursor=x", "cursor"),
    ("/config/apps/colour?wait=5s", "index"),
    ("/config/apps/colour?index=5", "index"),
    ("/config/apps/colour?wait=5s&index=x", "index"),
    ("/config/apps/colour?wait=5s&index=1.0", "index"),
    ("/config/apps/colour?wait=5&index=1", "wait"),
    ("/config/apps/colour?wait=0s&index=1", "wait"),
    ("/config/apps/colour?wait=61s&index=1", "wait"),
    ("/config/apps/colour?wait=5s&index=1&version=1", "version"),
    ("/config/apps/colour?maxAge=5", "maxAge"),
    ("/config/apps/colour?maxAge=-5s", "maxAge"),
    ("/audit/apps?maxAge=soon", "maxAge"),
];

#[tokio::test(flavor = "multi_thread")]
async fn invalid_watch_and_wait_parameters_are_rejected() {
    let cluster = cluster(Settings::nodes(1)).await;
    write(&cluster, 0, "colour", "blue").await;
    let api = cluster.api(0);
    let assert_invalid = async |path: &str, kind: ProblemType, field: &str| {
        let problem = api.get(path).await.problem();
        assert_eq!((problem.status, problem.kind()), (400, Some(kind)), "{path}");
        assert_eq!(problem.field.as_deref(), Some(field), "{path}");
    };
    for &(path, field) in INVALID_PARAMETERS {
        assert_invalid(path, ProblemType::InvalidParameter, field).await;
    }
    assert_invalid("/watch/Apps", ProblemType::InvalidPath, "path").await;
    for (header, value, status) in [("last-event-id", "x.y", 400), ("accept", "application/json", 406)] {
        let call = api.get("/watch/apps").header(header, value);
        assert_eq!(call.await.status, status, "{header}");
    }
    // An unreadable path returns 404 without waiting.
    for path in ["/watch/apps", "/config/apps/colour?wait=60s&index=100000"] {
        let hidden = api.with_key(&cluster.stranger_key).get(path).await;
        assert_eq!(hidden.status, 404, "{path}: {}", hidden.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn max_age_read_is_rejected_on_stale_node() {
    let mut cluster = cluster(Settings::nodes(3).fast_elections()).await;
    let index = write(&cluster, 0, "colour", "blue").await;
    let survivor = cluster.follower().await;
    cluster.wait_applied(survivor, index).await;
    let api = cluster.api(survivor);
    let read = |query: &str| api.get(&format!("/config/apps/colour{query}"));
    assert_eq!(read("?maxAge=30s").await.status, 200, "the leader sends heartbeats");
    for node in (0..3).filter(|node| *node != survivor) {
        cluster.kill(node);
    }
    let rejected = read("?maxAge=1s").retry_until(503, "").await.problem();
    assert_eq!(rejected.kind(), Some(ProblemType::TooStale), "{rejected:?}");
    assert_eq!(rejected.field.as_deref(), Some("maxAge"));
    assert!(rejected.detail.contains("ms old"), "{rejected:?}");
    assert_eq!(read("").await.status, 200, "a read without maxAge is served");
}
