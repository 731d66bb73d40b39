//! Copies of a `ConfigMap` under an admission policy that demands labels.

use confman_api::internal::Decision;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use confman_translate::adoption::backup_name;
use k8s_openapi::api::admissionregistration::v1::{ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PostParams;
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::governance::set_governance_reviews;
use crate::projections::wait_data;
use crate::world::World;

const INSTANCE: &str = "app.kubernetes.io/instance";
const MANAGED_BY: &str = "app.kubernetes.io/managed-by";

/// Demands one of `labels` on `web` and its copies, and waits until a `ConfigMap` with the labels `denied` is denied.
async fn demand_one_of(world: &World, id: &str, labels: &[&str], denied: Value) {
    let name = format!("{}-{id}", world.namespace);
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": ["configmaps"]});
    let selector = json!({"matchLabels": {"kubernetes.io/metadata.name": world.namespace}});
    let expression = format!("has(object.metadata.labels) && {labels:?}.exists(name, name in object.metadata.labels)");
    let policy = json!({"metadata": {"name": name}, "spec": {
        "matchConstraints": {"resourceRules": [rule], "namespaceSelector": selector},
        "matchConditions": [{"name": "web", "expression": "object.metadata.name.startsWith('web')"}],
        "validations": [{"expression": expression}]}});
    let binding = json!({"metadata": {"name": name}, "spec": {"policyName": name, "validationActions": ["Deny"]}});
    let policies = Api::<ValidatingAdmissionPolicy>::all(world.client.clone());
    policies.must_create(policy).await;
    let bindings = Api::<ValidatingAdmissionPolicyBinding>::all(world.client.clone());
    bindings.must_create(binding).await;

    let probe = json!({"metadata": {"name": "web-probe", "labels": denied}});
    let probe: ConfigMap = serde_json::from_value(probe).expect("a ConfigMap");
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    eventually("the policy is in force", async || {
        let answer = format!("{:?}", world.api::<ConfigMap>().create(&dry_run, &probe).await);
        ensure(answer.contains(&name), answer)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_has_only_the_labels_that_policies_demand() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    Box::pin(demand_one_of(&world, "owner", &[INSTANCE, "team"], json!({}))).await;
    let labels = json!({"team": "shop", "grafana_dashboard": "1", INSTANCE: "web", MANAGED_BY: "Helm"});
    let metadata = json!({"name": "web", "labels": labels, "annotations": {"confman.io/adopt": "payments"}});
    let original = json!({"metadata": metadata, "data": {"api-version": "v1"}});
    world.api::<ConfigMap>().must_create(original).await;
    let projections =
        json!([{"configMapName": "web", "format": "keys", "files": ["api-version"], "acceptDeploys": true}]);
    world.create_payments(json!({"projections": projections})).await;
    set_governance_reviews(&world, "payments", &[("deputy", Decision::Approve)]).await;
    let backup = wait_data(&world, &backup_name("web"), "api-version", "v1").await;
    assert_eq!(json!(backup.labels()), json!({"team": "shop"}));

    // This policy is newer than the backup, and nothing but a tracking label satisfies it.
    Box::pin(demand_one_of(&world, "tool", &[MANAGED_BY], json!({"team": "shop"}))).await;
    world.publish("second", "v2").await;
    let backup = wait_data(&world, &backup_name("web"), "api-version", "v2").await;
    assert_eq!(json!(backup.labels()), json!({"team": "shop", MANAGED_BY: "Helm"}));
}
