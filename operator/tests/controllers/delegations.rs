//! Cluster-wide governance set through the `ConfmanCluster` by its root admins: who those admins are, and which paths
//! are delegated to other Kubernetes namespaces.

use confman_api::internal::Decision;
use confman_crds::{ConfigNamespace, ConfmanCluster, GOVERNANCE_STAMP_ANNOTATION};
use confman_operator_testing::api::{ApiExt as _, assert_condition, has_condition};
use confman_operator_testing::wait::eventually;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::world::{CLUSTER, World};

/// Another Kubernetes namespace, whose objects refer to the cluster of `world`.
struct TenantNamespace<'a> {
    world: &'a World,
    namespace: String,
}

impl TenantNamespace<'_> {
    fn api(&self) -> Api<ConfigNamespace> {
        Api::namespaced(self.world.client.clone(), &self.namespace)
    }

    /// Applies the `ConfigNamespace` `name`, stamped as written by `author`.
    async fn declare(&self, name: &str, path: &str, author: &str, workflow: Value) {
        let present = self.api().find(name).await;
        let in_force = present.and_then(|present| present.status?.governance_stamp);
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": name},
            "spec": {"clusterRef": {"name": CLUSTER, "namespace": self.world.namespace}, "path": path, "workflow": workflow}});
        let mut object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
        let (id, stamper) = (self.world.cluster_id().await, &self.world.stamper);
        let stamp = stamper.governance(&id, &self.namespace, name, &object.spec, author, in_force);
        object
            .annotations_mut()
            .insert(GOVERNANCE_STAMP_ANNOTATION.to_owned(), stamp);
        let params = PatchParams::apply("delegations-test").force();
        let written = self.api().patch(name, &params, &Patch::Apply(&object)).await;
        written.expect("it can be written");
    }

    async fn wait_condition(&self, name: &str, type_: &str, reason: &str) -> String {
        let is_match = |found: &Condition| found.type_ == type_ && found.reason == reason;
        self.api().wait_message(name, reason, is_match).await
    }
}

pub(crate) async fn approve_pending(world: &World, reviewer: &str) {
    let waiting = world.wait_cluster("GovernancePending", "True").await;
    let pending = waiting.status.clone().unwrap_or_default().governance;
    let id = waiting.uid().expect("it is stored");
    let review = world
        .stamper
        .governance_review(&id, &id, &pending.expect("it is shown"), reviewer, Decision::Approve);
    let api = world.api::<ConfmanCluster>();
    let added = api.add_review(CLUSTER, review).await;
    added.expect("without admission it is stored");
}

/// Waits until no change is pending and a stamp other than `stamp_before` is applied.
async fn wait_governed(world: &World, stamp_before: Option<&str>) -> ConfmanCluster {
    eventually("the change is applied", async || {
        let object = world.cluster().await;
        let status = object.status.clone().unwrap_or_default();
        let is_new = status.governance_stamp.is_some() && status.governance_stamp.as_deref() != stamp_before;
        if is_new && status.governance.is_none() {
            Ok(object)
        } else {
            Err(status)
        }
    })
    .await
}

async fn wait_event(world: &World, note: &str) {
    eventually(&format!("an Event says: {note}"), async || {
        let events = world.events().await.into_iter();
        let notes: Vec<_> = events.filter_map(|event| event.note).collect();
        let is_found = notes.iter().any(|found| found == note);
        if is_found { Ok(()) } else { Err(notes) }
    })
    .await;
}

