//! Approver rules and `workflow.pullRequests`, from the objects to the nodes and back into the status.

use confman_api::internal::Decision;
use confman_crds::{PULL_REQUEST_VERIFIED, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, assert_condition, assert_contains, json_patch};
use kube::api::PatchParams;
use serde_json::json;

use crate::governance::set_governance_reviews;
use crate::world::World;

#[tokio::test(flavor = "multi_thread")]
async fn approval_repeated_after_new_rule_counts_with_its_groups() {
    let world = World::bootstrapped(1, json!({})).await;
    world.declare_payments(json!({"workflow": {"minApprovers": 2}})).await;
    let pending = world.submit_pending("change", "v2").await;
    let api = world.api::<PublishRequest>();
    let approve_as_dba = async || {
        let stamp = world.stamper.review_in(&["dba"], &pending, "bob", Decision::Approve);
        let digest = &json!(pending.status)["digest"];
        let review = json!({"reviewer": "bob", "decision": "Approve", "reviewedDigest": digest, "stamp": stamp});
        let patch = json_patch(json!([{"op": "add", "path": "/status/reviews", "value": [review]}]));
        let stored = api.patch_status("change", &PatchParams::default(), &patch).await;
        stored.expect("the review is stored");
    };
    let wait_unmet = async |expected: &[&str]| {
        let is_reached = |object: &PublishRequest| {
            let status = object.status.as_ref();
            status.is_some_and(|status| status.counted_approvals == Some(1) && status.unmet_rules == expected)
        };
        api.wait_until("change", "the unmet rules", is_reached).await
    };
    approve_as_dba().await;
    wait_unmet(&[]).await;

    let rule = json!({"keys": ["api-*"], "subjects": ["group:dba"]});
    let stricter = json!({"workflow": {"minApprovers": 2, "approvers": [rule]}});
    world.change_namespace("payments", "platform", stricter).await;
    let missing = "1 approval from group:dba for api-*";
    assert_condition(&wait_unmet(&[missing]).await, "WaitingForReviews", missing);

    approve_as_dba().await;
    wait_unmet(&[]).await;
    world.decide("change", "cleo", Decision::Approve).await;
    world.wait_state("change", "Published").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pull_requests_need_second_admin_and_undeclared_forge_leaves_ordinary_review() {
    let forge = json!({"name": "git", "type": "gitea", "url": "https://git.example", "secretRef": {"name": "absent"}});
    let cluster = json!({"rootAdmins": ["user:platform", "user:deputy"], "identity": {"forges": [forge]}});
    let world = World::bootstrapped(1, cluster).await;
    let live = world.operator_client().await.get_governance_status().await;
    assert_eq!(live.expect("the nodes respond").governance.identity.forges.len(), 1);

    let source = json!({"forge": "undeclared", "repository": "acme/config", "repositoryId": 7, "branch": "main",
        "files": ["payments.yaml"]});
    world
        .create_payments(json!({"workflow": {"pullRequests": source}}))
        .await;
    let waiting = world.wait_namespace("payments", "GovernancePending").await;
    assert_condition(&waiting, "WaitingForReviews", "workflow.pullRequests is turned on");
    let is_on = async || {
        let mut namespaces = world.node_namespaces().await.into_iter();
        namespaces.any(|it| it.settings.governance.review_rules.pull_requests.is_some())
    };
    assert!(!is_on().await);
    set_governance_reviews(&world, "payments", &[("deputy", Decision::Approve)]).await;
    world.wait_namespace("payments", "Ready").await;
    assert!(is_on().await);

    world.submit_pending("change", "v2").await;
    let api = world.api::<PublishRequest>();
    let checked = api.wait_message("change", "the result of the check", |found| {
        found.type_ == PULL_REQUEST_VERIFIED && found.reason != "Checking"
    });
    let reason = checked.await;
    assert_contains(&reason, "undeclared");
    assert_condition(&world.request("change").await, "WaitingForReviews", &reason);
    world.decide("change", "bob", Decision::Approve).await;
    world.wait_reason("change", "Published").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn request_waits_for_service_account_that_is_a_viewer() {
    let world = World::bootstrapped(1, json!({})).await;
    let rule = json!({"keys": ["api-*"], "subjects": ["serviceaccount:ci/lint"], "machines": true});
    let roles = json!({"viewer": ["serviceaccount:ci/lint"], "editor": ["user:ada"], "publisher": ["user:bob"]});
    let spec = json!({"roles": roles, "workflow": {"approvers": [rule]}});
    world.declare_payments(spec).await;
    world.submit_pending("change", "v2").await;
    world.decide("change", "bob", Decision::Approve).await;
    let has_person = |object: &PublishRequest| {
        let status = object.status.as_ref();
        status.is_some_and(|status| status.counted_approvals == Some(1))
    };
    let api = world.api::<PublishRequest>();
    let waiting = api.wait_until("change", "the approval of a person", has_person).await;
    assert_condition(
        &waiting,
        "WaitingForReviews",
        "1 machine approval from serviceaccount:ci/lint",
    );

    world
        .decide("change", "system:serviceaccount:ci:lint", Decision::Approve)
        .await;
    assert!(has_person(&world.wait_state("change", "Published").await));
}
