//! Frees the claim of a `ConfigNamespace` object that is gone. Settings and values stay, but for an empty namespace that
//! was to go with its object.

use crate::apply::Accepted;
use crate::apply::context::{Context, Step, Stop};
use crate::apply::governance::rules;
use crate::apply::journal::{Journal, Transition};
use crate::audit::AuditAction;
use crate::ids::NamespacePath;
use crate::outcome::{Outcome, Rejection};
use crate::principal::{Actor, Principal};
use crate::proposal::ReleaseNamespace;
use crate::state::{Change, StateView};

use super::delete_namespace::check_disposable;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReleaseNamespace) -> Step<Accepted, V> {
    context.cluster()?;
    let path = &command.path;
    let outcome = Outcome::NamespaceReleased { path: path.clone() };
    let namespace = context.namespace(path)?.ok_or_else(|| Rejection::NamespaceNotFound {
        namespace: path.to_string(),
    })?;
    match &namespace.claim {
        None => return Ok(Accepted::unchanged(outcome)),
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
    if namespace.settings.governance.goes_with_object && is_disposable(context, path)? {
        journal.put(Change::DeleteNamespace(path.clone()));
        let transition = Transition::new(AuditAction::NamespaceDeleted, &Principal::courier(), path);
        journal.record(transition.change(rules::ended(&namespace.settings)));
        return Ok(journal.accept(outcome));
    }
    // `updated_at` stays: it is the time of the settings, and a stamp that follows them must be later.
    journal.put(Change::PutNamespace(Box::new(crate::namespace::ConfigNamespace {
        claim: None,
        revision: context.at.index,
        ..crate::namespace::ConfigNamespace::clone(&namespace)
    })));
    let transition = Transition::new(AuditAction::NamespaceReleased, &Principal::courier(), path);
    let change = rules::change(Some(&namespace.settings), &namespace.settings);
    journal.record(transition.change(change));
    Ok(journal.accept(outcome))
}

/// Whether nothing would be lost with the namespace, and nothing get looser.
fn is_disposable<V: StateView>(context: &Context<'_, V>, path: &NamespacePath) -> Step<bool, V> {
    match check_disposable(context, &Actor::new(Principal::courier()), &context.lineage(path)?) {
        Ok(()) => Ok(!path.is_root()),
        Err(Stop::Rejected(_)) => Ok(false),
        Err(fault @ Stop::Fault(_)) => Err(fault),
    }
}
