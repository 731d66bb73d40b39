//! The operator works with the rights that `manifests/install.yaml` gives it and no others, in a test's own Kubernetes namespace.

use std::path::Path;

use confman_operator_testing::api::ApiExt as _;
use k8s_openapi::api::rbac::v1::{ClusterRole, Role, RoleBinding};
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::core::{ApiResource, GroupVersionKind, TypeMeta};
use kube::{Api, Client, Config, ResourceExt as _};
use serde::Deserialize as _;
use serde_json::json;

const OPERATOR: &str = "confman-operator";
/// What the operator needs where a cluster lives.
const HOST_ROLE: &str = "confman-cluster-host";
/// What teams let it do where the Secrets of their webhooks are.
pub(crate) const SECRET_READER_ROLE: &str = "confman-secret-reader";
/// What they let it do where it restarts their workloads, and the policy that limits it.
pub(crate) const ROLLOUT_ROLE: &str = "confman-rollout";
/// Where the manifest puts the operator.
const INSTALL_NAMESPACE: &str = "confman-system";

/// Applies the operator's account and roles for `namespace` in the place of `confman-system`.
pub(crate) async fn install(client: &Client, namespace: &str) {
    apply(client, namespace, |object, types| {
        let is_rbac = types.api_version.starts_with("rbac.") || types.kind == "ServiceAccount";
        is_rbac && [OPERATOR, HOST_ROLE, SECRET_READER_ROLE, ROLLOUT_ROLE].contains(&object.name_any().as_str())
    })
    .await;
}

/// Applies the policy for rollouts to the operator of `namespace`. There is one such policy, so only one test may.
pub(crate) async fn limit_rollouts(client: &Client, namespace: &str) {
    apply(client, namespace, |object, _| object.name_any() == ROLLOUT_ROLE).await;
}

async fn apply(client: &Client, namespace: &str, is_wanted: impl Fn(&DynamicObject, &TypeMeta) -> bool) {
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../manifests/install.yaml");
    let text = std::fs::read_to_string(manifest).expect("the manifest can be read");
    for document in serde_yaml::Deserializer::from_str(&text.replace(INSTALL_NAMESPACE, namespace)) {
        let mut object = DynamicObject::deserialize(document).expect("an object");
        let types = object.types.clone().expect("it has a kind");
        if !is_wanted(&object, &types) {
            continue;
        }
        let kind = GroupVersionKind::try_from(&types).expect("it has a group and a version");
        if kind.kind == "ClusterRoleBinding" {
            // One for each test.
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

/// Lets the operator of `namespace` keep clusters there.
pub(crate) async fn grant_host_role(client: &Client, namespace: &str) {
    grant_host_role_from(client, namespace, namespace).await;
}

/// Lets the operator of `from` keep clusters in `namespace`.
pub(crate) async fn grant_host_role_from(client: &Client, namespace: &str, from: &str) {
    bind(client, namespace, from, "ClusterRole", HOST_ROLE).await;
}

/// Leaves the operator of `namespace` no other Secrets there than `secrets`.
pub(crate) async fn restrict_secrets(client: &Client, namespace: &str, secrets: &[&str]) {
    let host = Api::<ClusterRole>::all(client.clone())
        .get(HOST_ROLE)
        .await
        .expect("it is installed");
    let mut rules = host.rules.expect("it has rules");
    rules.retain(|rule| rule.resources.as_deref() != Some(&["secrets".to_owned()]));
    let mut rules = json!(rules);
    let of_secrets = [
        json!({"apiGroups": [""], "resources": ["secrets"], "verbs": ["create"]}),
        json!({"apiGroups": [""], "resources": ["secrets"], "verbs": ["get", "patch", "delete"], "resourceNames": secrets}),
    ];
    rules.as_array_mut().expect("a list").extend(of_secrets);
    let role = json!({"metadata": {"name": "narrow"}, "rules": rules});
    Api::<Role>::namespaced(client.clone(), namespace)
        .must_create(role)
        .await;
    bind(client, namespace, namespace, "Role", "narrow").await;
    let bindings = Api::<RoleBinding>::namespaced(client.clone(), namespace);
    bindings.must_delete(&format!("{HOST_ROLE}-{namespace}")).await;
}

/// Gives the operator of `from` a role in `namespace`.
pub(crate) async fn bind(client: &Client, namespace: &str, from: &str, kind: &str, role: &str) {
    let binding = json!({"metadata": {"name": format!("{role}-{from}")},
        "subjects": [{"kind": "ServiceAccount", "name": OPERATOR, "namespace": from}],
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": role}});
    let api = Api::<RoleBinding>::namespaced(client.clone(), namespace);
    api.must_create(binding).await;
}

/// How the operator of `namespace` reaches the API server.
pub(crate) async fn config(namespace: &str) -> Config {
    let mut config = confman_operator_testing::kubernetes::config("admin").await;
    config.auth_info.impersonate = Some(format!("system:serviceaccount:{namespace}:{OPERATOR}"));
    config.auth_info.impersonate_groups = Some(vec![
        "system:serviceaccounts".to_owned(),
        "system:authenticated".to_owned(),
    ]);
    config
}

/// Whoever gives them another right finds it here.
#[test]
fn rbac_rules_match_snapshot() {
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../manifests/install.yaml");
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
            "confman-projector",
            "confman-admission",
        ]
        .contains(&&*name);
        let rules = object.data["rules"].as_array().filter(|_| is_service_role);
        for rule in rules.into_iter().flatten() {
            let words = |field: &str| {
                let words = rule[field].as_array().into_iter().flatten();
                words
                    .filter_map(serde_json::Value::as_str)
                    .collect::<Vec<_>>()
                    .join(" ")
            };
            let fields = ["verbs", "apiGroups", "resources", "nonResourceURLs", "resourceNames"].map(words);
            lines.push(format!("{name}: {}", fields.join(" | ")));
        }
    }
    insta::assert_snapshot!(lines.join("\n"));
}
