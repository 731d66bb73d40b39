//! A standby change has one activation, and never goes away unannounced.

use serde_json::{Value, json};

use super::site::{PARENT, PROD, Site, assert_warns, items, temporary};
use crate::delivery::temporary::{activate, with_options};
use crate::inheritance::tree::{Tree, changes, warnings};

async fn with_switch() -> (Site, Value) {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"pay": true, "pool": 1})).await;
    let standby = site.standby(PARENT, json!({"pay": false})).await;
    (site, standby)
}

async fn listed_now(site: &Site, kind: &str) -> Vec<Value> {
    let now = site.tree.user("pat").get("/now").await.json();
    let mut listed = items(&now["items"]).to_vec();
    listed.retain(|item| item["kind"] == kind && item["namespace"] == site.paths[PARENT]);
    listed
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_see_the_new_end_of_an_extended_switch() {
    let (site, standby) = with_switch().await;
    let first = activate(&site.tree, "pat", &standby, json!({"for": "10m"}))
        .await
        .json();
    let path = format!("/effective{}", site.paths[PROD]);
    let before = site.tree.user("pat").get(&path).await.json()["items"][0].take();
    let extended = site.activate(&standby).await;
    let after = site.tree.user("pat").get(&path).await.json()["items"][0].take();
    assert_eq!(extended["id"], first["id"]);
    assert_eq!(after["version"], before["version"]);
    assert_ne!(after["expiresAt"], before["expiresAt"]);
    assert_eq!(after["expiresAt"], extended["temporary"]["expiresAt"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn activations_of_one_name_are_one_switch() {
    let (site, standby) = with_switch().await;
    site.activate(&standby).await;
    let between = site.publish_body(PARENT, temporary(json!({"pay": "some"}))).await;
    site.activate(&standby).await;
    site.undo(&between).await;
    let switches = listed_now(&site, "switch").await;
    assert_eq!(switches.len(), 1, "{switches:?}");
    let offered = json!({"id": switches[0]["action"]["request"]});
    activate(&site.tree, "pat", &offered, json!({"end": true}))
        .await
        .assert_status(200);
    assert_eq!(site.served("pay").await, [true, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_that_disarms_or_overrides_a_switch_warns() {
    let (site, standby) = with_switch().await;
    for level in [PARENT, PROD] {
        assert_warns(
            &site.open(level, changes(json!({"pay": false}))).await,
            "DisarmsStandby",
        );
        assert_eq!(warnings(&site.open(level, changes(json!({"pool": 2}))).await), [""; 0]);
    }
    site.activate(&standby).await;
    assert_warns(
        &site.open(PROD, changes(json!({"pay": true, "x": 1}))).await,
        "ReplacesActivation",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn override_in_another_spelling_warns_and_is_unreached() {
    let tree = Tree::new(json!({}), json!({})).await;
    let body = with_options(json!({"pay-on": false}), json!({"standby": "off"}));
    let standby = tree.submit_and_approve(&tree.parent, body).await;
    assert_warns(
        &tree.write(&tree.child, "payOn", json!(true)).await.json(),
        "DisarmsStandby",
    );
    assert_eq!(tree.read(&standby).await["unreached"][0]["namespace"], tree.child);
}

#[tokio::test(flavor = "multi_thread")]
async fn removing_the_approvers_role_warns_and_is_reported() {
    let (site, _) = with_switch().await;
    let (admin, parent) = (site.tree.user("ada"), &site.paths[PARENT]);
    let path = format!("/namespaces{parent}:roles");
    let mut body = admin.get(&path).await.json();
    let mut viewers = items(&body["roles"]["viewer"]).to_vec();
    let publishers = body["roles"]["publisher"].as_array_mut().expect("publishers");
    publishers.retain(|name| name != "user:corp/pat");
    viewers.push(json!("user:corp/pat"));
    body["roles"]["viewer"] = json!(viewers);
    assert_warns(
        &admin.put(&format!("{path}?dryRun=true"), &body).await.json(),
        "DisarmsStandby",
    );
    let written = admin.put(&path, &body).await;
    assert_warns(&written.json(), "DisarmsStandby");
    site.approve_governance(&written).await.expect("the roles apply");

    let inbox = format!("/publish-requests?waiting-for=author&namespace={parent}");
    site.tree
        .user("eve")
        .get(&inbox)
        .retry_until(200, "back in review")
        .await;
    assert_eq!(listed_now(&site, "failure").await.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_standby_change_with_under_two_weeks_left_is_listed() {
    let (site, _) = with_switch().await;
    let body = with_options(json!({"pool": 0}), json!({"standby": "drain", "availableFor": "13d"}));
    let lapsing = site.try_publish(PARENT, body).await.expect("it is approved");
    let listed = listed_now(&site, "temporary").await;
    assert_eq!(listed.len(), 1, "{listed:?}");
    assert_eq!(listed[0]["request"], lapsing["id"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_names_a_descendants_temporary_override() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"pool": 5})).await;
    site.publish_body(PROD, temporary(json!({"pool": 50}))).await;
    site.add_rollout(PARENT).await;
    let request = site.publish(PARENT, json!({"pool": 0})).await;
    site.decide(PARENT, "promote", &request).await;
    let status = site
        .tree
        .user("pat")
        .get(&format!("/rollouts{}", site.paths[PARENT]))
        .await;
    status.assert_contains(&format!("{} overrides pool until", site.paths[PROD]));
}
