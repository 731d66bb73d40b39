//! Tests schemas that see inside text, on real nodes.

use serde_json::{Value, json};

use crate::api::writing::DevNode;
use crate::delivery::permanent_values::{expiring, publish_failed};
use crate::inheritance::tree::{Tree, assert_rejected, assert_violates, changes, encrypted, schema, warnings};

fn typed_rate() -> Value {
    json!({"type": "string", "contentMediaType": "application/json", "contentSchema": {"maximum": 100}})
}

#[tokio::test(flavor = "multi_thread")]
async fn inherited_schema_refuses_bad_files_and_text() {
    let server = json!({"type": "object", "properties": {"port": {"maximum": 65_535}}});
    let keys = json!({
        "application.yaml": {"contentMediaType": "application/yaml", "contentSchema": server},
        "logback.xml": {"contentMediaType": "application/xml"},
        "rate": typed_rate(),
    });
    let tree = Tree::new(schema(json!({"properties": keys})), json!({})).await;
    for (key, text, keyword, line) in [
        ("application.yaml", "name: shop\nport: 99999\n", "maximum", "line 2: "),
        ("application.yaml", "", "type", "line 1: "),
        ("logback.xml", "<a>\n</b>", "contentMediaType", "line 2: "),
        ("rate", "100000", "maximum", "line 1: "),
    ] {
        let refused = tree.submit(&tree.child, changes(json!({key: text}))).await;
        assert_violates(&refused, keyword);
        assert!(refused.text.contains(line), "{}", refused.text);
    }
    let good = json!({"application.yaml": "port: 80\n", "logback.xml": "<a/>", "rate": "100"});
    tree.publish(&tree.child, good).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn file_that_a_descendant_makes_secret_is_never_quoted() {
    let members = json!({"additionalProperties": {"x-confman-allowed-values": {"on": "enabled"}}});
    let file = json!({"contentMediaType": "application/yaml", "contentSchema": members});
    let tree = Tree::new(schema(json!({"properties": {"file": file}})), encrypted("file")).await;
    for (text, keyword) in [
        ("hunter2: hunter2", "x-confman-allowed-values"),
        ("a: *hunter2", "contentMediaType"),
    ] {
        let refused = tree.write(&tree.parent, "file", json!(text)).await;
        assert_violates(&refused, keyword);
        assert!(!refused.text.contains("hunter2"), "{}", refused.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn text_that_common_parsers_refuse_gets_one_warning() {
    let keys = json!({"rate": typed_rate(), "typed.yml": {"contentMediaType": "application/yaml"}});
    let tree = Tree::parent(schema(json!({"properties": keys}))).await;
    tree.publish(&tree.parent, json!({"rate": "5"})).await;
    for (key, text) in [
        ("rate", "4\n"),
        ("typed.yml", "pool: 5\n\t\nlevel: info\n"),
        ("plain.yml", "pool: 5\n\t\nlevel: info\n"),
        ("app.json", "{\"pool\": 5, \"pool\": 6}"),
        ("app.json", "{\"greeting\": \"one\ntwo\"}"),
    ] {
        let planned = tree.dry_run(&tree.parent, changes(json!({key: text}))).await;
        assert_eq!(warnings(&planned.json()), ["InvalidSyntax"], "{key}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn binding_warns_until_the_text_is_typed() {
    let rate = |rule: Value| schema(json!({"properties": {"rate": rule}}));
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"rate": "5"})).await;
    let path = format!("/namespaces{}:schema", tree.parent);
    for url in [format!("{path}?dryRun=true"), path] {
        let bound = tree.user("ada").put(&url, rate(json!({"maximum": 100}))).await;
        assert_eq!(warnings(&bound.json()), ["IneffectiveKeyword"]);
    }
    let broken = json!({"contentMediaType": "application/json", "contentSchema": {"pattern": "(?=a)"}});
    assert_rejected(&tree.update(&tree.parent, rate(broken)).await, "invalidField");
    let pending = tree.update(&tree.parent, rate(typed_rate())).await;
    assert!(warnings(&pending.json()).is_empty(), "{}", pending.text);
    tree.approve_if_pending(pending).await;
    tree.govern(&tree.parent, json!({"owner": "shop"})).await;
    assert_violates(&tree.write(&tree.parent, "rate", json!("100000")).await, "maximum");
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_that_misspells_a_check_is_not_bound() {
    let tree = Tree::parent(json!({})).await;
    for (misspelt, advice) in [
        (json!({"properties": {"timeout": {"maximun": 60}}}), "write maximum"),
        (json!({"timeout": {"maximum": 60}}), "put it under"),
        (
            json!({"properties": {"start": {"format": "datetime"}}}),
            "write date-time",
        ),
    ] {
        let refused = tree.update(&tree.parent, schema(misspelt)).await;
        assert_rejected(&refused, "invalidField");
        assert!(refused.text.contains(advice), "{}", refused.text);
    }
    let annotated = json!({"properties": {"timeout": {"format": "int32", "markdownDescription": "s", "x-maximun": 1}}});
    tree.govern(&tree.parent, schema(annotated)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_and_temporary_changes_cannot_bring_bad_text() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"rate": "100000"})).await;
    let fix = tree.publish_undoable(&tree.parent, json!({"rate": "5"})).await;
    tree.govern(&tree.parent, schema(json!({"properties": {"rate": typed_rate()}})))
        .await;
    assert_violates(&tree.undo(&fix).await, "maximum");
    assert_violates(
        &tree.submit(&tree.parent, expiring(json!({"rate": "101"}))).await,
        "maximum",
    );
    tree.publish_body(&tree.parent, expiring(json!({"rate": "100"}))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn text_is_checked_after_a_failed_rollout() {
    let tree = Tree::parent(schema(json!({"properties": {"rate": typed_rate()}}))).await;
    tree.publish(&tree.parent, json!({"rate": "5"})).await;
    publish_failed(&tree, json!({"rate": "6"})).await;
    assert_violates(&tree.write(&tree.parent, "rate", json!("101")).await, "maximum");
    tree.publish(&tree.parent, json!({"rate": "7"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn request_warns_about_text_under_maximum() {
    let tree = Tree::parent(schema(json!({"properties": {"rate": {"maximum": 100}}}))).await;
    let planned = tree.dry_run(&tree.parent, changes(json!({"rate": "100000"}))).await;
    assert_eq!(warnings(&planned.json()), ["IneffectiveKeyword"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_checks_settings_as_spring_reads_them() {
    let content = json!({"properties": {"server": {"properties": {"port": {"maximum": 65_535}}}}});
    let keys = json!({
        "application.yml": {"contentMediaType": "application/yaml", "contentSchema": content},
        "db.pool": {"maximum": 50},
        "db.password": {"x-confman-encrypted": true},
    });
    let tree = Tree::new(schema(json!({"properties": keys})), json!({})).await;
    for (key, text, keyword) in [
        ("application.yml", "server.port: 99999", "maximum"),
        ("server.port", "99999", "maximum"),
        ("child.properties", "db.pool=999", "maximum"),
        ("application.yml", "db: {password: hunter2}", "x-confman-encrypted"),
    ] {
        let submitted = tree.submit(&tree.child, changes(json!({key: text}))).await;
        assert_violates(&submitted, keyword);
        submitted.assert_omits("hunter2");
        assert_violates(&tree.write(&tree.child, key, json!(text)).await, keyword);
    }
    let good = json!({"application.yml": "server.port: 80\ndb.password: ${DB_PASSWORD}\n"});
    tree.publish(&tree.child, good).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn parsed_text_takes_the_type_of_the_live_value_or_the_schema() {
    let dev = DevNode::start().await;
    let keys = json!({
        "level": {"enum": [1, 2]},
        "limit": {"maximum": 10},
        "name": {"maxLength": 2},
        "port": {"anyOf": [{"type": "integer"}, {"const": "auto"}]},
        "ref": {"x-confman-secret-ref": true},
    });
    let rules = json!({"properties": keys, "patternProperties": {"^use-": {"type": "boolean"}}});
    let governance = json!({"workflow": {"requireApproval": false}, "schema": {"inline": rules.to_string()}});
    dev.create_namespace("/app", governance).await;
    let written = dev.api.put("/config/app/limit", 1).await;
    assert_eq!(written.json()["version"], 1);

    let parse = dev
        .api
        .request(reqwest::Method::POST, "/parse?fileName=a.properties&namespace=/app");
    let file = "level=2\nlimit=50\nname=123\nport=80\nref=env://A\nuse-cache=True\n";
    let expected = json!([
        {"key": "level", "operation": "Put", "value": 2},
        {"key": "limit", "operation": "Put", "value": 50},
        {"key": "name", "operation": "Put", "text": "123"},
        {"key": "port", "operation": "Put", "value": 80},
        {"key": "ref", "operation": "Put", "secretRef": "env://A"},
        {"key": "use-cache", "operation": "Put", "value": true},
    ]);
    let parsed = parse.body("application/octet-stream", file).await.json();
    assert_eq!(parsed["changes"], expected);
}
