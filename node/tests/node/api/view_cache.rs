//! Tests that after any change, a cached effective view matches single-key reads, which bypass the cache.

use std::fmt::Write as _;
use std::io::Read as _;

use confman_launcher::wait::eventually;
use proptest::prelude::Rng as _;
use proptest::test_runner::{RngAlgorithm, TestRng};
use serde_json::{Value, json};

use crate::access::identity::{TokenIssuer, cluster_with_settings};
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{ApiClient, HttpResponse};
use crate::observability::metrics::metric;

const NAMESPACES: [&str; 4] = ["/a", "/a/b", "/a/b/c", "/other"];
const VIEW: &str = "/effective/a/b/c";
const KEYS: [&str; 3] = ["X", "Y", "Z"];

/// Makes one random change. It may be rejected because of `final`, deprecation or a missing key.
async fn apply_random_change(ada: &ApiClient, bob: &ApiClient, random: &mut TestRng) {
    let mut pick = |among: usize| random.next_u32() as usize % among;
    let (namespace, key) = (NAMESPACES[pick(4)], KEYS[pick(3)]);
    let path = format!("/config{namespace}/{key}");
    let response = match pick(8) {
        0..4 => ada.put(&path, pick(1000)).await,
        4 => ada.delete(&path).await,
        5 => ada.patch(&format!("{path}:meta"), json!({"final": pick(2) == 0})).await,
        _ => {
            let schema = json!({"properties": {"Z": {"x-confman-deprecated": format!("advice {}", pick(9))}}});
            let viewers = &["key:stranger"][..pick(4).min(1)];
            let governance =
                json!({"inherit": pick(4) > 0, "schema": {"inline": schema.to_string()}, "roles": {"viewer": viewers}});
            ada.put(&format!("/namespaces{namespace}"), json!({"governance": governance}))
                .await
        }
    };
    assert!(
        [200, 202, 404, 409, 422].contains(&response.status),
        "{}",
        response.text
    );
    if response.status == 202 {
        let path = request_path(&json!({"id": response.json()["requestId"]}));
        let request = bob.get(&format!("{path}?consistency=linearizable")).await.json();
        bob.decide(&request, "approve").await.assert_status(200);
    }
}

/// Reads each representation twice, so that the second read hits the cache and the next check finds it populated.
async fn assert_view_matches_keys(ada: &ApiClient, stranger: &ApiClient) {
    let (mut items, mut properties) = (Vec::new(), String::new());
    for key in KEYS {
        let found = ada.get(&format!("{VIEW}/{key}?consistency=linearizable")).await;
        if found.status == 200 {
            writeln!(properties, "{key}={}", found.json()["value"]).expect("a String grows");
            items.push(found.json());
        }
    }
    for _ in 0..2 {
        assert_eq!(ada.get(VIEW).await.json()["items"], Value::from(items.clone()));
        let file = ada.get(VIEW).header("accept", "text/x-java-properties").await;
        assert_eq!(file.text, properties);
    }
    let may_read = stranger.get("/namespaces/a/b/c").await.status;
    assert_eq!(stranger.get(VIEW).await.status, may_read);
}

async fn start(tokens: &TokenIssuer, settings: Settings) -> Cluster {
    let cluster = cluster_with_settings(tokens, settings.direct_writes()).await;
    let ada = tokens.api(&cluster, "ada");
    for namespace in NAMESPACES {
        ada.put_namespace(namespace, json!({})).await;
    }
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn cached_view_is_current_after_changes_and_snapshot() {
    let tokens = TokenIssuer::new();
    let mut cluster = start(&tokens, Settings::nodes(3).early_snapshots()).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let [ada, bob] = ["ada", "bob"].map(|name| tokens.api_for_node(&cluster, leader, name));
    let reader = tokens.api_for_node(&cluster, follower, "ada");
    let stranger = cluster.api(follower).with_key(&cluster.stranger_key);
    let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[7; 32]);
    for _ in 0..60 {
        apply_random_change(&ada, &bob, &mut random).await;
        assert_view_matches_keys(&reader, &stranger).await;
    }

    // Suspend the follower instead of killing it, so that it keeps its cache.
    cluster.process(follower).signal("STOP").expect("the signal is sent");
    for namespace in NAMESPACES {
        ada.put(&format!("/config{namespace}/X"), 1234).await;
    }
    let (missed, mut number) = (ada.put("/config/other/marker", 1).await.index(), 0);
    eventually("the log is purged", async || {
        number += 1;
        ada.put("/config/other/filler", format!("{number:4000}")).await;
        let purged = metric(&cluster, leader, "confman_raft_purged_index").await?;
        (purged > missed).then_some(()).ok_or(format!("{purged} of {missed}"))
    })
    .await;
    cluster.process(follower).signal("CONT").expect("the signal is sent");
    reader
        .get(&format!("{VIEW}?consistency=linearizable"))
        .retry_until(200, "1234")
        .await;
    assert_view_matches_keys(&reader, &stranger).await;
    cluster.wait_logged(follower, "receiving a snapshot").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn view_supports_gzip_and_etag_ignores_unrelated_writes() {
    let tokens = TokenIssuer::new();
    let cluster = start(&tokens, Settings::nodes(1)).await;
    let ada = tokens.api(&cluster, "ada");
    ada.put("/config/a/X", "x".repeat(5000)).await.assert_status(200);
    let plain: HttpResponse = ada.get(VIEW).await;
    let url = format!("http://{}/api/v1{VIEW}", cluster.http_address(0));
    let request = crate::harness::http::streaming_client()
        .get(url)
        .bearer_auth(tokens.token(json!({"sub": "ada"})));
    let response = request.header("accept-encoding", "br, gzip").send().await;
    let response = response.expect("an answer");
    assert_eq!(response.headers()["content-encoding"], "gzip");
    let tag = response.headers()["etag"].to_str().expect("ASCII").to_owned();
    let (bytes, mut text) = (response.bytes().await.expect("a body"), String::new());
    flate2::read::GzDecoder::new(&bytes[..])
        .read_to_string(&mut text)
        .expect("gzip");
    assert_eq!(text, plain.text);

    ada.put("/config/other/X", 1).await.assert_status(200);
    ada.get(VIEW).header("if-none-match", tag).await.assert_status(304);
}
