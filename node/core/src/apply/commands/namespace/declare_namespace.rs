//! Creates or updates a config namespace from its `ConfigNamespace` object. The stamped user must be an admin, and a
//! loosening waits for approval.
//!
//! The *stamp in force* is the one whose spec the nodes applied last. A stamp covers only the governance fields, so the
//! same stamp can arrive again with, for example, another description.
//!
//! While review is off, a new spec may include another user's edit that is not in force. Its stamp then names that
//! user's stamp as `previous`, so that the edit cannot take effect unseen in the new author's name.

use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, Lineage, check_kubernetes_name, check_stamp_field, check_stamped_user,
};
use crate::apply::governance::change::{self, DesiredNamespace};
use crate::apply::governance::creation::create_namespace;
use crate::apply::governance::delegation::check_may_declare;
use crate::apply::governance::request::{builds_on_request, pending_outcome, stamps_name_carried_edits};
use crate::apply::governance::rules::{self, check_new_rollout_settings, check_settings, extend_retention};
use crate::apply::governance::subtree::find_recursive_deletion;
use crate::apply::governance::update::update_namespace;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::namespace::{Claim, ConfigNamespace, governance_digest};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::proposal::DeclareNamespace;
use crate::stamp::stamp_digest;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeclareNamespace) -> ApplyResult<StateUpdate, V> {
    check_not_deleted_since(context, command)?;
    check_stamp(context, command)?;
    let caller = context.stamped_caller(&command.governance.statement.user, &command.governance.key_id)?;
    apply_as(context, command, &caller)
}

/// Applies the command once its stamp has identified `caller`.
pub(crate) fn apply_as<V: StateView>(
    context: &Context<'_, V>,
    command: &DeclareNamespace,
    caller: &Caller,
) -> ApplyResult<StateUpdate, V> {
    check_claim(command)?;
    check_settings(context, &command.settings)?;
    check_new_rollout_settings(context, &command.path, &command.settings)?;
    check_may_declare(context, &command.claim, &command.path)?;

    let extended = extend_retention(context, &command.path, &command.settings)?.map(|settings| DeclareNamespace {
        settings,
        ..command.clone()
    });
    let command = extended.as_ref().unwrap_or(command);

    let lineage = context.lineage(&command.path)?;
    let desired = DesiredNamespace {
        path: &command.path,
        settings: &command.settings,
        claim: Some((&command.claim, &command.governance)),
        caller,
        is_partial: false,
    };
    let carries_edit = stamps_name_carried_edits(context.cluster()?) && command.governance.statement.previous.is_some();
    match lineage.first() {
        Some(nearest) if nearest.path == command.path => update_existing(context, command, &desired, &lineage),
        Some(_) | None if carries_edit => Err(Rejection::StaleGovernanceStamp)?,
        Some(_) | None => create_namespace(context, &desired, &lineage),
    }
}

/// Keeps an object that has outlived a recursive deletion from creating its path again, until someone stamps it anew.
fn check_not_deleted_since<V: StateView>(context: &Context<'_, V>, command: &DeclareNamespace) -> ApplyResult<(), V> {
    match find_recursive_deletion(context.view, &command.path).map_err(ApplyError::Storage)? {
        Some((request_id, at)) if command.governance.statement.time <= at => Err(Rejection::NamespaceDeleted {
            path: command.path.clone(),
            request_id,
        })?,
        Some(_) | None => Ok(()),
    }
}

fn check_stamp<V: StateView>(context: &Context<'_, V>, command: &DeclareNamespace) -> ApplyResult<(), V> {
    let current = context.namespace(&command.path)?;
    let in_force = current.as_ref().and_then(|current| current.governance_stamp);
    // Skip the signature check for the stamp in force, which was verified on arrival. Its key may have expired since,
    // and the fields that it does not cover must stay editable.
    if in_force != Some(stamp_digest(&command.governance)) && !is_awaiting_review(context, command, current.as_deref())?
    {
        context.verify_stamp(&command.governance, |statement| &statement.cluster_id)?;
    }
    let statement = &command.governance.statement;
    check_stamped_user(&statement.user, context.cluster()?.version)?;
    let claim = &command.claim;
    check_stamp_field(
        "Kubernetes namespace",
        &statement.kubernetes_namespace,
        &claim.kubernetes_namespace,
    )?;
    check_stamp_field("the object", &statement.name, &claim.name)?;
    check_stamp_field("path", &statement.path, &command.path)?;
    let digest = governance_digest(&command.settings);
    check_stamp_field("governance fields with digest", &statement.governance_digest, &digest)?;
    Ok(())
}

/// Returns whether this stamp opened the pending governance request, and so was verified then. Replaying it is a no-op,
/// and must not fail because its key has been retired since.
fn is_awaiting_review<V: StateView>(
    context: &Context<'_, V>,
    command: &DeclareNamespace,
    current: Option<&ConfigNamespace>,
) -> ApplyResult<bool, V> {
    if !context.has(Feature::RetiredStampKeys) {
        return Ok(false);
    }
    let last_request = current.and_then(|current| current.governance_request.as_ref());
    match pending_outcome(context, last_request, &command.governance) {
        Err(ApplyError::Rejected(_)) => Ok(false),
        pending => Ok(pending?.is_some()),
    }
}

