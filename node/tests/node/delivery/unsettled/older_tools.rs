//! Tools up to 0.5 get nothing that they would misread.

use serde_json::json;

use super::site::{PARENT, PROD, REGION, Site, temporary};

#[tokio::test(flavor = "multi_thread")]
async fn merged_revert_is_not_planned_for_a_plugin_that_would_drop_its_value() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"file": "a=1\nb=1\nc=1\n"})).await;
    let harmful = site.publish(PARENT, json!({"file": "a=2\nb=1\nc=1\n"})).await;
    let last = site.publish(PARENT, json!({"file": "a=2\nb=1\nc=2\n"})).await;
    let ada = site.tree.user("ada");
    for (request, version, status) in [
        (&harmful, "0.4.0", 409),
        (&harmful, "0.5.0", 409),
        (&harmful, "0.6.0", 200),
        (&last, "0.5.0", 200),
    ] {
        let body = json!({"namespace": site.paths[PARENT], "reverts": request["id"]});
        let plan = ada.post("/publish-requests?dryRun=true", body);
        let agent = format!("confman-client/{version}");
        plan.header("user-agent", agent).await.assert_status(status);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn full_export_says_filtered_only_if_it_has_an_undo_beneath_a_temporary_value() {
    let site = Site::new(json!({}), json!({})).await;
    let ada = site.tree.user("ada");
    let export = async |level: usize| {
        let path = format!("/audit{}?full=true", site.paths[level]);
        ada.get(&path).header("accept", "application/x-ndjson").await
    };
    site.publish(PROD, json!({"mode": "good"})).await;
    let harmful = site.publish(PROD, json!({"mode": "bad"})).await;
    site.publish_body(PROD, temporary(json!({"mode": "off"}))).await;
    export(PARENT).await.assert_contains(r#""filtered":false"#);
    site.undo(&harmful).await;
    export(PARENT).await.assert_contains(r#""filtered":true"#);
    export(REGION).await.assert_contains(r#""filtered":false"#);
}
