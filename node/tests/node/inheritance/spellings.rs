//! Tests that approver rules, `final` and the read protocols agree on which names are the same setting.

use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use super::tree::{Tree, changes, encrypted, field_values, merged, users, warnings};

fn rule() -> Value {
    json!({"workflow": {"approvers": [{"keys": ["db.*"], "subjects": users(&["pia"])}]}})
}

/// The settings that a .NET application in the child loads.
async fn dotnet_items(tree: &Tree) -> Value {
    let url = format!("/azure{}/kv?label=child", tree.parent);
    let list = tree.user("pat").get_from_root(&url).await;
    let keys = list.item_fields("key").into_iter();
    let keys = keys.map(|key| key.as_str().expect("a key").to_owned());
    Value::Object(keys.zip(list.item_fields("value")).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn approver_rule_matches_setting_in_any_spelling_object_or_file() {
    let tree = Tree::new(rule(), json!({})).await;
    for (key, value) in [
        ("DB.URL", json!("evil")),
        ("Db:Url", json!("evil")),
        ("db", json!({"url": "evil"})),
        ("application.yml", json!("db:\n  url: evil\n")),
        ("application.properties", json!("DB.url=evil\n")),
    ] {
        let written = tree.write(&tree.child, key, value.clone()).await;
        written.assert_problem(ProblemType::ApprovalRequired);
        let request = tree.open(&tree.child, changes(json!({key: value}))).await;
        assert_eq!(
            tree.approve_by(&request, &["pat"]).await["state"],
            "PendingReview",
            "{key}"
        );
        assert_eq!(tree.approve_by(&request, &["pia"]).await["state"], "Published", "{key}");
        let deleted = tree.delete(&tree.child, key).await;
        deleted.assert_problem(ProblemType::ApprovalRequired);
        let rolled_back = tree
            .dry_run(&tree.child, json!({"key": key, "operation": "Delete"}))
            .await;
        rolled_back.assert_contains("for db.*");
    }
    let other_setting = json!("db:\n  url: evil\nport: 80\n");
    let written = tree.write(&tree.child, "application.yml", other_setting).await;
    written.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn descendants_rule_matches_inside_inherited_secret_file() {
    let tree = Tree::new(encrypted("application.yml"), rule()).await;
    let write = async |text: &str| tree.write(&tree.parent, "application.yml", json!(text)).await;
    write("port: 80").await.assert_status(200);
    let refused = write("db.url: evil").await;
    refused.assert_problem(ProblemType::ApprovalRequired);
    refused.assert_omits("evil");
    let scheduled = changes(json!({"application.yml": "db.url: next"}));
    let request = tree
        .schedule(&tree.parent, merged(scheduled, json!({"undoWindow": "1h"})))
        .await;
    assert_eq!(request["approvers"], users(&["pat", "pam", "pia"]));
    assert_eq!(tree.wait_finished(&request).await["state"], "Published");
    tree.undo(&request).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn dotnet_gets_nearer_or_final_setting_and_other_protocols_get_every_key() {
    let tree = Tree::new(json!({}), json!({})).await;
    let parent = json!({"db:host": "far", "Mq": {"Host": "far", "Port": 1}, "Tls:Min": "1.3"});
    tree.publish(&tree.parent, parent).await;
    tree.approve_if_pending(tree.set_final("Tls:Min", true).await).await;
    let child = json!({"Db:Host": "near", "MQ:HOST": "near", "tls": {"min": "1.0", "max": "1.3"}});
    let checked = tree.dry_run(&tree.child, changes(child.clone())).await;
    assert_eq!(
        warnings(&checked.json()),
        ["OverriddenByFinal", "OtherSpelling", "OtherSpelling"]
    );
    tree.publish(&tree.child, child).await;
    let expected = json!({"Db:Host": "near", "MQ:HOST": "near", "Mq": r#"{"Port":1}"#, "Tls:Min": "1.3",
        "tls": r#"{"max":"1.3"}"#});
    assert_eq!(dotnet_items(&tree).await, expected);
    let pat = tree.user("pat");
    assert_eq!(
        pat.get(&format!("/effective{}", tree.child))
            .await
            .item_fields("key")
            .len(),
        6
    );
    let consul = pat.get_from_root(&format!("/v1/kv{}/?keys", tree.child)).await;
    assert_eq!(consul.json().as_array().map(Vec::len), Some(6));
}

#[tokio::test(flavor = "multi_thread")]
async fn inherited_key_vault_reference_warns() {
    let tree = Tree::new(json!({}), json!({})).await;
    let reference = || changes(json!({"password": "keyvault://shop/db"}));
    let inherited = tree.dry_run(&tree.parent, reference()).await;
    assert_eq!(warnings(&inherited.json()), ["InheritedReference"]);
    inherited.assert_contains(&tree.child);
    assert_eq!(warnings(&tree.dry_run(&tree.child, reference()).await.json()), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn azure_spells_nested_keys_with_colons() {
    let tree = Tree::new(encrypted("db¦dsn"), json!({})).await;
    tree.grant_secrets("pat").await;
    let parent = json!({"db¦": "", "db¦dsn": "secret", "db¦size": "far", "db:url": "far", "tls:min": "final",
        "mq:host": "colon", "mq¦host": "nested"});
    tree.publish(&tree.parent, parent).await;
    tree.approve_if_pending(tree.set_final("tls:min", true).await).await;
    let child = json!({"db:size": "near", "db¦url": "near", "db¦a:b": "mixed", "tls¦min": "near"});
    tree.publish(&tree.child, child).await;
    let expected = json!({"db:a:b": "mixed", "db:dsn": "secret", "db:size": "near", "db:url": "near",
        "mq:host": "colon", "tls:min": "final"});
    assert_eq!(dotnet_items(&tree).await, expected);
    let get = async |rest: &str| {
        tree.user("pat")
            .get_from_root(&format!("/azure{}/kv{rest}", tree.parent))
            .await
    };
    for (key, value) in expected.as_object().expect("an object") {
        let item = get(&format!("/{key}?label=child")).await.json();
        assert_eq!((&item["key"], &item["value"]), (&json!(key), value));
    }
    let filtered = get("?label=child&key=db:*").await;
    assert_eq!(filtered.item_fields("key"), ["db:size", "db:a:b", "db:dsn", "db:url"]);
    assert_eq!(get("/db%C2%A6url?label=child").await.json()["key"], "db¦url");
}

#[tokio::test(flavor = "multi_thread")]
async fn consul_lists_every_spelling_and_the_winner_last() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"db¦size": 10, "mq.size": 10, "tls.min": 3}))
        .await;
    tree.approve_if_pending(tree.set_final("tls.min", true).await).await;
    tree.publish(&tree.child, json!({"db.size": 7, "mq¦size": 7, "tls¦min": {}}))
        .await;
    let folder = &tree.child[1..];
    let listed = tree
        .user("pat")
        .get_from_root(&format!("/v1/kv/{folder}/?recurse"))
        .await;
    let expected = ["db/size", "db.size", "mq.size", "mq/size", "tls/min", "tls.min"];
    assert_eq!(
        field_values(&listed.json(), "Key"),
        expected.map(|key| format!("{folder}/{key}"))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn spelling_warning_reveals_no_member_of_a_secret() {
    let tree = Tree::new(encrypted("logins"), json!({})).await;
    let values = json!({"logins": {"root": "x"}, "shells": {"root": "x"}});
    tree.publish(&tree.parent, values).await;
    let public = tree.dry_run(&tree.child, changes(json!({"shells.root": "y"}))).await;
    assert_eq!(warnings(&public.json()), ["OtherSpelling"]);
    public.assert_contains("a member of the key shells");
    let guess = tree.dry_run(&tree.child, changes(json!({"logins.root": "y"}))).await;
    guess.assert_status(200);
    guess.assert_omits("OtherSpelling");
}
