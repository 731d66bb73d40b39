//! Plans the root admins' `RoleBinding`s. Their subjects are replaced, so a former root admin loses the roles.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::principal::{KUBERNETES_REALM, Principal, PrincipalKind};
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_translate::cluster_governance;
use confman_translate::cluster_roles::{EDIT_ROLE, GOVERNOR_ROLE, REACH_NODES_ROLE, REVIEWER_ROLE};
use k8s_openapi::api::rbac::v1::{RoleBinding, Subject};
use kube::ResourceExt as _;

use super::bindings;
use super::write::Write;
use crate::client::cluster::refers_to;
use crate::client::connection::Connection;
use crate::concurrent;
use crate::failure::Failure;
use crate::rbac::TEAM_ROLES;

/// What the chart binds for `cluster.admins`.
const HOME_ROLES: [&str; 4] = [EDIT_ROLE, REVIEWER_ROLE, GOVERNOR_ROLE, REACH_NODES_ROLE];

/// These are apart from the team's bindings, whose subjects Git may decide.
pub(crate) fn root_admin_binding_name(role: &str) -> String {
    format!("{role}-root-admins")
}

pub(crate) fn approver_role_name(config_namespace: &str) -> String {
    format!("confman-approve-{config_namespace}")
}

pub(crate) struct AdminBinding {
    stored: Option<RoleBinding>,
    pub(super) desired: RoleBinding,
}

impl AdminBinding {
    pub(super) async fn read(
        connection: &Connection,
        name: &str,
        role: (&str, &str),
        subjects: &[Subject],
    ) -> Result<Self, Failure> {
        let stored = connection.find::<RoleBinding>(name).await?;
        Self::new(connection, name, role, subjects, stored)
    }

    fn new(
        connection: &Connection,
        name: &str,
        role: (&str, &str),
        subjects: &[Subject],
        stored: Option<RoleBinding>,
    ) -> Result<Self, Failure> {
        let mut desired = bindings::desired(&connection.namespace, name, role, Vec::new(), stored.as_ref())?;
        desired.subjects = (!subjects.is_empty()).then(|| subjects.to_vec());
        Ok(Self { stored, desired })
    }

    /// Returns `None` if nothing differs, or if the spec names no person, as when it is invalid.
    pub(crate) fn write(&self) -> Option<Write> {
        self.desired.subjects.as_ref()?;
        Write::between(self.stored.as_ref(), &self.desired)
    }

    /// Returns the names of the subjects that `write` removes.
    pub(crate) fn stale_names(&self) -> Vec<String> {
        let bound = self.stored.iter().flat_map(|it| it.subjects.iter().flatten());
        let stale = bound.filter(|it| self.desired.subjects.as_ref().is_some_and(|kept| !kept.contains(it)));
        stale.map(|it| it.name.clone()).collect()
    }
}

/// Returns the missing writes that let the root admins submit, review and govern in the namespace of `team`.
pub(crate) async fn root_admin_bindings(team: &Connection, cluster: &ConfmanCluster) -> Result<Vec<Write>, Failure> {
    let planned = Box::pin(team_bindings(team, cluster)).await?;
    Ok(planned.iter().filter_map(AdminBinding::write).collect())
}

/// Returns all the root admins' bindings in `namespace`, which is the cluster's own or a team's.
pub(crate) async fn admin_bindings_in(
    connection: &Connection,
    namespace: &str,
    cluster: &ConfmanCluster,
) -> Result<Vec<AdminBinding>, Failure> {
    let connection = Box::new(connection.in_namespace(Some(namespace)));
    let (subjects, mut planned) = (people(cluster), Box::pin(team_bindings(&connection, cluster)).await?);
    if cluster.metadata.namespace.as_deref() == Some(namespace) {
        planned.retain(|it| it.stored.is_some());
        for role in HOME_ROLES {
            // The names differ from those of the chart's bindings, whose subjects `helm upgrade` would set back.
            let name = format!(
                "{}-root-admins-{}",
                cluster.name_any(),
                role.trim_start_matches("confman-")
            );
            planned.push(AdminBinding::read(&connection, &name, ("ClusterRole", role), &subjects).await?);
        }
    }
    let objects = connection.list::<ConfigNamespace>().await?;
    let own = objects.iter().filter(|object| refers_to(object, cluster));
    let names: Vec<_> = own.map(|object| approver_role_name(&object.name_any())).collect();
    for stored in Box::pin(find_bindings(&connection, &names)).await? {
        let name = stored.name_any();
        planned.push(AdminBinding::new(
            &connection,
            &name,
            ("Role", &name),
            &subjects,
            Some(stored),
        )?);
    }
    Ok(planned)
}