fn check_claim(command: &DeclareNamespace) -> Result<(), Rejection> {
    let Claim {
        kubernetes_namespace,
        name,
        uid,
    } = &command.claim;
    check_kubernetes_name("metadata.namespace", kubernetes_namespace)?;
    check_kubernetes_name("metadata.name", name)?;
    check_kubernetes_name("metadata.uid", uid)
}

/// Updates a namespace that exists. A stamp whose request is still open changes nothing. A new stamp must be fresh, and
/// is then an ordinary update.
///
/// The stamp in force may only change what needs no stamp, or move the claim to a recreated object.
fn update_existing<V: StateView>(
    context: &Context<'_, V>,
    command: &DeclareNamespace,
    desired: &DesiredNamespace<'_>,
    lineage: &Lineage,
) -> ApplyResult<StateUpdate, V> {
    let current = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    check_path_not_claimed_by_other(current, command)?;
    let stamp = stamp_digest(&command.governance);
    let last_request = current.governance_request.as_ref();
    if let Some(pending) = pending_outcome(context, last_request, &command.governance)? {
        return Ok(StateUpdate::unchanged(pending));
    }
    if current.governance_stamp != Some(stamp) {
        if !carries_no_unknown_edit(context, current, command)? {
            check_stamp_is_fresh(current, command)?;
        }
        return update_namespace(context, desired, lineage);
    }
    if current.claim.as_ref() == Some(&command.claim) && current.settings == command.settings {
        return Ok(StateUpdate::unchanged(change::declared_outcome(current)));
    }
    let [in_force, declared] =
        [&current.settings, &command.settings].map(|settings| rules::effective_rollout_settings(context, settings));
    // The stamp in force may no longer describe the settings: part of a later spec applies before that is approved.
    let is_outdated =
        context.has(Feature::ComposableSettings) && current.settings.governance != command.settings.governance;
    if is_outdated || !in_force.allows_unstamped_change(&declared) {
        Err(Rejection::StaleGovernanceStamp)?;
    }
    Ok(update_unstamped(context, command, current))
}

/// Applies a change that has no new stamp, in the operator's name. Either the object was recreated under the same name,
/// or only fields that the stamp does not cover have changed.
fn update_unstamped<V: StateView>(
    context: &Context<'_, V>,
    command: &DeclareNamespace,
    current: &ConfigNamespace,
) -> StateUpdate {
    let operator = Principal::operator();
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &operator, &command.path);
    let change = rules::settings_audit_change(Some(&current.settings), &command.settings);
    let namespace = ConfigNamespace {
        claim: Some(command.claim.clone()),
        settings: command.settings.clone(),
        updated_at: context.time,
        updated_by: operator,
        revision: context.position.index,
        ..current.clone()
    };
    let mut journal = Journal::new(context);
    let outcome = change::declared_outcome(&namespace);
    change::write_namespace(&mut journal, namespace);
    journal.record_event(event.change(change));
    journal.finish(outcome)
}

/// Rejects a path that another object claims. Claims compare by Kubernetes namespace and name, so a recreated object
/// adopts its path.
fn check_path_not_claimed_by_other(current: &ConfigNamespace, command: &DeclareNamespace) -> Result<(), Rejection> {
    let claim = &command.claim;
    match &current.claim {
        Some(other) if (&other.kubernetes_namespace, &other.name) != (&claim.kubernetes_namespace, &claim.name) => {
            Err(Rejection::PathClaimed {
                path: command.path.clone(),
                owner: other.to_string(),
            })
        }
        Some(_) | None => Ok(()),
    }
}

/// Returns whether a stamp may follow one that is not in force: the nodes know what that one asked for, or the spec is
/// back to the settings in force. Otherwise an admin must take the whole spec over, by renewing the stamp.
fn carries_no_unknown_edit<V: StateView>(
    context: &Context<'_, V>,
    current: &ConfigNamespace,
    command: &DeclareNamespace,
) -> ApplyResult<bool, V> {
    let statement = &command.governance.statement;
    if !stamps_name_carried_edits(context.cluster()?) || !change::is_newer_than_settings(statement.time, current) {
        return Ok(false);
    }
    let is_reverted = current.claim.as_ref() == Some(&command.claim) && current.settings == command.settings;
    Ok(is_reverted || builds_on_request(context, current.governance_request.as_ref(), statement)?)
}

/// Rejects a stale stamp, so that an older and perhaps laxer spec cannot be replayed.
///
/// - If a stamp is in force, the next one must name it as `previous`. Any other change of the settings ends the chain.
/// - An object that is new to the path names no previous stamp. Its stamp must be later than the current settings.
/// - Any stamp is late enough for `/` while it is unchanged since bootstrap, so an older object can adopt it.
///
/// A path that does not exist yet is created without this check.
fn check_stamp_is_fresh(current: &ConfigNamespace, command: &DeclareNamespace) -> Result<(), Rejection> {
    let statement = &command.governance.statement;
    let in_force: Option<Digest> = current.governance_stamp;
    if in_force.is_some() && statement.previous == in_force {
        return Ok(());
    }
    let claim = current.claim.as_ref();
    let object_is_new = claim.is_none_or(|claim| claim.uid != command.claim.uid);
    let is_later = change::is_newer_than_settings(statement.time, current);
    if object_is_new && statement.previous.is_none() && is_later {
        return Ok(());
    }
    Err(Rejection::StaleGovernanceStamp)
}
