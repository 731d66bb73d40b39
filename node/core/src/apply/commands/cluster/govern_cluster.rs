//! Applies cluster-wide governance from a `ConfmanCluster` stamped by a current root admin. A loosening waits for the
//! approval of a second root admin.
//!
//! The `ConfmanCluster` always declares the whole of its governance, and the operator may send the same stamp many
//! times. Its loosenings are a new root admin, a new delegation, a change of the identity settings, or leaving too few
//! root admins. A spec without any applies at once; one with any opens a governance request.

use std::sync::Arc;

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, authorize, check_stamp_field, granting_groups, invalid_field};
use crate::apply::governance::delegation::check_delegations;
use crate::apply::governance::enact::{self, with_root_admins};
use crate::apply::governance::rules::{self, check_root_admins, check_settings};
use crate::apply::governance::{change, identity, request};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster::{ClusterGovernance, ClusterRecord};
use crate::cluster_version::Feature;
use crate::ids::{NamespacePath, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::ConfigNamespace;
use crate::outcome::{Outcome, Rejection};
use crate::ownership::find_namesakes;
use crate::proposal::GovernCluster;
use crate::publish_request::{ClusterChange, GovernanceChange};
use crate::stamp::stamp_digest;
use crate::state::StateView;
use crate::stored_text;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &GovernCluster) -> ApplyResult<StateUpdate, V> {
    let (cluster, stamp) = (context.cluster()?, stamp_digest(&command.stamp));
    if cluster.governance_stamp == Some(stamp) {
        // This stamp was already applied. Replaying it must not revert changes made through other commands since.
        return Ok(StateUpdate::unchanged(Outcome::ClusterGoverned));
    }
    let last_request = cluster.governance_request.as_ref();
    if let Some(pending) = request::pending_outcome(context, last_request, &command.stamp)? {
        return Ok(StateUpdate::unchanged(pending));
    }

    context.verify_stamp(&command.stamp, |statement| &statement.cluster_id)?;
    let (statement, desired) = (&command.stamp.statement, &command.governance);
    let root = NamespacePath::root();
    check_stamp_field("path", &statement.path, &root)?;
    check_stamp_field(
        "governance fields with digest",
        &statement.governance_digest,
        &desired.digest(),
    )?;

    let lineage = context.lineage(&root)?;
    let current = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let caller = context.stamped_caller(&statement.user, &command.stamp.key_id)?;
    authorize(&caller.actor, Action::Govern, &lineage, &root)?;
    // A stamp must name the stamp in force as `previous`, so that an older spec cannot be replayed. While review is
    // off, it may instead name the stamp of the last unpublished request, whose authors the nodes know.
    let carries_known_edit =
        request::stamps_name_carried_edits(cluster) && request::builds_on_request(context, last_request, statement)?;
    if statement.previous != cluster.governance_stamp && !carries_known_edit {
        Err(Rejection::StaleGovernanceStamp)?;
    }

    let before = ClusterGovernance::in_force(cluster, current);
    let desired = &ClusterGovernance {
        identity: identity::resolve_desired(context, &desired.identity)?,
        ..desired.clone()
    };
    validate_governance(context, desired, &before, current)?;
    identity::check_remains_person(&before.identity, &desired.identity, &caller)?;
    if reverts_newer_change(statement.time, desired, &before, cluster, current) {
        Err(Rejection::StaleGovernanceStamp)?;
    }

    let mut journal = Journal::new(context);
    let earlier_loosenings = request::ungranted_loosenings(context, last_request)?;
    request::withdraw_replaced_request(context, &mut journal, last_request, &caller)?;
    let mut loosened = find_loosenings(&before, desired);
    loosened.extend(rules::root_admins_loosening(
        cluster,
        &before.root_admins,
        &desired.root_admins,
    ));
    let change = ClusterChange {
        cluster_id: cluster.cluster_id.clone(),
        governance: desired.clone(),
        governance_stamp: stamp,
        stamped_at: Some(statement.time),
        loosens: Loosening::summarize(&loosened).into(),
        loosened: Loosening::assign_authors(loosened, &earlier_loosenings, &caller.principal_and_login()),
    };

    // A loosening goes into a request, but root admins who are dropped may lose their role before it is approved.
    if !change.loosened.is_empty() {
        let lineage = [revoke_root_admins(context, &mut journal, &caller, current, desired)?];
        let options = request::RequestOptions {
            is_immediate: command.is_immediate,
            ..request::RequestOptions::default()
        };
        let change = GovernanceChange::Cluster(change);
        return request::open_governance_request_with(context, journal, &caller, &lineage, change, options);
    }

    let enacted = enact::apply_cluster_governance(context, &mut journal, current, caller.principal(), &change)?;
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let event = AuditEventBuilder::new(enacted.action, caller.principal(), &root).caller(&caller, groups);
    journal.record_event(event.change(enacted.change));
    Ok(journal.finish(Outcome::ClusterGoverned))
}

