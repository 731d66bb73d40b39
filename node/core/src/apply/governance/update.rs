//! Updates a config namespace. What tightens governance applies immediately; what loosens it opens a governance request.
//!
//! The desired settings come from a `ConfigNamespace` object or over HTTP. An object has a claim, and asks for its
//! whole spec. An HTTP update is *partial* from cluster version 4 on: it asks only for the fields that it changes.
//!
//! The authors of a loosening cannot approve it. For example, if an update grants Bob a role and revokes Eve's, Eve
//! loses hers at once, and Bob gets his when another admin approves.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::{Action, Role};
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, authorize, granting_groups, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::ids::RequestId;
use crate::namespace::{ConfigNamespace, NamespaceSettings, RoleAssignments, SettingsField};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::publish_request::{GovernanceChange, PublishRequest};
use crate::secret_access::grants_secrets;
use crate::state::StateView;

use super::base::weakens_other_rules;
use super::change::{DesiredNamespace, declared_outcome, write_namespace};
use super::owner::check_object_allows_review;
use super::request::{
    has_same_effect, open_governance_request, open_settings_requests, pending_outcome_of, ungranted_loosenings,
    withdraw_replaced_request,
};
use super::rules::{self, check_root_admins, check_workflow_in_hierarchy, find_loosenings, is_listed};

/// Updates the first namespace of `lineage`.
pub(crate) fn update_namespace<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    lineage: &Lineage,
) -> ApplyResult<StateUpdate, V> {
    let (current, ancestors) = lineage.split_first().ok_or(Rejection::ClusterNotInitialised)?;
    let caller = desired.caller;
    authorize(&caller.actor, Action::Govern, lineage, desired.path)?;
    desired.check_new_webhooks(&current.settings.webhooks, lineage)?;
    check_update(context, current, desired.settings, ancestors)?;
    if desired.path.is_root() {
        // Adding a second person as root admin turns review on, so an object for `/` must not keep approval off.
        let root = ConfigNamespace {
            claim: desired.claim(),
            settings: desired.settings.clone(),
            ..ConfigNamespace::clone(current)
        };
        check_object_allows_review(context.cluster()?, &root)?;
    }

    let (before, after) = (&current.settings.governance, &desired.settings.governance);
    rules::check_new_schema(context, &caller.actor, Some(before), after)?;
    rules::check_new_approver_rules(
        context,
        Some(before),
        &with_settings(current, desired.settings, ancestors),
    )?;

    let replaced = replaced_requests(context, desired, current)?;
    // A repeated update keeps its open request, with the approvals so far. But a request that would now weaken other
    // approver rules or reveal other inherited values can no longer be published, so it is replaced.
    if let [only] = replaced.as_slice()
        && is_repeated_by(only, desired, current)
        && !weakens_other_rules(only, current)
        && has_same_effect(context, only, lineage)?
    {
        return Ok(StateUpdate::unchanged(pending_outcome_of(only)));
    }

    let mut journal = Journal::new(context);
    for request in &replaced {
        withdraw_replaced_request(context, &mut journal, Some(&request.id), caller)?;
    }

    // While a loosening waits for approval, the fields that loosen nothing may take effect already.
    let mut namespace = ConfigNamespace::clone(current);
    let needs_approval = !find_loosenings(context, current, desired.settings, ancestors)?.is_empty();
    if !needs_approval {
        (namespace.claim, namespace.governance_stamp) = (desired.claim(), desired.stamp_digest());
        namespace.settings = desired.settings.clone();
        // Unlink a closed request. The settings no longer contain its loosening, so the next user who requests that
        // loosening counts as its author.
        namespace.governance_request = surviving_request(context, desired, current, &replaced)?;
    } else if context.has(Feature::ComposableSettings) && !is_adoption(desired, current) {
        namespace.settings = without_loosenings(context, current, desired, ancestors)?;
    }

    if !needs_approval || namespace.settings != current.settings {
        (namespace.updated_at, namespace.updated_by) = (context.time, caller.principal().clone());
        namespace.revision = context.position.index;
        let schema = namespace.settings.governance.schema.as_ref();
        namespace.schema_bound_at = current.binding_version(schema, context.cluster()?.version);
        write_namespace(&mut journal, namespace.clone());
        let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, caller.principal(), desired.path)
            .caller(caller, granting_groups(&caller.actor, Action::Govern, lineage))
            .change(rules::settings_audit_change(
                Some(&current.settings),
                &namespace.settings,
            ));
        journal.record_event(event);
    }
    if !needs_approval {
        return Ok(journal.finish(declared_outcome(&namespace)));
    }

    let loosened = find_loosenings(context, &namespace, desired.settings, ancestors)?;
    // An object's spec still has the loosenings of its last unpublished request, so those keep their authors. A partial
    // update has only what its caller asks for. If it kept earlier authors too, two admins who each asked for the same
    // loosening would both be barred from approving it.
    let last = current.governance_request.as_ref().filter(|_| !desired.is_partial);
    let earlier = ungranted_loosenings(context, last)?;
    let change = GovernanceChange::Settings(desired.to_settings_change(&namespace.settings, loosened, &earlier));
    let lineage = [&[Arc::new(namespace)], ancestors].concat();
    open_governance_request(context, journal, caller, &lineage, change)
}

