//! What deleting a namespace requires. Its versions stay in the history, and their numbers are never reused.

use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::journal::Journal;
use crate::apply::unsettled::{find_returning_key, may_have_values};
use crate::audit::{AuditAction, AuditChange};
use crate::cluster_version::Feature;
use crate::ids::{NamespacePath, RequestId};
use crate::loosening::Loosening;
use crate::namespace::{
    ConfigNamespace, Governance, NamespaceSettings, governance_digest, inheritance_chain, iter_lineage,
};
use crate::outcome::Rejection;
use crate::principal::Actor;
use crate::state::{Change, Occupant, StateView};
use crate::stored_text;

use super::change::GovernanceAudit;
use super::rules;

/// Describes something that keeps the namespace at `path` from being empty, other than the request `ignored`. A
/// descendant is named only if `actor` may read it.
pub(crate) fn find_occupant<V: StateView>(
    context: &Context<'_, V>,
    actor: Option<&Actor>,
    path: &NamespacePath,
    ignored: Option<&RequestId>,
) -> ApplyResult<Option<String>, V> {
    let descendants = context.view.namespaces_below(path).map_err(ApplyError::Storage)?;
    if let Some(child) = descendants.first() {
        let is_visible = actor.map(|actor| context.can_read(actor, &child.path)).transpose()?;
        return Ok(Some(if is_visible == Some(true) {
            format!("the namespace {} below it", child.path)
        } else {
            "a namespace below it that you may not read".to_owned()
        }));
    }
    let mut occupant = context.view.occupant(path).map_err(ApplyError::Storage)?;
    // A request is reported only if there is no key or draft.
    if matches!(&occupant, Some(Occupant::Request(id)) if Some(id) == ignored) {
        let open = context.view.open_requests_in(path).map_err(ApplyError::Storage)?;
        occupant = open.into_iter().find(|id| Some(id) != ignored).map(Occupant::Request);
    }
    if let Some(occupant) = occupant {
        return Ok(Some(occupant.to_string()));
    }
    let returning = find_returning_key(context, path)?;
    Ok(returning.map(|(key, deletion)| format!("the key {key}, whose deletion is not settled ({deletion})")))
}

/// Lists what deleting the empty namespace at the start of `lineage` would loosen: the values that its readers get, and
/// its own rules, which would be lost for its history and for a namespace recreated at the same path.
pub(crate) fn find_loosenings<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
) -> ApplyResult<Vec<Loosening>, V> {
    let (namespace, ancestors) = lineage.split_first().ok_or(Rejection::ClusterNotInitialised)?;
    let mut namespace = ConfigNamespace::clone(namespace);
    if let Some(workflow) = &mut namespace.settings.governance.workflow {
        // A namespace's rollback mode only stops its descendants from rolling back instantly, and it has none.
        workflow.rollback = None;
    }
    let mut loosened = Vec::new();
    if !context.has(Feature::ComposableSettings) {
        // The labels hold the rollout settings.
        namespace.settings.labels.clear();
    } else if inherits_values(context, lineage)? {
        loosened.push(Loosening::new(stored_text::readers_lose_inherited_values()));
    }
    let inherited = NamespaceSettings::from_governance(Governance::inherited());
    loosened.extend(rules::find_loosenings(context, &namespace, &inherited, ancestors)?);
    Ok(loosened)
}

fn inherits_values<V: StateView>(context: &Context<'_, V>, lineage: &Lineage) -> ApplyResult<bool, V> {
    for ancestor in inheritance_chain(iter_lineage(lineage)).skip(1) {
        if may_have_values(context, &ancestor.path)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Deletes `namespace`, after the checks above.
pub(crate) fn write_deletion<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    namespace: &ConfigNamespace,
) -> GovernanceAudit {
    journal.put(Change::DeleteNamespace(namespace.path.clone()));
    if context.has(Feature::ComposableSettings) {
        // This row outlives the namespace, and so shows that the path has been in use.
        journal.put(Change::PutContentRevision {
            path: namespace.path.clone(),
            revision: context.position.index,
        });
    }
    GovernanceAudit {
        action: AuditAction::NamespaceDeleted,
        change: AuditChange::from_digests(Some(governance_digest(&namespace.settings)), None),
    }
}
