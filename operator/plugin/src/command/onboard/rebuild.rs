//! What a new Kubernetes cluster needs besides the manifests. It describes the finished onboarding, so it does not shrink
//! as the live cluster catches up.

use std::collections::BTreeSet;

use confman_api::setting_name::to_shown;
use confman_crds::{ADOPT_ANNOTATION, CANARY_LABEL, ConfigSet};
use confman_translate::projection::is_deployed;
use kube::ResourceExt as _;
use serde::Serialize;
use serde_json::{Value, json};

use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::write::manifest;
use super::{config_set, workload_patch};
use crate::failure::Failure;
use crate::objects::delegation::{delegated_paths, is_within};
use crate::text::comma_separated;

#[derive(Serialize)]
pub(super) struct Rebuild {
    pub(super) namespace: Value,
    /// Entries for the lists of the `ConfmanCluster`. Other teams share those, and a merge patch would replace them.
    pub(super) cluster: Option<Value>,
    /// Strategic merge patches of the team's own objects, and of the manifests that are not final yet.
    pub(super) patches: Vec<Value>,
}

impl Rebuild {
    pub(super) fn new(input: &Input, state: &State, plan: &Plan) -> Self {
        let mut patches = workload_patch::for_team(input, state, plan);
        patches.extend(consents(input, state, plan));
        patches.extend_from_slice(&plan.deferred);
        Self {
            namespace: namespace(input, state, plan),
            cluster: cluster_entries(input, state),
            patches,
        }
    }
}

/// The annotations keep a deployer from deleting the Namespace, and all that is in it, when the manifest leaves Git.
fn namespace(input: &Input, state: &State, plan: &Plan) -> Value {
    let mut metadata = json!({"name": input.namespace, "annotations": {
        "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
        "helm.sh/resource-policy": "keep",
        "kustomize.toolkit.fluxcd.io/prune": "disabled",
    }});
    let moves_config_maps = plan.workload.is_some() && !input.args.reader;
    if moves_config_maps || !state.projections().is_empty() {
        metadata["labels"] = json!({CANARY_LABEL: "true"});
    }
    json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})
}

fn cluster_entries(input: &Input, state: &State) -> Option<Value> {
    let mut spec = Value::Null;
    if input.namespace != input.cluster_namespace {
        let delegated = state.cluster.iter().flat_map(delegated_paths);
        let own = delegated.filter(|(to, _)| *to == input.namespace);
        let mut paths: Vec<_> = own.map(|(_, path)| path).collect();
        if !paths.iter().any(|root| is_within(&input.args.path, root)) {
            paths.push(input.args.path.clone());
        }
        spec["delegations"] = json!([{"kubernetesNamespace": input.namespace, "paths": paths}]);
    }
    // Declaring a path takes an admin of its nearest ancestor, which in a new cluster is `/`.
    if let Some(account) = &input.args.gitops {
        spec["rootAdmins"] = json!([account.principal().to_string()]);
    }
    spec.is_object().then(|| json!({"spec": spec}))
}

/// These matter only while the `ConfigMap`s are still in Git.
fn consents(input: &Input, state: &State, plan: &Plan) -> Vec<Value> {
    let earlier = state.projections().iter().filter(|it| it.folder.is_some());
    let names: BTreeSet<_> = earlier.chain(&plan.adoptions).map(|it| &it.config_map_name).collect();
    let consent = |name: &String| {
        json!({"apiVersion": "v1", "kind": "ConfigMap",
            "metadata": {"name": name, "annotations": {ADOPT_ANNOTATION: input.name}}})
    };
    names.into_iter().map(consent).collect()
}

/// Adds the team's other `ConfigSet`s among `stored` to the manifests, and notes the permanent values that all of them
/// lack. A rebuild would publish a temporary set again, so those are left out.
pub(super) fn add_config_sets(input: &Input, stored: &[ConfigSet], plan: &mut Plan) -> Result<(), Failure> {
    let mut missing: BTreeSet<_> = input.permanent_keys.iter().collect();
    let mut drifted = Vec::new();
    for set in stored.iter().filter(|set| set.spec.namespace_ref.name == input.name) {
        let is_standby = set.spec.standby.is_some();
        if (set.spec.expires_after.is_some() && !is_standby) || plan.retired_sets.contains(&set.name_any()) {
            continue;
        }
        let name = set.name_any();
        let is_same = |it: &Value| it["kind"] == "ConfigSet" && it["metadata"]["name"] == name;
        if !plan.manifests.iter().any(is_same) {
            plan.manifests.push(manifest(set));
        }
        if is_standby {
            continue;
        }
        let listed = config_set::listed_values(&set.spec)?;
        missing.retain(|key| !listed.contains_key(*key));
        drifted.extend(set.status.iter().flat_map(|status| &status.drifted_keys));
    }
    missing.extend(drifted);
    missing.retain(|key| !is_deployed(&plan.adoptions, key));
    if !plan.deployed_maps().is_empty() {
        plan.notes.push(
            "a rebuild gives ConfigMaps that accept deploys their content in Git, so commit any hotfix".to_owned(),
        );
    }
    if !missing.is_empty() {
        plan.notes.push(format!(
            "a rebuild from Git gets only the values of ConfigSets, and none has the live value of: {}",
            comma_separated(missing.into_iter().map(|key| to_shown(key)))
        ));
    }
    Ok(())
}
