//! A violation is new unless the last good view has it.

use serde_json::{Value, json};

use super::{Staged, canary_stage, fail, roles};
use crate::inheritance::tree::{Tree, assert_violates, schema};

/// A schema about single keys, and the same with a relation between keys.
fn schemas() -> [Value; 2] {
    let pool = json!({"minimum": 1, "maximum": 50});
    let file = json!({"contentMediaType": "application/yaml", "contentSchema": {"properties": {"pool": pool}}});
    let properties = json!({"pool": pool, "app.yaml": file});
    [
        json!({"properties": properties}),
        json!({"properties": properties, "dependentRequired": {"user": ["password"]}}),
    ]
}

async fn staged_with(values: Value) -> Staged {
    let tree = Tree::new(roles(), json!({})).await;
    tree.publish(&tree.parent, values).await;
    let path = tree.parent.clone();
    Staged::enable(tree, path, canary_stage()).await
}

/// Binds `rules`, and keeps the rollout.
async fn bind(tree: &Tree, rules: Value) {
    let mut settings = tree.namespace(&tree.parent).await["settings"].take();
    settings["governance"]["schema"] = schema(rules)["schema"].take();
    let response = tree
        .user("ada")
        .put(&format!("/namespaces{}", tree.parent), settings)
        .await;
    tree.approve_if_pending(response).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_bound_after_a_failure_keeps_it_from_returning() {
    for rules in schemas() {
        let staged = Box::pin(staged_with(json!({"app.yaml": "pool: 5\nsize: 1\n"}))).await;
        staged.start(json!({"app.yaml": "pool: 0\nsize: 1\n"})).await;
        staged.step(fail()).await;
        bind(&staged.tree, rules).await;
        let edit = json!({"key": "app.yaml", "value": "pool: 0\nsize: 2\n"});
        assert_violates(&staged.tree.submit(&staged.path, edit).await, "minimum");
        let retry = json!({"action": "promote", "retry": true});
        staged
            .decide("pat", retry)
            .await
            .assert_contains("would violate the schema");
        staged.start(json!({"colour": "red"})).await;
        assert_eq!(staged.served("app.yaml").await, ["pool: 5\nsize: 1\n"; 2]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_returns_to_the_invalid_value_that_everyone_has() {
    for rules in schemas() {
        let staged = Box::pin(staged_with(json!({"pool": 999}))).await;
        bind(&staged.tree, rules).await;
        let failed = staged.start(json!({"pool": 10})).await;
        staged.step(fail()).await;
        let other = json!({"key": "pool", "value": 998});
        assert_violates(&staged.tree.submit(&staged.path, other).await, "maximum");
        staged
            .tree
            .publish_body(&staged.path, json!({"reverts": failed["id"]}))
            .await;
        assert_eq!(staged.served("pool").await, [999, 999]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn binding_sees_the_value_beneath_a_temporary_one() {
    for rules in schemas() {
        let tree = Tree::parent(roles()).await;
        tree.publish(&tree.parent, json!({"pool": 999})).await;
        tree.publish_body(&tree.parent, json!({"key": "pool", "value": 0, "expiresAfter": "1h"}))
            .await;
        let path = format!("/namespaces{}:schema?dryRun=true", tree.parent);
        tree.user("ada")
            .put(&path, schema(rules.clone()))
            .await
            .assert_contains("after the end of");
        bind(&tree, rules).await;
        let permanent = json!({"key": "pool", "value": 0});
        assert_violates(&tree.submit(&tree.parent, permanent).await, "minimum");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn write_cannot_bring_back_a_violation_that_a_temporary_value_has_fixed() {
    for rules in schemas() {
        let tree = Tree::parent(roles()).await;
        tree.publish(&tree.parent, json!({"pool": 999})).await;
        tree.publish_body(&tree.parent, json!({"key": "pool", "value": 5, "expiresAfter": "1h"}))
            .await;
        bind(&tree, rules).await;
        let invalid = json!({"key": "pool", "value": 999});
        assert_violates(&tree.submit(&tree.parent, invalid).await, "maximum");
    }
}