/// Checks that `settings` may replace those of `current`, given the other namespaces. From cluster version 4 on, a field
/// that does not change is not checked.
pub(super) fn check_update<V: StateView>(
    context: &Context<'_, V>,
    current: &ConfigNamespace,
    settings: &NamespaceSettings,
    ancestors: &Lineage,
) -> ApplyResult<(), V> {
    let cluster = context.cluster()?;
    let before = cluster
        .has(Feature::ComposableSettings)
        .then_some(&current.settings.governance);
    let (path, after) = (&current.path, &settings.governance);
    check_workflow_in_hierarchy(
        context,
        path,
        before.and_then(|it| it.workflow),
        after.workflow,
        ancestors,
    )?;
    if after.inherit && !current.settings.governance.inherit {
        super::final_folders::check_new_inheritance(context, path, ancestors)?;
    }
    if path.is_root() && after.temporary_roles.iter().any(|grant| grant.role == Role::Admin) {
        let detail = "a root admin cannot be temporary; grant a weaker role, or admin in a namespace below /";
        Err(invalid_field("temporaryRoles", detail))?;
    }
    let admins = after.roles.get(&Role::Admin);
    if path.is_root() && before.is_none_or(|before| before.roles.get(&Role::Admin) != admins) {
        check_root_admins("roles.admin", admins.into_iter().flatten(), &cluster.identity)?;
    }
    Ok(())
}

fn with_settings(
    namespace: &ConfigNamespace,
    settings: &NamespaceSettings,
    ancestors: &Lineage,
) -> Vec<Arc<ConfigNamespace>> {
    let updated = ConfigNamespace {
        settings: settings.clone(),
        ..namespace.clone()
    };
    [&[Arc::new(updated)], ancestors].concat()
}

/// An object changes nothing in a namespace that it does not manage yet.
fn is_adoption(desired: &DesiredNamespace<'_>, current: &ConfigNamespace) -> bool {
    desired.claim.is_some() && current.claim.is_none()
}

/// Lists the open requests for the namespace's settings that this update withdraws.
///
/// A request for single fields is replaced if the update changes one of them. An update that is not partial replaces it
/// in any case, unless it is a recovery of root admins. Of the other requests, the update replaces the namespace's last
/// governance request, and any request to delete the namespace.
fn replaced_requests<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    current: &ConfigNamespace,
) -> ApplyResult<Vec<PublishRequest>, V> {
    let changed: BTreeSet<SettingsField> = current.settings.differing_fields(desired.settings);
    let mut open = open_settings_requests(context, desired.path)?;
    open.retain(
        |request| match request.settings_change().and_then(|it| it.scope.fields()) {
            Some(fields) => !fields.is_disjoint(&changed) || !(desired.is_partial || request.is_admin_recovery()),
            None => current.governance_request.as_ref() == Some(&request.id) || request.deletes_namespace(),
        },
    );
    Ok(open)
}

