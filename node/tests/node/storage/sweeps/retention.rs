//! Tests that `historyRetention` reaches every copy of a value in its namespace, and no other.

use reqwest::Method;
use serde_json::{Value, json};

use super::files::{Decoded, wait_gone, wait_stored};
use super::{Admins, start};
use crate::harness::bodies::request_path;
use crate::harness::cluster::Settings;
use crate::harness::disk::marker;
use crate::harness::http::ApiClient;

/// The markers of a dropped version, an idle key, a rejected request and a deleted namespace.
fn markers(root: &str) -> [String; 4] {
    ["dropped", "idle", "rejected", "orphaned"].map(|name| marker(&format!("{root} {name}")))
}

/// Publishes `secret` and then three other values. Returns the first request.
async fn bury(admins: &Admins, root: &str, key: &str, secret: &str) -> Value {
    let body = json!({"key": key, "value": secret, "reason": "a reason"});
    let request = admins.approve(&admins.submit(root, body).await).await;
    for number in 2..=4 {
        admins.publish(root, json!({key: format!("clean {number}")})).await;
    }
    request
}

/// Leaves the markers in `root`. Returns the requests that have the first three.
async fn fill(admins: &Admins, root: &str) -> [Value; 3] {
    let [dropped, idle, rejected, orphaned] = markers(root);
    let child = format!("{root}/gone");
    admins.govern(root, json!({})).await;
    admins.govern(&child, json!({})).await;
    let idle = bury(admins, root, "idle", &idle).await;
    admins.publish(&child, json!({"pw": orphaned})).await;
    admins.publish(&child, json!({"pw": null})).await;
    let deleted = admins.ada.delete(&format!("/namespaces{child}")).await;
    admins.settle(deleted).await;

    let dropped = bury(admins, root, "pw", &dropped).await;
    let rejected = admins.submit(root, json!({"key": "pw", "value": rejected})).await;
    admins.bob.decide(&rejected, "reject").await.assert_status(200);
    [dropped, idle, rejected]
}

async fn versions(api: &ApiClient, path: &str) -> Vec<Value> {
    api.get(&format!("/history{path}")).await.item_fields("version")
}

async fn assert_all_is_kept(api: &ApiClient, root: &str, requests: &[Value; 3]) {
    assert_eq!(versions(api, &format!("{root}/pw")).await, [4, 3, 2, 1]);
    assert_eq!(versions(api, &format!("{root}/idle")).await, [4, 3, 2, 1]);
    for (request, marker) in requests.iter().zip(markers(root)) {
        assert_eq!(api.get(&request_path(request)).await.json()["value"], marker);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn retention_removes_every_copy() {
    let (mut cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    let ada = &admins.ada;
    let kept = fill(&admins, "/kept").await;
    let swept = fill(&admins, "/swept").await;
    let open = admins.submit("/swept", json!({"key": "new", "value": "open"})).await;
    assert_all_is_kept(ada, "/swept", &swept).await;
    ada.request(Method::POST, "/admin/snapshot").await.assert_status(200);
    for marker in markers("/swept") {
        wait_stored(&cluster.data_dir(0).join("state"), "sst", &marker).await;
    }

    let governance = json!({"historyRetention": {"versions": 2, "days": 0}});
    let limited = ada.put("/namespaces/swept", json!({"governance": governance})).await;
    admins.approve(&admins.pending(&limited).await).await;
    wait_gone(&cluster, &markers("/swept")).await;

    assert_all_is_kept(ada, "/kept", &kept).await;
    for (request, key) in swept.iter().zip(["pw", "idle", "pw"]) {
        let found = ada.get(&request_path(request)).await.json();
        assert_eq!(found["erasure"]["erasedKeys"], json!([key]), "{found}");
        assert_eq!(found.get("value"), None, "{found}");
        for field in ["digest", "reason", "requestedBy"] {
            assert_eq!(found[field], request[field], "{field}");
        }
    }
    for key in ["pw", "idle"] {
        let history = ada.get(&format!("/history/swept/{key}?values=true")).await;
        assert_eq!(history.item_fields("value"), ["clean 4", "clean 3"]);
    }
    assert_eq!(admins.approve(&open).await["value"], "open");
    cluster.kill(0);
    let decoded = Decoded::volume(&cluster, 0).await;
    assert_eq!(markers("/kept").map(|it| decoded.has(&it)), [true; 4]);
    assert_eq!(markers("/swept").map(|it| decoded.has(&it)), [false; 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_namespace_needs_approval_for_retention_only_above_a_deleted_one() {
    let (cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    admins.govern("/shop/gone", json!({})).await;
    admins.settle(admins.ada.delete("/namespaces/shop/gone").await).await;

    let body = json!({"governance": {"historyRetention": {"versions": 2, "days": 0}}});
    for (path, status) in [("/namespaces/sho", 200), ("/namespaces/shop", 202)] {
        admins.ada.put(path, body.clone()).await.assert_status(status);
    }
}
