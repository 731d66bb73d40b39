//! Computes the changes that an offboarding still has to make. It does no I/O.
//!
//! The functions follow the steps in the header of `offboard.rs`: `remove_rollout_settings`, then `revoke_roles` and
//! `stop_deploys`, then `delete_objects`, and last `cleanup`. Each returns `None` or nothing once its step is done. A
//! *neighbour* is another `ConfigNamespace` in the same Kubernetes namespace, which still needs what the two share.

use confman_api::ids::NamespacePath;
use confman_api::principal::Principal;
use confman_crds::{
    ConfigNamespace, DeletionPolicy, Projection, RELOAD_ANNOTATION, ROLLOUT_OPT_IN_ANNOTATION, Workflow,
};
use confman_translate::adoption;
use confman_translate::cluster_roles::{DEPLOYS_ROLE, EDIT_ROLE, EVICT_ROLE, PROJECTOR_ROLE, ROLLOUT_ROLE};
use confman_translate::rollout::resolve_stages;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::{ApiResource, DeleteParams, Preconditions, PropagationPolicy};
use kube::{Resource, ResourceExt as _};
use serde_json::{Value, json};

use super::observe::{State, Team};
use crate::client::cluster::refers_to;
use crate::command::onboard::{Write, root_admin_binding_name};
use crate::governance::Governed as _;
use crate::objects::conditions::find_true;
use crate::objects::delegation;
use crate::objects::json_patch::{JsonPatch, add, remove_annotation, test};
use crate::rbac::TEAM_ROLES;

pub(super) struct Deletion {
    pub(super) resource: ApiResource,
    pub(super) name: String,
    pub(super) params: DeleteParams,
}

impl Deletion {
    fn of<K: Resource<DynamicType = ()>>(object: &K) -> Self {
        let preconditions = Preconditions {
            uid: object.uid(),
            resource_version: None,
        };
        Self {
            resource: ApiResource::erase::<K>(&()),
            name: object.name_any(),
            params: DeleteParams::default().preconditions(preconditions),
        }
    }

    pub(super) fn target(&self) -> String {
        format!("{}/{}", self.resource.kind.to_lowercase(), self.name)
    }
}

/// What is left once the `ConfigNamespace` is gone. The patches come last, since they remove the traces by which an
/// interrupted offboarding is recognised.
#[derive(Default)]
pub(super) struct Cleanup {
    pub(super) removes_canary_label: bool,
    pub(super) deletions: Vec<Deletion>,
    pub(super) patches: Vec<Write>,
}

impl Cleanup {
    pub(super) fn is_empty(&self) -> bool {
        !self.removes_canary_label && self.deletions.is_empty() && self.patches.is_empty()
    }
}

/// Whether anything ties the path to this Kubernetes namespace. `RoleBinding`s alone do not.
pub(super) fn has_traces(team: &Team, state: &State) -> bool {
    state.config_namespace.is_some()
        || !state.config_sets.is_empty()
        || !state.copies.is_empty()
        || !state.backups.is_empty()
        || !cleanup(team, state).patches.is_empty()
}

/// Returns the patch that removes rollouts, the watch and automatic undo, and keeps every `ConfigMap` projected.
pub(super) fn remove_rollout_settings(object: &ConfigNamespace) -> Option<JsonPatch> {
    let spec = &object.spec;
    let mut operations = Vec::new();
    for (path, is_set) in [
        ("/spec/rollout", spec.rollout.is_some()),
        ("/spec/watch", spec.watch.is_some()),
        (
            "/spec/deletionPolicy",
            // Otherwise deleting the `ConfigNamespace` would also delete its projected `ConfigMap`s.
            spec.deletion_policy == Some(DeletionPolicy::Delete),
        ),
    ] {
        if is_set {
            operations.push(remove(path));
        }
    }
    if spec.projections.iter().any(|projection| projection.rollout.is_some()) {
        // Each stage's `ConfigMap` becomes a new projection, which must keep its view.
        let mut projections = spec.projections.clone();
        for projection in projections.iter_mut().filter(|it| !object.is_effective(it)) {
            projection.effective = Some(false);
        }
        operations.push(add("/spec/projections", without_rollouts(&projections)));
    }
    operations.extend(spec.workflow.as_ref().and_then(remove_auto_undo));
    JsonPatch::new(object, operations)
}

/// The `ConfigMap` of each stage becomes a projection, so that the operator keeps it.
fn without_rollouts(projections: &[Projection]) -> Vec<Projection> {
    let mut plain = Vec::new();
    for (index, projection) in projections.iter().enumerate() {
        let mut names = vec![projection.config_map_name.clone()];
        for stage in resolve_stages(index, projection).unwrap_or_default() {
            if !names.contains(&stage.config_map) {
                names.push(stage.config_map);
            }
        }
        for config_map_name in names {
            plain.push(Projection {
                config_map_name,
                rollout: None,
                ..projection.clone()
            });
        }
    }
    plain
}