/// Returns whether `request` already asks for exactly this update, in the same name.
fn is_repeated_by(request: &PublishRequest, desired: &DesiredNamespace<'_>, current: &ConfigNamespace) -> bool {
    let is_same = request.settings_change().is_some_and(|change| {
        let result = change.applied_to(&current.settings);
        change.scope.fields().is_some() && result.differing_fields(desired.settings).is_empty()
    });
    is_same && desired.is_partial && request.requested_by == *desired.caller.principal()
}

/// The namespace's last governance request, if that is open and not among the `replaced` ones.
fn surviving_request<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    current: &ConfigNamespace,
    replaced: &[PublishRequest],
) -> ApplyResult<Option<RequestId>, V> {
    let open = context.view.open_requests_in(desired.path);
    let open = open.map_err(ApplyError::Storage)?;
    let last = current.governance_request.clone();
    Ok(last.filter(|id| open.contains(id) && replaced.iter().all(|request| request.id != *id)))
}

/// Takes from `next` the roles that would newly open secrets to `subject`, if it is being demoted. Its old role then
/// ends at once, and only the new one waits for approval.
fn withhold_secrets(
    cluster: &ClusterRecord,
    before: &NamespaceSettings,
    next: &mut NamespaceSettings,
    subject: &Principal,
) {
    let (before, roles) = (&before.governance.roles, &mut next.governance.roles);
    let strongest = |roles: &RoleAssignments| Role::ALL.into_iter().rfind(|role| is_listed(roles, *role, subject));
    if strongest(roles) >= strongest(before) || is_listed(before, Role::SecretReader, subject) {
        return;
    }
    for (role, subjects) in &mut *roles {
        if grants_secrets(cluster, *role, subject) && !is_listed(before, *role, subject) {
            subjects.remove(subject);
        }
    }
    roles.retain(|_, subjects| !subjects.is_empty());
}

/// The settings of `current` with each desired field that one admin may change alone, such as a revoked role.
pub(super) fn without_loosenings<V: StateView>(
    context: &Context<'_, V>,
    current: &ConfigNamespace,
    desired: &DesiredNamespace<'_>,
    ancestors: &Lineage,
) -> ApplyResult<NamespaceSettings, V> {
    let mut namespace = current.clone();
    // Set the schema aside, since it may be large and each step copies the settings. The desired schema applies at once
    // only if the namespace has none, because replacing a schema counts as a loosening.
    let schema = namespace.settings.governance.schema.take();

    for field in current.settings.differing_fields(desired.settings) {
        // The operator acts on an object's labels and webhooks only once all of its spec is in force.
        let follows_spec = desired.claim.is_some() && matches!(field, SettingsField::Labels | SettingsField::Webhooks);
        if follows_spec || field == SettingsField::Schema {
            continue;
        }

        let mut next = namespace.settings.clone().with_fields([&field], desired.settings);
        if let SettingsField::Roles(subject) = &field
            && context.has(Feature::SecretReaders)
        {
            withhold_secrets(context.cluster()?, &namespace.settings, &mut next, subject);
        }
        let check = || {
            rules::check_settings(context, &next)?;
            check_update(context, &namespace, &next, ancestors)?;
            let before = Some(&namespace.settings.governance);
            rules::check_new_approver_rules(context, before, &with_settings(&namespace, &next, ancestors))
        };
        if find_loosenings(context, &namespace, &next, ancestors)?.is_empty() {
            match check() {
                Ok(()) => namespace.settings = next,
                // The field's new value is valid only together with a loosening, so it waits for the same approval.
                Err(ApplyError::Rejected(_)) => {}
                Err(fault @ ApplyError::Storage(_)) => return Err(fault),
            }
        }
    }

    namespace.settings.governance.schema = schema.or_else(|| desired.settings.governance.schema.clone());
    let is_changed = !namespace.settings.differing_fields(&current.settings).is_empty();
    Ok(if is_changed {
        namespace.settings
    } else {
        current.settings.clone()
    })
}
