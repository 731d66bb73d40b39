//! Deletes an empty config namespace. Its versions stay in the history, and their numbers are never reused.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, authorize, granting_groups, invalid_field};
use crate::apply::governance::rules;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::ids::{NamespacePath, RequestId};
use crate::loosening::Loosening;
use crate::namespace::{ConfigNamespace, Governance, NamespaceSettings};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Actor;
use crate::proposal::DeleteNamespace;
use crate::state::{Change, Occupant, StateView};

use super::put_namespace::check_revision;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeleteNamespace) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.path)?;
    let lineage = context.existing_lineage(&command.path)?;
    authorize(&caller.actor, Action::DeleteNamespace, &lineage, &command.path)?;
    if command.path.is_root() {
        Err(invalid_field("path", "/ cannot be deleted"))?;
    }
    let namespace = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    check_revision(&command.path.to_string(), namespace.revision, command.expected_revision)?;
    if let Some(claim) = &namespace.claim {
        Err(Rejection::ManagedByKubernetes {
            path: command.path.clone(),
            owner: claim.to_string(),
        })?;
    }
    check_deletable(context, &caller.actor, &lineage, None)?;
    let groups = granting_groups(&caller.actor, Action::DeleteNamespace, &lineage);
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::NamespaceDeleted, caller.principal(), &command.path);
    let change = rules::deletion_audit_change(&namespace.settings);
    journal.record_event(event.caller(&caller, groups).change(change));
    journal.put(Change::DeleteNamespace(command.path.clone()));
    Ok(journal.finish(Outcome::NamespaceDeleted {
        path: command.path.clone(),
    }))
}

/// Rejects the deletion of the first namespace of `lineage` if it is not empty, or if deleting it would loosen
/// governance. `withdrawn` is a request that the same log entry withdraws.
pub(crate) fn check_deletable<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    lineage: &Lineage,
    withdrawn: Option<&RequestId>,
) -> ApplyResult<(), V> {
    let namespace = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    check_namespace_is_empty(context, actor, &namespace.path, withdrawn)?;
    Ok(check_deletion_is_not_loosening(context, namespace, lineage)?)
}

/// Rejects the deletion if the namespace is stricter than its ancestors. Those rules would be lost for its history and
/// for a namespace recreated at the same path.
fn check_deletion_is_not_loosening<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
    lineage: &Lineage,
) -> Result<(), Rejection> {
    let ancestors = lineage.get(1..).unwrap_or(&[]);
    let mut effective_namespace = namespace.clone();
    if let Some(workflow) = &mut effective_namespace.settings.governance.workflow {
        // A namespace's rollback mode only stops its descendants from rolling back instantly, and it has none.
        workflow.rollback = None;
    }
    // Drop the labels, which hold the rollout safeguards: an empty namespace has nothing left for them to protect.
    effective_namespace.settings.labels.clear();
    let inherited = NamespaceSettings::from_governance(Governance::inherited());
    let loosened = rules::find_loosenings(context, &effective_namespace, &inherited, ancestors)?;
    if loosened.is_empty() {
        return Ok(());
    }
    let (loosened, path) = (Loosening::summarize(&loosened), &namespace.path);
    Err(rules::loosening_needs_approval(format!(
        "{loosened}, if {path} is deleted; request that change first, then delete it"
    )))
}

fn check_namespace_is_empty<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    path: &NamespacePath,
    withdrawn: Option<&RequestId>,
) -> ApplyResult<(), V> {
    let descendants = context.view.namespaces_below(path).map_err(ApplyError::Storage)?;
    let occupant = match descendants.first() {
        Some(child) if context.can_read(actor, &child.path)? => Some(format!("the namespace {} below it", child.path)),
        Some(_) => Some("a namespace below it that you may not read".to_owned()),
        None => {
            let mut occupant = context.view.occupant(path).map_err(ApplyError::Storage)?;
            // A request is reported only if there is no key or draft.
            if matches!(&occupant, Some(Occupant::Request(id)) if Some(id) == withdrawn) {
                let open = context.view.open_requests_in(path).map_err(ApplyError::Storage)?;
                occupant = open.into_iter().find(|id| Some(id) != withdrawn).map(Occupant::Request);
            }
            occupant.map(|occupant| occupant.to_string())
        }
    };
    match occupant {
        Some(occupant) => Err(Rejection::NamespaceNotEmpty {
            path: path.clone(),
            occupant,
        })?,
        None => Ok(()),
    }
}
