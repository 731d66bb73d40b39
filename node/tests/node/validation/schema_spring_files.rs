//! Tests that an undo, expiry or activation treats a setting in a Spring file like a key, once a schema refuses it.

use confman_launcher::timer::ahead_of_timer;
use serde_json::{Value, json};

use crate::delivery::temporary::{activate, wait_for, with_options};
use crate::inheritance::tree::{Tree, assert_violates, reviewed, schema, undoable, warnings};

/// A key, its value that the schemas refuse, and one that they accept.
const KEY: (&str, &str, &str) = ("db.user", "administrator", "${USER}");
const FILE: (&str, &str, &str) = ("application.yml", "db: {user: administrator}", "db.user: ${USER}");

fn user_schema(keyword: &str, argument: &Value) -> Value {
    schema(json!({"properties": {"db.user": {keyword: argument}}}))
}

fn short_user() -> Value {
    user_schema("maxLength", &json!(8))
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_obeys_a_newer_schema_except_for_deprecation() {
    for (key, bad, good) in [KEY, FILE] {
        let tree = Tree::parent(json!({})).await;
        tree.publish(&tree.parent, json!({key: bad})).await;
        let fix = tree.publish_undoable(&tree.parent, json!({key: good})).await;
        tree.govern(&tree.parent, short_user()).await;
        assert_violates(&tree.undo(&fix).await, "maxLength");
        tree.govern(&tree.parent, user_schema("x-confman-deprecated", &json!("use db.role")))
            .await;
        tree.undo(&fix).await.assert_status(200);
        assert_eq!(tree.effective(&tree.parent, key).await, bad);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn exact_undo_restores_a_violation_but_no_plain_secret() {
    for (rules, is_restored) in [
        (short_user(), true),
        (user_schema("x-confman-encrypted", &json!(true)), false),
        (user_schema("x-confman-sensitive", &json!(true)), false),
    ] {
        for (key, bad, good) in [KEY, FILE] {
            let tree = Tree::parent(json!({})).await;
            tree.publish(&tree.parent, json!({key: bad})).await;
            tree.govern(&tree.parent, rules.clone()).await;
            let open = tree.open(&tree.parent, undoable(json!({key: good}))).await;
            assert!(warnings(&open).contains(&"UndoViolatesSchema"), "{open}");
            let fix = tree.approve_by(&open, &["pat"]).await;
            let undone = tree.undo(&fix).await;
            assert_eq!(undone.status == 200, is_restored, "{key}, {rules}: {}", undone.text);
        }
    }
}

async fn assert_expiry_waits((key, bad, good): (&str, &str, &str)) {
    let (tree, request) = ahead_of_timer(5, async |timer| {
        let tree = Tree::parent(json!({})).await;
        tree.publish(&tree.parent, json!({key: bad})).await;
        let body = with_options(json!({key: good}), json!({"expiresAfter": timer.start()}));
        let request = tree.publish_body(&tree.parent, body).await;
        tree.govern(&tree.parent, short_user()).await;
        (tree, request)
    })
    .await;
    let failure = wait_for(&tree, &request, "/temporary/failure").await;
    assert!(failure.to_string().contains("violates the schema"), "{failure}");
    assert_eq!(tree.effective(&tree.parent, key).await, good);
    tree.govern(&tree.parent, user_schema("maxLength", &json!(20))).await;
    wait_for(&tree, &request, "/undone").await;
    assert_eq!(tree.effective(&tree.parent, key).await, bad);
}

#[tokio::test(flavor = "multi_thread")]
async fn expiry_waits_until_a_newer_schema_allows_it() {
    tokio::join!(Box::pin(assert_expiry_waits(KEY)), Box::pin(assert_expiry_waits(FILE)));
}

#[tokio::test(flavor = "multi_thread")]
async fn activation_obeys_a_newer_schema() {
    for (key, bad, good) in [KEY, FILE] {
        let tree = Tree::parent(reviewed(1)).await;
        tree.publish(&tree.parent, json!({key: good})).await;
        let body = with_options(json!({key: bad}), json!({"standby": "admin"}));
        let standby = tree.submit_and_approve(&tree.parent, body).await;
        tree.govern(&tree.parent, short_user()).await;
        assert_violates(&activate(&tree, "pat", &standby, json!({})).await, "maxLength");
        assert_eq!(tree.effective(&tree.parent, key).await, good);
    }
}
