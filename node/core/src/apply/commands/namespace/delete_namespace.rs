//! Deletes an empty config namespace, or opens a governance request if that takes values from its readers or loosens
//! governance. A recursive deletion always opens one.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, Lineage, authorize, granting_groups, invalid_field};
use crate::apply::governance::request::{open_governance_request, open_settings_requests, pending_outcome_of};
use crate::apply::governance::{deletion, rules, subtree};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::decide::supersede_approved;
use crate::cluster_version::Feature;
use crate::loosening::Loosening;
use crate::namespace::{Governance, NamespaceSettings};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::DeleteNamespace;
use crate::publish_request::{GovernanceChange, SettingsChange, SettingsScope};
use crate::state::StateView;
use crate::stored_text;

use super::put_namespace::check_revision;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeleteNamespace) -> ApplyResult<StateUpdate, V> {
    let path = &command.path;
    let caller = context.authenticated_caller(&command.actor, path)?;
    let lineage = context.existing_lineage(path)?;
    authorize(&caller.actor, Action::DeleteNamespace, &lineage, path)?;
    if path.is_root() {
        Err(invalid_field("path", "/ cannot be deleted"))?;
    }

    let namespace = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    check_revision(&path.to_string(), namespace.revision, command.expected_revision)?;
    if command.is_recursive {
        return request_recursive_deletion(context, command, &caller, &lineage);
    }
    if let Some(claim) = &namespace.claim {
        Err(Rejection::ManagedByKubernetes {
            path: path.clone(),
            owner: claim.to_string(),
        })?;
    }

    // An earlier request for this deletion does not count as an occupant.
    let open = open_settings_requests(context, path)?;
    let earlier = open.iter().find(|request| request.deletes_namespace());
    if let Some(occupant) = deletion::find_occupant(context, Some(&caller.actor), path, earlier.map(|it| &it.id))? {
        Err(Rejection::NamespaceNotEmpty {
            path: path.clone(),
            occupant,
        })?;
    }
    if let Some(earlier) = earlier {
        return Ok(StateUpdate::unchanged(pending_outcome_of(earlier)));
    }

    let loosened = deletion::find_loosenings(context, &lineage)?;
    let mut journal = Journal::new(context);
    if loosened.is_empty() {
        let audit = deletion::write_deletion(context, &mut journal, namespace);
        let groups = granting_groups(&caller.actor, Action::DeleteNamespace, &lineage);
        let event = AuditEventBuilder::new(audit.action, caller.principal(), path);
        journal.record_event(event.caller(&caller, groups).change(audit.change));
        return Ok(journal.finish(Outcome::NamespaceDeleted { path: path.clone() }));
    }

    if !context.has(Feature::ComposableSettings) {
        let loosened = Loosening::summarize(&loosened);
        Err(rules::loosening_needs_approval(format!(
            "{loosened}, if {path} is deleted; request that change first, then delete it"
        )))?;
    }

    let loosened = [vec![Loosening::new(stored_text::namespace_deleted(path))], loosened].concat();
    let change = to_change(&caller, loosened, SettingsScope::Deletion);
    open_governance_request(context, journal, &caller, &lineage, change)
}

fn request_recursive_deletion<V: StateView>(
    context: &Context<'_, V>,
    command: &DeleteNamespace,
    caller: &Caller,
    lineage: &Lineage,
) -> ApplyResult<StateUpdate, V> {
    if !context.has(Feature::RecursiveDeletion) {
        Err(invalid_field(
            "recursive",
            "it needs cluster version 10; finish the upgrade",
        ))?;
    }
    let planned = subtree::plan(context, &caller.actor, &command.path)?;
    if command.subtree_digest.is_some_and(|shown| shown != planned.digest()) {
        Err(invalid_field(
            "digest",
            "the subtree has changed since it was listed; list it again",
        ))?;
    }

    let mut journal = Journal::new(context);
    let mut open = open_settings_requests(context, &command.path)?.into_iter();
    if let Some(mut earlier) = open.find(|request| request.subtree().is_some()) {
        if !subtree::is_outdated(context, &earlier)? {
            return Ok(StateUpdate::unchanged(pending_outcome_of(&earlier)));
        }
        supersede_approved(
            context,
            &mut journal,
            &mut earlier,
            lineage,
            stored_text::subtree_changed(),
        )?;
    }

    let keys = planned.namespaces.iter().map(|it| it.keys.len()).sum();
    let what = stored_text::subtree_deleted(&command.path, planned.namespaces.len(), keys, planned.api_keys.len());
    let scope = SettingsScope::RecursiveDeletion(Box::new(planned));
    let change = to_change(caller, vec![Loosening::new(what)], scope);
    open_governance_request(context, journal, caller, lineage, change)
}

fn to_change(caller: &Caller, loosened: Vec<Loosening>, scope: SettingsScope) -> GovernanceChange {
    GovernanceChange::Settings(SettingsChange {
        settings: NamespaceSettings::from_governance(Governance {
            inherit: false,
            ..Governance::inherited()
        }),
        claim: None,
        governance_stamp: None,
        stamped_at: None,
        loosens: Loosening::summarize(&loosened).into(),
        loosened: Loosening::assign_authors(loosened, &[], &caller.principal_and_login()),
        scope,
    })
}