/// Returns the operation that turns automatic undo off. A workflow that has only what `onboard` sets is removed, apart
/// from `protectInherited: false`. Any other loses only `autoUndo`.
fn remove_auto_undo(workflow: &Workflow) -> Option<Value> {
    let mut only_undo = json!({"autoUndo": true, "defaultUndoWindow": workflow.default_undo_window});
    if json!(workflow) == only_undo {
        return Some(remove("/spec/workflow"));
    }
    // The namespace outlives its object, and would otherwise block the deploys to the path above.
    only_undo["protectInherited"] = json!(false);
    if json!(workflow) == only_undo {
        return Some(add("/spec/workflow", json!({"protectInherited": false})));
    }
    (workflow.auto_undo == Some(true)).then(|| remove("/spec/workflow/autoUndo"))
}

/// Returns why `revoke_roles` must leave the roles alone, if anything else depends on them.
pub(super) fn reason_to_keep_roles(state: &State) -> Option<&'static str> {
    let spec = &state.config_namespace.as_ref()?.spec;
    if state.stored.has_descendants {
        return Some("the namespaces below inherit them, as they inherited the rollout");
    }
    let has_rules = spec
        .workflow
        .as_ref()
        .is_some_and(|workflow| !workflow.approvers.is_empty());
    has_rules.then_some("workflow.approvers relies on them")
}

/// Returns the patch that revokes the roles of groups of people, and of the users that `onboard` has bound. Any other
/// subject may be an HTTP reader.
pub(super) fn revoke_roles(state: &State, object: &ConfigNamespace) -> Option<JsonPatch> {
    let granted = object.spec.roles.as_ref()?;
    let editing = state.bindings.iter().filter(|it| it.name_any() == EDIT_ROLE);
    let bound = editing
        .flat_map(|it| it.subjects.iter().flatten())
        .filter(|it| it.kind == "User");
    let users: Vec<_> = bound.map(|it| Principal::user(&it.name).to_string()).collect();
    let mut kept = granted.clone();
    for subjects in [
        &mut kept.secret_reader,
        &mut kept.editor,
        &mut kept.publisher,
        &mut kept.admin,
    ] {
        // Kubernetes' own groups, such as `system:serviceaccounts`, have machines among their members.
        subjects.retain(|subject| !subject.starts_with("group:") || subject.starts_with("group:system:"));
        subjects.retain(|subject| !users.contains(subject));
    }
    if kept == *granted || reason_to_keep_roles(state).is_some() {
        return None;
    }
    JsonPatch::new(object, vec![add("/spec/roles", kept)])
}

/// Returns the patch that ends `acceptDeploys`, which the nodes would otherwise keep. It needs no approval, so in the first
/// edit it would have deploys ignored while that waits.
pub(super) fn stop_deploys(object: &ConfigNamespace) -> Option<JsonPatch> {
    let projections = object.spec.projections.iter().enumerate();
    let accepting = projections.filter(|(_, it)| it.accept_deploys == Some(true));
    let operations = accepting.map(|(index, _)| remove(&format!("/spec/projections/{index}/acceptDeploys")));
    JsonPatch::new(object, operations.collect())
}

/// Returns the deletions of the `ConfigSet`s and the `ConfigNamespace`, apart from those under way.
pub(super) fn delete_objects(state: &State) -> Vec<Deletion> {
    let sets = state.config_sets.iter().filter(|set| is_live(*set));
    let mut deletions: Vec<_> = sets.map(Deletion::of).collect();
    if let Some(object) = state.config_namespace.as_ref().filter(|object| is_live(*object)) {
        let maps = state.config_maps.iter().chain(&state.copies);
        let mut owners = maps.flat_map(ConfigMap::owner_references);
        let mut deletion = Deletion::of(object);
        // The operator would put back an owner reference that was removed beforehand.
        // Orphaning keeps the garbage collector from deleting the `ConfigMap`s that the object owns.
        if state.used_ca().is_some() || owners.any(|owner| owner.kind == "ConfigNamespace") {
            deletion.params.propagation_policy = Some(PropagationPolicy::Orphan);
        }
        deletions.push(deletion);
    }
    deletions
}

fn is_live(object: &impl Resource) -> bool {
    object.meta().deletion_timestamp.is_none()
}

