//! Tests values that are overdue for rotation: readers get a header, and webhooks are notified once.

use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, Timestamp};
use confman_launcher::wait::eventually;
use confman_node::node::Node;
use confman_node::time::now;
use serde_json::{Value, json};

use super::outbox::{api, publish, put_settings, start, target, teams};
use super::receiver::{Behaviour, Receiver};
use crate::harness::http::get;

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

async fn due_header(node: &Node) -> String {
    let read = api(node).get("/config/teams/motto").await;
    read.assert_status(200);
    read.header("confman-rotation-due").to_owned()
}

async fn scan_after_days(node: &Node, days: i64) {
    let rotation = &node.app().rotation;
    let at = Timestamp::from_millis(now().as_millis() + days * DAY_MS);
    rotation.scan(at).await.expect("the state can be read");
    rotation.report_overdue(&node.app().proposer).await;
}

fn rotation_events(receiver: &Receiver) -> Vec<Value> {
    let bodies = receiver.requests().into_iter().map(|received| received.body);
    let bodies = bodies.map(|body| serde_json::from_slice(&body).expect("the body is JSON"));
    bodies
        .filter(|body: &Value| body["type"] == "confman.config.rotation-due")
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn overdue_value_is_flagged_and_notified_once() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let node = start(dir.path()).await;
    let receiver = Receiver::plain(Behaviour::status(200, "")).await;
    let webhooks = json!([target("hook", &receiver)]);
    put_settings(&node, json!({"governance": {"inherit": true}, "webhooks": webhooks})).await;
    publish(&node, "old").await;
    let schema = r#"{"properties": {"motto": {"x-confman-rotation-days": 30}}}"#;
    let governance = json!({"inherit": true, "schema": {"inline": schema}});
    put_settings(&node, json!({"governance": governance, "webhooks": webhooks})).await;

    scan_after_days(&node, 29).await;
    assert_eq!(due_header(&node).await, "", "not due yet");
    scan_after_days(&node, 31).await;
    let since = due_header(&node).await;
    assert!(Timestamp::parse(&since).is_ok_and(|since| since > now()), "{since}");
    let url = format!("http://{}/metrics", node.addresses().metrics);
    let exposed = get(&url, None).await.expect("an answer").text;
    assert!(exposed.contains("confman_rotation_due_keys 1\n"), "{exposed}");
    let state = node.app().reader.state();
    let live = state.get_live_version(&teams(), &ConfigKey::parse("motto").expect("a key"));
    let live = live.expect("the state can be read").expect("it is live");
    let mut version = Version::clone(&live);
    assert!(node.app().rotation.due_since(&version).is_some());
    version.number += 1;
    assert_eq!(node.app().rotation.due_since(&version), None, "a new version ends it");

    let event = eventually("the webhook", async || {
        let first = rotation_events(&receiver).into_iter().next();
        first.ok_or_else(|| receiver.requests())
    });
    let data = event.await["data"].clone();
    assert_eq!(data["namespace"], "/teams");
    assert_eq!(data["key"], "motto");
    assert_eq!(data["version"], 1);
    assert_eq!(data["actor"], "user:system:confman-node");

    scan_after_days(&node, 32).await;
    assert_eq!(due_header(&node).await, since, "still since then");
    assert_eq!(rotation_events(&receiver).len(), 1, "notified once");

    let due_keys = || node.app().rotation.due_keys(&teams()).expect("the state can be read");
    assert_eq!(due_keys(), [version.key]);
    publish(&node, "new").await;
    assert_eq!(due_keys(), [], "cleared before the next scan");
    node.stop().await;
}
