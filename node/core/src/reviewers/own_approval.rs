//! What one reviewer's approval would do to a request. Clients show this answer instead of counting for themselves.
//!
//! For example, a request needs two approvals, one of them from `group:dba`, and has one from somebody else. The
//! approval of a database admin would count, and leave none missing. `login` is the caller as authenticated, and
//! `actor` is the person that its alias maps it to.

use std::sync::Arc;

use super::machines::admins_missing_to_pass;
use super::{
    Approvals, UnmetRule, admins_missing_to_lift_freeze, can_review, check_distinguishable, count_approvals,
    find_contributor_name, find_namesake, missing_in_pull_requests, parent_lineage, resolve_step_authors,
    rules_for_machine,
};
use crate::access::Action;
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, is_authorized, iter_lineage};
use crate::principal::Actor;
use crate::publish_request::{PublishRequest, RequestState, Step, StepKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnApproval {
    /// The reviewer has approved in Confman, and the approval was not dismissed.
    pub is_given: bool,
    /// Approving now would bring the request closer to publication.
    pub would_count: bool,
    /// The fewest further reviewers who would be needed afterwards.
    pub missing_after: usize,
}

/// Tries an approval of the open `request` by `login`, and compares the counts. They include the admins that it needs
/// for `freezes`; see [`PublishRequest::freezes_to_pass`].
///
/// `freezes` has the lineage of each frozen namespace that an urgent request could pass. The approval counts if it
/// brings any one requirement closer, even if the number of missing reviewers stays the same. One person can meet
/// several requirements, so that number is the largest shortfall rather than their sum.
pub fn assess_approval(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    login: &Actor,
    freezes: &[&[Arc<ConfigNamespace>]],
) -> OwnApproval {
    let missing_admins = |request: &PublishRequest| -> Vec<_> {
        freezes
            .iter()
            .flat_map(|frozen| admins_missing_to_lift_freeze(request, frozen, identity))
            .collect()
    };

    let admins_before = missing_admins(request);
    let actor = identity.resolve_actor(login);
    let before = count_approvals(request, lineage, identity);
    let mut approvals = request
        .steps
        .iter()
        .filter(|step| step.kind == StepKind::Approved && step.dismissed_at.is_none());
    let unchanged = OwnApproval {
        is_given: approvals.any(|step| resolve_step_authors(identity, step).contains(&actor.principal)),
        would_count: false,
        missing_after: admins_before.iter().copied().fold(before.missing(), usize::max),
    };

    let has_role = can_review(request, lineage, &actor);
    // A person needs the role, or must be named by a descendant's approver rule. They must not have contributed, and
    // must provably differ from all contributors and approvers, also across spellings and realms.
    let is_eligible = (has_role
        || request
            .requirements
            .rules
            .iter()
            .any(|it| it.is_met_from_below_by(&actor)))
        && identity.check_person(&login.principal, &login.groups).is_ok()
        && find_contributor_name(request, identity, &login.principal).is_none()
        && find_namesake(request, identity, &login.principal).is_none()
        && check_distinguishable(request, identity, &login.principal).is_ok();
    let is_by_machine = !rules_for_machine(request, lineage, identity, login).is_empty();

    // The first step is the submission. It only serves as a template for the trial approval.
    let Some(first) = request
        .steps
        .first()
        .filter(|_| (is_eligible || is_by_machine) && !request.state.is_final())
    else {
        return unchanged;
    };

    // Count again on a copy of the request that has the approval.
    let mut approved = request.clone();
    approved.steps.push(Step {
        kind: StepKind::Approved,
        actor: actor.principal.clone(),
        login: Some(login.principal.clone()),
        groups: actor.groups.clone(),
        is_by_machine,
        ..first.clone()
    });
    let after = count_approvals(&approved, lineage, identity);

    // A machine can meet only the approver rules for machines.
    if is_by_machine {
        return OwnApproval {
            would_count: after.unmet_rules != before.unmet_rules,
            missing_after: admins_before.into_iter().fold(after.missing(), usize::max),
            ..unchanged
        };
    }

    // With enough admins, an urgent request goes ahead without the approval of a machine.
    let helps_pass_machine = |unmet: &UnmetRule| {
        admins_missing_to_pass(&approved, lineage, identity, &unmet.required)
            < admins_missing_to_pass(request, lineage, identity, &unmet.required)
    };
    let shortfall = |approvals: &Approvals| approvals.shortfalls().sum::<usize>();

    // The request may lack both an admin of the namespace and an admin of its parent. The first of the two to approve
    // helps, although no count changes.
    let is_admin_of = |lineage| is_authorized(iter_lineage(lineage), &actor, Action::Govern);
    let is_new_admin = !before.has_all_sides
        && !before.persons.contains(&actor.principal)
        && (is_admin_of(lineage) || parent_lineage(lineage).is_some_and(is_admin_of));

    // A pending request can have enough approvals already, such as after a role was restored or a rule removed. It
    // still advances only when someone approves again.
    let completes = has_role && request.state == RequestState::PendingReview && before.are_enough();

    // `before` and `after` describe the pull request that lacks the most, but the approval may help another one.
    let missing_in_all = |request| missing_in_pull_requests(request, lineage, identity);
    let helps_one = request.evidence().is_some() && missing_in_all(&approved) < missing_in_all(request);
    let admins_after = missing_admins(&approved);
    let helps_pass_freeze = admins_after != admins_before;

    OwnApproval {
        would_count: shortfall(&after) < shortfall(&before)
            || helps_one
            || is_new_admin
            || completes
            || before.unmet_rules.iter().any(helps_pass_machine)
            || helps_pass_freeze,
        missing_after: admins_after.into_iter().fold(after.missing(), usize::max),
        ..unchanged
    }
}

/// Returns whether `request` is waiting for `login` to approve it, or to publish it once approved. A recovery of root
/// admins waits for any of them to object.
pub fn is_waiting_for(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    login: &Actor,
) -> bool {
    let may = |action| is_authorized(iter_lineage(lineage), &identity.resolve_actor(login), action);
    // An approved request that has enough approvals waits for a publisher, unless the leader will publish it after a
    // schedule or freeze (`is_delayed`), or it is a standby change. If it has lost an approval, it waits for reviewers.
    match request.state {
        RequestState::PendingReview if request.is_admin_recovery() && may(Action::Govern) => true,
        RequestState::Approved if request.is_admin_recovery() => may(Action::Govern),
        RequestState::Approved if count_approvals(request, lineage, identity).are_enough() => {
            !request.is_delayed && !request.is_standby() && may(Action::Publish)
        }
        RequestState::PendingReview | RequestState::Approved => {
            assess_approval(request, lineage, identity, login, &[]).would_count
        }
        RequestState::Published
        | RequestState::Rejected
        | RequestState::Withdrawn
        | RequestState::Superseded
        | RequestState::Unknown => false,
    }
}
