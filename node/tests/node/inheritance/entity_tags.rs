//! Tests that the entity tag of an effective view changes, and its long poll ends, exactly when the reader gets
//! something else.

use serde_json::json;

use super::tree::{Tree, encrypted, schema, users};
use crate::harness::cluster::Settings;
use crate::storage::recovery::{
    assert_succeeded, back_up, new_cluster, put, run_node_command, start, start_with_backups,
};

#[tokio::test(flavor = "multi_thread")]
async fn tag_and_long_poll_ignore_changes_that_reader_does_not_get() {
    for governance in [json!({}), encrypted("rate")] {
        let tree = Tree::new(governance, json!({})).await;
        tree.grant_secrets("pat").await;
        tree.publish(&tree.child, json!({"rate": 1})).await;
        let get = |query: &str| tree.user("pat").get(&format!("/effective{}{query}", tree.child));
        let first = get("").await;
        let assert_status = async |status| {
            let poll = format!("?wait=100ms&index={}", first.index());
            get(&poll).await.assert_status(status);
            get("")
                .header("if-none-match", first.header("etag"))
                .await
                .assert_status(status);
        };
        tree.publish(&tree.parent, json!({"rate": 2})).await;
        tree.govern(&tree.child, json!({"roles": {"viewer": users(&["vic"])}}))
            .await;
        assert_status(304).await;
        tree.publish(&tree.child, json!({"rate": 3})).await;
        assert_status(200).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tag_changes_when_schema_deprecates_key() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"rate": 1})).await;
    let get = || tree.user("pat").get(&format!("/effective{}", tree.child));
    let first = get().await;
    let deprecated = schema(json!({"properties": {"rate": {"x-confman-deprecated": "use limit"}}}));
    tree.govern(&tree.child, deprecated).await;
    let poll = format!("/effective{}?wait=100ms&index={}", tree.child, first.index());
    tree.user("pat").get(&poll).await.assert_status(200);
    get()
        .header("if-none-match", first.header("etag"))
        .await
        .assert_contains("use limit");
}

#[tokio::test(flavor = "multi_thread")]
async fn after_restore_only_readers_of_lost_values_get_new_response() {
    let (_backups, backup_url, old) = start_with_backups(Settings::nodes(1)).await;
    put(&old, "rate", 1).await;
    let kept = old.api(0).get("/effective").await;
    back_up(&old).await;
    put(&old, "rate", 2).await;
    let lost = old.api(0).get("/effective").await;
    let lost_in_consul = old.api(0).get_from_root("/v1/kv/rate").await;

    let mut new = new_cluster();
    assert_succeeded(&run_node_command(&new, &["restore", "--backup-url", &backup_url], &[]));
    start(&mut new).await;
    for (earlier, status) in [(kept, 304), (lost, 200)] {
        let read = new
            .api(0)
            .get("/effective")
            .header("if-none-match", earlier.header("etag"));
        read.await.assert_status(status);
    }
    // The client's timeout is shorter than this wait.
    let query = format!(
        "/v1/kv/rate?raw&wait=10m&index={}",
        lost_in_consul.header("x-consul-index")
    );
    assert_eq!(new.api(0).get_from_root(&query).once().await.text, "1");
}