fn applied_stamp(cluster: &ConfmanCluster) -> Option<String> {
    cluster.status.as_ref()?.governance_stamp.clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn ca_reaches_tenant_namespace_without_a_role_binding() {
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let namespace = confman_operator_testing::kubernetes::create_namespace(&client).await;
    let delegation = json!({"kubernetesNamespace": namespace, "paths": ["/teams/payments"]});
    let world = World::bootstrapped(1, json!({"delegations": [delegation]})).await;
    world.wait_cluster("Ready", "True").await;
    let _operator = world.start_tenant_operator(&namespace).await;
    let maps = Api::<ConfigMap>::namespaced(client, &namespace);
    let tenant = TenantNamespace {
        world: &world,
        namespace,
    };
    tenant
        .declare("payments", "/teams/payments", "platform", Value::Null)
        .await;
    tenant.wait_condition("payments", "Ready", "Declared").await;
    let source = world.api::<ConfigMap>().must_get("demo-server-ca").await;
    assert_eq!(maps.must_get("confman.io-server-ca").await.data, source.data);
}

#[tokio::test(flavor = "multi_thread")]
async fn tenant_namespace_declares_only_delegated_paths() {
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let namespace = confman_operator_testing::kubernetes::create_namespace(&client).await;
    let delegated = |paths: Value| json!({"delegations": [{"kubernetesNamespace": namespace, "paths": paths}]});
    let mut spec = delegated(json!(["/teams/payments"]));
    spec["rootAdmins"] = json!(["user:platform", "user:deputy"]);
    let world = World::bootstrapped(1, spec).await;
    let operator = world.start_tenant_operator(&namespace).await;
    let tenant = TenantNamespace {
        world: &world,
        namespace: namespace.clone(),
    };
    let declare = async |name: &str, path: &str, min_approvers: i32| {
        let workflow = json!({"minApprovers": min_approvers});
        tenant.declare(name, path, "platform", workflow).await;
    };
    declare("payments", "/teams/payments", 1).await;
    tenant.wait_condition("payments", "Ready", "Declared").await;
    declare("orders", "/teams/orders", 1).await;
    let message = tenant.wait_condition("orders", "Stalled", "NotDelegated").await;
    let missing = format!("spec.delegations of the ConfmanCluster has no entry with kubernetesNamespace {namespace}");
    assert!(message.contains(&missing), "{message}");

    // One admin extends the delegation and another approves. The rejected namespace is then retried automatically.
    world
        .change_cluster("platform", delegated(json!(["/teams/payments", "/teams/orders"])))
        .await;
    approve_pending(&world, "deputy").await;
    let governed = wait_governed(&world, None).await;
    tenant.wait_condition("orders", "Ready", "Declared").await;

    // Narrowing a delegation applies at once. The declared namespace stays and reports it, but its next change is
    // rejected.
    world
        .change_cluster("deputy", delegated(json!(["/teams/orders"])))
        .await;
    wait_governed(&world, applied_stamp(&governed).as_deref()).await;
    tenant
        .wait_condition("payments", "Delegated", "DelegationRemoved")
        .await;
    tenant.wait_condition("payments", "Ready", "Declared").await;
    declare("payments", "/teams/payments", 2).await;
    tenant.wait_condition("payments", "Stalled", "NotDelegated").await;
    operator.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn adding_root_admin_requires_second_admin_approval() {
    let admins = |names: &[&str]| json!({"rootAdmins": names});
    let two = ["user:platform", "user:deputy"];
    let world = World::bootstrapped(1, admins(&two)).await;
    let three = ["user:platform", "user:deputy", "user:carol"];
    let requested = world.change_cluster("platform", admins(&three)).await;
    let waiting = world.wait_cluster("GovernancePending", "True").await;
    let status = waiting.status.unwrap_or_default();
    let pending = status.governance.expect("it is shown");
    assert_eq!(pending.loosens, "user:carol becomes admin of /");
    assert!(
        has_condition(&status.conditions, "Ready", "True"),
        "the cluster serves meanwhile"
    );
    world.create_namespace("early", "/early", "carol").await;
    world.wait_namespace("early", "Stalled").await;
    approve_pending(&world, "deputy").await;
    let added = wait_governed(&world, None).await;
    let note = "user:platform changed the cluster's governance; approved by user:deputy";
    wait_event(&world, note).await;
    world.create_namespace("carols", "/carols", "carol").await;
    world.wait_namespace("carols", "Ready").await;

    // Removing her applies at once, and replaying the stamp that added her does not bring her back.
    world.change_cluster("deputy", admins(&two)).await;
    wait_governed(&world, applied_stamp(&added).as_deref()).await;
    let api = world.api::<ConfmanCluster>();
    eventually("the write does not conflict", async || {
        let mut object = api.must_get(CLUSTER).await;
        object.spec.root_admins = three.map(str::to_owned).into();
        let old = requested.annotations()[GOVERNANCE_STAMP_ANNOTATION].clone();
        object
            .annotations_mut()
            .insert(GOVERNANCE_STAMP_ANNOTATION.to_owned(), old);
        api.replace(CLUSTER, &PostParams::default(), &object).await
    })
    .await;
    let stalled = world.wait_cluster("Stalled", "True").await;
    assert_condition(&stalled, "StaleGovernanceStamp", "annotate confmancluster demo");

    // A change by a user who is not a root admin is rejected.
    world.change_cluster("mallory", admins(&["user:mallory"])).await;
    let is_rejected = |found: &Condition| found.type_ == "Stalled" && found.reason == "Forbidden";
    api.wait_message(CLUSTER, "mallory is refused", is_rejected).await;
    world.change_cluster("platform", admins(&two)).await;
    world.wait_cluster("Ready", "True").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn thousand_kubernetes_namespaces_get_delegations() {
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let namespace = confman_operator_testing::kubernetes::create_namespace(&client).await;
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    let names = (1..1000)
        .map(|number| format!("team-{number}"))
        .chain([namespace.clone()]);
    let delegations = names.map(|name| json!({"kubernetesNamespace": name, "paths": [format!("/teams/{name}")]}));
    let spec = json!({"delegations": delegations.collect::<Vec<_>>()});
    world.change_cluster("platform", spec).await;
    approve_pending(&world, "deputy").await;
    wait_governed(&world, None).await;

    let _operator = world.start_tenant_operator(&namespace).await;
    let path = format!("/teams/{namespace}");
    let tenant = TenantNamespace {
        world: &world,
        namespace,
    };
    tenant.declare("own", &path, "platform", Value::Null).await;
    tenant.wait_condition("own", "Ready", "Declared").await;
}
