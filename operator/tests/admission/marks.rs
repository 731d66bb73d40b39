//! A deployer cannot lose the marks of onboarding by accident, nor apply the rest of a release that was refused.

use confman_api::digest::Digest;
use confman_crds::{
    CANARY_LABEL, ConfigNamespace, RELOAD_ANNOTATION, ROLLOUT_OPT_IN_ANNOTATION, ROLLOUT_RESTART_ANNOTATION,
};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::{World, assert_denied};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::{Deployment, ReplicaSet};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Service};
use kube::api::{ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

fn manifest(port: u16) -> Deployment {
    let labels = json!({"app": "web"});
    let container = json!({"name": "a", "image": "a", "ports": [{"containerPort": port}],
        "envFrom": [{"configMapRef": {"name": "web"}}]});
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    let spec = json!({"replicas": 0, "selector": {"matchLabels": labels}, "template": template});
    serde_json::from_value(json!({"metadata": {"name": "web"}, "spec": spec})).expect("a Deployment")
}

fn marks() -> Value {
    json!({ROLLOUT_OPT_IN_ANNOTATION: "payments", RELOAD_ANNOTATION: "true"})
}

/// Whether it has the opt-in, the reload mark and the restart annotation.
fn marks_of(workload: &Deployment) -> [bool; 3] {
    [
        workload.annotations().contains_key(ROLLOUT_OPT_IN_ANNOTATION),
        workload.annotations().contains_key(RELOAD_ANNOTATION),
        json!(workload.spec)["template"]["metadata"]["annotations"][ROLLOUT_RESTART_ANNOTATION].is_string(),
    ]
}

async fn list_in_stage(world: &World, name: &str) {
    let stage = json!({"name": "all", "restart": true, "workloads": [{"kind": "Deployment", "name": name}]});
    let namespaces = world.api::<ConfigNamespace>("platform").await;
    let patch = json!({"spec": {"rollout": {"stages": [stage]}}});
    namespaces.merge("payments", &patch).await.expect("platform governs");
}

async fn installed() -> (World, Api<Deployment>) {
    let world = World::new().await;
    list_in_stage(&world, "web").await;
    for (role, account) in [
        ("confman-rollout", "confman-operator"),
        ("confman-deploys", "confman-admission"),
    ] {
        let user = format!("system:serviceaccount:confman-system:{account}");
        world.bind_role(role, &[user.as_str()]).await;
    }
    let config = confman_operator_testing::service::service_account_config("confman-admission").await;
    let as_admission = Api::<Deployment>::namespaced(Client::try_from(config).expect("a client"), &world.namespace);
    eventually("the roles are in effect", async || {
        ensure(as_admission.list(&ListParams::default()).await.is_ok(), "forbidden")
    })
    .await;
    let workloads = world.api::<Deployment>("admin").await;
    workloads.must_create(manifest(80)).await;
    (world, workloads)
}

async fn mark(workloads: &Api<Deployment>, manager: &str) {
    let template = json!({"metadata": {"annotations": {ROLLOUT_RESTART_ANNOTATION: "7"}}});
    let patch = Patch::Merge(json!({"metadata": {"annotations": marks()}, "spec": {"template": template}}));
    let marked = workloads.patch("web", &PatchParams::apply(manager), &patch).await;
    marked.expect("it can be marked");
}

async fn replace(workloads: &Api<Deployment>, manager: Option<&str>, port: u16) -> kube::Result<Deployment> {
    let params = PostParams {
        field_manager: manager.map(str::to_owned),
        dry_run: false,
    };
    workloads.replace("web", &params, &manifest(port)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn workload_loses_its_marks_only_on_purpose() {
    let (world, workloads) = installed().await;
    for (marked_by, replaced_by, expected) in [
        ("helm", Some("helm"), [false, false, true]),
        ("kustomize-controller", Some("kustomize-controller"), [true; 3]),
        ("confman", Some("kubectl-edit"), [false; 3]),
        ("confman", Some("helm"), [true; 3]),
        ("confman", Some("kubectl-replace"), [true; 3]),
        // As `kubectl rollout undo`.
        ("confman", None, [true, true, false]),
        ("confman", Some("confman"), [false; 3]),
    ] {
        mark(&workloads, marked_by).await;
        let replaced = replace(&workloads, replaced_by, 80).await.expect("it is allowed");
        assert_eq!(marks_of(&replaced), expected, "{marked_by}, then {replaced_by:?}");
    }
    mark(&workloads, "confman").await;
    list_in_stage(&world, "other").await;
    let replaced = replace(&workloads, Some("helm"), 80).await.expect("it is allowed");
    assert_eq!(marks_of(&replaced), [false; 3]);
}

/// Restarts the workload as the operator would, replaces it, and returns the warnings of the API server.
async fn warnings_of_undo(world: &World, workloads: &Api<Deployment>, query: &str, port: u16) -> String {
    mark(workloads, "confman").await;
    let mut workload = workloads.must_get("web").await;
    workload.metadata.resource_version = None;
    workload.spec = manifest(port).spec;
    let path = format!("/apis/apps/v1/namespaces/{}/deployments/web{query}", world.namespace);
    let request = http::Request::put(path).header("content-type", "application/json");
    let body = json!(workload).to_string().into_bytes();
    let request = request.body(body.into()).expect("a request");
    let response = kubernetes::client("admin").await.send(request).await;
    let response = response.expect("an answer");
    assert_eq!(response.status(), 200);
    let warnings = response.headers().get_all("warning").iter();
    warnings.map(|text| text.to_str().expect("text")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_of_only_a_restart_names_the_revision_with_the_previous_template() {
    let (world, workloads) = installed().await;
    let replica_sets = world.api::<ReplicaSet>("admin").await;
    let first = eventually("the first revision exists", async || {
        let listed = replica_sets.list(&ListParams::default()).await.expect("a list");
        listed.items.first().map(ReplicaSet::name_any).ok_or("there is none")
    })
    .await;
    replace(&workloads, Some("helm"), 81).await.expect("it is allowed");
    let expect_advice = async |advice: &str| {
        let command = format!("kubectl -n {} rollout {advice}", world.namespace);
        // On a busy machine, the list can come too late.
        eventually("the warning has the command", async || {
            let warning = warnings_of_undo(&world, &workloads, "", 81).await;
            ensure(warning.contains(&command), warning)
        })
        .await;
    };
    expect_advice("undo deployment/web --to-revision=1").await;
    replica_sets.must_delete(&first).await;
    expect_advice("history deployment/web").await;
    for (query, port) in [("?fieldManager=kubectl-edit", 81), ("", 80)] {
        assert_eq!(warnings_of_undo(&world, &workloads, query, port).await, "", "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reinstalled_workload_is_opted_in_only_if_it_was_and_is_still_listed() {
    let (world, workloads) = installed().await;
    let namespaces = world.operator_api::<ConfigNamespace>().await;
    for (remembered, listed, is_restored) in [
        (json!({}), "web", false),
        (json!({ROLLOUT_OPT_IN_ANNOTATION: "bank"}), "web", false),
        (marks(), "web", true),
        (marks(), "other", false),
    ] {
        let workload = json!({"kind": "Deployment", "name": "web", "state": "Waiting", "updated": 0, "desired": 0, "marks": remembered});
        let progress = json!({"clusterId": "c", "firstRevision": 1, "revision": 1, "deliveredRevision": 1, "suspectsAfter": 0, "workloads": [workload]});
        let status = json!({"status": {"watchProgress": progress}});
        let stored = namespaces.merge_status("payments", &status).await;
        stored.expect("the operator writes the status");
        list_in_stage(&world, listed).await;
        workloads.must_delete("web").await;
        let created = workloads.must_create(manifest(80)).await;
        assert_eq!(marks_of(&created), [is_restored, is_restored, false], "{remembered}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_keeps_its_label_while_a_stage_restarts_pods() {
    let world = World::new().await;
    let namespaces = Api::<Namespace>::all(kubernetes::client("admin").await);
    let relabel = async |manager: &str, value: Option<&str>| {
        world.label(CANARY_LABEL, json!("true")).await;
        let patch = Patch::Merge(json!({"metadata": {"labels": {CANARY_LABEL: value}}}));
        let patched = namespaces
            .patch(&world.namespace, &PatchParams::apply(manager), &patch)
            .await;
        patched.expect("it is allowed").labels().get(CANARY_LABEL).cloned()
    };
    assert_eq!(relabel("Terraform", None).await, None);
    list_in_stage(&world, "web").await;
    assert_eq!(relabel("Terraform", None).await.as_deref(), Some("true"));
    assert_eq!(relabel("Terraform", Some("false")).await.as_deref(), Some("false"));
    assert_eq!(relabel("kubectl-label", None).await, None);
}

/// Stores a refusal of platform's Helm, as another replica would have.
async fn refuse(world: &World, seconds_ago: i64) {
    let deployer = Digest::of_canonical(&(&world.namespace, "platform", "helm"));
    let refusal = json!({"deployer": deployer, "configMap": "web", "cause": "it is frozen"});
    let key = format!("{}.test", Timestamp::now().as_second() - seconds_ago);
    let metadata = json!({"name": "confman-refused-deploys"});
    let map = Patch::Apply(
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {key: refusal.to_string()}}),
    );
    let maps = Api::<ConfigMap>::namespaced(kubernetes::client("admin").await, "confman-system");
    let stored = maps
        .patch("confman-refused-deploys", &PatchParams::apply("test"), &map)
        .await;
    stored.expect("it is stored");
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_of_a_refused_release_is_denied_for_a_minute() {
    let (world, _) = installed().await;
    let workloads = world.api::<Deployment>("platform").await;
    let services = world.api::<Service>("platform").await;
    let service = |port: u16| {
        let spec = json!({"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": port}]});
        json!({"metadata": {"name": "web"}, "spec": spec})
    };
    let retarget = async |manager: &str, port: u16| {
        let patch = Patch::Merge(service(port));
        services.patch("web", &PatchParams::apply(manager), &patch).await
    };
    services.must_create(service(80)).await;
    refuse(&world, 0).await;
    assert_denied(replace(&workloads, Some("helm"), 81).await, "it is frozen");
    assert_denied(retarget("helm", 81).await, "it is frozen");
    replace(&workloads, Some("helm"), 80).await.expect("a rollback passes");
    retarget("kubectl-edit", 81).await.expect("another tool passes");
    retarget("helm", 80).await.expect("a rollback passes");
    refuse(&world, 61).await;
    retarget("helm", 81).await.expect("the refusal has expired");
}
