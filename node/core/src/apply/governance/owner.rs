//! Turns review on in a cluster with an owner, as soon as its root admins are two people.

use std::collections::BTreeSet;

use super::change::write_namespace;
use super::rules::settings_audit_change;
use crate::access::Role;
use crate::apply::context::{ApplyResult, Context, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster::{ClusterGovernance, ClusterRecord};
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, OmittedFields};
use crate::outcome::Rejection;
use crate::ownership::{REVIEW_IS_ON, are_two_people};
use crate::principal::Principal;
use crate::publish_request::PublishRequest;
use crate::state::{Change, StateView};

/// Looks at the rows that a governance change has written, so that no way of adding an admin leaves review off.
pub(crate) fn turn_review_on_if_possible<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &PublishRequest,
) -> ApplyResult<(), V> {
    let mut cluster = context.cluster()?;
    if cluster.identity.owner.is_none() {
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
    if are_two_people(&admins, &cluster.identity) {
        let (cluster, root) = (cluster.clone(), root.clone());
        turn_review_on(context, journal, cluster, &root, admins);
    }
    Ok(())
}

/// Rejects turning review on while the object that declares `root` has approval off. Its spec would no longer be in
/// force, and its next edit would ask to turn approval off again.
pub(super) fn check_object_allows_review(cluster: &ClusterRecord, root: &ConfigNamespace) -> Result<(), Rejection> {
    let admins = root.settings.governance.roles.get(&Role::Admin).into_iter().flatten();
    if let Some(claim) = &root.claim
        && cluster.identity.owner.is_some()
        && root.own_workflow().is_some_and(|workflow| !workflow.require_approval)
        && are_two_people(admins, &cluster.identity)
    {
        let detail = format!(
            "two people as admins of / turn review on, but ConfigNamespace {claim} declares / without approval; set \
             requireApproval: true and minApprovers: 1 in its workflow too"
        );
        return Err(invalid_field("workflow.requireApproval", detail));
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
    journal.record_event(event.comment(Some(REVIEW_IS_ON)));
}
