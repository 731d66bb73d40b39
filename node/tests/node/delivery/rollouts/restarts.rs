//! Stages that restart applications which read only at start-up.

use std::time::Duration;

use confman_api::rollout::{RolloutStep, SelectedPod};
use serde_json::json;
use tokio::time::timeout;

use super::{Staged, roles};
use crate::harness::http::{HttpRequest, HttpResponse};
use crate::inheritance::tree::Tree;

/// Less than a first read may wait.
const PROMPTLY: Duration = Duration::from_secs(6);

async fn restarting() -> Staged {
    let tree = Tree::parent(roles()).await;
    tree.publish(&tree.parent, json!({"colour": "blue"})).await;
    let path = tree.parent.clone();
    let health = json!({"workloads": ["Deployment web"]});
    let stage = json!({"name": "one", "pods": {"number": 1}, "restart": true, "perWorkload": true, "health": health});
    Staged::enable(tree, path, json!([stage])).await
}

async fn open_place(staged: &Staged) {
    staged.start(json!({"colour": "crimson"})).await;
    staged.step(RolloutStep::AwaitPods { is_waiting: true }).await;
}

/// Asserts that `request` is neither answered nor recorded before `step`.
async fn answer_after(staged: &Staged, request: HttpRequest, step: RolloutStep) -> HttpResponse {
    let mut response = Box::pin(request.send());
    assert!(
        timeout(Duration::from_millis(100), &mut response).await.is_err(),
        "it waits"
    );
    assert!(staged.state().await.view.readers.is_empty());
    staged.step(step).await;
    timeout(PROMPTLY, response)
        .await
        .expect("it wakes")
        .expect("it is answered")
}

#[tokio::test(flavor = "multi_thread")]
async fn first_read_waits_for_selection_in_every_protocol() {
    for path in [
        "/api/v1/config/NAME/colour",
        "/api/v1/config/NAME?values=true",
        "/api/v1/effective/NAME",
        "/spring/-/NAME/default",
        "/v1/kv/NAME/colour?raw",
        "/azure/NAME/kv",
    ] {
        let staged = restarting().await;
        open_place(&staged).await;
        let pods = vec![SelectedPod {
            name: "web-0".to_owned(),
            uid: "uid-0".to_owned(),
            addresses: vec![[127, 0, 0, 1].into()],
        }];
        let request = staged.other().get_from_root(&path.replace("/NAME", &staged.path));
        answer_after(&staged, request, RolloutStep::Select { pods })
            .await
            .assert_contains("crimson");
        let view = staged.state().await.view;
        assert!(
            view.readers[0].current && view.attempt.expect("it runs").pods[0].has_fetched,
            "{path}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn first_read_gets_last_good_values_when_the_place_closes() {
    let staged = restarting().await;
    open_place(&staged).await;
    let request = staged.other().get(&format!("/effective{}", staged.path));
    answer_after(&staged, request, RolloutStep::AwaitPods { is_waiting: false })
        .await
        .assert_contains("blue");
}

#[tokio::test(flavor = "multi_thread")]
async fn known_pods_long_polls_and_people_do_not_wait() {
    let staged = restarting().await;
    let path = format!("/effective{}", staged.path);
    staged.other().get(&path).await.assert_status(200);
    open_place(&staged).await;
    let consul = format!("/v1/kv{}/colour?raw", staged.path);
    for (request, colour) in [
        (staged.other().get_from_root(&consul), "blue"),
        (staged.canary().get_from_root(&format!("{consul}&index=1")), "blue"),
        (staged.tree.user("pat").get(&path), "crimson"),
    ] {
        timeout(PROMPTLY, request)
            .await
            .expect("it does not wait")
            .assert_contains(colour);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn fingerprint_follows_the_stages_and_returns_after_an_undo() {
    let staged = restarting().await;
    let good = staged.state().await.stage_views.remove(0).fingerprint;
    let are_good = async || {
        let views = staged.state().await.stage_views;
        views.iter().map(|view| view.fingerprint == good).collect::<Vec<_>>()
    };
    let request = staged
        .tree
        .publish_undoable(&staged.path, json!({"colour": "red", "size": 1}))
        .await;
    assert_eq!(are_good().await, [true; 3]);
    staged.step(RolloutStep::Start).await;
    assert_eq!(are_good().await, [false, true, true]);
    let canary = staged.state().await.stage_views.remove(0).fingerprint;
    staged.finish().await;
    assert_eq!(staged.state().await.stage_views[2].fingerprint, canary);
    staged.tree.undo(&request).await.assert_status(200);
    assert_eq!(are_good().await, [true; 3]);
}