/// Plans the removal of what onboarding added. A copy that a pod or workload still refers to stays. So do the CA, the
/// namespace label and the shared `RoleBinding`s while there is a neighbour.
pub(super) fn cleanup(team: &Team, state: &State) -> Cleanup {
    let mut cleanup = Cleanup::default();
    let ca_copies = state.ca_copies.iter().filter(|_| state.neighbours.is_empty());
    for copy in state.copies.iter().chain(&state.backups).chain(ca_copies) {
        if is_live(copy) && !state.used_config_maps.contains(&copy.name_any()) {
            cleanup.deletions.push(Deletion::of(copy));
        }
    }
    let roles = team.role_names();
    // `onboard` names each of these bindings after its `Role`.
    let own_bindings = state
        .bindings
        .iter()
        .filter(|it| it.name_any() == it.role_ref.name && roles.contains(&it.role_ref.name));
    cleanup.deletions.extend(own_bindings.map(Deletion::of));
    cleanup.deletions.extend(state.roles.iter().map(Deletion::of));
    if state.neighbours.is_empty() {
        cleanup.removes_canary_label = state.has_canary_label;
        // Beside the cluster, the same roles let its admins govern it.
        if state.cluster.namespace().as_ref() != Some(&team.namespace) {
            let bindings = state.bindings.iter().filter(|binding| is_from_onboarding(binding));
            cleanup.deletions.extend(bindings.map(Deletion::of));
        }
    }
    let mut patches: Vec<_> = state.config_maps.iter().filter_map(release).collect();
    for (resource, workload) in &state.workloads {
        let mut operations = vec![remove_annotation(ROLLOUT_OPT_IN_ANNOTATION)];
        if workload.annotations().contains_key(RELOAD_ANNOTATION) {
            operations.push(remove_annotation(RELOAD_ANNOTATION));
        }
        patches.extend(JsonPatch::for_resource(resource.clone(), workload, operations));
    }
    if is_cluster_settled(state) {
        patches.extend(revoke_delegation(team, state));
    }
    cleanup.patches.extend(patches.into_iter().map(Write::Patch));
    cleanup
}

/// Whether `binding` has a role and a name that `onboard` uses. A binding with any other name is the team's own.
fn is_from_onboarding(binding: &RoleBinding) -> bool {
    let mut roles = vec![PROJECTOR_ROLE, ROLLOUT_ROLE, EVICT_ROLE, DEPLOYS_ROLE];
    roles.extend(TEAM_ROLES.map(|(_, role)| role));
    let role = &binding.role_ref;
    let names = [role.name.clone(), root_admin_binding_name(&role.name)];
    role.kind == "ClusterRole" && names.contains(&binding.name_any()) && roles.contains(&role.name.as_str())
}

/// Returns the patch that makes `map` a plain `ConfigMap` again, without Confman's marks or owner reference.
fn release(map: &ConfigMap) -> Option<JsonPatch> {
    let mut metadata = map.metadata.clone();
    adoption::release(&mut metadata);
    let mut operations = Vec::new();
    // Otherwise the deployer's next server-side apply would conflict with the field managers of earlier updates.
    if adoption::disown_content(&mut metadata) {
        operations.push(add("/metadata/managedFields", metadata.managed_fields));
    }
    if let Some(mut owners) = metadata.owner_references {
        owners.retain(|owner| owner.kind != "ConfigNamespace");
        operations.push(add("/metadata/ownerReferences", owners));
    }
    operations.push(add("/metadata/labels", metadata.labels));
    operations.push(add("/metadata/annotations", metadata.annotations));
    JsonPatch::new(map, operations)
}

/// Any edit of the cluster submits all its governance fields, including those that wait or were refused.
pub(super) fn is_cluster_settled(state: &State) -> bool {
    let governance = state.cluster.governance_state();
    governance.pending.is_none()
        && find_true(governance.conditions, "GovernanceDiffers").is_none()
        && find_true(governance.conditions, "Stalled").is_none()
}

/// Returns the patch that removes the team's path from `spec.delegations`. `None` if it is not listed, or if another
/// `ConfigNamespace` of the Kubernetes namespace declares a path within it.
pub(super) fn revoke_delegation(team: &Team, state: &State) -> Option<JsonPatch> {
    for neighbour in &state.neighbours {
        if refers_to(neighbour, &state.cluster)
            && let Ok(path) = NamespacePath::parse(&neighbour.spec.path)
            && delegation::is_within(&path, &team.path)
        {
            return None;
        }
    }
    let delegated = &state.cluster.spec.delegations;
    let mut kept = delegated.clone();
    for entry in kept
        .iter_mut()
        .filter(|entry| entry.kubernetes_namespace == team.namespace)
    {
        entry.paths.retain(|path| path != team.path.as_str());
    }
    kept.retain(|entry| !entry.paths.is_empty());
    if kept == *delegated {
        return None;
    }
    let field = "/spec/delegations";
    let change = if kept.is_empty() {
        remove(field)
    } else {
        add(field, kept)
    };
    JsonPatch::new(&state.cluster, vec![test(field, delegated), change])
}

pub(super) fn remove(path: &str) -> Value {
    json!({"op": "remove", "path": path})
}
