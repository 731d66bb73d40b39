//! Creates a config namespace. Settings that one admin may not give it go into a governance request.
//!
//! The creation itself never waits. If a part of the settings needs approval, the namespace is created without that
//! part, and the request asks for the rest. For example, a new child that would inherit a secret starts without its new
//! viewers. A *late parent* is a namespace that is created above existing ones, such as `/shop` after `/shop/eu`.

use std::sync::Arc;

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, authorize, granting_groups, invalid_field};
use crate::apply::folders;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::unsettled::search;
use crate::audit::AuditAction;
use crate::cluster_version::{BindingVersion, Feature};
use crate::deploy_scope::{DEPLOYS_LABEL, DeployScopes};
use crate::ids::{ConfigKey, NamespacePath, Period};
use crate::loosening::Loosening;
use crate::namespace::{
    ConfigNamespace, Governance, NamespaceSettings, RoleClock, Workflow, effective_retention, effective_workflow,
    inheritance_chain, is_authorized_permanently, iter_lineage,
};
use crate::outcome::Rejection;
use crate::principal::Actor;
use crate::publish_request::GovernanceChange;
use crate::state::StateView;
use crate::stored_text;

use super::change::{DesiredNamespace, declared_outcome, write_namespace};
use super::request::open_governance_request;
use super::rules::{self, check_workflow_in_hierarchy, find_loosenings, loosening_needs_approval};
use super::update::without_loosenings;
use super::{final_folders, initial_roles};

/// For how long after a namespace its creator can add a parent as if that had come first.
const PARENT_GRACE: Period = Period::from_secs(10 * 60);

