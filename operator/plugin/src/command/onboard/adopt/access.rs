//! Lets the team read the adopted `ConfigMap`s, as `import --from-configmap`, `diff -f` and waiting for a deploy do.

use std::collections::BTreeSet;

use confman_api::principal::Principal;
use confman_crds::ConfigNamespace;
use confman_translate::cluster_roles::EDIT_ROLE;
use k8s_openapi::api::rbac::v1::{PolicyRule, Role, Subject};
use kube::ResourceExt as _;

use crate::command::onboard::bindings;
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::plan::Plan;
use crate::command::onboard::write::{Write, manifest};
use crate::failure::Failure;

pub(super) fn grant(input: &Input, state: &State, declared: &ConfigNamespace, plan: &mut Plan) -> Result<(), Failure> {
    let (config_maps, subjects) = (adopted_names(state, plan), team_members(input, state, declared));
    // A rule without names would cover every ConfigMap.
    if !input.args.binds_roles() || config_maps.is_empty() || subjects.is_empty() {
        return Ok(());
    }
    let name = bindings::config_map_role_name(&input.name);
    let existing = state.bindings.iter().find(|it| it.name_any() == name);
    let binding = bindings::desired(&input.namespace, &name, ("Role", &name), subjects, existing)?;
    let role = Role {
        metadata: binding.metadata.clone(),
        rules: Some(vec![PolicyRule {
            api_groups: Some(vec![String::new()]),
            resources: Some(vec!["configmaps".to_owned()]),
            resource_names: Some(config_maps.into_iter().collect()),
            verbs: vec!["get".to_owned()],
            ..PolicyRule::default()
        }]),
    };
    plan.setup.extend(Write::between(state.config_map_role.as_ref(), &role));
    plan.setup.extend(Write::between(existing, &binding));
    plan.manifests.extend([manifest(&role), manifest(&binding)]);
    Ok(())
}

/// Returns the `ConfigMap`s of this run, and those of earlier runs that still have a projection.
fn adopted_names(state: &State, plan: &Plan) -> BTreeSet<String> {
    let rules = state
        .config_map_role
        .iter()
        .flat_map(|role| role.rules.iter().flatten());
    let earlier = rules.flat_map(|rule| rule.resource_names.iter().flatten());
    let kept = earlier.filter(|name| state.projection(name).is_some());
    kept.chain(plan.adoptions.iter().map(|it| &it.config_map_name))
        .cloned()
        .collect()
}

/// The binding of `confman-edit` has the members of earlier runs, but also those of other teams.
fn team_members(input: &Input, state: &State, declared: &ConfigNamespace) -> Vec<Subject> {
    let inherited = state
        .ancestors
        .iter()
        .filter(|_| declared.spec.inherit && declared.spec.inherit_roles != Some(false));
    let roles = inherited.chain([declared]).flat_map(|it| &it.spec.roles);
    let holders: Vec<_> = roles.flat_map(|it| [&it.editor, &it.publisher, &it.admin]).collect();
    let editing = state.bindings.iter().filter(|it| it.name_any() == EDIT_ROLE);
    let subjects = editing.flat_map(|it| it.subjects.iter().flatten());
    let bound = subjects.filter_map(|it| match it.kind.as_str() {
        "Group" => Some(Principal::group(&it.name)),
        "User" => Some(Principal::user(&it.name)),
        _ => None,
    });
    let mut members: BTreeSet<_> = bound.chain(input.args.members().map(|(_, it)| it.clone())).collect();
    members.retain(|member| holders.iter().any(|listed| listed.contains(&member.to_string())));
    members.iter().map(bindings::subject).collect()
}