/// Returns the bindings with these `names` that exist. A caller who may not list bindings may still read them by name.
async fn find_bindings(connection: &Connection, names: &[String]) -> Result<Vec<RoleBinding>, Failure> {
    match connection.list::<RoleBinding>().await {
        Ok(listed) => {
            let mut by_name: BTreeMap<_, _> = listed.into_iter().map(|it| (it.name_any(), it)).collect();
            Ok(names.iter().filter_map(|name| by_name.remove(name)).collect())
        }
        Err(failure) if failure.is_forbidden() => {
            let found = concurrent::all(names.iter().map(|name| connection.find::<RoleBinding>(name))).await;
            found.into_iter().filter_map(Result::transpose).collect()
        }
        Err(failure) => Err(failure),
    }
}

/// All clusters that a Kubernetes namespace uses share these bindings, so the root admins of the others stay in them.
async fn team_bindings(team: &Connection, cluster: &ConfmanCluster) -> Result<Vec<AdminBinding>, Failure> {
    let (mut others, mut seen) = (Vec::new(), BTreeSet::new());
    for object in team.list::<ConfigNamespace>().await? {
        let reference = &object.spec.cluster_ref;
        if !refers_to(&object, cluster) && seen.insert((reference.namespace.clone(), reference.name.clone())) {
            let home = Box::new(team.in_namespace(reference.namespace.as_deref()));
            let other = Box::pin(home.find::<ConfmanCluster>(&reference.name)).await?;
            others.extend(other.iter().flat_map(people));
        }
    }
    let (subjects, mut planned) = (people(cluster), Vec::new());
    others.retain(|it| !subjects.contains(it));
    for (_, role) in TEAM_ROLES {
        let name = root_admin_binding_name(role);
        let mut binding = AdminBinding::read(team, &name, ("ClusterRole", role), &subjects).await?;
        if let (Some(stored), Some(desired)) = (&binding.stored, &mut binding.desired.subjects) {
            desired.extend(
                stored
                    .subjects
                    .iter()
                    .flatten()
                    .filter(|it| others.contains(it))
                    .cloned(),
            );
        }
        planned.push(binding);
    }
    Ok(planned)
}

/// Returns the root admins who could approve through Kubernetes once review is on.
pub(super) fn people(cluster: &ConfmanCluster) -> Vec<Subject> {
    let Ok(governance) = cluster_governance(&cluster.spec) else {
        return Vec::new();
    };
    let identity = governance.identity.with_defaults();
    let could_approve = |admin: &Principal| match admin.kind {
        PrincipalKind::User => identity.may_be_human(admin),
        PrincipalKind::Group => !admin.name.starts_with("system:"),
        PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => false,
    };
    let admins = governance.root_admins.iter();
    admins
        .filter(|it| it.realm == KUBERNETES_REALM && could_approve(it))
        .map(bindings::subject)
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn owner_is_bound_only_if_a_person() {
        for (owner, count) in [("user:ada", 2), ("user:minikube-user", 1)] {
            let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "demo"},
                "spec": {"image": "node", "owner": owner, "rootAdmins": ["group:ops", "key:ci"]}});
            assert_eq!(
                people(&serde_json::from_value(cluster).expect("a cluster")).len(),
                count,
                "{owner}"
            );
        }
    }
}
