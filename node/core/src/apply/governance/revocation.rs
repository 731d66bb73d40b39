//! Removes revoked access from a cluster that is being recovered from a backup or a surviving volume, before any node
//! serves that state.
//!
//! This needs no stamp, since whoever recovers a cluster holds all of its data. It needs no cluster version either: the
//! entry of a recovery is applied once, and reaches the other nodes only as a snapshot.
//!
//! For example, Ada lost her role on Tuesday, and Monday's backup is restored: without this step she would have it
//! again. *Recovered* settings are those in the restored state, *later* ones those in the newest state that the backups
//! have, and *declared* ones those in today's manifests. Access remains only if all of them allow it.

use std::collections::{BTreeMap, BTreeSet};

use super::change::write_namespace;
use super::rules::{check_root_admins, is_listed, settings_audit_change, strongest_role_by_subject};
use super::stamp_key::write_stamp_key;
use crate::access::Role;
use crate::api_key::ApiKeyRecord;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster::{ClusterRecord, RecoveryCause};
use crate::identity::Identity;
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::{Claim, ConfigNamespace, RoleAssignments, TemporaryRole, join_roles};
use crate::outcome::Rejection;
use crate::ownership::are_two_people;
use crate::principal::Principal;
use crate::proposal::{DeclaredAccess, DeclaredRoles, Grants, LaterAccess, RecoverCluster};
use crate::secret_access::grants_secrets;
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};
use crate::webhook::WebhookTarget;

/// Returns `recovered` without the ways to log in and the delegations that were revoked.
pub(crate) fn revoke_logins(
    journal: &mut Journal,
    recovered: &ClusterRecord,
    command: &RecoverCluster,
) -> ClusterRecord {
    let mut record_event = |comment: StoredText| {
        let (operator, root) = (Principal::operator(), NamespacePath::root());
        journal.record_event(AuditEventBuilder::new(AuditAction::NamespaceUpdated, &operator, &root).comment(comment));
    };
    let mut cluster = recovered.clone();

    if let Some(later) = &command.later_access {
        cluster.identity.limit_to(&later.identity);
        cluster.delegations = recovered.delegations.intersection(&later.delegations);
        if cluster != *recovered {
            record_event(stored_text::revoked_later());
        }
    }

    if let Some(DeclaredAccess { logins, .. }) = &command.declared_access {
        let (before, identity) = (cluster.identity.clone(), &mut cluster.identity);
        identity.anonymous_reads &= logins.anonymous_reads;
        identity
            .issuers
            .retain(|issuer| logins.issuer_urls.contains(&issuer.url));
        identity.client_ca_pem.take_if(|_| !logins.client_certificates);
        if *identity != before {
            record_event(stored_text::logins_follow_manifest());
        }
    }
    cluster
}

/// Revokes the API keys, and retires the stamp keys, that no longer work in the `later` state.
pub(crate) fn revoke_keys<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    later: &LaterAccess,
) -> ApplyResult<(), V> {
    for name in &later.revoked_api_keys {
        let key = context.view.api_key(name).map_err(ApplyError::Storage)?;
        if let Some(key) = key.filter(|key| key.revoked_at.is_none()) {
            let namespace = key.governing_namespace();
            let event = AuditEventBuilder::new(AuditAction::ApiKeyRevoked, &Principal::operator(), &namespace);
            journal.record_event(event.comment(StoredText::text_of(&key)));
            journal.put(Change::PutApiKey(Box::new(ApiKeyRecord {
                revoked_at: Some(context.time),
                ..key
            })));
        }
    }
    for key in &later.stamp_keys {
        let recovered = context.view.stamp_key(&key.key_id).map_err(ApplyError::Storage)?;
        if recovered.is_some_and(|recovered| key.not_after < recovered.not_after) {
            write_stamp_key(journal, key, stored_text::key_revoked_later(&key.key_id));
        }
    }
    Ok(())
}

/// Revokes each role that the later state or the manifests do not grant, and each webhook that the later state lacks.
/// Where they block inherited roles, it sets `inheritRoles: false`, which leaves the recovered values as they are.
/// Returns the root namespace afterwards.
pub(crate) fn revoke_grants<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    command: &RecoverCluster,
) -> ApplyResult<ConfigNamespace, V> {
    let cluster = context.cluster()?;
    let root = context.namespace(&NamespacePath::root())?;
    let root = root.ok_or(Rejection::ClusterNotInitialised)?;
    let mut objects = BTreeMap::<_, Vec<_>>::new();
    for object in command.declared_access.iter().flat_map(|declared| &declared.namespaces) {
        objects.entry(&object.path).or_default().push(object);
    }

    let descendants = context.view.namespaces_below(&root.path).map_err(ApplyError::Storage)?;
    let blocking = find_blocking(command, &descendants);

    let limit = |namespace: &ConfigNamespace, limits: &Grants, appointed: &BTreeSet<Principal>| {
        let mut grants = Grants::of(namespace);
        let before = &namespace.settings.governance.roles;
        grants.temporary_roles = limit_temporary_roles(cluster, &grants, limits);
        grants.roles = limit_roles(cluster, before, &limits.roles);
        if namespace.path.is_root() {
            let admins = choose_root_admins(before, &limits.roles, appointed, command.cause, &cluster.identity);
            grants.roles.insert(Role::Admin, admins);
            grants.temporary_roles.retain(|grant| grant.role != Role::Admin);
        } else {
            grants.blocks_inherited_roles |= limits.blocks_inherited_roles;
        }
        grants
    };

    let mut revoke = |recovered: &ConfigNamespace| {
        let mut namespace = recovered.clone();
        if let Some(later) = &command.later_access {
            // A namespace that was deleted grants nothing.
            let limits = later.grants.get(&recovered.path).cloned().unwrap_or_default();
            let mut grants = limit(&namespace, &limits, later.root_admins());
            grants.blocks_inherited_roles |= blocking.contains(&recovered.path);
            grants
                .webhooks
                .retain_mut(|webhook| limit_webhook(webhook, &limits.webhooks));
            write_grants(
                context,
                cluster,
                journal,
                &mut namespace,
                grants,
                stored_text::revoked_later(),
            );
        }
        if let Some(declared) = &command.declared_access {
            let mut candidates = objects.get(&recovered.path).into_iter().flatten();
            let object = candidates.rfind(|object| manages(object, recovered));
            if let Some(limits) = declared_roles(&namespace, object.copied(), declared) {
                let grants = limit(&namespace, &limits, &declared.root_admins);
                write_grants(
                    context,
                    cluster,
                    journal,
                    &mut namespace,
                    grants,
                    stored_text::roles_follow_manifest(),
                );
            }
        }
        namespace
    };

    for namespace in &descendants {
        revoke(namespace);
    }
    Ok(revoke(&root))
}

