//! Releases the claim of a deleted `ConfigNamespace` object. Settings and values are kept, unless the namespace is
//! empty and set to be deleted with its object.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::governance::rules;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::ids::NamespacePath;
use crate::outcome::{Outcome, Rejection};
use crate::principal::{Actor, Principal};
use crate::proposal::ReleaseNamespace;
use crate::state::{Change, StateView};

use super::delete_namespace::check_deletable;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReleaseNamespace) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    let path = &command.path;
    let outcome = Outcome::NamespaceReleased { path: path.clone() };
    let namespace = context.namespace(path)?.ok_or_else(|| Rejection::NamespaceNotFound {
        namespace: path.to_string(),
    })?;
    match &namespace.claim {
        None => return Ok(StateUpdate::unchanged(outcome)),
        Some(claim) if *claim != command.claim => Err(Rejection::PathClaimed {
            path: path.clone(),
            owner: claim.to_string(),
        })?,
        Some(_) => {}
    }
    let mut journal = Journal::new(context);
    journal.put(Change::DeleteClaim {
        kubernetes_namespace: command.claim.kubernetes_namespace.clone(),
        name: command.claim.name.clone(),
    });
    if namespace.settings.governance.goes_with_object && is_deletable(context, path)? {
        journal.put(Change::DeleteNamespace(path.clone()));
        let event = AuditEventBuilder::new(AuditAction::NamespaceDeleted, &Principal::operator(), path);
        journal.record_event(event.change(rules::deletion_audit_change(&namespace.settings)));
        return Ok(journal.finish(outcome));
    }
    // Leave `updated_at` alone: it records when the settings last changed, and the next stamp must be later than that.
    journal.put(Change::PutNamespace(Box::new(crate::namespace::ConfigNamespace {
        claim: None,
        revision: context.position.index,
        ..crate::namespace::ConfigNamespace::clone(&namespace)
    })));
    let event = AuditEventBuilder::new(AuditAction::NamespaceReleased, &Principal::operator(), path);
    let change = rules::settings_audit_change(Some(&namespace.settings), &namespace.settings);
    journal.record_event(event.change(change));
    Ok(journal.finish(outcome))
}

/// Returns whether deleting the namespace would lose no data and loosen no governance.
fn is_deletable<V: StateView>(context: &Context<'_, V>, path: &NamespacePath) -> ApplyResult<bool, V> {
    match check_deletable(context, &Actor::new(Principal::operator()), &context.lineage(path)?) {
        Ok(()) => Ok(!path.is_root()),
        Err(ApplyError::Rejected(_)) => Ok(false),
        Err(fault @ ApplyError::Storage(_)) => Err(fault),
    }
}
