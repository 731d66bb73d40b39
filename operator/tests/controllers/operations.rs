//! Request operations beyond a plain put (delete, rollback, drafts, manual publishing), and what the status shows a
//! reviewer.

use confman_api::client::{GovernedResult, NewValue, Precondition};
use confman_api::ids::NamespacePath;
use confman_api::internal::{Decision, Governance, NamespaceSettings};
use confman_api::namespace::{PublishMode, SchemaBinding, Workflow};
use confman_crds::{PublishRequest, PublishRequestSpec, PublishRequestStatus};
use confman_operator_testing::api::{ApiExt as _, conditions, has_condition, json_patch};
use confman_operator_testing::wait::{ensure, eventually};
use kube::api::PatchParams;
use serde_json::{Value, json};

use crate::reader::{READER_API_KEY, payments_key};
use crate::world::{World, steps};

/// Builds a spec for the key `api-version` with the fields in `overrides`.
fn spec(overrides: Value) -> PublishRequestSpec {
    let mut spec = json!({"namespaceRef": {"name": "payments"}, "key": "api-version"});
    crate::world::merge(&mut spec, overrides);
    serde_json::from_value(spec).expect("a spec")
}

/// Submits the change as ada, approves it as bob, and returns the published status.
async fn publish(world: &World, name: &str, overrides: Value) -> PublishRequestStatus {
    world.submit(name, "ada", spec(overrides)).await;
    world.wait_state(name, "PendingReview").await;
    world.decide(name, "bob", Decision::Approve).await;
    world.wait_state(name, "Published").await.status.unwrap_or_default()
}

/// Writes `value` as a draft over HTTP, and publishes it by its digest.
async fn publish_draft(world: &World, name: &str, value: NewValue) -> PublishRequestStatus {
    let (path, key) = payments_key("api-version");
    let client = world.http_client();
    let draft = client.write_draft(&path, &key, value, Precondition::Any).await;
    let digest = draft.expect("editors write drafts").digest.to_string();
    publish(world, name, json!({"operation": "Put", "draft": {"digest": digest}})).await
}

