//! Gives the operator exactly the RBAC permissions of `manifests/install.yaml`, in a test's own Kubernetes namespace.

use std::path::Path;
use std::sync::LazyLock;

use confman_operator_testing::api::ApiExt as _;
use k8s_openapi::api::rbac::v1::{ClusterRole, Role, RoleBinding};
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::core::{ApiResource, GroupVersionKind, TypeMeta};
use kube::{Api, Client, Config, ResourceExt as _};
use serde::Deserialize as _;
use serde_json::{Value, json};

const OPERATOR: &str = "confman-operator";
const HOST_ROLE: &str = "confman-cluster-host";
/// The role that lets the operator read a team's webhook Secrets.
pub(crate) const SECRET_READER_ROLE: &str = "confman-secret-reader";
/// The role that lets the operator restart a team's workloads. The policy that limits it has the same name.
pub(crate) const ROLLOUT_ROLE: &str = "confman-rollout";
/// The role that lets the operator evict a team's pods.
pub(crate) const EVICT_ROLE: &str = "confman-evict";
const INSTALL_NAMESPACE: &str = "confman-system";

/// The JSON of each object in the manifest, except for the CRDs, which are large and not needed here.
static INSTALLED_OBJECTS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let manifest = Path::new("../manifests/install.yaml");
    let text = std::fs::read_to_string(manifest).expect("the manifest can be read");
    serde_yaml::Deserializer::from_str(&text)
        .map(|document| Value::deserialize(document).expect("an object"))
        .filter(|object| object["kind"] != "CustomResourceDefinition")
        .map(|object| object.to_string())
        .collect()
});

/// Applies the operator's ServiceAccount and roles, with `namespace` substituted for `confman-system`.
pub(crate) async fn install(client: &Client, namespace: &str) {
    apply(client, namespace, |object, types| {
        let is_rbac = types.api_version.starts_with("rbac.") || types.kind == "ServiceAccount";
        is_rbac
            && [OPERATOR, HOST_ROLE, SECRET_READER_ROLE, ROLLOUT_ROLE, EVICT_ROLE].contains(&object.name_any().as_str())
    })
    .await;
}

/// Applies the rollout policy to the operator of `namespace`. The policy is a singleton, so only one test may call
/// this.
pub(crate) async fn limit_rollouts(client: &Client, namespace: &str) {
    apply(client, namespace, |object, _| object.name_any() == ROLLOUT_ROLE).await;
}

async fn apply(client: &Client, namespace: &str, is_wanted: impl Fn(&DynamicObject, &TypeMeta) -> bool) {
    for json in INSTALLED_OBJECTS.iter() {
        let json = json.replace(INSTALL_NAMESPACE, namespace);
        let mut object: DynamicObject = serde_json::from_str(&json).expect("an object");
        let types = object.types.clone().expect("it has a kind");
        if !is_wanted(&object, &types) {
            continue;
        }
        let kind = GroupVersionKind::try_from(&types).expect("it has a group and a version");
        if kind.kind == "ClusterRoleBinding" {
            // Cluster-scoped, so each test needs its own name.
            object.metadata.name = Some(format!("{OPERATOR}-{namespace}"));
        }
        let resource = ApiResource::from_gvk(&kind);
        let api = match object.namespace() {
            Some(namespace) => Api::<DynamicObject>::namespaced_with(client.clone(), &namespace, &resource),
            None => Api::all_with(client.clone(), &resource),
        };
        let params = PatchParams::apply("controllers-test").force();
        let applied = api.patch(&object.name_any(), &params, &Patch::Apply(&object)).await;
        applied.expect("it is applied");
    }
}

pub(crate) async fn grant_host_role(client: &Client, namespace: &str) {
    grant_host_role_from(client, namespace, namespace).await;
}

/// Allows the operator of namespace `from` to run clusters in `namespace`.
pub(crate) async fn grant_host_role_from(client: &Client, namespace: &str, from: &str) {
    bind(client, namespace, from, "ClusterRole", HOST_ROLE).await;
}

/// Restricts the operator of `namespace` to the named `secrets` there.
pub(crate) async fn restrict_secrets(client: &Client, namespace: &str, secrets: &[&str]) {
    let host = Api::<ClusterRole>::all(client.clone()).must_get(HOST_ROLE).await;
    let mut rules = host.rules.expect("it has rules");
    rules.retain(|rule| rule.resources.as_deref() != Some(&["secrets".to_owned()]));
    let mut rules = json!(rules);
    let secret_rules = [
        json!({"apiGroups": [""], "resources": ["secrets"], "verbs": ["create"]}),
        json!({"apiGroups": [""], "resources": ["secrets"], "verbs": ["get", "patch", "delete"], "resourceNames": secrets}),
    ];
    rules.as_array_mut().expect("a list").extend(secret_rules);
    let role = json!({"metadata": {"name": "narrow"}, "rules": rules});
    Api::<Role>::namespaced(client.clone(), namespace)
        .must_create(role)
        .await;
    bind(client, namespace, namespace, "Role", "narrow").await;
    let bindings = Api::<RoleBinding>::namespaced(client.clone(), namespace);
    bindings.must_delete(&format!("{HOST_ROLE}-{namespace}")).await;
}

/// Binds a role in `namespace` to the operator of namespace `from`.
pub(crate) async fn bind(client: &Client, namespace: &str, from: &str, kind: &str, role: &str) {
    let binding = json!({"metadata": {"name": format!("{role}-{from}")},
        "subjects": [{"kind": "ServiceAccount", "name": OPERATOR, "namespace": from}],
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": role}});
    let api = Api::<RoleBinding>::namespaced(client.clone(), namespace);
    api.must_create(binding).await;
}

/// Returns a client configuration that impersonates the operator of `namespace`.
pub(crate) async fn config(namespace: &str) -> Config {
    let mut config = confman_operator_testing::kubernetes::config("admin").await;
    config.auth_info.impersonate = Some(format!("system:serviceaccount:{namespace}:{OPERATOR}"));
    config.auth_info.impersonate_groups = Some(vec![
        "system:serviceaccounts".to_owned(),
        "system:authenticated".to_owned(),
    ]);
    config
}

#[test]
fn rbac_rules_match_snapshot() {
    let manifest = Path::new("../manifests/install.yaml");
    let text = std::fs::read_to_string(manifest).expect("the manifest can be read");
    let mut lines = Vec::new();
    for document in serde_yaml::Deserializer::from_str(&text) {
        let object = DynamicObject::deserialize(document).expect("an object");
        let name = object.name_any();
        let is_service_role = [
            OPERATOR,
            HOST_ROLE,
            SECRET_READER_ROLE,
            ROLLOUT_ROLE,
            EVICT_ROLE,
            "confman-projector",
            "confman-admission",
            "confman-deploys",
        ]
        .contains(&&*name);
        let rules = object.data["rules"].as_array().filter(|_| is_service_role);
        for rule in rules.into_iter().flatten() {
            let words = |field: &str| {
                let words = rule[field].as_array().into_iter().flatten();
                words.filter_map(Value::as_str).collect::<Vec<_>>().join(" ")
            };
            let fields = ["verbs", "apiGroups", "resources", "nonResourceURLs", "resourceNames"].map(words);
            lines.push(format!("{name}: {}", fields.join(" | ")));
        }
    }
    insta::assert_snapshot!(lines.join("\n"));
}
