//! A cluster whose owner is a shared login, from bootstrap until review is on.

use confman_crds::REVIEW_OFF;
use confman_operator_testing::api::has_condition;
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::json;

use crate::delegations::approve_pending;
use crate::world::World;

const OWNER: &str = "system:admin";

#[tokio::test(flavor = "multi_thread")]
async fn owner_publishes_alone_until_review_is_on() {
    let world = World::bootstrapped(1, json!({"owner": format!("user:{OWNER}"), "rootAdmins": []})).await;
    world.wait_cluster_reason("HasOwner").await;
    let conditions = world.cluster().await.status.unwrap_or_default().conditions;
    assert!(has_condition(&conditions, "IdentityRules", "True"), "{conditions:?}");
    assert!(
        !has_condition(&conditions, "GovernanceDiffers", "True"),
        "{conditions:?}"
    );

    world
        .create_namespace_with("payments", "/teams/payments", OWNER, json!({"workflow": null}))
        .await;
    world.wait_namespace("payments", "Ready").await;
    for (name, reason) in [("first", "Published"), ("same", "AlreadyPublished")] {
        world.create_request(name, OWNER, "v2").await;
        let status = world.wait_state(name, "Published").await.status.unwrap_or_default();
        assert!(status.conditions.iter().any(|it| it.reason == reason), "{status:?}");
    }

    world
        .change_cluster(OWNER, json!({"rootAdmins": ["user:ada", "user:bob"]}))
        .await;
    for (admin, awaited) in [
        ("ada", "2 people out of user:ada, user:bob"),
        ("bob", "1 more person out of user:bob"),
    ] {
        eventually("the new admins are awaited", async || {
            let conditions = world.cluster().await.status.unwrap_or_default().conditions;
            let is_awaited = conditions.iter().any(|it| it.message.contains(awaited));
            ensure(is_awaited && has_condition(&conditions, REVIEW_OFF, "True"), conditions)
        })
        .await;
        approve_pending(&world, admin).await;
    }
    eventually("review is on", async || {
        let conditions = world.cluster().await.status.unwrap_or_default().conditions;
        let unwanted = [REVIEW_OFF, "GovernanceDiffers", "GovernancePending", "Stalled"];
        let is_settled = unwanted.iter().all(|type_| !has_condition(&conditions, type_, "True"));
        ensure(is_settled, conditions)
    })
    .await;
    world.create_request("later", OWNER, "v3").await;
    world.wait_state("later", "PendingReview").await;
    assert_eq!(world.read("api-version").await.expect("a value")["value"], "v2");
}
