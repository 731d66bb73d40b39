//! The upgrade from release 0.1, whose admission signed for any caller and stored the signatures. The fixture's
//! `Stamper` stands in for that release.

use confman_api::client::ClientError;
use confman_api::internal::{Decision, Rejection, StampKey};
use confman_operator::admission::Signer;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::service::{UnauthenticatedReplica, listener};
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use serde_json::json;

use crate::governance;
use crate::world::{World, request_for};

#[tokio::test(flavor = "multi_thread")]
async fn upgrade_voids_collected_signatures_and_relays_stored_ones() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    world.declare_payments(json!({})).await;
    let open = world.submit_pending("open", "v2").await;
    // An approval that an attacker obtained from the 0.1 webhook, and that Kubernetes never stored.
    let collected = world.stamper.approval_command(&open, "cleo");
    let looser = json!({"projections": [{"configMapName": "files", "format": "json"}]});
    world.change_namespace("payments", "platform", looser).await;
    world.wait_namespace("payments", "GovernancePending").await;

    let secret = json!({"metadata": {"name": "confman-stamp-keys"},
        "stringData": {"keys.json": json!([world.stamper.key_pair_json()]).to_string()}});
    world.api::<Secret>().must_create(secret).await;
    let signer = Signer::load_or_create(&world.client, &world.namespace).await;
    assert_ne!(signer.expect("the keys can be renewed").current_key_id(), "test");
    let client = world.operator_client().await;
    eventually("the earlier key is retired", async || {
        let keys = client.list_stamp_keys().await.expect("the cluster answers");
        let now = jiff::Timestamp::now().as_millisecond();
        let is_retired = |key: &StampKey| key.key_id == "test" && key.not_after.as_millis() < now;
        ensure(keys.iter().any(is_retired), keys)
    })
    .await;
    let response = client.review(&collected).await;
    assert!(
        matches!(
            response,
            Err(ClientError::Refused(Rejection::StampKeyExpired { .. }, _))
        ),
        "{response:?}"
    );

    // Stored stamps of the old key that were not yet relayed now need admission, and wait while it is down.
    world.decide("open", "bob", Decision::Approve).await;
    world.submit("late", "ada", request_for("other")).await;
    governance::set_governance_reviews(&world, "payments", &[("deputy", Decision::Approve)]).await;
    for name in ["open", "late"] {
        world.wait_reason(name, "AdmissionUnavailable").await;
    }

    // This webhook has no rules, so the API server never calls it. It only tells the operator where admission is.
    let port = listener();
    let url = format!("https://{}/review", port.local_addr().expect("it is bound"));
    let configuration = json!({"metadata": {"name": "confman-admission"}, "webhooks": [{"name": "none.confman.io",
        "clientConfig": {"url": url}, "sideEffects": "None", "admissionReviewVersions": ["v1"]}]});
    let configurations = Api::<MutatingWebhookConfiguration>::all(world.client.clone());
    configurations.must_create(configuration).await;
    let _admission = UnauthenticatedReplica::start_with(world.client.clone(), port, |args| {
        args.namespace.clone_from(&world.namespace);
    });
    world.wait_state("open", "Published").await;
    world.wait_state("late", "PendingReview").await;
    world.wait_namespace("payments", "Ready").await;
}
