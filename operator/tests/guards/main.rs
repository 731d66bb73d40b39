//! Everything together against a real API server: admission, policies, operator and nodes. What people write goes its whole way
//! while all of it is as installed, and waits while a part is missing or altered.

use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, conditions, json_patch};
use confman_operator_testing::kubernetes;
use confman_operator_testing::nodes::Nodes;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::World;
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{ListParams, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

/// Waits until the cluster has the condition with this status, and gives its message.
async fn condition(world: &World, type_: &str, status: &str) -> String {
    let api = world.api::<ConfmanCluster>("admin").await;
    let is_it = |condition: &Condition| condition.type_ == type_ && condition.status == status;
    api.wait_message("demo", &format!("{type_}={status}"), is_it).await
}

async fn wait_request(world: &World, name: &str, is_it: impl Fn(&PublishRequest) -> bool) -> PublishRequest {
    let api = world.api::<PublishRequest>("admin").await;
    api.wait(name, "it comes as far", is_it).await
}

fn is_state(state: &'static str) -> impl Fn(&PublishRequest) -> bool {
    move |request| request.status.as_ref().and_then(|status| status.state.as_deref()) == Some(state)
}

/// A definition without one of its rules guards less, like a policy that is missing.
async fn expect_a_missing_rule_to_be_noticed(world: &World, admin: &Client) {
    let definitions = Api::<CustomResourceDefinition>::all(admin.clone());
    let change = async |operation: Value| {
        let patch = json_patch(json!([operation]));
        let patched = definitions
            .patch("publishrequests.confman.io", &PatchParams::default(), &patch)
            .await;
        patched.expect("the definition can be changed")
    };
    let found = definitions.get("publishrequests.confman.io").await;
    let found = json!(found.expect("it is installed"));
    let rules = "/spec/versions/0/schema/openAPIV3Schema/x-kubernetes-validations";
    let rule = found.pointer(&format!("{rules}/0")).expect("it has rules").clone();
    change(json!({"op": "remove", "path": format!("{rules}/0")})).await;
    let message = condition(world, "AdmissionEnforced", "False").await;
    let lacks =
        "CustomResourceDefinition publishrequests.confman.io lacks a rule at v1alpha1: reviews cannot be removed";
    assert!(message.starts_with(lacks), "{message}");
    // Where it stands among the others is all the same.
    change(json!({"op": "add", "path": format!("{rules}/-"), "value": rule})).await;
    condition(world, "AdmissionEnforced", "True").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_people_write_waits_while_a_guard_is_missing_or_altered() {
    let (world, nodes) = (World::empty().await, Nodes::new(1));
    let _operator = world.operate(&nodes, false).await;
    world.create_cluster().await;
    let admin = kubernetes::client("admin").await;
    world.start_node(&nodes).await;

    // The tests of admission leave out some Kubernetes namespaces; whoever does that elsewhere has a reason.
    let message = condition(&world, "AdmissionEnforced", "False").await;
    let altered = "MutatingWebhookConfiguration confman-admission was altered at webhooks[0].namespaceSelector";
    assert!(message.starts_with(altered), "{message}");
    let webhooks = Api::<MutatingWebhookConfiguration>::all(admin.clone());
    let installed = webhooks.get("confman-admission").await.expect("it is installed");
    let everywhere: Vec<Value> = (0..installed.webhooks.unwrap_or_default().len())
        .map(|index| json!({"op": "remove", "path": format!("/webhooks/{index}/namespaceSelector")}))
        .collect();
    let everywhere = json_patch(json!(everywhere));
    let patched = webhooks
        .patch("confman-admission", &PatchParams::default(), &everywhere)
        .await;
    patched.expect("it can be repaired");
    let bindings = Api::<ValidatingAdmissionPolicyBinding>::all(admin.clone());
    let everywhere = json_patch(json!([{"op": "remove", "path": "/spec/matchResources"}]));
    for binding in bindings
        .list(&ListParams::default())
        .await
        .expect("bindings can be read")
    {
        let patched = bindings
            .patch(&binding.name_any(), &PatchParams::default(), &everywhere)
            .await;
        patched.expect("it can be repaired");
    }
    condition(&world, "AdmissionEnforced", "True").await;
    condition(&world, "Ready", "True").await;

    world.create_payments().await;
    let namespaces = world.api::<ConfigNamespace>("admin").await;
    eventually("the namespace is declared", async || {
        let found = namespaces.must_get("payments").await.status.unwrap_or_default();
        found.revision.ok_or(found.conditions)
    })
    .await;

    expect_a_missing_rule_to_be_noticed(&world, &admin).await;
    let policies = Api::<ValidatingAdmissionPolicy>::all(admin);
    let mut policy = policies.get("confman-review").await.expect("it is installed");
    policies.must_delete("confman-review").await;
    let message = condition(&world, "AdmissionEnforced", "False").await;
    assert!(
        message.starts_with("ValidatingAdmissionPolicy confman-review is missing"),
        "{message}"
    );
    world.ask("ada", "held").await;
    let waits = |request: &PublishRequest| {
        conditions(request)
            .iter()
            .any(|found| found.reason == "AdmissionNotEnforced")
    };
    let held = wait_request(&world, "held", waits).await;
    assert_eq!(
        held.status.and_then(|status| status.digest),
        None,
        "the cluster has not seen it"
    );

    policy.metadata = kube::api::ObjectMeta {
        name: policy.metadata.name,
        ..kube::api::ObjectMeta::default()
    };
    policies
        .create(&PostParams::default(), &policy)
        .await
        .expect("it can be put back");
    condition(&world, "AdmissionEnforced", "True").await;
    let asked = wait_request(&world, "held", is_state("PendingReview")).await;
    let digest = asked.status.and_then(|status| status.digest);
    let reviewed = world.review("bob", "held", json!({"reviewedDigest": digest})).await;
    reviewed.expect("bob may approve");
    wait_request(&world, "held", is_state("Published")).await;
}
