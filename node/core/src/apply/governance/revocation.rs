//! Removes the roles and logins that the manifests no longer grant from a cluster that is being recovered from a backup
//! or a surviving volume, before any node serves that state.
//!
//! This needs no stamp, since whoever recovers a cluster holds all of its data. It needs no cluster version either: the
//! entry of a recovery is applied once, and reaches the other nodes only as a snapshot.
//!
//! For example, Ada lost her role on Tuesday, and Monday's backup is restored: without this step she would have it
//! again. *Recovered* settings are those in the restored state, and *declared* ones are those in today's manifests.

use std::collections::{BTreeMap, BTreeSet};

use super::change::write_namespace;
use super::rules::{check_root_admins, is_listed, settings_audit_change, strongest_role_by_subject};
use crate::access::Role;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster::{ClusterRecord, RecoveryCause};
use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::namespace::{Claim, ConfigNamespace, RoleAssignments};
use crate::outcome::Rejection;
use crate::ownership::are_two_people;
use crate::principal::Principal;
use crate::proposal::{DeclaredAccess, DeclaredRoles, RecoverCluster};
use crate::secret_access::grants_secrets;
use crate::state::StateView;
use crate::stored_text;

/// Returns `recovered` without the ways to log in that the manifest does not allow.
pub(crate) fn revoke_undeclared_logins(
    journal: &mut Journal,
    recovered: &Identity,
    command: &RecoverCluster,
) -> Identity {
    let mut identity = recovered.clone();
    if let Some(DeclaredAccess { logins, .. }) = &command.declared_access {
        identity.anonymous_reads &= logins.anonymous_reads;
        identity
            .issuers
            .retain(|issuer| logins.issuer_urls.contains(&issuer.url));
        identity.client_ca_pem.take_if(|_| !logins.client_certificates);
    }
    if identity != *recovered {
        let event = AuditEventBuilder::new(
            AuditAction::NamespaceUpdated,
            &Principal::operator(),
            &NamespacePath::root(),
        );
        journal.record_event(event.comment(stored_text::logins_follow_manifest()));
    }
    identity
}

/// Revokes each role that the manifests do not grant, and returns the root namespace afterwards.
pub(crate) fn revoke_undeclared_roles<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    command: &RecoverCluster,
) -> ApplyResult<ConfigNamespace, V> {
    let root = context.namespace(&NamespacePath::root())?;
    let root = root.ok_or(Rejection::ClusterNotInitialised)?;
    let Some(declared) = &command.declared_access else {
        return Ok(ConfigNamespace::clone(&root));
    };
    let mut by_path = BTreeMap::new();
    for object in &declared.namespaces {
        if let Some(namespace) = context.namespace(&object.path)?
            && manages(object, &namespace)
        {
            by_path.insert(&object.path, (namespace, &object.roles));
        }
    }

    let cluster = context.cluster()?;
    let recovered_roles = &root.settings.governance.roles;
    let mut declared_roles = recovered_roles.clone();
    if let Some((_, roles)) = by_path.remove(&root.path) {
        declared_roles.clone_from(roles);
    } else if root.claim.is_none() {
        declared_roles.insert(Role::Admin, declared.root_admins.clone());
    }
    let mut root_roles = limit_roles(cluster, recovered_roles, &declared_roles);
    let admins = choose_root_admins(
        recovered_roles,
        &declared_roles,
        &declared.root_admins,
        command.cause,
        &cluster.identity,
    );
    root_roles.insert(Role::Admin, admins);

    for (namespace, declared_roles) in by_path.values() {
        let roles = limit_roles(cluster, &namespace.settings.governance.roles, declared_roles);
        write_roles(context, cluster, journal, namespace, roles);
    }
    Ok(write_roles(context, cluster, journal, &root, root_roles))
}

fn manages(object: &DeclaredRoles, namespace: &ConfigNamespace) -> bool {
    let is_its_claim =
        |claim: &Claim| claim.kubernetes_namespace == object.kubernetes_namespace && claim.name == object.name;
    object.was_accepted || namespace.claim.as_ref().is_some_and(is_its_claim)
}

