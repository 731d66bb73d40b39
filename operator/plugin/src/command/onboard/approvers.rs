//! Gives the other root admins what `--approve` needs in the team's Kubernetes namespace: Confman's roles, and reading the
//! workload and its `ConfigMap`s. They never get to change a workload, which would let them run pods as any `ServiceAccount`.

use std::collections::BTreeSet;

use confman_crds::WorkloadKind;
use confman_translate::cluster_roles::REVIEWER_ROLE;
use confman_translate::workload::{KINDS, resource};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::api::rbac::v1::{PolicyRule, Role};
use kube::api::ApiResource;

use super::admin_bindings::{AdminBinding, approver_role_name, people, root_admin_binding_name, root_admin_bindings};
use super::bindings;
use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::write::{Write, manifest};
use crate::client::connection::Connection;
use crate::failure::Failure;
use crate::rbac::TEAM_ROLES;

/// Adds the root admins' bindings to the manifests of a team that has no reviewers of its own.
pub(super) fn add_manifests(input: &Input, state: &State, plan: &mut Plan) -> Result<(), Failure> {
    let subjects = state.cluster.as_ref().map_or_default(people);
    let has_reviewers = plan.manifests.iter().any(|it| it["roleRef"]["name"] == REVIEWER_ROLE);
    if has_reviewers || subjects.is_empty() || input.is_unreviewed || !input.args.binds_roles() {
        return Ok(());
    }
    for (_, role) in TEAM_ROLES {
        let name = root_admin_binding_name(role);
        let binding = bindings::desired(&input.namespace, &name, ("ClusterRole", role), subjects.clone(), None)?;
        plan.manifests.push(manifest(&binding));
    }
    Ok(())
}

/// Returns the missing writes for all that the root admins need to approve `plan`.
pub(super) async fn access(
    connection: &Connection,
    input: &Input,
    state: &State,
    plan: &Plan,
) -> Result<Vec<Write>, Failure> {
    let Some(cluster) = &state.cluster else {
        return Ok(Vec::new());
    };
    let mut writes = Box::pin(root_admin_bindings(connection, cluster)).await?;
    let (subjects, needed) = (people(cluster), read_rules(input, state, plan));
    if subjects.is_empty() || needed.is_empty() {
        return Ok(writes);
    }
    let name = approver_role_name(&input.name);
    let stored_role = connection.find::<Role>(&name).await?;
    let binding = AdminBinding::read(connection, &name, ("Role", &name), &subjects).await?;
    let mut rules = stored_role.as_ref().and_then(|it| it.rules.clone()).unwrap_or_default();
    for rule in needed {
        if !rules.contains(&rule) {
            rules.push(rule);
        }
    }
    let role = Role {
        metadata: binding.desired.metadata.clone(),
        rules: Some(rules),
    };
    writes.extend(Write::between(stored_role.as_ref(), &role));
    writes.extend(binding.write());
    Ok(writes)
}

/// Covers the reads of `observe::state` on which the plan depends, and which Confman's roles lack.
fn read_rules(input: &Input, state: &State, plan: &Plan) -> Vec<PolicyRule> {
    let (Some(wanted), Some(workload)) = (input.args.workload(), &plan.workload) else {
        return Vec::new();
    };
    let kinds = KINDS.into_iter().filter(|kind| wanted.covers(*kind, input.args.adopt));
    let mut rules: Vec<_> = kinds
        .map(|kind| rule("get", resource(kind), Some(vec![wanted.name.clone()])))
        .collect();
    if input.args.reader {
        return rules;
    }
    let config_maps = ApiResource::erase::<ConfigMap>(&());
    if input.args.adopt && state.projection(&input.projection_name()).is_some() {
        rules.push(rule("list", config_maps.clone(), None));
    }
    let used = workload.config_maps().into_iter();
    let names: BTreeSet<_> = used.map(|it| it.name).chain([input.projection_name()]).collect();
    rules.push(rule("get", config_maps, Some(names.into_iter().collect())));

    // Only a list finds the workloads that share a ConfigMap, or the other end of a workloadRef.
    let adopted: Vec<_> = plan.adoptions.iter().map(|it| it.config_map_name.clone()).collect();
    let sharers = state.consumers.sharers(workload, &adopted);
    let mut listed: Vec<_> = sharers.iter().map(|it| it.kind).collect();
    if sharers
        .iter()
        .chain([workload])
        .any(|it| state.consumers.rollout_for(it).is_some())
    {
        listed.extend([WorkloadKind::Deployment, WorkloadKind::Rollout]);
    }
    rules.extend(listed.into_iter().map(|kind| rule("list", resource(kind), None)));
    rules
}

fn rule(verb: &str, resource: ApiResource, resource_names: Option<Vec<String>>) -> PolicyRule {
    PolicyRule {
        api_groups: Some(vec![resource.group]),
        resources: Some(vec![resource.plural]),
        resource_names,
        verbs: vec![verb.to_owned()],
        ..PolicyRule::default()
    }
}
