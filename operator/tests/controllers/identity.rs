//! Cloud identities against real nodes: only people approve, and each only once.

use confman_api::internal::Decision;
use confman_operator_testing::wait::eventually;
use serde_json::json;

use crate::world::World;

const DEV: &str = "arn:aws:sts::111122223333:assumed-role/Dev";
const SSO_DEV: &str = "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Dev_0a1b";
const SSO_ADMIN: &str = "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Admin_2c3d";

/// Approves as `reviewer`, and returns the reason and message of the rejection.
async fn approval_rejection(world: &World, request: &str, reviewer: &str) -> String {
    world.decide(request, reviewer, Decision::Approve).await;
    eventually("the approval is refused", async || {
        let status = world.request(request).await.status.unwrap_or_default();
        let refused = status.refused_reviews.iter().find(|it| it.reviewer == reviewer);
        let refused = refused.map(|refused| format!("{}: {}", refused.reason, refused.message));
        refused.ok_or(status)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn role_sessions_and_cloud_service_accounts_cannot_approve() {
    let roles = ["arn:aws:iam::111122223333:role/AWSReservedSSO_*"];
    let world = World::bootstrapped(1, json!({"identity": {"awsRoles": roles}})).await;
    let warning = world.wait_cluster_reason("TooFewAdmins").await;
    assert!(warning.contains("spec.rootAdmins"), "{warning}");

    let first = format!("{DEV}/botocore-session-1700000000");
    let later = format!("{DEV}/botocore-session-1700003600");
    let (ci_a, ci_b) = ("ci-a@proj.iam.gserviceaccount.com", "ci-b@proj.iam.gserviceaccount.com");
    let publishers = [first.as_str(), &later, ci_a, ci_b, "ada", "bob"].map(|name| format!("user:kubernetes/{name}"));
    world
        .declare_payments(json!({"roles": {"publisher": publishers}}))
        .await;
    for (request, requester, reviewer, expected) in [
        (
            "eks",
            first.as_str(),
            later.as_str(),
            r#"awsRoles: ["arn:aws:iam::111122223333:role/Dev"]"#,
        ),
        ("gke", ci_a, ci_b, "machine identity"),
        (
            "sso",
            &format!("{SSO_DEV}/ada"),
            &format!("{SSO_ADMIN}/ada"),
            "SelfApproval",
        ),
    ] {
        world.create_request(request, requester, request).await;
        world.wait_state(request, "PendingReview").await;
        let refused = approval_rejection(&world, request, reviewer).await;
        assert!(refused.contains(expected), "{refused}");
    }
    assert_eq!(world.read("api-version").await, None);

    world.decide("sso", &format!("{SSO_DEV}/bob"), Decision::Approve).await;
    world.wait_state("sso", "Published").await;
    let status = world.cluster().await.status.unwrap_or_default();
    assert_eq!(
        status.cluster_version,
        Some(confman_core::cluster::NEWEST_VERSION.into())
    );
    let differs = status.conditions.iter().find(|it| it.type_ == "GovernanceDiffers");
    assert_eq!(differs, None, "the default preset is no drift");
}