/// Starts a cluster in which `/teams` has this governance, set over HTTP with the reader's API key.
async fn world_with_parent_governance(governance: Governance) -> World {
    let admins = json!({"rootAdmins": ["user:platform", "key:reader"]});
    let world = World::bootstrapped(1, admins).await;
    let teams = NamespacePath::parse("/teams").expect("a path");
    let settings = NamespaceSettings::from_governance(governance);
    let created = world.http_client().set_namespace(&teams, &settings, None).await;
    assert!(matches!(created, Ok(GovernedResult::InForce(_))), "{created:?}");
    world.declare_payments(json!({})).await;
    world
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_key_is_restored_by_rollback() {
    let world = World::serving(1).await;
    let put = |json: &str| json!({"operation": "Put", "json": json});
    publish(&world, "first", put(r#"{"a":1,"b":2}"#)).await;
    let second = publish(&world, "second", put(r#"{"a":1,"b":3}"#)).await;
    assert_eq!(second.diff.as_deref(), Some(" /b\n-2\n+3"));
    let deleted = publish(&world, "gone", json!({"operation": "Delete", "expectedVersion": 2})).await;
    assert_eq!(deleted.diff.as_deref(), Some("-{\n-  \"a\": 1,\n-  \"b\": 3\n-}"));
    assert_eq!(world.read("api-version").await, None);
    let back = publish(&world, "back", json!({"operation": "Rollback", "toVersion": 1})).await;
    assert!(back.published_version > deleted.published_version, "history only grows");
    let read = world.read("api-version").await.expect("it is there again");
    assert_eq!(read["value"], json!({"a": 1, "b": 2}));

    let rollback = spec(json!({"operation": "Rollback", "toVersion": 99}));
    world.submit("nowhere", "ada", rollback).await;
    let message = world.wait_reason("nowhere", "VersionNotFound").await;
    assert!(message.contains("99"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn large_draft_is_published_by_digest() {
    let editors = Governance {
        roles: serde_json::from_value(json!({"editor": ["key:reader"]})).expect("roles"),
        ..Governance::inherited()
    };
    let world = world_with_parent_governance(editors).await;
    let large = "x".repeat(300 * 1024);
    let status = publish_draft(&world, "large", NewValue::Text(large.clone())).await;
    let diff = status.diff.unwrap_or_default();
    assert!(diff.starts_with("+\"xxx") && diff.len() <= 16_384, "{}", diff.len());
    assert!(diff.lines().last().is_some_and(|line| line.starts_with(" (cut here")));
    assert_eq!(
        world.read("api-version").await.expect("it is published")["value"],
        large
    );

    let other = format!("sha256:{}", "0".repeat(64));
    let missing_draft = spec(json!({"operation": "Put", "draft": {"digest": other}}));
    world.submit("lost", "ada", missing_draft).await;
    world.wait_reason("lost", "DraftNotFound").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn manual_publishing_waits_for_publisher() {
    let manual = Workflow {
        publish: Some(PublishMode::Manual),
        ..Workflow::REVIEWED
    };
    let world = world_with_parent_governance(Governance {
        workflow: Some(manual),
        ..Governance::inherited()
    })
    .await;
    let pending = world.submit_pending("manual", "v2").await;
    let status = pending.status.unwrap_or_default();
    assert_eq!(status.eligible_approvers, ["user:bob", "user:cleo", "user:platform"]);
    world.decide("manual", "bob", Decision::Approve).await;
    let approved = world.wait_state("manual", "Approved").await;
    assert!(has_condition(&conditions(&approved), "Approved", "True"));
    assert_eq!(world.read("api-version").await, None);

    // ada has no role to publish. bob's publish decision replaces his own approval.
    let mine = world.review("manual", "ada", Decision::Publish).await;
    mine.expect("the CRD lets the requester publish");
    eventually("ada is refused", async || {
        let status = world.request("manual").await.status.unwrap_or_default();
        let reason = status.refused_reviews.first().map(|refused| refused.reason.clone());
        ensure(reason.as_deref() == Some("Forbidden"), status)
    })
    .await;
    let object = world.request("manual").await;
    let review = json!({"reviewer": "bob", "decision": "Publish", "reviewedDigest": object.status.as_ref().map(|status| &status.digest),
        "stamp": world.stamper.review(&object, "bob", Decision::Publish)});
    let patch = json_patch(json!([{"op": "replace", "path": "/status/reviews/0", "value": review}]));
    let api = world.api::<PublishRequest>();
    let replaced = api.patch_status("manual", &PatchParams::default(), &patch).await;
    replaced.expect("an open review can be changed by its author");
    let status = world.wait_state("manual", "Published").await.status.unwrap_or_default();
    assert_eq!(
        steps(&status),
        [
            ("Submitted", "user:ada"),
            ("Approved", "user:bob"),
            ("Published", "user:bob")
        ]
    );
    assert_eq!(world.read("api-version").await.expect("it is published")["value"], "v2");
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_violation_is_reported_with_pointer() {
    let schema = json!({"properties": {"api-version": {"pattern": "^v"}}}).to_string();
    let world = world_with_parent_governance(Governance {
        schema: Some(SchemaBinding::Inline(schema)),
        ..Governance::inherited()
    })
    .await;
    world.create_request("wrong", "ada", "two").await;
    world.wait_reason("wrong", "ValidationFailed").await;
    let status = world.request("wrong").await.status.unwrap_or_default();
    let pointers: Vec<_> = status.violations.iter().map(|it| it.pointer.as_str()).collect();
    assert_eq!(pointers, ["/api-version"]);
    assert!(has_condition(&status.conditions, "Stalled", "True"));
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_is_absent_from_status_and_debug_page() {
    let schema = json!({"properties": {"api-version": {"x-confman-sensitive": true}}}).to_string();
    let world = world_with_parent_governance(Governance {
        schema: Some(SchemaBinding::Inline(schema)),
        roles: serde_json::from_value(json!({"editor": ["key:reader"]})).expect("roles"),
        ..Governance::inherited()
    })
    .await;
    world.create_request("plain", "ada", "open-sesame").await;
    world.wait_reason("plain", "PlainSecretInObject").await;
    let secret = NewValue::SecretRef("vault://payments/stripe#key".to_owned());
    let status = publish_draft(&world, "masked", secret).await;
    assert_eq!(status.diff.as_deref(), Some(" a secret value, which is not shown: add"));
    let text = serde_json::to_string(&status).expect("a status is JSON");
    assert!(!text.contains("stripe"), "{text}");
    let page = world.debug_page().await.to_string();
    assert!(page.contains(r#""name":"plain""#), "{page}");
    for hidden in ["stripe", "open-sesame", READER_API_KEY] {
        assert!(!page.contains(hidden), "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn request_object_may_hold_secret_reference() {
    let schema = json!({"properties": {"api-version": {"x-confman-encrypted": true, "x-confman-secret-ref": true}}});
    let world = world_with_parent_governance(Governance {
        schema: Some(SchemaBinding::Inline(schema.to_string())),
        ..Governance::inherited()
    })
    .await;
    let address = "vault://payments/stripe#key";
    publish(&world, "address", json!({"operation": "Put", "secretRef": address})).await;
    let read = world.read("api-version").await.expect("it is published");
    assert_eq!((&read["type"], &read["value"]), (&json!("secret-ref"), &json!(address)));
}

#[tokio::test(flavor = "multi_thread")]
async fn finished_requests_expire_unless_tracked_by_gitops() {
    let world = World::bootstrapped(1, json!({"requests": {"ttlAfterFinished": "1s"}})).await;
    world.declare_payments(json!({})).await;
    for name in ["tracked", "loose", "open"] {
        world.submit_pending(name, name).await;
    }
    let track = json!({"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": "apps:confman.io/PublishRequest:apps/tracked"}}});
    let api = world.api::<PublishRequest>();
    let tracked = api.merge("tracked", &track).await;
    tracked.expect("it can be annotated");
    for name in ["tracked", "loose"] {
        world.decide(name, "bob", Decision::Reject).await;
    }
    api.wait_gone("loose").await;
    for name in ["tracked", "open"] {
        assert!(api.find(name).await.is_some(), "{name} stays");
    }
}
