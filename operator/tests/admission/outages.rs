//! Behaviour when the webhook or the policies are unavailable: the remaining layer denies what it can, and operations
//! that need neither continue.

use confman_crds::PublishRequest;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::service::WITHOUT_POLICIES;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{DIGEST, World, assert_denied, expect_denial, valid_request_spec};
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use kube::Api;
use kube::api::ListParams;
use serde_json::json;

/// Makes the API server call a webhook that is unreachable, for the namespace of `world` only.
async fn take_admission_down(world: &World) {
    let api = Api::<MutatingWebhookConfiguration>::all(confman_operator_testing::kubernetes::client("admin").await);
    let mut configuration = api.get("confman-admission").await.expect("it is installed");
    let name = format!("down-{}", world.namespace);
    configuration.metadata = serde_json::from_value(json!({"name": name})).expect("metadata");
    let only_here = json!({"matchLabels": {"kubernetes.io/metadata.name": world.namespace}});
    for webhook in configuration.webhooks.iter_mut().flatten() {
        webhook.client_config.url = Some("https://127.0.0.1:1/review".to_owned());
        webhook.namespace_selector = Some(serde_json::from_value(only_here.clone()).expect("a selector"));
    }
    api.must_create(configuration).await;
    eventually("admission is unreachable", async || {
        let spec = valid_request_spec();
        match world.create("ada", "publishrequests", "probe", spec).await {
            Err(kube::Error::Api(status)) if status.message.contains("failed calling webhook") => Ok(()),
            Ok(_) => {
                world.api::<PublishRequest>("ada").await.must_delete("probe").await;
                Err("admission still responds".to_owned())
            }
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_outage_blocks_only_submissions_and_reviews() {
    let world = World::new().await;
    world.create_accepted_request("before").await;
    take_admission_down(&world).await;
    let result = world.add_review("bob", "before", json!({})).await;
    assert_denied(result, "failed calling webhook");
    let updated = world
        .set_status("before", json!({"state": "Rejected", "digest": DIGEST}))
        .await;
    assert_eq!(updated.status.unwrap_or_default().state.as_deref(), Some("Rejected"));
    let api = world.api::<PublishRequest>("ada").await;
    let listed = api.list(&ListParams::default()).await.expect("reading goes on");
    assert_eq!(
        listed.items.iter().map(kube::ResourceExt::name_any).collect::<Vec<_>>(),
        ["before"]
    );
    api.must_delete("before").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_denies_invalid_reviews_without_policies() {
    let world = World::new().await;
    world.label(WITHOUT_POLICIES, json!("true")).await;
    world.create_accepted_request("bare").await;
    eventually("the policies are gone", async || {
        let api = world.api::<PublishRequest>("bob").await;
        let forged_status = json!({"status": {"countedApprovals": 1}});
        api.merge_status("bare", &forged_status).await
    })
    .await;
    for (user, review, why) in [
        ("ada", json!({}), "nobody reviews their own request"),
        ("bob", json!({"reviewer": "cleo"}), "only in your own name, bob"),
        ("dan", json!({}), "dan may not approve"),
        (
            "bob",
            json!({"reviewedDigest": format!("sha256:{}", "b".repeat(64))}),
            "reviewedDigest",
        ),
    ] {
        assert_denied(world.add_review(user, "bare", review).await, why);
    }
    let mut forged = valid_request_spec();
    forged["requestedBy"] = json!({"username": "bob"});
    expect_denial(world.create("ada", "publishrequests", "forged", forged).await);
}
