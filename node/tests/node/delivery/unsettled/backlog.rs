//! However long a namespace's backlog is, polled pages try a fixed number of commands, and offer ones that work.

use confman_core::backlog::MAX_QUEUED_CHANGES;
use serde_json::{Value, json};

use super::site::{PARENT, PROD, Site, items, temporary, way_back};
use crate::delivery::temporary::with_options;

#[tokio::test(flavor = "multi_thread")]
async fn now_rehearses_only_the_newest_of_a_backlog_and_spares_other_namespaces() {
    let site = Site::new(json!({}), json!({})).await;
    let other = site.publish_body(PROD, temporary(json!({"pool": 1}))).await;
    let mut backlog = Vec::new();
    for level in 0..10 {
        backlog.push(site.publish_body(PARENT, temporary(json!({"level": level}))).await);
    }

    let now = site.tree.user("pat").get("/now").await.json();
    let has_action = |request: &Value| {
        let item = items(&now["items"])
            .iter()
            .find(|item| item["request"] == request["id"]);
        item.expect("Now lists the request")["action"].is_object()
    };
    assert_eq!(backlog.iter().filter(|&request| has_action(request)).count(), 8);
    assert!(has_action(&other));
    for request in &backlog {
        let page = site.on_screen(request).await;
        let action = way_back(&page).expect("its own page offers a way back");
        Box::pin(site.take(action)).await.expect("the action is accepted");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_rehearses_only_its_first_changes() {
    let site = Site::staged(json!({"pool": 1}), json!({})).await;
    for key in ["a", "b", "c", "d", "e", "f"] {
        site.publish(PARENT, json!({key: 1})).await;
    }

    let path = format!("/rollouts{}", site.paths[PARENT]);
    let rollout = site.tree.user("pat").get(&path).await.json();
    let aborts = items(&rollout["actions"])
        .iter()
        .filter(|offer| offer["action"] == "abort");
    assert_eq!(aborts.count(), 4);
    site.deliver_all(PARENT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn full_queue_offers_a_revert_that_is_accepted() {
    let site = Site::new(json!({}), json!({})).await;
    let delivered = site
        .publish_body(PARENT, with_options(json!({"pool": 1}), json!({})))
        .await;
    site.add_rollout(PARENT).await;
    // Neighbours of different urgency do not merge.
    for (number, is_urgent) in (0..MAX_QUEUED_CHANGES).zip([false, true].into_iter().cycle()) {
        let key = format!("k{number}");
        site.publish_body(PARENT, with_options(json!({key: 1}), json!({"urgent": is_urgent})))
            .await;
    }

    let page = site.on_screen(&delivered).await;
    let revert = items(&page["actions"]).iter().find(|offer| offer["action"] == "revert");
    let revert = revert.expect("a revert is offered");
    assert_eq!(revert["urgent"], true);
    Box::pin(site.take(revert)).await.expect("the revert is accepted");
}
