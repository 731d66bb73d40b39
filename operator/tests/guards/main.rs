//! End-to-end test of admission, policies, operator and nodes against a real API server. Requests proceed while the
//! policies, webhook and CRDs are as installed, and wait while any of them is missing or altered.

mod calls;

use confman_api::client::ClientError;
use confman_api::ids::RequestId;
use confman_api::internal::{Rejection, ReviewRequest, ReviewSource};
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use confman_operator::node_client::clients::NodeClients;
use confman_operator_testing::api::{ApiExt as _, conditions, has_condition, json_patch};
use confman_operator_testing::kubernetes;
use confman_operator_testing::nodes::LocalNodes;
use confman_operator_testing::service::{UnauthenticatedReplica, webhooks};
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{World, review_json};
use confman_translate::to_signed_review;
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{ListParams, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

async fn wait_cluster_condition(world: &World, type_: &str, status: &str) -> String {
    let api = world.api::<ConfmanCluster>("admin").await;
    let predicate = |condition: &Condition| condition.type_ == type_ && condition.status == status;
    api.wait_message("demo", &format!("{type_}={status}"), predicate).await
}

async fn wait_request(world: &World, name: &str, predicate: impl Fn(&PublishRequest) -> bool) -> PublishRequest {
    let api = world.api::<PublishRequest>("admin").await;
    api.wait_until(name, "the expected status", predicate).await
}

fn is_state(state: &'static str) -> impl Fn(&PublishRequest) -> bool {
    move |request| request.status.as_ref().and_then(|status| status.state.as_deref()) == Some(state)
}

/// A CRD that lacks one of its validation rules weakens admission, like a missing policy.
async fn assert_missing_crd_rule_is_detected(world: &World, admin: &Client) {
    let crds = Api::<CustomResourceDefinition>::all(admin.clone());
    let change = async |operation: Value| {
        let patch = json_patch(json!([operation]));
        let patched = crds
            .patch("publishrequests.confman.io", &PatchParams::default(), &patch)
            .await;
        patched.expect("the definition can be changed")
    };
    let found = crds.get("publishrequests.confman.io").await;
    let found = json!(found.expect("it is installed"));
    let rules = "/spec/versions/0/schema/openAPIV3Schema/x-kubernetes-validations";
    let rule = found.pointer(&format!("{rules}/0")).expect("it has rules").clone();
    change(json!({"op": "remove", "path": format!("{rules}/0")})).await;
    let message = wait_cluster_condition(world, "AdmissionEnforced", "False").await;
    let lacks =
        "CustomResourceDefinition publishrequests.confman.io lacks a rule at v1alpha1: reviews cannot be removed";
    assert!(message.starts_with(lacks), "{message}");
    // The order of the rules does not matter.
    change(json!({"op": "add", "path": format!("{rules}/-"), "value": rule})).await;
    wait_cluster_condition(world, "AdmissionEnforced", "True").await;
}

/// Gives every webhook the selector that GKE Autopilot adds, with `namespace` among the excluded.
async fn exclude_like_autopilot(admin: &Client, namespace: &str) {
    let selector = json!({"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "NotIn",
        "values": ["kube-system", "gke-gmp-system", "gke-managed-cim", namespace]}]});
    let replace =
        |index| json!({"op": "add", "path": format!("/webhooks/{index}/namespaceSelector"), "value": selector});
    let patch = json_patch((0..webhooks(admin).await.len()).map(replace).collect());
    let api = Api::<MutatingWebhookConfiguration>::all(admin.clone());
    let patched = api.patch("confman-admission", &PatchParams::default(), &patch).await;
    patched.expect("it can be changed");
}

/// Returns why a replica that verifies the installation declines to sign the requester stamp of `request`, or `None` if
/// it signs.
async fn signing_error(request: &PublishRequest) -> Option<String> {
    let (replica, request) = (UnauthenticatedReplica::start(true).await, json!(request));
    let mac = &request["spec"]["requestedBy"]["signature"];
    replica.sign("publishrequests", &request, mac).await.err()
}

/// Asserts that each governance stamp chains to the signed form of the previous one.
async fn assert_governance_stamps_chain(world: &World) {
    let api = world.api::<ConfigNamespace>("platform").await;
    for spec in [
        json!({"roles": {"publisher": ["user:bob"]}}),
        json!({"description": "needs no new stamp"}),
        json!({"roles": {"editor": ["user:ada"], "publisher": []}}),
    ] {
        let changed = api.merge("payments", &json!({"spec": spec})).await;
        let generation = changed.expect("platform governs").metadata.generation;
        let is_in_force = |found: &ConfigNamespace| {
            let status = found.status.clone().unwrap_or_default();
            status.observed_generation == generation && has_condition(&status.conditions, "Ready", "True")
        };
        api.wait_until("payments", "the change is in force", is_in_force).await;
    }
}

