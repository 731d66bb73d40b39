//! Releases the claim of a deleted `ConfigNamespace` object, and withdraws its open governance request. Settings and
//! values are kept, unless the namespace is empty and set to be deleted with its object.
//!
//! The object's *grants*, its roles and webhooks, end when the operator repeats the command after a grace period. An
//! object that claims the path before then takes them over. The nodes do not end them by themselves, since only the
//! operator can tell a deletion from the first step of an uninstallation.

use std::sync::Arc;

use crate::access::Role;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::governance::{deletion, rules};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::withdraw_open_request;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::ids::{NamespacePath, RequestId};
use crate::namespace::{ConfigNamespace, ReleasedClaim};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::ReleaseNamespace;
use crate::publish_request::PublishRequest;
use crate::state::{Change, StateView};
use crate::stored_text;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReleaseNamespace) -> ApplyResult<StateUpdate, V> {
    let version = context.cluster()?.version;
    let path = &command.path;
    let outcome = Outcome::NamespaceReleased { path: path.clone() };
    let namespace = context.namespace(path)?.ok_or_else(|| Rejection::NamespaceNotFound {
        namespace: path.to_string(),
    })?;

    let mut journal = Journal::new(context);
    let last_request = namespace.governance_request.as_ref().map(|id| context.load_request(id));
    let is_own = |request: &PublishRequest| request.releasable_claim(version) == Some(&command.claim);
    let mut withdrawn = last_request.transpose()?.filter(is_own);
    if let Some(request) = &mut withdrawn {
        withdraw_open_request(
            context,
            &mut journal,
            None,
            Some(stored_text::object_deleted()),
            request,
        );
    }

    match (&namespace.claim, &withdrawn) {
        (None, None) => {
            settle_grants(context, &mut journal, &namespace, command);
            return Ok(journal.finish(outcome));
        }
        // The object's claim was still waiting for approval.
        (None, Some(_)) => {}
        (Some(claim), _) if *claim == command.claim => journal.put(Change::DeleteClaim {
            kubernetes_namespace: claim.kubernetes_namespace.clone(),
            name: claim.name.clone(),
        }),
        // Another object has the path, so only this object's request is withdrawn.
        (Some(_), Some(_)) => return Ok(journal.finish(outcome)),
        (Some(claim), None) => Err(Rejection::PathClaimed {
            path: path.clone(),
            owner: claim.to_string(),
        })?,
    }

    let withdrawn = withdrawn.as_ref().map(|request| &request.id);
    if namespace.settings.governance.goes_with_object && is_deletable(context, path, withdrawn)? {
        let audit = deletion::write_deletion(context, &mut journal, &namespace);
        journal.record_event(AuditEventBuilder::new(audit.action, &Principal::operator(), path).change(audit.change));
        return Ok(journal.finish(outcome));
    }

    if namespace.claim.is_none() {
        return Ok(journal.finish(outcome));
    }
    let released = ReleasedClaim {
        claim: command.claim.clone(),
        grants_end_at: command.grace.map(|grace| grace.end_from(context.clock)),
    };
    // Leave `updated_at` alone: it records when the settings last changed, and the next stamp must be later than that.
    journal.put(Change::PutNamespace(Box::new(ConfigNamespace {
        claim: None,
        released: context.has(Feature::EndedGrants).then(|| Arc::new(released)),
        revision: context.position.index,
        ..ConfigNamespace::clone(&namespace)
    })));
    let event = AuditEventBuilder::new(AuditAction::NamespaceReleased, &Principal::operator(), path);
    let change = rules::settings_audit_change(Some(&namespace.settings), &namespace.settings);
    journal.record_event(event.change(change));
    Ok(journal.finish(outcome))
}

/// Handles a repeated release: ends the object's grants if they are due, or keeps them if `command` has no grace period.
fn settle_grants<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    current: &ConfigNamespace,
    command: &ReleaseNamespace,
) {
    let Some((_, end)) = current.ending_grants().filter(|(claim, _)| **claim == command.claim) else {
        return;
    };
    if command.grace.is_some() && context.clock < end {
        return;
    }

    let mut namespace = current.clone();
    namespace.released = Some(Arc::new(ReleasedClaim {
        claim: command.claim.clone(),
        grants_end_at: None,
    }));
    let comment = if command.grace.is_some() {
        // The root admins stay, and with them someone who can take on any path again.
        let roles = &mut namespace.settings.governance.roles;
        roles.retain(|role, _| current.path.is_root() && *role == Role::Admin);
        namespace.settings.governance.temporary_roles.clear();
        namespace.settings.webhooks.clear();
        namespace.revision = context.position.index;
        stored_text::grants_ended(&command.claim.to_string())
    } else {
        stored_text::grants_kept(&command.claim.to_string())
    };

    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &Principal::operator(), &current.path);
    let change = rules::settings_audit_change(Some(&current.settings), &namespace.settings);
    journal.put(Change::PutNamespace(Box::new(namespace)));
    journal.record_event(event.change(change).comment(comment));
}

/// Returns whether deleting the namespace would lose no data and loosen no governance.
fn is_deletable<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    withdrawn: Option<&RequestId>,
) -> ApplyResult<bool, V> {
    Ok(!path.is_root()
        && deletion::find_occupant(context, None, path, withdrawn)?.is_none()
        && deletion::find_loosenings(context, &context.lineage(path)?)?.is_empty())
}