/// Creates a namespace under the nearest of `ancestors`. Roles that need a second admin, accepted deploys and
/// `workflow.pullRequests` go into a governance request. So does every loosening at a path that was in use before,
/// since its readers and its history remain, above existing namespaces, or beside a workflow that is looser than
/// inherited.
pub(crate) fn create_namespace<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    ancestors: &Lineage,
) -> ApplyResult<StateUpdate, V> {
    // `/` exists from bootstrap on, so only an uninitialised cluster has no ancestors.
    let parent = ancestors.first().ok_or(Rejection::ClusterNotInitialised)?;
    let actor = &desired.caller.actor;
    authorize(actor, Action::Govern, ancestors, &parent.path)?;
    desired.check_new_webhooks(&[], ancestors)?;
    check_path_is_not_key(context, desired.path, ancestors)?;

    let governance = &desired.settings.governance;
    check_workflow_in_hierarchy(context, desired.path, None, governance.workflow, ancestors)?;
    let descendants = context
        .view
        .namespaces_below(desired.path)
        .map_err(ApplyError::Storage)?;
    let free_workflow = unprotected_start(context, governance, ancestors, &descendants);
    let has_looser_workflow = has_looser_workflow(context, governance, free_workflow, ancestors)?;
    rules::check_new_schema(context, actor, None, governance)?;

    let is_parent = !descendants.is_empty() && context.has(Feature::LateParents);
    let is_late_parent = is_parent && !is_created_with(context, desired, &descendants)?;
    if !context.has(Feature::LateParents) {
        legacy_check_descendants(context, desired, actor, parent, &descendants)?;
    }
    let last_use = context
        .view
        .content_revision(desired.path)
        .map_err(ApplyError::Storage)?;
    let is_recreated = last_use > 0 && context.has(Feature::ComposableSettings);
    if !is_recreated && !is_parent {
        check_existing_history(context, desired, ancestors, &descendants)?;
    }

    let mut namespace = ConfigNamespace {
        path: desired.path.clone(),
        claim: desired.claim(),
        settings: desired.settings.clone(),
        governance_stamp: desired.stamp_digest(),
        created_at: context.time,
        created_by: desired.caller.principal().clone(),
        updated_at: context.time,
        updated_by: desired.caller.principal().clone(),
        revision: context.position.index,
        governance_request: None,
        rollout: None,
        pull_requests_merged_after: None,
        pull_request_ledger: None,
        schema_bound_at: BindingVersion::default(),
        created_over_keys: false,
        released: None,
        role_clock: RoleClock::Log(context.time),
    };
    let lineage_of = |own: &ConfigNamespace| [&[Arc::new(own.clone())], ancestors].concat();
    rules::check_new_approver_rules(context, None, &lineage_of(&namespace))?;

    let cuts_off_readers = !governance.gets_roles_from_above()
        && context.has(Feature::ComposableSettings)
        && initial_roles::could_be_spring_profile(context, &namespace, ancestors)?;
    // A temporary admin could otherwise give themselves a role that outlasts their own.
    let is_by_temporary_admin = !is_authorized_permanently(ancestors, actor, Action::Govern);
    let is_looser = shortens_all_copies(context, desired, ancestors)? || has_looser_workflow || is_by_temporary_admin;
    // In these cases every loosening of the inherited settings waits for approval. Otherwise only some roles,
    // `workflow.pullRequests` and accepted deploys do. `reason` is set if anything waits.
    let causes = [
        (is_recreated, stored_text::namespace_existed(desired.path)),
        (is_late_parent, stored_text::namespace_is_late_parent(desired.path)),
        (cuts_off_readers, stored_text::namespace_may_be_profile(desired.path)),
        (is_looser, stored_text::namespace_is_new(desired.path)),
    ];

    let reason = if let Some((_, cause)) = causes.into_iter().find(|(applies, _)| *applies) {
        let is_withheld = withhold_loosenings(context, desired, &mut namespace, free_workflow, ancestors)?;
        is_withheld.then_some(cause)
    } else {
        let partial = initial_roles::split_initial_roles(context, &lineage_of(&namespace))?;
        if let Some(partial) = &partial {
            partial.restrict(&mut namespace.settings.governance);
        }
        let source = namespace.settings.governance.review_rules.pull_requests.take();
        let accepts_deploys = !DeployScopes::from_labels(&namespace.settings.labels).0.is_empty();
        if accepts_deploys {
            namespace.settings.labels.remove(DEPLOYS_LABEL);
        }
        let reason = partial.map(|partial| partial.reason);
        reason.or_else(|| (source.is_some() || accepts_deploys).then(|| stored_text::namespace_is_new(desired.path)))
    };

    if namespace.settings.governance.schema.is_some() {
        namespace.schema_bound_at = BindingVersion::at(context.cluster()?.version);
    }
    final_folders::check_new_namespace(context, &namespace, ancestors)?;
    namespace.created_over_keys = folders::check_new_namespace(context, desired.path, ancestors)?;
    if reason.is_some() {
        // The claim and stamp take effect only with the approval, as they do when an object adopts an existing
        // namespace.
        (namespace.claim, namespace.governance_stamp) = (None, None);
    }

    let groups = granting_groups(actor, Action::Govern, ancestors);
    let event = AuditEventBuilder::new(AuditAction::NamespaceCreated, desired.caller.principal(), desired.path)
        .caller(desired.caller, groups)
        .change(rules::settings_audit_change(None, &namespace.settings));
    let mut journal = Journal::new(context);
    write_namespace(&mut journal, namespace.clone());
    journal.record_event(event);

    let Some(reason) = reason else {
        return Ok(journal.finish(declared_outcome(&namespace)));
    };
    let loosened = find_loosenings(context, &namespace, desired.settings, ancestors)?;
    let mut change = desired.to_settings_change(&namespace.settings, loosened, &[]);
    change.loosens = reason.followed_by(Some(&Loosening::summarize(&change.loosened))).into();
    let change = GovernanceChange::Settings(change);
    open_governance_request(context, journal, desired.caller, &lineage_of(&namespace), change)
}

