//! Accepted deploys pass the `requireApproval` of every ancestor, so an admin of the highest one that sets it must approve
//! them. A floor is the lineage of that ancestor.
//!
//! With `acceptDeploys`, a deploy of a `ConfigMap`, such as a `helm upgrade`, publishes its edit without review.
//! Suppose that `/shop` requires approval and `/` does not. Turning that setting on in `/shop/prod/eu` then needs an
//! admin of `/shop`, although other governance changes need only admins of the namespace and its parent.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{UnmetRule, native_candidates};
use crate::access::Action;
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, is_authorized, iter_lineage, overseeing_lineage};
use crate::obstacles::authorized_subjects;
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::{PublishRequest, RequiredRule};
use crate::review_rules::ApproverRule;

/// The floor of the first namespace of `lineage`. `None` unless it is above the parent, whose admin approves every
/// loosening anyway.
pub(crate) fn find_floor(lineage: &[Arc<ConfigNamespace>]) -> Option<&[Arc<ConfigNamespace>]> {
    let requires_approval = |namespace: &Arc<ConfigNamespace>| {
        let workflow = namespace.own_workflow();
        workflow.is_some_and(|workflow| workflow.require_approval)
    };
    let highest = lineage.iter().rposition(requires_approval)?;
    overseeing_lineage(lineage, highest).filter(|_| highest > 1)
}

/// The lineage of the ancestor whose admin must approve `request`, because it accepts more deploys.
pub fn floor_to_approve<'l>(
    request: &PublishRequest,
    lineage: &'l [Arc<ConfigNamespace>],
) -> Option<&'l [Arc<ConfigNamespace>]> {
    if !request.requirements.accepts_more_deploys {
        return None;
    }
    find_floor(lineage)
}

pub(super) fn is_admin_of(floor: &[Arc<ConfigNamespace>], actor: &Actor) -> bool {
    is_authorized(iter_lineage(floor), actor, Action::Govern)
}

/// Returns whether an admin of `floor` has approved `request`. Only a root admin's request can be unreviewed.
pub(crate) fn is_approved_by(floor: &[Arc<ConfigNamespace>], request: &PublishRequest, identity: &Identity) -> bool {
    let (admins, _) = native_candidates(request, identity).count(&|actor| is_admin_of(floor, actor));
    request.is_unreviewed() || !admins.is_empty()
}

/// The missing approval, as an approver rule that names the floor's admins, since every client can show one of those.
pub(super) fn awaited_rule(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> Option<UnmetRule> {
    let floor = floor_to_approve(request, lineage)?;
    if is_approved_by(floor, request, identity) {
        return None;
    }
    let may_be_person = |admin: &&Principal| admin.kind == PrincipalKind::Group || identity.may_be_human(admin);
    let admins = authorized_subjects(floor, Action::Govern).into_iter();
    let rule = ApproverRule {
        keys: vec!["acceptDeploys".to_owned()],
        subjects: admins.filter(may_be_person).cloned().collect(),
        count: 1,
        machines: false,
    };
    Some(UnmetRule {
        required: RequiredRule::new(&floor.first()?.path, &rule, BTreeSet::new()),
        approvers: Vec::new(),
    })
}