/// Finds the `recovered` namespaces that were later cut off from their parent's roles by a new namespace between the two.
fn find_blocking<'a>(command: &RecoverCluster, recovered: &'a Lineage) -> BTreeSet<&'a NamespacePath> {
    let Some(later) = &command.later_access else {
        return BTreeSet::new();
    };
    let paths: BTreeSet<&NamespacePath> = recovered.iter().map(|namespace| &namespace.path).collect();
    let is_cut_off = |path: &&NamespacePath| {
        let mut between = path
            .ancestors()
            .take_while(|ancestor| !ancestor.is_root() && !paths.contains(ancestor));
        between.any(|new| later.grants.get(&new).is_some_and(|it| it.blocks_inherited_roles))
    };
    paths.iter().copied().filter(is_cut_off).collect()
}

/// Stops `webhook` from sending what it later no longer did. Returns whether it still had that receiver.
fn limit_webhook(webhook: &mut WebhookTarget, later: &[WebhookTarget]) -> bool {
    let Some(later) = later
        .iter()
        .find(|later| later.name == webhook.name && later.url == webhook.url)
    else {
        return false;
    };
    webhook.recursive &= later.recursive;
    if later.values == Some(false) {
        webhook.values = later.values;
    }
    true
}

/// The roles that the manifests allow in `namespace`, which `object` manages; `None` if they say nothing about it.
fn declared_roles(
    namespace: &ConfigNamespace,
    object: Option<&DeclaredRoles>,
    declared: &DeclaredAccess,
) -> Option<Grants> {
    if let Some(object) = object {
        return Some(Grants {
            roles: object.roles.clone(),
            temporary_roles: object.temporary_roles.clone(),
            blocks_inherited_roles: object.blocks_inherited_roles,
            webhooks: Vec::new(),
        });
    }
    (namespace.path.is_root() && namespace.claim.is_none()).then(|| {
        let mut grants = Grants::of(namespace);
        grants.roles.insert(Role::Admin, declared.root_admins.clone());
        grants
    })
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

/// The temporary roles that give what both sides allow at each time, beyond the permanent roles that both allow. A role
/// that is permanent on one side and temporary on the other so gets the end date.
fn limit_temporary_roles(cluster: &ClusterRecord, recovered: &Grants, limits: &Grants) -> BTreeSet<TemporaryRole> {
    let all = recovered.temporary_roles.iter().chain(&limits.temporary_roles);
    let ends: BTreeSet<Timestamp> = all.map(|grant| grant.until).collect();
    // What both sides list stays, even if it adds nothing, so that an unchanged manifest still matches.
    let mut limited = &recovered.temporary_roles & &limits.temporary_roles;
    let permanent = limit_roles(cluster, &recovered.roles, &limits.roles);

    for until in ends.into_iter().rev() {
        let lasts = |grant: &&TemporaryRole| grant.until >= until;
        let [before, allowed] =
            [recovered, limits].map(|side| join_roles(&side.roles, side.temporary_roles.iter().filter(lasts)));
        let kept = join_roles(&permanent, limited.iter().filter(lasts));
        for (role, subjects) in limit_roles(cluster, &before, &allowed) {
            let missing = subjects.into_iter().filter(|subject| !is_listed(&kept, role, subject));
            limited.extend(missing.map(|subject| TemporaryRole { role, subject, until }));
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
fn write_grants<V: StateView>(
    context: &Context<'_, V>,
    cluster: &ClusterRecord,
    journal: &mut Journal,
    namespace: &mut ConfigNamespace,
    grants: Grants,
    comment: StoredText,
) {
    let Grants {
        roles,
        temporary_roles,
        blocks_inherited_roles,
        webhooks,
    } = grants;
    let before = &namespace.settings.governance;
    let starts_blocking = blocks_inherited_roles && before.gets_roles_from_above();
    if strongest_role_by_subject(&roles) == strongest_role_by_subject(&before.roles)
        && secret_grants(cluster, &roles) == secret_grants(cluster, &before.roles)
        && temporary_roles == before.temporary_roles
        && !starts_blocking
        && webhooks == namespace.settings.webhooks
    {
        return;
    }
    let old_settings = namespace.settings.clone();
    namespace.settings.governance.roles = roles;
    namespace.settings.governance.temporary_roles = temporary_roles;
    namespace.settings.governance.inherit_roles &= !starts_blocking;
    namespace.settings.webhooks = webhooks;
    namespace.revision = context.position.index;
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &Principal::operator(), &namespace.path)
        .change(settings_audit_change(Some(&old_settings), &namespace.settings));
    write_namespace(journal, namespace.clone());
    journal.record_event(event.comment(comment));
}