/// Removes the root admins that `desired` drops without waiting for its approval, as long as two people remain. Returns
/// the root namespace afterwards.
fn revoke_root_admins<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    caller: &Caller,
    root: &Arc<ConfigNamespace>,
    desired: &ClusterGovernance,
) -> Result<Arc<ConfigNamespace>, Rejection> {
    let cluster = context.cluster()?;
    let has_owner = cluster.identity.owner.is_some();
    if has_owner && !cluster.has(Feature::ProvenAdmins) {
        return Ok(Arc::clone(root));
    }
    let before = ClusterGovernance::in_force(cluster, root);
    let mut after = before.clone();
    for admin in before.root_admins.difference(&desired.root_admins) {
        // The owner stays until review is on, and the request needs its requester's role.
        if has_owner && (cluster.identity.is_owner(admin) || caller.actor.subjects().any(|subject| subject == admin)) {
            continue;
        }
        after.root_admins.remove(admin);
        if rules::root_admins_loosening(cluster, &before.root_admins, &after.root_admins).is_some() {
            after.root_admins.insert(admin.clone());
        }
    }
    if after == before || !cluster.has(Feature::ComposableSettings) {
        return Ok(Arc::clone(root));
    }
    let updated = enact::write_root_admins(context, journal, root, caller.principal(), &after);
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, caller.principal(), &root.path)
        .caller(
            caller,
            granting_groups(&caller.actor, Action::Govern, std::slice::from_ref(root)),
        )
        .change(rules::settings_audit_change(Some(&root.settings), &updated.settings));
    journal.record_event(event);
    Ok(Arc::new(updated))
}

fn validate_governance<V: StateView>(
    context: &Context<'_, V>,
    desired: &ClusterGovernance,
    before: &ClusterGovernance,
    root: &ConfigNamespace,
) -> ApplyResult<(), V> {
    check_root_admins("rootAdmins", &desired.root_admins, &desired.identity)?;
    if context.has(Feature::Namesakes)
        && desired.root_admins != before.root_admins
        && let Some(detail) = find_namesakes(&desired.root_admins, &desired.identity)
    {
        Err(invalid_field("rootAdmins", detail))?;
    }
    check_delegations(&desired.delegations, context.cluster()?.version)?;
    check_settings(context, &with_root_admins(root, desired))?;
    match &root.claim {
        // If two objects both defined the root admins, they would keep overwriting each other.
        Some(claim) if desired.root_admins != before.root_admins => {
            let admins: Vec<String> = before.root_admins.iter().map(ToString::to_string).collect();
            let detail = format!(
                "ConfigNamespace {claim} declares / and says who its admins are: {}. Change them there, and write the same here",
                admins.join(", ")
            );
            Err(invalid_field("rootAdmins", detail))?
        }
        Some(_) | None => Ok(()),
    }
}

/// Returns whether a spec stamped at `time` would revert root admins or identity settings that were changed by another
/// command since.
///
/// The `ConfmanCluster` then still has the old values. A request for them would carry their original author's name and
/// need only one more admin, although nobody wants them now.
fn reverts_newer_change(
    time: Timestamp,
    desired: &ClusterGovernance,
    before: &ClusterGovernance,
    cluster: &ClusterRecord,
    root: &ConfigNamespace,
) -> bool {
    let reverts_admins = desired.root_admins != before.root_admins && !change::is_newer_than_settings(time, root);
    let reverts_identity =
        desired.identity != before.identity && cluster.identity_set_at.is_some_and(|set_at| time <= set_at);
    reverts_admins || reverts_identity
}

/// Lists the loosenings from `before` to `after`. An identity change counts as one, since it decides who can log in as
/// whom, unless a sole root admin only adopts a preset.
fn find_loosenings(before: &ClusterGovernance, after: &ClusterGovernance) -> Vec<Loosening> {
    let admins = after.root_admins.difference(&before.root_admins);
    let admins = admins.map(|admin| Loosening::new(stored_text::root_admin_added(admin)));
    let identity = (before.identity != after.identity && !identity::is_sole_admin_adoption(before, &after.identity))
        .then(|| Loosening::with_content(stored_text::identity_changes(), &after.identity));
    let delegations = after.delegations.additions(&before.delegations).map(Loosening::new);
    admins.chain(identity).chain(delegations).collect()
}
