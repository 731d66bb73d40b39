//! What each reader gets while a change is rolled out.

use confman_api::problem::ProblemType;
use confman_api::projection::{ProjectionFormat, ProjectionQuery};
use confman_api::rollout::{RolloutStep, SelectedPod};
use serde_json::{Value, json};

use super::{Staged, assert_refused, canary_stage, fail, parse, roles, set_stages};
use crate::harness::http::HttpResponse;
use crate::harness::streams::WatchRequest;
use crate::inheritance::tree::{Tree, schema};

#[tokio::test(flavor = "multi_thread")]
async fn responses_name_their_view_and_people_get_live_values() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    let path = format!("/config{}/colour", staged.path);
    let live_index = staged.tree.user("pat").get(&path).await.index();
    for (request, view, value) in [
        (staged.canary().get(&path), "canary", "red"),
        (staged.other().get(&path), "held", "blue"),
        (
            staged.other().get(&format!("{path}?consistency=linearizable")),
            "held",
            "blue",
        ),
        (
            staged.other().get(&format!("{path}?consistency=index={live_index}")),
            "held",
            "blue",
        ),
        (staged.other().get(&path).header("confman-view", "live"), "live", "red"),
        (staged.tree.user("pat").get(&path), "live", "red"),
    ] {
        let response = request.await;
        response.assert_status(200);
        let headers = ["confman-view", "confman-held-changes"].map(|name| response.header(name));
        assert_eq!((headers, &response.json()["value"]), ([view, "1"], &json!(value)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pod_is_selected_by_address_within_its_stage_limit() {
    let tree = Tree::new(roles(), json!({})).await;
    let (path, rules) = (tree.parent.clone(), json!([{"name": "one", "pods": {"number": 1}}]));
    let staged = Staged::enable(tree, path, rules).await;
    let pod = |name: &str, address: &str| SelectedPod {
        name: name.to_owned(),
        uid: format!("uid-{name}"),
        addresses: vec![address.parse().expect("an address")],
    };
    let select = |pods| staged.try_step_in(&staged.path, RolloutStep::Select { pods });
    let (own, elsewhere) = (pod("web-0", "127.0.0.1"), pod("web-1", "192.0.2.1"));
    assert_refused(select(vec![own.clone()]).await, "no change is being rolled out");
    staged.start(json!({"colour": "red"})).await;
    assert_refused(select(vec![own.clone(), elsewhere.clone()]).await, "pods");
    for (pod, value) in [
        (&elsewhere, Value::Null),
        (&own, json!("red")),
        (&elsewhere, Value::Null),
    ] {
        select(vec![pod.clone()]).await.expect("it is selected");
        assert_eq!(staged.served("colour").await[0], value);
        let attempt = staged.state().await.view.attempt.expect("it runs");
        assert_eq!(attempt.pods[0].has_fetched, *pod == own);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_and_long_poll_wake_when_reader_is_switched() {
    let staged = Staged::new(json!({})).await;
    let cluster = staged.tree.cluster();
    let (mut stream, _) = WatchRequest::new(cluster, &staged.path).open(cluster).await;
    let path = format!("/config{}/colour", staged.path);
    let poll = |after: &HttpResponse, wait: &str| format!("{path}?wait={wait}&index={}", after.index());
    staged.tree.publish(&staged.path, json!({"colour": "red"})).await;
    let mut last = staged.canary().get(&path).await;
    for (step, value) in [(RolloutStep::Start, "red"), (fail(), "blue")] {
        staged.canary().get(&poll(&last, "50ms")).await.assert_status(304);
        (last, ()) = tokio::join!(staged.canary().get(&poll(&last, "60s")), staged.step(step));
        assert_eq!(last.json()["value"], value);
        assert_eq!(stream.next().await.expect("an event").name, "reset");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn revoked_role_applies_at_once_to_held_reader() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    assert_eq!(staged.served("colour").await, ["red", "blue"]);
    let mut without_viewers = roles();
    without_viewers["roles"]["viewer"] = json!(["key:reader"]);
    let mut settings = staged.tree.namespace(&staged.path).await["settings"].take();
    settings["governance"]["roles"] = without_viewers["roles"].take();
    let (ada, path) = (staged.tree.user("ada"), format!("/namespaces{}", staged.path));
    staged.tree.approve_if_pending(ada.put(&path, settings).await).await;
    let response = staged.other().get(&format!("/config{}/colour", staged.path)).await;
    assert!(matches!(response.status, 403 | 404), "{}", response.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn retention_keeps_version_that_readers_are_served() {
    let staged = Staged::new(json!({"historyRetention": {"versions": 2, "days": 0}})).await;
    for number in 0..70 {
        let written = staged.tree.write(&staged.path, "colour", json!(number)).await;
        written.assert_status(200);
    }
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    staged.step(RolloutStep::Start).await;
    assert_eq!(staged.served("colour").await, [json!(69), json!("blue")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn change_that_needs_failed_one_is_blocked_until_both_are_retried() {
    let staged = Staged::new(schema(json!({"dependentRequired": {"port": ["host"]}}))).await;
    staged.start(json!({"host": "db"})).await;
    staged.step(fail()).await;
    staged.tree.publish(&staged.path, json!({"port": 5432})).await;
    let refused = staged.decide("pat", json!({"action": "promote"})).await;
    refused.assert_problem(ProblemType::Conflict);
    refused.assert_contains("would violate the schema");
    staged.step(RolloutStep::Retry).await;
    staged.step(RolloutStep::Start).await;
    assert_eq!(staged.served("port").await, [json!(5432), Value::Null]);
}

#[tokio::test(flavor = "multi_thread")]
async fn final_flag_is_staged_like_value() {
    let staged = Staged::new(json!({})).await;
    let tree = &staged.tree;
    tree.publish(&tree.child, json!({"colour": "green"})).await;
    assert_eq!(staged.served("colour").await, ["green", "green"]);
    tree.approve_if_pending(tree.set_final("colour", true).await).await;
    staged.step(RolloutStep::Start).await;
    assert_eq!(staged.served("colour").await, ["blue", "green"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn descendant_gets_inherited_change_only_once_ancestor_selects_it() {
    let viewers = json!({"roles": {"viewer": ["user:system:confman-courier"]}});
    let tree = Tree::new(roles(), viewers).await;
    tree.publish(&tree.parent, json!({"colour": "blue"})).await;
    set_stages(&tree, &tree.child, canary_stage()).await.assert_status(200);
    let (parent, child) = (tree.parent.clone(), tree.child.clone());
    let rules =
        json!([{"name": "first", "namespaces": [format!("{parent}/other")]}, {"name": "team", "namespaces": [child]}]);
    let staged = Staged::enable(tree, parent, rules).await;
    let projected = async || {
        let query = ProjectionQuery {
            namespace: parse(&child),
            format: ProjectionFormat::Keys,
            effective: true,
            folder: None,
        };
        let projection = staged.tree.cluster().operator_client(0).get_projection(&query).await;
        projection.expect("it is projected").data["colour"].clone()
    };
    staged.start(json!({"colour": "red"})).await;
    assert_refused(staged.try_step_in(&child, RolloutStep::Start).await, "an ancestor");
    assert_eq!(projected().await, "blue");

    staged.step(RolloutStep::Advance).await;
    staged.try_step_in(&child, RolloutStep::Start).await.expect("it starts");
    assert_eq!(staged.served("colour").await, ["red", "blue"]);
    assert_eq!(projected().await, "red");

    for _ in 0..2 {
        staged
            .try_step_in(&child, RolloutStep::Advance)
            .await
            .expect("it moves");
    }
    assert_eq!(staged.served("colour").await, ["red", "red"]);

    staged.step(fail()).await;
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    assert_eq!(projected().await, "blue");
}
