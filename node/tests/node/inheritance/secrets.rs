//! Tests that a key is secret if any inheriting namespace's schema says so, and that existing plaintext values are
//! reported.

use std::sync::OnceLock;

use futures::future::join_all;
use serde_json::json;

use super::tree::{
    Tree, assert_rejected, assert_violates, changes, encrypted, field_values, schema, summaries, warnings,
};
use crate::harness::disk::{files_with, marker};
use crate::harness::http::HttpResponse;

#[track_caller]
fn assert_rejected_as_unencrypted(response: &HttpResponse) {
    assert_rejected(response, "notSealed");
    response.assert_omits("no encryption key");
}

#[tokio::test(flavor = "multi_thread")]
async fn value_encrypted_by_child_schema_never_hits_disk_unencrypted() {
    let tree = Tree::new(json!({}), encrypted("pw")).await;
    let parent = &tree.parent;
    tree.write(parent, "pw", json!(marker("direct")))
        .await
        .assert_status(200);
    tree.publish(parent, json!({"pw": marker("single")})).await;
    tree.publish(parent, json!({"pw": marker("set"), "note": marker("control")}))
        .await;
    assert_eq!(tree.effective(&tree.child, "pw").await, marker("set"));
    let path = format!("/drafts{parent}/pw");
    let draft = tree.user("eve").put(&path, marker("draft")).await;
    draft.assert_status(200);
    tree.publish_body(parent, json!({"key": "pw"})).await;
    tree.publish(&tree.child, json!({"pw": marker("own")})).await;
    let overridden = tree.write(parent, "pw", json!(marker("overridden"))).await;
    overridden.assert_status(200);

    let data = tree.cluster().data_dir(0);
    let mut plain = vec!["direct", "single", "set", "draft", "own", "overridden", "control"];
    plain.retain(|route| !files_with(&data, &[marker(route)]).is_empty());
    assert_eq!(plain, ["control"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn write_that_races_its_schema_never_hits_disk_unencrypted() {
    let marks = schema(json!({"patternProperties": {"^pw": {"x-confman-encrypted": true}}}));
    let mut trees = Vec::new();
    let mut secrets = Vec::new();
    for round in 0..6 {
        let tree = Tree::new(json!({}), json!({})).await;
        let bound_at = OnceLock::new();
        let bind = async {
            let path = if round % 2 == 0 { &tree.parent } else { &tree.child };
            tree.govern(path, marks.clone()).await;
            let revision = tree.namespace(path).await["revision"].as_u64().expect("a log index");
            bound_at.get_or_init(|| revision);
        };
        let write_until_bound = async |writer: u8| {
            let mut written = Vec::new();
            while bound_at.get().is_none() {
                let value = marker(&format!("race {round} {writer} {}", written.len()));
                let response = tree.write(&tree.parent, &format!("pw{writer}"), json!(value)).await;
                response.assert_status(200);
                written.push((response.index(), value));
            }
            written
        };
        let ((), written) = tokio::join!(bind, join_all((0..4).map(write_until_bound)));

        let written = written.into_iter().flatten();
        let later = written.filter(|(index, _)| Some(index) > bound_at.get());
        secrets.extend(later.map(|(_, value)| value));
        trees.push(tree);
    }
    assert!(!secrets.is_empty(), "no write followed its schema");
    let files = files_with(&trees[0].cluster().data_dir(0), &secrets);
    assert!(files.is_empty(), "{files:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn value_sensitive_in_child_is_masked_in_parent() {
    let sensitive = schema(json!({"properties": {"pin": {"x-confman-sensitive": true}}}));
    let tree = Tree::new(json!({}), sensitive).await;
    let request = tree.publish(&tree.parent, json!({"pin": "swordfish"})).await;
    let history = format!("/history{}/pin?values=true", tree.parent);
    for text in [request.to_string(), tree.user("ada").get(&history).await.text] {
        assert!(!text.contains("swordfish"), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_in_descendant_warning_is_advisory() {
    let tree = Tree::new(json!({"workflow": {"warnings": "deny"}}), encrypted("pw")).await;
    let request = tree.open(&tree.parent, changes(json!({"pw": "x"}))).await;
    assert_eq!(warnings(&request), ["SecretInDescendant"]);
    assert_eq!(tree.approve_by(&request, &["pat"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn isolated_child_makes_no_parent_key_secret() {
    let tree = Tree::new(json!({}), json!({"inherit": false})).await;
    tree.govern(&tree.child, encrypted("pw")).await;
    assert_eq!(
        tree.publish(&tree.parent, json!({"pw": "plain"})).await["value"],
        "plain"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn review_never_shows_inherited_secret() {
    let tree = Tree::new(encrypted("pw"), json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "swordfish-parent"})).await;
    let added = tree.publish(&tree.child, json!({"pw": "swordfish-child"})).await;
    let deletion = tree.open(&tree.child, changes(json!({"pw": null}))).await;
    let inherited = format!("(secret) (from {})", tree.parent);
    assert_eq!(summaries(&added), [format!("{inherited} → (secret)")]);
    assert_eq!(summaries(&deletion), [format!("(secret) → {inherited}")]);
    assert_eq!(deletion["review"]["effective"][0]["after"]["sensitive"], true);
    for request in [added, deletion] {
        assert!(!request.to_string().contains("swordfish"), "{request}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_override_cannot_reveal_plaintext_secret() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "plain"})).await;
    tree.govern(&tree.child, encrypted("pw")).await;
    tree.publish(&tree.child, json!({"pw": "sealed"})).await;
    assert_violates(&tree.delete(&tree.child, "pw").await, "x-confman-encrypted");
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_dry_run_reports_plaintext_of_encrypted_key() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "swordfish"})).await;
    for namespace in [&tree.parent, &tree.child] {
        let path = format!("/namespaces{namespace}:schema?dryRun=true");
        let report = tree.user("ada").put(&path, encrypted("pw")).await;
        assert_eq!(field_values(&report.json()["live"], "keyword"), ["x-confman-encrypted"]);
        report.assert_contains("version");
        report.assert_omits("swordfish");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn binding_schema_warns_until_plaintext_is_replaced() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "swordfish"})).await;
    let created = tree.create(&tree.child, encrypted("pw")).await;
    let path = format!("/namespaces{}:schema", tree.parent);
    let bound = tree.user("ada").put(&path, encrypted("pw")).await;
    for response in [created, bound] {
        response.assert_status(200);
        assert_eq!(warnings(&response.json()), ["PlainSecret"]);
        response.assert_omits("swordfish");
    }
    tree.publish(&tree.parent, json!({"pw": "swordfish"})).await;
    let dry_run = format!("{path}?dryRun=true");
    let report = tree.user("ada").put(&dry_run, encrypted("pw")).await;
    assert_eq!(report.json()["live"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn old_plaintext_values_are_rejected_as_unencrypted() {
    let tree = Tree::parent(json!({})).await;
    let parent = &tree.parent;
    tree.publish(parent, json!({"rolled": "old", "undone": "old"})).await;
    let undoable = tree.publish_undoable(parent, json!({"undone": "new"})).await;
    let older = tree.open(parent, changes(json!({"requested": "old"}))).await;
    let draft = tree.user("eve").put(&format!("/drafts{parent}/drafted"), "old").await;
    draft.assert_status(200);
    let all_secret = schema(json!({"additionalProperties": {"x-confman-encrypted": true}}));
    tree.govern(parent, all_secret).await;
    tree.publish(parent, json!({"rolled": "new"})).await;

    assert_rejected_as_unencrypted(&tree.decide("pat", &older, "approve").await);
    assert_rejected_as_unencrypted(&tree.submit(parent, json!({"key": "drafted"})).await);
    assert_rejected_as_unencrypted(&tree.roll_back(parent, "rolled", 1).await);
    assert_rejected_as_unencrypted(&tree.undo(&undoable).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn plaintext_is_rejected_once_child_marks_key_encrypted() {
    let tree = Tree::new(json!({}), json!({})).await;
    let parent = &tree.parent;
    tree.publish(parent, json!({"pw": "old"})).await;
    let undoable = tree.publish_undoable(parent, json!({"pw": "new"})).await;
    let older = tree.open(parent, changes(json!({"pw": "newer"}))).await;
    tree.govern(&tree.child, encrypted("pw")).await;
    assert_rejected_as_unencrypted(&tree.roll_back(parent, "pw", 1).await);
    assert_rejected_as_unencrypted(&tree.undo(&undoable).await);
    assert_rejected_as_unencrypted(&tree.decide("pat", &older, "approve").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_warns_when_child_makes_key_secret() {
    let tree = Tree::new(json!({}), encrypted("url")).await;
    let written = tree.write(&tree.parent, "url", json!("https://db")).await;
    written.assert_status(200);
    assert_eq!(warnings(&written.json()), ["SecretInDescendant"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_with_slashes_hides_every_spelling() {
    let tree = Tree::parent(json!({})).await;
    let path = &tree.parent;
    tree.publish(path, json!({"db¦dsn": "swordfish"})).await;
    let keys = json!({"db/dsn": {"x-confman-sensitive": true}, "db/pool/size": {"pattern": "^[0-9]+$"}});
    let ada = tree.user("ada");
    let bound = ada
        .put(
            &format!("/namespaces{path}:schema"),
            schema(json!({"properties": keys})),
        )
        .await;
    assert_eq!(warnings(&bound.json()), ["BecomesSecret"]);
    tree.publish(path, json!({"DB.Dsn": "swordfish", "db": {"dsn": "swordfish"}}))
        .await;
    for query in [
        format!("/history{path}/db%C2%A6dsn?values=true"),
        format!("/history{path}/DB.Dsn?values=true"),
        format!("/history{path}/db?values=true"),
        format!("/search{path}?q=sword"),
    ] {
        let response = ada.get(&query).await;
        response.assert_status(200);
        response.assert_omits("swordfish");
    }
    assert_violates(&tree.write(path, "db.pool.size", json!("many")).await, "pattern");
}
