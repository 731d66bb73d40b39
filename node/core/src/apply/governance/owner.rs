//! Ends the ownership of a cluster, which turns review on, or passes it to a successor.
//!
//! A cluster has an *owner* while one person runs it without review. Once a governance change gives it two people as
//! root admins, the owner is removed and `/` requires approval. An *admin recovery* (`recover_admins`) is the delayed
//! request for a cluster that has lost its root admins; if it names a single person, that *successor* becomes the owner
//! instead.

use std::collections::BTreeSet;

use super::change::write_namespace;
use super::rules::settings_audit_change;
use crate::access::Role;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::refusal::Refusal;
use crate::audit::AuditAction;
use crate::cluster::{ClusterGovernance, ClusterRecord};
use crate::cluster_version::Feature;
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, OmittedFields};
use crate::outcome::Rejection;
use crate::ownership::are_two_people;
use crate::principal::Principal;
use crate::publish_request::{GovernanceChange, PublishRequest};
use crate::reviewers::new_admins;
use crate::state::{Change, StateView};
use crate::stored_text;

/// Returns whether `request` would no longer do to the owner what it said at submission.
pub(crate) fn has_other_effect_on_owner(
    cluster: &ClusterRecord,
    request: &PublishRequest,
    change: &GovernanceChange,
    namespace: &ConfigNamespace,
) -> bool {
    let (requirements, identity) = (&request.requirements, &cluster.identity);
    if requirements.successor.is_some() {
        return identity.owner.is_none();
    }
    // A recovery that was opened before cluster version 8 keeps the effect that it had then.
    let is_legacy =
        !cluster.has(Feature::ProvenAdmins) || (request.is_admin_recovery() && requirements.new_root_admins.is_empty());
    !is_legacy && requirements.new_root_admins != new_admins::find(change, namespace, identity)
}

/// Passes the ownership on, or turns review on, after the governance change of `request` was written to `journal`.
///
/// It looks at the written rows rather than at the kind of change, so that no way of adding an admin leaves review off.
pub(crate) fn update_ownership<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &PublishRequest,
) -> ApplyResult<(), V> {
    let mut cluster = context.cluster()?;
    // From cluster version 8, only a recovery or a request that names its new root admins can end the ownership.
    let may_end = !context.has(Feature::ProvenAdmins)
        || request.is_admin_recovery()
        || !request.requirements.new_root_admins.is_empty();
    if cluster.identity.owner.is_none() || !may_end {
        return Ok(());
    }
    let stored_root = context.namespace(&NamespacePath::root())?;
    let mut root = stored_root.as_deref().ok_or(Rejection::ClusterNotInitialised)?;
    for row in journal.rows() {
        if let Change::PutCluster(written) = row {
            cluster = written;
        } else if let Change::PutNamespace(written) = row
            && written.path.is_root()
        {
            root = written;
        }
    }
    if !request.is_admin_recovery() {
        check_object_allows_review(cluster, root)?;
    }
    let admins = ClusterGovernance::in_force(cluster, root).root_admins;
    let (cluster, root) = (cluster.clone(), root.clone());
    if let Some(successor) = &request.requirements.successor {
        pass_ownership(journal, cluster, &root, successor);
    } else if are_two_people(&admins, &cluster.identity) {
        turn_review_on(context, journal, cluster, &root, admins);
    }
    Ok(())
}

fn pass_ownership(journal: &mut Journal, mut cluster: ClusterRecord, root: &ConfigNamespace, successor: &Principal) {
    cluster.identity.owner = Some(successor.clone());
    journal.put(Change::PutCluster(cluster));
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &Principal::nodes(), &root.path)
        .change(settings_audit_change(Some(&root.settings), &root.settings));
    journal.record_event(event.comment(stored_text::owned_by(successor)));
}

/// Rejects turning review on while the object that declares `root` has approval off. Its spec would no longer be in
/// force, and its next edit would ask to turn approval off again.
pub(super) fn check_object_allows_review(cluster: &ClusterRecord, root: &ConfigNamespace) -> Result<(), Refusal> {
    let admins = root.settings.governance.roles.get(&Role::Admin).into_iter().flatten();
    if let Some(claim) = &root.claim
        && cluster.identity.owner.is_some()
        && root.own_workflow().is_some_and(|workflow| !workflow.require_approval)
        && are_two_people(admins, &cluster.identity)
    {
        let detail = stored_text::object_has_review_off(claim);
        return Err(Refusal::invalid_field("workflow.requireApproval", detail));
    }
    Ok(())
}

/// Replaces the owner with `admins`, and requires approval in `/`, which is the floor of every namespace.
pub(crate) fn turn_review_on<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    mut cluster: ClusterRecord,
    root: &ConfigNamespace,
    admins: BTreeSet<Principal>,
) {
    cluster.identity.owner = None;
    journal.put(Change::PutCluster(cluster));

    let mut reviewed = ConfigNamespace {
        revision: context.position.index,
        updated_at: context.time,
        ..root.clone()
    };
    let governance = &mut reviewed.settings.governance;
    governance.roles.insert(Role::Admin, admins);
    let workflow = governance.workflow.get_or_insert_default();
    workflow.require_approval = true;
    workflow.min_approvers = workflow.min_approvers.max(1);
    workflow.omitted = OmittedFields::None;
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &Principal::nodes(), &root.path)
        .change(settings_audit_change(Some(&root.settings), &reviewed.settings));
    write_namespace(journal, reviewed);
    journal.record_event(event.comment(stored_text::review_is_on()));
}
