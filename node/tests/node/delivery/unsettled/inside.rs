//! Rules and warnings treat a setting inside a file or an object like a key of its own.

use serde_json::{Value, json};

use super::site::{LEVELS, PARENT, PROD, Site, assert_warns, diff_replaces, items, temporary, with_dba};
use crate::harness::bodies::schema;
use crate::inheritance::tree::{changes, users, warnings};

const FILE: &str = "application.yml";

fn file(url: &str, port: u16) -> Value {
    json!({FILE: format!("db:\n  url: {url}\nport: {port}\n")})
}

fn object(url: &str, port: u16) -> Value {
    json!({"db": {"url": url}, "port": port})
}

async fn needs_dba(site: &Site, level: usize, values: Value) -> bool {
    let request = site.open(level, changes(values)).await;
    !items(&request["review"]["unmetRules"]).is_empty()
}

#[track_caller]
fn assert_warns_of(request: &Value, code: &str, part: &str) {
    let mut listed = items(&request["warnings"]).iter();
    assert!(
        listed.any(|warning| warning["code"] == code && warning["message"].to_string().contains(part)),
        "{request}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn keeping_ending_or_overriding_a_temporary_setting_needs_its_approver() {
    for values in [file, object] {
        let site = Site::new(with_dba(), json!({})).await;
        site.publish(PARENT, values("old", 1)).await;
        site.publish_body(PARENT, temporary(values("new", 1))).await;
        for level in [PARENT, PROD] {
            for (url, port) in [("new", 1), ("new", 2), ("old", 2)] {
                assert!(needs_dba(&site, level, values(url, port)).await, "{level} {url} {port}");
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn aborted_setting_needs_its_approver_also_in_a_request_from_before_the_abort() {
    let site = Site::staged(file("old", 1), with_dba()).await;
    let bad = site.publish(PARENT, file("new", 1)).await;
    site.decide(PARENT, "promote", &bad).await;
    let early = site.open(PARENT, changes(file("new", 2))).await;
    assert!(items(&early["review"]["unmetRules"]).is_empty(), "{early}");
    assert_eq!(early["review"]["unsettled"][0]["lines"], json!([2]));

    site.decide(PARENT, "abort", &bad).await;
    assert!(needs_dba(&site, PARENT, file("new", 3)).await);
    for name in ["pat", "pam"] {
        site.tree.decide(name, &early, "approve").await;
    }
    let early = site.tree.read(&early).await;
    assert_eq!(early["state"], "PendingReview", "{early}");
    assert!(diff_replaces(&early, &file("old", 1)[FILE]), "{early}");
    assert_warns_of(&early, "FailedBefore", "db.url");
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_cannot_make_a_ruled_setting_permanent() {
    let rules = json!([{"keys": ["db.*"], "subjects": users(&["pia"])}]);
    let site = Site::new(
        json!({"workflow": {"requireApproval": false, "approvers": rules}}),
        json!({}),
    )
    .await;
    site.publish(PARENT, file("old", 1)).await;
    let parent = &site.paths[PARENT];
    site.tree
        .write(parent, FILE, file("old", 2)[FILE].take())
        .await
        .assert_status(200);
    site.publish_body(PARENT, temporary(file("new", 2))).await;
    let plain = site.tree.write(parent, "db.url", json!("new")).await;
    assert!(plain.status >= 400, "{}", plain.text);
    let inside = site.tree.write(parent, FILE, file("new", 2)[FILE].take()).await;
    assert_eq!(inside.status, plain.status, "{}", inside.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_line_in_another_section_does_not_warn() {
    let flags = |pay: bool, ads: bool| json!({FILE: format!("pay:\n  enabled: {pay}\nads:\n  enabled: {ads}\n")});
    let site = Site::staged(flags(true, true), json!({})).await;
    let bad = site.publish_and_abort(PARENT, flags(false, true)).await;
    site.undo(&bad).await;
    assert_eq!(warnings(&site.open(PARENT, changes(flags(true, false))).await), [""; 0]);
    assert_warns_of(
        &site.open(PARENT, changes(flags(false, false))).await,
        "FailedBefore",
        "pay.enabled",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn file_or_object_that_overrides_a_switch_warns_whichever_comes_first() {
    let text = json!("pay:\n  enabled: true\n");
    for (level, key, value, overrides) in [
        (PARENT, "application-prod.yml", &text, true),
        (PROD, FILE, &text, true),
        (PROD, "pay", &json!({"enabled": true}), true),
        (PARENT, FILE, &text, false),
        (PROD, "prometheus.yml", &text, false),
        (PROD, "pay", &json!({"limit": 1}), false),
    ] {
        let site = Site::new(json!({}), json!({})).await;
        let standby = site.standby(PARENT, json!({"pay.enabled": false})).await;
        let request = site.open(level, changes(json!({key: value}))).await;
        assert_eq!(warnings(&request).contains(&"DisarmsStandby"), overrides, "{request}");
        site.approve(request).await.expect("it is published");
        let shown = site.on_screen(&standby).await;
        assert_eq!(warnings(&shown).contains(&"DisarmsStandby"), overrides, "{shown}");
        assert_eq!(
            shown["unreached"][0]["namespace"] == site.paths[level],
            overrides,
            "{shown}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn review_names_the_temporary_override_that_hides_a_staged_change() {
    let site = Site::staged(json!({"pool": 5}), json!({})).await;
    let hiding = site.publish_body(PROD, temporary(json!({"pool": 50}))).await;
    let request = site.open(PARENT, changes(json!({"pool": 0}))).await;
    assert_warns_of(&request, "HiddenByOverride", hiding["id"].as_str().expect("an ID"));
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_that_forbids_the_value_of_a_switch_warns() {
    for level in LEVELS {
        let site = Site::new(json!({}), json!({})).await;
        site.standby(PROD, json!({"pool": 0})).await;
        let path = &site.paths[level];
        let mut settings = site.tree.namespace(path).await["settings"].take();
        settings["governance"]["schema"] = schema(json!({"properties": {"pool": {"minimum": 1}}}))["schema"].take();
        let written = site.tree.user("ada").put(&format!("/namespaces{path}"), settings).await;
        assert_warns(&written.json(), "DisarmsStandby");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_property_and_conflict_markers_are_invalid() {
    let site = Site::new(json!({}), json!({"workflow": {"warnings": "deny"}})).await;
    let conflict = "a=1\n<<<<<<< ours\nb=2\n=======\nb=3\n>>>>>>> theirs\n";
    for (key, text, part) in [
        (
            "application.properties",
            "timeout=30\npool=5\ntimeout = 5\n",
            "line 3 overrides line 1",
        ),
        ("application.properties", conflict, "conflict"),
        ("nginx.conf", conflict, "line 2"),
    ] {
        let body = changes(json!({key: text}));
        assert_warns_of(&site.open(PARENT, body.clone()).await, "InvalidSyntax", part);
        site.tree.dry_run(&site.paths[PROD], body).await.assert_status(422);
    }
    let valid = json!({"application.properties": "a=1\n#---\na=2\n", "motd": "Welcome\n=======\n"});
    assert_eq!(warnings(&site.open(PARENT, changes(valid)).await), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn key_that_differs_only_by_punctuation_warns() {
    let site = Site::new(json!({}), json!({})).await;
    let lenient = json!({"workflow": {"warnings": "warn"}});
    site.govern(PARENT, lenient).await.expect("it is approved");
    site.publish(PARENT, json!({"db.url": "a"})).await;
    // A key that collides in the dotenv view gets only the warning about that.
    for (key, code) in [("DB@URL", "OtherSpelling"), ("db@url", "NotRenderable")] {
        assert_warns_of(&site.open(PARENT, changes(json!({key: "b"}))).await, code, "db.url");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn file_that_already_has_merge_remains_can_be_edited() {
    for remains in ["a=1\na=2", "<<<<<<< ours"] {
        let values = |port: u16| json!({"app.properties": format!("{remains}\nport={port}\n")});
        let site = Site::with_values(values(1)).await;
        let strict = json!({"workflow": {"warnings": "deny"}});
        site.govern(PROD, strict).await.expect("the rule applies");
        assert_eq!(warnings(&site.open(PARENT, changes(values(2))).await), [""; 0]);
        site.tree
            .dry_run(&site.paths[PROD], changes(values(2)))
            .await
            .assert_status(200);
    }
}