/// Even with the operator's credential, a stamp from a direct webhook call is useless.
async fn assert_nodes_reject_direct_stamp(world: &World, nodes: &LocalNodes, request: &PublishRequest) {
    let old = json!(request);
    let approval = review_json("bob", &json!({"reviewedDigest": old["status"]["digest"]}));
    let mut new = old.clone();
    new["status"]["reviews"] = json!([approval]);
    let (replica, bob) = (UnauthenticatedReplica::start(true).await, json!({"username": "bob"}));
    let stamp = replica.stamp(&bob, "publishrequests/status", &old, &new).await;
    let (approval, stamp) = (serde_json::from_value(approval), serde_json::from_value(stamp));
    let stamp = to_signed_review(&approval.expect("a review"), &stamp.expect("a stamp")).expect("a statement");
    let command = ReviewRequest {
        request_id: RequestId::parse(&stamp.statement.object_uid).expect("an id"),
        review: ReviewSource::Stamped(Box::new(stamp)),
        verdict: None,
    };
    let node_clients = NodeClients::new(
        kubernetes::client("admin").await,
        vec![nodes.address_overrides(&world.namespace, "demo")],
    );
    let cluster = world.api::<ConfmanCluster>("admin").await.must_get("demo").await;
    let client = node_clients.get(&cluster).await.expect("an operator client");
    let response = client.review(&command).await;
    assert!(
        matches!(response, Err(ClientError::Refused(Rejection::InvalidStamp { .. }, _))),
        "{response:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_wait_while_admission_is_missing_or_altered() {
    let (world, nodes) = (World::empty().await, LocalNodes::new(1));
    let _operator = world.run_operator(&nodes, false).await;
    world.create_cluster().await;
    let admin = kubernetes::client("admin").await;
    world.start_node(&nodes).await;
    let excluded = World::new().await;
    let excluded_request = excluded.submit("ada", "early").await;

    // The test setup exempts some Kubernetes namespaces by label, which the operator reports as an alteration.
    let message = wait_cluster_condition(&world, "AdmissionEnforced", "False").await;
    let altered = "MutatingWebhookConfiguration confman-admission was altered at webhooks[0].namespaceSelector";
    assert!(message.starts_with(altered), "{message}");
    exclude_like_autopilot(&admin, &excluded.namespace).await;
    let bindings = Api::<ValidatingAdmissionPolicyBinding>::all(admin.clone());
    let everywhere = json_patch(json!([{"op": "remove", "path": "/spec/matchResources"}]));
    let (listed, params) = (bindings.list(&ListParams::default()).await, PatchParams::default());
    for binding in listed.expect("bindings can be read") {
        let patched = bindings.patch(&binding.name_any(), &params, &everywhere).await;
        patched.expect("it can be repaired");
    }
    wait_cluster_condition(&world, "AdmissionEnforced", "True").await;
    wait_cluster_condition(&world, "Ready", "True").await;
    let why = signing_error(&excluded_request)
        .await
        .expect("its namespace is excluded");
    assert!(why.contains("excludes Kubernetes namespace"), "{why}");

    world.create_payments().await;
    let namespaces = world.api::<ConfigNamespace>("admin").await;
    eventually("the namespace is declared", async || {
        let found = namespaces.must_get("payments").await.status.unwrap_or_default();
        found.revision.ok_or(found.conditions)
    })
    .await;

    Box::pin(calls::assert_idle_guards_make_no_calls(&admin)).await;
    Box::pin(calls::assert_operator_leaves_check_to_admission(&world, &admin)).await;
    assert_missing_crd_rule_is_detected(&world, &admin).await;
    let policies = Api::<ValidatingAdmissionPolicy>::all(admin);
    let mut policy = policies.get("confman-review").await.expect("it is installed");
    policies.must_delete("confman-review").await;
    let message = wait_cluster_condition(&world, "AdmissionEnforced", "False").await;
    assert!(
        message.starts_with("ValidatingAdmissionPolicy confman-review is missing"),
        "{message}"
    );
    world.submit("ada", "held").await;
    let is_waiting =
        |request: &PublishRequest| conditions(request).iter().any(|it| it.reason == "AdmissionNotEnforced");
    let held = wait_request(&world, "held", is_waiting).await;
    let why = signing_error(&held).await.expect("a policy is missing");
    assert!(why.contains("confman-review is missing"), "{why}");
    assert_eq!(
        held.status.and_then(|status| status.digest),
        None,
        "the cluster has not seen it"
    );

    policy.metadata = kube::api::ObjectMeta {
        name: policy.metadata.name,
        ..kube::api::ObjectMeta::default()
    };
    policies.must_create(&policy).await;
    wait_cluster_condition(&world, "AdmissionEnforced", "True").await;
    let pending = wait_request(&world, "held", is_state("PendingReview")).await;
    assert_eq!(signing_error(&pending).await, None);
    assert_nodes_reject_direct_stamp(&world, &nodes, &pending).await;
    let digest = pending.status.and_then(|status| status.digest);
    let reviewed = world.add_review("bob", "held", json!({"reviewedDigest": digest})).await;
    reviewed.expect("bob may approve");
    wait_request(&world, "held", is_state("Published")).await;
    assert_governance_stamps_chain(&world).await;
}