/// Gives each subject the weaker of its recovered and its declared role, so that a demoted reader still reads. Only
/// a subject that is a `secretReader` in both stays one, and only one that reads secrets in both gets a role that does.
fn limit_roles(cluster: &ClusterRecord, recovered: &RoleAssignments, declared: &RoleAssignments) -> RoleAssignments {
    let limits = strongest_role_by_subject(declared);
    let secret_readers = [recovered, declared].map(|roles| secret_grants(cluster, roles));
    let mut limited = RoleAssignments::new();
    for (role, subjects) in recovered {
        for subject in subjects {
            if let Some(limit) = limits.get(subject) {
                let is_secret_reader = |roles| is_listed(roles, Role::SecretReader, subject);
                let mut weaker = *role.min(limit);
                if weaker == Role::SecretReader && !(is_secret_reader(recovered) && is_secret_reader(declared)) {
                    weaker = Role::Viewer;
                }
                let keeps_secrets = secret_readers.iter().all(|grants| {
                    grants.contains(&(Role::Viewer, subject)) || grants.contains(&(Role::SecretReader, subject))
                });
                if keeps_secrets || !grants_secrets(cluster, weaker, subject) {
                    limited.entry(weaker).or_default().insert(subject.clone());
                }
            }
        }
    }
    limited
}

/// The grants among `roles` that can let someone read secrets.
fn secret_grants<'a>(cluster: &ClusterRecord, roles: &'a RoleAssignments) -> BTreeSet<(Role, &'a Principal)> {
    let grants = roles
        .iter()
        .flat_map(|(role, subjects)| subjects.iter().map(move |subject| (*role, subject)));
    grants
        .filter(|(role, subject)| grants_secrets(cluster, *role, subject))
        .collect()
}

/// Keeps the root admins who are still declared. If they are too few to approve their successors, a restore takes the
/// declared ones, as any new cluster does. Otherwise nobody is removed, lest the recovery lock the cluster.
///
/// A successor must be among the `appointed` root admins of the `ConfmanCluster`. The spec of a `ConfigNamespace` for `/`
/// may be one that the lost cluster had refused.
fn choose_root_admins(
    recovered: &RoleAssignments,
    declared: &RoleAssignments,
    appointed: &BTreeSet<Principal>,
    cause: RecoveryCause,
    identity: &Identity,
) -> BTreeSet<Principal> {
    let [recovered, declared] = [recovered, declared].map(|roles| roles.get(&Role::Admin).cloned().unwrap_or_default());
    let can_govern = |admins: &BTreeSet<Principal>| {
        // Only `turn_review_on` may give an owner's cluster two people.
        are_two_people(admins, identity) == are_two_people(&recovered, identity)
            && check_root_admins("rootAdmins", admins, identity).is_ok()
    };
    let remaining = &recovered & &declared;
    let successors = &declared & appointed;
    if can_govern(&remaining) {
        remaining
    } else if cause == RecoveryCause::Backup && can_govern(&successors) {
        successors
    } else {
        recovered
    }
}

/// Leaves `updated_at` alone, so that the stamp of an object that was created during the recovery is not stale.
fn write_roles<V: StateView>(
    context: &Context<'_, V>,
    cluster: &ClusterRecord,
    journal: &mut Journal,
    recovered: &ConfigNamespace,
    roles: RoleAssignments,
) -> ConfigNamespace {
    let mut namespace = recovered.clone();
    let before = &recovered.settings.governance.roles;
    if strongest_role_by_subject(&roles) == strongest_role_by_subject(before)
        && secret_grants(cluster, &roles) == secret_grants(cluster, before)
    {
        return namespace;
    }
    namespace.settings.governance.roles = roles;
    namespace.revision = context.position.index;
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &Principal::operator(), &namespace.path)
        .change(settings_audit_change(Some(&recovered.settings), &namespace.settings));
    write_namespace(journal, namespace.clone());
    journal.record_event(event.comment(stored_text::roles_follow_manifest()));
    namespace
}
