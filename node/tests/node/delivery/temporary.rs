//! Tests urgent, expiring and standby changes with the leader's real timers.

use confman_api::problem::ProblemType;
use confman_launcher::timer::ahead_of_timer;
use confman_launcher::wait::eventually;
use serde_json::{Value, json};

use crate::access::identity::{TokenIssuer, cluster_with_settings};
use crate::harness::cluster::Settings;
use crate::harness::http::HttpResponse;
use crate::inheritance::tree::{Tree, changes, frozen, merged, request_path, reviewed, schema, users};
use crate::observability::metrics::wait_metric;

pub(crate) fn with_options(values: Value, options: Value) -> Value {
    merged(changes(values), options)
}

pub(crate) async fn activate(tree: &Tree, name: &str, standby: &Value, body: Value) -> HttpResponse {
    let path = format!("{}/activate", request_path(standby));
    tree.user(name).post(&path, body).await
}

pub(crate) async fn wait_for(tree: &Tree, request: &Value, pointer: &str) -> Value {
    eventually(pointer, async || {
        let found = tree.read(request).await;
        found.pointer(pointer).cloned().ok_or(found)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn change_expires_during_freeze_and_leaves_republished_key_alone() {
    let (tree, request) = ahead_of_timer(4, async |timer| {
        let tree = Tree::parent(json!({"workflow": {"minApprovers": 1, "maxUndoWindow": "0s"}})).await;
        tree.publish(&tree.parent, json!({"level": "info", "size": 1})).await;
        let body = with_options(
            json!({"level": "debug", "size": 2, "new": true}),
            json!({"expiresAfter": timer.start()}),
        );
        let request = tree.publish_body(&tree.parent, body).await;
        let value = tree.user("pat").get(&format!("/config{}/level", tree.parent)).await;
        assert!(value.json()["expiresAt"].is_string(), "{}", value.text);
        assert_eq!(value.json()["expiresAt"], request["temporary"]["expiresAt"]);
        // The same value, now for good.
        tree.publish(&tree.parent, json!({"size": 2})).await;
        tree.govern(&tree.parent, frozen()).await;
        (tree, request)
    })
    .await;
    wait_for(&tree, &request, "/undone").await;
    for (key, value) in [("level", json!("info")), ("size", json!(2)), ("new", Value::Null)] {
        assert_eq!(tree.effective(&tree.parent, key).await, value, "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn expiry_that_violates_schema_alerts_until_it_succeeds() {
    let (tree, request) = ahead_of_timer(5, async |timer| {
        let tree = Tree::parent(json!({})).await;
        tree.publish(&tree.parent, json!({"port": 1})).await;
        let body = with_options(json!({"host": "db"}), json!({"expiresAfter": timer.start()}));
        let request = tree.publish_body(&tree.parent, body).await;
        let rules = schema(json!({"dependentRequired": {"port": ["host"]}}));
        tree.user("ada")
            .put(&format!("/namespaces{}:schema", tree.parent), rules)
            .await
            .assert_status(200);
        (tree, request)
    })
    .await;
    let failure = wait_for(&tree, &request, "/temporary/failure").await;
    assert!(failure.to_string().contains("violates the schema"), "{failure}");
    wait_metric(tree.cluster(), 0, "confman_expiries_overdue", |count| count > 0).await;
    tree.publish(&tree.parent, json!({"port": null})).await;
    wait_for(&tree, &request, "/undone").await;
    assert_eq!(tree.effective(&tree.parent, "host").await, Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn urgent_change_passes_freeze_once_those_who_could_lift_it_approve() {
    let tree = Tree::parent(reviewed(1)).await;
    tree.govern(&tree.parent, frozen()).await;
    let ordinary = tree.open(&tree.parent, changes(json!({"size": 1}))).await;
    let urgent = with_options(json!({"level": "debug"}), json!({"urgent": true}));
    let urgent = tree.open(&tree.parent, urgent).await;
    let id = urgent["id"].as_str().expect("an ID");
    let prospect = async |name: &str| {
        let request = tree.user(name).get(&format!("/publish-requests/{id}")).await.json();
        let inbox = tree.user(name).get("/publish-requests?waiting-for=me").await;
        let own = &request["review"]["ownApproval"];
        json!([own["wouldCount"], own["missingAfter"], inbox.text.contains(id)])
    };
    // Counts, how many more are needed then, and whether it awaits them.
    let prospects = [json!([true, 2, true]), json!([true, 1, true]), json!([true, 1, true])];
    for (name, expected) in ["pat", "amy", "abe"].into_iter().zip(prospects) {
        assert_eq!(prospect(name).await, expected, "{name}");
        let held = tree.approve_by(&urgent, &[name]).await;
        let message = held["review"]["waiting"]["message"].to_string();
        assert!(message.contains("one of them an admin of /"), "{held}");
    }
    assert_eq!(prospect("pam").await, json!([false, 1, false]));
    assert_eq!(prospect("ada").await, json!([true, 0, true]));
    assert_eq!(tree.approve_by(&urgent, &["ada"]).await["state"], "Published");
    for name in ["amy", "ada"] {
        assert_eq!(tree.approve_by(&ordinary, &[name]).await["state"], "Approved");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn urgent_change_awaits_admins_of_frozen_descendant() {
    let tree = Tree::new(reviewed(1), json!({"roles": {"admin": users(&["pia"])}})).await;
    tree.govern(&tree.child, frozen()).await;
    let urgent = with_options(json!({"level": "debug"}), json!({"urgent": true}));
    let urgent = tree.open(&tree.parent, urgent).await;
    let awaits = async |name: &str| {
        let inbox = tree.user(name).get("/publish-requests?waiting-for=me").await;
        inbox.text.contains(urgent["id"].as_str().expect("an ID"))
    };
    let held = tree.approve_by(&urgent, &["pat"]).await;
    let message = held["review"]["waiting"]["message"].to_string();
    assert!(message.contains(&format!("two admins of {}", tree.child)), "{held}");
    assert!(!awaits("pam").await);
    for (name, state) in [("pia", "Approved"), ("amy", "Published")] {
        assert!(awaits(name).await, "{name}");
        assert_eq!(tree.approve_by(&urgent, &[name]).await["state"], state);
        assert!(!awaits(name).await, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn publisher_activates_standby_change_repeatedly_and_ends_it() {
    let tree = Tree::parent(reviewed(1)).await;
    tree.publish(&tree.parent, json!({"payments": true})).await;
    let body = with_options(
        json!({"payments": false}),
        json!({"standby": "payments-off", "expiresAfter": "2h"}),
    );
    let standby = tree.open(&tree.parent, body).await;
    activate(&tree, "pat", &standby, json!({}))
        .await
        .assert_field("standby");
    assert_eq!(tree.approve_by(&standby, &["pam"]).await["state"], "Approved");
    tree.decide("pat", &standby, "publish").await.assert_field("standby");
    assert_eq!(tree.effective(&tree.parent, "payments").await, true);

    activate(&tree, "eve", &standby, json!({})).await.assert_status(403);
    activate(&tree, "pat", &standby, json!({"for": "3h"}))
        .await
        .assert_field("for");
    for _ in 0..2 {
        let activation = activate(&tree, "pat", &standby, json!({"for": "30m"})).await;
        activation.assert_contains("activates payments-off for 30m, approved by user:corp/pam");
        assert_eq!(tree.effective(&tree.parent, "payments").await, false);
    }
    activate(&tree, "pia", &standby, json!({"end": true}))
        .await
        .assert_status(200);
    assert_eq!(tree.effective(&tree.parent, "payments").await, true);

    tree.govern(&tree.parent, frozen()).await;
    activate(&tree, "pat", &standby, json!({}))
        .await
        .assert_problem(ProblemType::Conflict);
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_change_that_later_value_invalidates_is_reported_at_once() {
    let tree = Tree::parent(reviewed(1)).await;
    tree.publish(&tree.parent, json!({"level": "info"})).await;
    let body = with_options(json!({"level": "debug"}), json!({"standby": "debug"}));
    let standby = tree.submit_and_approve(&tree.parent, body).await;
    let later = tree.publish_undoable(&tree.parent, json!({"level": "warn"})).await;
    let failure = wait_for(&tree, &standby, "/temporary/failure").await;
    assert!(failure.to_string().contains("level has another value"), "{failure}");
    activate(&tree, "pat", &standby, json!({}))
        .await
        .assert_field("standby");
    tree.undo(&later).await.assert_status(200);
    activate(&tree, "pat", &standby, json!({})).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn activation_ends_across_leader_change() {
    let (_cluster, ada) = ahead_of_timer(3, async |timer| {
        let tokens = TokenIssuer::new();
        let mut cluster = cluster_with_settings(&tokens, Settings::nodes(3).fast_elections()).await;
        let leader = cluster.leader().await;
        let [ada, bob] = ["ada", "bob"].map(|name| tokens.api_for_node(&cluster, (leader + 1) % 3, name));
        let body = with_options(
            json!({"payments": false}),
            json!({"namespace": "/", "standby": "payments-off"}),
        );
        let standby = ada.post("/publish-requests", body).await.json();
        bob.decide(&standby, "approve").await.assert_status(200);
        let activation = ada.post(
            &format!("{}/activate", request_path(&standby)),
            json!({"for": timer.start()}),
        );
        activation.await.assert_status(200);
        ada.get("/config/payments?consistency=linearizable")
            .await
            .assert_status(200);
        cluster.kill(leader);
        (cluster, ada)
    })
    .await;
    ada.get("/config/payments").retry_until(404, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn active_override_lets_no_unreviewed_value_in_behind_it() {
    let tree = Tree::new(json!({}), reviewed(1)).await;
    let body = with_options(json!({"level": "debug"}), json!({"standby": "debug"}));
    let standby = tree.submit_and_approve(&tree.child, body).await;
    for _ in 0..2 {
        activate(&tree, "pat", &standby, json!({})).await.assert_status(200);
        let unreviewed = tree.write(&tree.parent, "level", json!("unreviewed")).await;
        unreviewed.assert_contains("requires approval");
    }
    tree.publish(&tree.parent, json!({"level": "info"})).await;
    activate(&tree, "pat", &standby, json!({"end": true}))
        .await
        .assert_status(200);
    assert_eq!(tree.effective(&tree.child, "level").await, "info");
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_of_temporary_value_makes_it_permanent() {
    let tree = Tree::parent(json!({})).await;
    let body = with_options(json!({"level": "debug"}), json!({"expiresAfter": "1h"}));
    tree.publish_body(&tree.parent, body).await;
    tree.write(&tree.parent, "level", json!("debug"))
        .await
        .assert_status(200);
    let value = tree.user("pat").get(&format!("/config{}/level", tree.parent)).await;
    value.assert_omits("expiresAt");
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_key_that_has_become_namespace_is_not_activated() {
    let tree = Tree::parent(reviewed(1)).await;
    let body = with_options(json!({"child": 1}), json!({"standby": "one"}));
    let standby = tree.submit_and_approve(&tree.parent, body).await;
    tree.create(&tree.child, json!({})).await.assert_status(200);
    activate(&tree, "pat", &standby, json!({})).await.assert_status(409);
}
