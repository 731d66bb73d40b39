//! Azure clients that poll one key, and reload the others only when it changes.

use confman_api::rollout::{RolloutStep, SelectedPod};
use serde_json::{Value, json};

use super::{Staged, fail, roles};
use crate::harness::http::{ApiClient, HttpResponse};
use crate::inheritance::tree::Tree;

async fn with_sentinel() -> Tree {
    let tree = Tree::parent(roles()).await;
    let values = json!({"colour": "blue", "sentinel": 1});
    tree.publish(&tree.parent, values).await;
    tree
}

async fn staged_by_pod() -> Staged {
    let tree = with_sentinel().await;
    let path = tree.parent.clone();
    Staged::enable(tree, path, json!([{"name": "one", "pods": {"number": 1}}])).await
}

async fn select_canary(staged: &Staged) {
    let pods = vec![SelectedPod {
        name: "web-0".to_owned(),
        uid: "uid-0".to_owned(),
        addresses: vec![[127, 0, 0, 1].into()],
    }];
    staged.step(RolloutStep::Select { pods }).await;
}

async fn has_fetched(staged: &Staged) -> bool {
    staged.state().await.view.attempt.expect("it runs").pods[0].has_fetched
}

/// Asks for `url` again, with the entity tag of the `last` response if that had the key.
async fn poll(client: ApiClient, url: &str, last: &HttpResponse) -> HttpResponse {
    let request = client.get_from_root(url);
    if last.status == 200 {
        request.header("if-none-match", last.header("etag")).await
    } else {
        request.await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn canary_fetches_only_a_change_of_its_watched_key() {
    for (watched, change, expected) in [
        ("sentinel", json!({"colour": "red"}), (304, false)),
        ("absent", json!({"colour": "red"}), (404, false)),
        ("sentinel", json!({"colour": "red", "sentinel": 2}), (200, true)),
        ("colour", json!({"colour": null}), (404, true)),
    ] {
        let staged = staged_by_pod().await;
        let url = format!("/azure{}/kv/{watched}", staged.path);
        let first = staged.canary().get_from_root(&url).await;
        staged.start(change.clone()).await;
        select_canary(&staged).await;

        let status = poll(staged.canary(), &url, &first).await.status;
        assert_eq!((status, has_fetched(&staged).await), expected, "{watched}: {change}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn canary_that_kept_the_change_has_fetched_its_retry() {
    let staged = staged_by_pod().await;
    let url = format!("/azure{}/kv/sentinel", staged.path);
    staged.start(json!({"colour": "red", "sentinel": 2})).await;
    select_canary(&staged).await;
    let loaded = staged.canary().get_from_root(&url).await;

    for step in [fail(), RolloutStep::Retry, RolloutStep::Start] {
        staged.step(step).await;
    }
    select_canary(&staged).await;
    assert!(!has_fetched(&staged).await);
    poll(staged.canary(), &url, &loaded).await.assert_status(304);
    assert!(has_fetched(&staged).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn reader_is_current_while_its_sentinel_is_in_the_newest_change() {
    let tree = with_sentinel().await;
    let url = format!("/azure{}/kv/sentinel", tree.parent);
    // Another caller loads it, so the node has no record of the reader, as after a restart.
    let loaded = tree.user("pat").get_from_root(&url).await;
    let is_current = async || {
        poll(tree.cluster().api(0), &url, &loaded).await.assert_status(304);
        let readers = tree.user("pat").get(&format!("/readers{}", tree.parent)).await.json();
        let mut readers = readers["items"].as_array().expect("a list").iter();
        let reader = readers.find(|it| it["principal"] == "key:reader");
        reader.map(|it| &it["current"]).and_then(Value::as_bool)
    };

    assert_eq!(is_current().await, Some(true));
    tree.publish(&tree.parent, json!({"colour": "red"})).await;
    assert_eq!(is_current().await, Some(false));
}
