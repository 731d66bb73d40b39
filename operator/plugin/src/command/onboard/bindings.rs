//! Plans the `RoleBinding`s of the team, its deployer, the operator and admission. Each is named after its role.
//!
//! `--gitops` names the `ServiceAccount` of the deployer, Argo CD or Flux. Subjects are only ever added, since several
//! teams can share a Kubernetes namespace, and so these bindings.

use confman_api::access::Role;
use confman_api::principal::{Principal, PrincipalKind};
use confman_translate::cluster_roles::{DEPLOYS_ROLE, EVICT_ROLE, PROJECTOR_ROLE, ROLLOUT_ROLE};
use k8s_openapi::api::rbac::v1::{RoleBinding, RoleRef, Subject};
use kube::api::ObjectMeta;

use super::input::Input;
use crate::failure::{Failure, FailureKind};
use crate::objects::installation::OPERATOR;
use crate::rbac::TEAM_ROLES;

const ADMISSION: &str = "confman-admission";
const RBAC_GROUP: &str = "rbac.authorization.k8s.io";

/// Returns the `ClusterRole`s that the operator needs for the workload's canary.
pub(super) fn canary_roles(input: &Input) -> &'static [&'static str] {
    if input.args.restarts() {
        &[ROLLOUT_ROLE, EVICT_ROLE]
    } else {
        &[ROLLOUT_ROLE]
    }
}

/// Returns the `ClusterRole`s to bind, each with the subjects to add. The second admin binds nothing.
///
/// `needed` has the roles that this workload's canary and deploys need. A role without subjects is listed too, because
/// `observe` uses this list to find the existing bindings.
pub(super) fn subjects_by_role(input: &Input, needed: &[&str]) -> Vec<(&'static str, Vec<Subject>)> {
    if input.args.approve {
        return Vec::new();
    }
    let members = |minimum: Role| {
        let holders = input.args.members().filter(move |(role, _)| *role >= minimum);
        holders.map(|(_, member)| subject(member))
    };
    let operator = service_account(&input.operator_namespace, OPERATOR);
    // A member gets the `ClusterRole` of each Confman role up to their own. The deployer never gets the reviewer's.
    let team = TEAM_ROLES.map(|(minimum, role)| {
        let deployer = input.args.gitops.as_ref().filter(|_| minimum != Role::Publisher);
        let deployer = deployer.map(|it| service_account(&it.namespace, &it.name));
        (role, members(minimum).chain(deployer).collect::<Vec<_>>())
    });
    let operator = [PROJECTOR_ROLE, ROLLOUT_ROLE, EVICT_ROLE].map(|role| {
        // Setting up a team always lets the operator write projections and run rollouts. It may evict pods only if a
        // canary needs that.
        let is_needed = needed.contains(&role) || (role != EVICT_ROLE && input.args.binds_roles());
        let is_bound = is_needed && input.args.binds_operator(&input.admin_paths);
        (role, Vec::from_iter(is_bound.then(|| operator.clone())))
    });
    let admission = needed
        .contains(&DEPLOYS_ROLE)
        .then(|| service_account(&input.operator_namespace, ADMISSION));
    team.into_iter()
        .chain(operator)
        .chain([(DEPLOYS_ROLE, Vec::from_iter(admission))])
        .collect()
}

/// Returns the name of the `Role` that reads the `ConfigMap`s which `config_namespace` has adopted.
pub(crate) fn config_map_role_name(config_namespace: &str) -> String {
    format!("confman-configmaps-{config_namespace}")
}

/// `member` is a user or a group.
pub(super) fn subject(member: &Principal) -> Subject {
    let kind = if member.kind == PrincipalKind::Group {
        "Group"
    } else {
        "User"
    };
    Subject {
        api_group: Some(RBAC_GROUP.to_owned()),
        kind: kind.to_owned(),
        name: member.name.to_string(),
        namespace: None,
    }
}

fn service_account(namespace: &str, name: &str) -> Subject {
    Subject {
        api_group: None,
        kind: "ServiceAccount".to_owned(),
        name: name.to_owned(),
        namespace: Some(namespace.to_owned()),
    }
}

/// Returns the binding of `role` with `subjects` added to those that it has.
pub(super) fn desired(
    namespace: &str,
    binding: &str,
    (role_kind, role): (&str, &str),
    subjects: Vec<Subject>,
    existing: Option<&RoleBinding>,
) -> Result<RoleBinding, Failure> {
    let role_ref = RoleRef {
        api_group: RBAC_GROUP.to_owned(),
        kind: role_kind.to_owned(),
        name: role.to_owned(),
    };
    if let Some(RoleRef { kind, name, .. }) = existing.map(|it| &it.role_ref).filter(|it| **it != role_ref) {
        return Err(FailureKind::Rejected.with_message(format!(
            "RoleBinding {binding} binds {kind} {name}, not {role_kind} {role}.\nRecreate it under another name, then \
             run this again"
        )));
    }
    let mut all = existing.and_then(|it| it.subjects.clone()).unwrap_or_default();
    for subject in subjects {
        let is_same =
            |it: &Subject| (&it.kind, &it.name, &it.namespace) == (&subject.kind, &subject.name, &subject.namespace);
        if !all.iter().any(is_same) {
            all.push(subject);
        }
    }
    Ok(RoleBinding {
        metadata: ObjectMeta {
            name: Some(binding.to_owned()),
            namespace: Some(namespace.to_owned()),
            ..ObjectMeta::default()
        },
        role_ref,
        subjects: Some(all),
    })
}
