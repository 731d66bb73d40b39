//! Tests that a rollout's moves obey the rules of review.

use serde_json::json;

use super::site::{PARENT, Site, urgent};
use crate::delivery::rollouts::roles;
use crate::inheritance::tree::{frozen, unfrozen, users};

#[tokio::test(flavor = "multi_thread")]
async fn retry_waits_for_end_of_freeze() {
    let site = Site::staged(json!({"mode": "old"}), json!({})).await;
    let aborted = site.publish_and_abort(PARENT, json!({"mode": "new"})).await;
    site.govern(PARENT, frozen()).await.expect("the parent is frozen");
    let refusal = site
        .try_decide(PARENT, "retry", &aborted)
        .await
        .expect_err("the freeze stops the retry");
    assert!(refusal.to_string().contains("frozen"), "{refusal}");
    assert_eq!(site.served("mode").await, ["old", "old"]);

    site.govern(PARENT, unfrozen()).await.expect("the freeze is lifted");
    site.decide(PARENT, "retry", &aborted).await;
    assert_eq!(site.served("mode").await, ["new", "old"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_passes_freeze_that_its_request_passed() {
    let site = Site::staged(json!({"mode": "old"}), frozen()).await;
    let fix = site.open(PARENT, urgent(json!({"mode": "new"}))).await;
    for admin in ["amy", "ada"] {
        site.tree.decide(admin, &fix, "approve").await.assert_status(200);
    }
    site.decide(PARENT, "abort", &fix).await;
    assert_eq!(site.served("mode").await, ["old", "old"]);
    site.decide(PARENT, "retry", &fix).await;
    assert_eq!(site.served("mode").await, ["new", "old"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn revoked_publisher_does_not_count_towards_skipping_stages() {
    let site = Site::staged(json!({"mode": "old"}), json!({})).await;
    site.publish(PARENT, json!({"mode": "new"})).await;
    let skip = json!({"action": "promote", "full": true});
    site.post_decision("pat", PARENT, &skip).await.expect("Pat asks");
    let mut without_pat = roles();
    without_pat["roles"]["publisher"] = users(&["pam", "pia"]);
    site.govern(PARENT, without_pat).await.expect("the role is revoked");

    for (name, value) in [("pam", "old"), ("pia", "new")] {
        site.post_decision(name, PARENT, &skip).await.expect("a publisher asks");
        assert_eq!(site.served("mode").await, [value, value], "after {name}");
    }
}