/// Whether a new namespace and its `descendants` are one tree that the caller is creating, as by an apply that starts with
/// the children. The caller could have created it top down alone, and nobody else has anything in it yet.
fn is_created_with<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    descendants: &Lineage,
) -> ApplyResult<bool, V> {
    let (view, creator) = (context.view, desired.caller.principal());
    // Either setting would take something from the descendants that they have already.
    if !desired.settings.governance.gets_roles_from_above()
        || !context.has(Feature::TreesInAnyOrder)
        || view.was_used_below(desired.path).map_err(ApplyError::Storage)?
    {
        return Ok(false);
    }

    for below in descendants {
        let is_own_and_new = below.created_by == *creator && context.time < PARENT_GRACE.end_from(below.created_at);
        if !is_own_and_new || view.has_drafts(&below.path).map_err(ApplyError::Storage)? {
            return Ok(false);
        }
        for id in view.open_requests_in(&below.path).map_err(ApplyError::Storage)? {
            if context.load_request(&id)?.requested_by != *creator {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// The workflow with `protectInherited: false`, if a new namespace asks for that and needs no approval for it.
///
/// A protected one would block an ancestor's deploys until the approval, and for good after a rejection. Nobody loses a
/// protection that they had, unless there are `descendants`, which would inherit the setting.
fn unprotected_start<V: StateView>(
    context: &Context<'_, V>,
    governance: &Governance,
    ancestors: &Lineage,
    descendants: &Lineage,
) -> Option<Workflow> {
    let is_requested = governance.workflow?.protect_inherited == Some(false);
    let accepts_deploys = |above: &ConfigNamespace| !DeployScopes::from_labels(&above.settings.labels).0.is_empty();
    let inherits_deploys = governance.inherit && inheritance_chain(iter_lineage(ancestors)).any(accepts_deploys);
    let is_allowed = context.has(Feature::UnprotectedChildren) && inherits_deploys && descendants.is_empty();
    (is_requested && is_allowed).then_some(Workflow {
        protect_inherited: Some(false),
        ..Workflow::INHERITED
    })
}

/// Whether a new namespace asks for a looser workflow than it inherits, apart from `free_workflow`. Before cluster version
/// 7, that is refused.
fn has_looser_workflow<V: StateView>(
    context: &Context<'_, V>,
    governance: &Governance,
    free_workflow: Option<Workflow>,
    ancestors: &Lineage,
) -> ApplyResult<bool, V> {
    let mut inherited = effective_workflow(iter_lineage(ancestors));
    if let Some(free) = free_workflow {
        inherited.protect_inherited = free.protect_inherited;
    }
    let loosening = rules::find_inherited_workflow_loosening(governance, inherited, context.cluster()?);
    if let Some(detail) = &loosening
        && !context.has(Feature::UnreviewedRequests)
    {
        Err(loosening_needs_approval(format!(
            "{detail}; create it with the inherited settings, then request this change"
        )))?;
    }
    Ok(loosening.is_some())
}

/// Whether a new namespace keeps less than it would inherit, with `allCopies`. That reaches the history of deleted
/// namespaces below it, even if its own path was never used. From cluster version 10, it counts only if there is any.
fn shortens_all_copies<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    ancestors: &Lineage,
) -> ApplyResult<bool, V> {
    let own = desired
        .settings
        .governance
        .history_retention
        .filter(|own| own.all_copies);
    let is_shorter = rules::retention_loosening(effective_retention(iter_lineage(ancestors)), own).is_some();
    if !is_shorter || !context.has(Feature::RetainedCopies) {
        return Ok(is_shorter);
    }
    context.view.was_used_below(desired.path).map_err(ApplyError::Storage)
}

/// Removes from the new `namespace` the settings that need approval, and returns whether there were any.
///
/// It treats the creation as an update of a namespace that inherits everything, except for `free_workflow`: the
/// workflow from `unprotected_start`, which needs no approval.
fn withhold_loosenings<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    namespace: &mut ConfigNamespace,
    free_workflow: Option<Workflow>,
    ancestors: &Lineage,
) -> ApplyResult<bool, V> {
    let inheriting = ConfigNamespace {
        settings: NamespaceSettings::from_governance(Governance {
            workflow: free_workflow,
            ..Governance::inherited()
        }),
        ..namespace.clone()
    };
    if find_loosenings(context, &inheriting, desired.settings, ancestors)?.is_empty() {
        return Ok(false);
    }
    namespace.settings = without_loosenings(context, &inheriting, desired, ancestors)?;
    Ok(true)
}

/// Rejects a path at which readers get a key today: one of the parent, or one that the parent inherits.
fn check_path_is_not_key<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    ancestors: &Lineage,
) -> ApplyResult<(), V> {
    let Some((parent, name)) = path.split_last() else {
        return Ok(());
    };
    let Ok(key) = ConfigKey::parse(name) else {
        return Ok(());
    };
    if is_served(context, &parent, &key, path)? {
        Err(Rejection::NameTaken { path: path.to_string() })?;
    }

    let has_view = ancestors.first().is_some_and(|nearest| nearest.path == parent);
    if !has_view || !context.has(Feature::InheritedNames) {
        return Ok(());
    }
    for provider in inheritance_chain(iter_lineage(ancestors)).skip(1) {
        if is_served(context, &provider.path, &key, path)? {
            let provider = &provider.path;
            let detail = format!(
                "{path} would hide the key {key}, which {parent} inherits from {provider}, from its readers; choose another \
                 name, or first rename that key"
            );
            Err(invalid_field("path", detail))?;
        }
    }
    Ok(())
}

/// Returns whether `owner` has `key`. Rejects the new namespace `path` while a deletion of the key can still be taken back.
fn is_served<V: StateView>(
    context: &Context<'_, V>,
    owner: &NamespacePath,
    key: &ConfigKey,
    path: &NamespacePath,
) -> ApplyResult<bool, V> {
    if context.non_plain_entry(owner, key)?.is_some()
        && let Some(deletion) = search(context, owner, |history, withheld| {
            history.unsettled_deletion(owner, key, withheld)
        })?
    {
        Err(deletion.refuse(format!("{path} is a key whose deletion is not settled")))?;
    }
    Ok(context.entry(owner, key)?.is_some_and(|entry| entry.live.is_some()))
}

/// If the path has history from a deleted namespace, or already has descendants, rejects settings that would need
/// approval there: shorter retention, or roles that would expose the history.
fn check_existing_history<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    ancestors: &Lineage,
    descendants: &Lineage,
) -> ApplyResult<(), V> {
    let governance = &desired.settings.governance;
    let has_history = context.view.has_entries(desired.path).map_err(ApplyError::Storage)?;
    if !has_history && descendants.is_empty() {
        return Ok(());
    }
    let inherited = effective_retention(iter_lineage(ancestors));
    let effective = governance.history_retention.or(inherited);
    if let Some(detail) = rules::retention_loosening(inherited, effective) {
        Err(loosening_needs_approval(format!(
            "{detail}; create it without that setting, then request this change"
        )))?;
    }
    if has_history && governance.subjects().next().is_some() {
        Err(loosening_needs_approval(format!(
            "{} existed before and its history is kept, which the roles would open; create it without roles, then \
             request them",
            desired.path
        )))?;
    }
    Ok(())
}

/// Checks a namespace that is created above existing ones, which it will then govern. The caller must be an admin of
/// each of them, and the new namespace must neither turn off `inherit` nor grant roles.
fn legacy_check_descendants<V: StateView>(
    context: &Context<'_, V>,
    desired: &DesiredNamespace<'_>,
    actor: &Actor,
    parent: &ConfigNamespace,
    descendants: &Lineage,
) -> ApplyResult<(), V> {
    let Some(first) = descendants.first() else {
        return Ok(());
    };
    for child in descendants {
        authorize(actor, Action::Govern, &context.lineage(&child.path)?, &child.path)?;
    }
    let governance = &desired.settings.governance;
    if !governance.inherit {
        Err(loosening_needs_approval(format!(
            "inherit would be cut between {} and {}",
            parent.path, first.path
        )))?;
    }
    if governance.roles.values().any(|subjects| !subjects.is_empty()) {
        Err(loosening_needs_approval(format!(
            "the roles would also hold in {}",
            first.path
        )))?;
    }
    Ok(())
}
