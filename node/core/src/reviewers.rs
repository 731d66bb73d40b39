//! Who may approve a request, whose approvals count, and how many are needed, under the current policy and roles.
//!
//! A lineage is the request's namespace and its existing ancestors, nearest first, ending with `/`.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Action;
pub use crate::compat::reviewers::*;
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, effective_workflow, is_authorized, iter_lineage};
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::{Operation, PublishRequest, RequestState, Step, Subject};

/// The approvals of a request that currently count, and how many it needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Approvals {
    /// The people whose approvals count, in order and without duplicates.
    pub approvers: Vec<Principal>,
    /// Every principal that the counted approvals resolve to under the current aliases. One approval can resolve to
    /// two.
    pub persons: BTreeSet<Principal>,
    pub required: u8,
    /// True if all required admins have approved. Only governance changes, and final values that override a
    /// descendant's, require any.
    pub has_all_sides: bool,
}

impl Approvals {
    pub fn are_enough(&self) -> bool {
        self.has_all_sides && self.approvers.len() >= usize::from(self.required)
    }
}

/// The action that a reviewer of `request` must be authorized for.
pub fn review_action(request: &PublishRequest) -> Action {
    match request.operation() {
        Operation::Put | Operation::Delete | Operation::Rollback => Action::Review,
        Operation::Govern if request.needs_admin() => Action::Review,
        Operation::Govern => Action::Govern,
    }
}

/// The approvals that the current policy requires. A request submitted by a machine needs one more, so that the same
/// number of people is involved.
pub(crate) fn required_approval_count(lineage: &[Arc<ConfigNamespace>], is_human: bool) -> u8 {
    effective_workflow(iter_lineage(lineage)).min_approvers + u8::from(!is_human)
}

/// Returns whether the actor of `step` counts as a person under the current identity settings.
pub(crate) fn is_by_person(identity: &Identity, step: &Step) -> bool {
    let login = step.login.as_ref().unwrap_or(&step.actor);
    // The recorded actor may have come from an alias or a session, so its name alone may be ambiguous.
    identity.check_person(login, &step.groups).is_ok() && identity.may_be_human(&step.actor)
}

/// Returns whether the requester does not count as a person under the current identity settings.
pub(crate) fn is_submitted_by_machine(request: &PublishRequest, identity: &Identity) -> bool {
    !request.steps.first().is_some_and(|first| is_by_person(identity, first))
}

/// Counts the approvals of `request`, under the stricter of the policy at submission and the current one.
///
/// A governance change needs an admin of the namespace and one of its parent, who may be the same person. On `/` it
/// needs a second root admin.
pub fn count_approvals(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> Approvals {
    let approvers_with = |has_right: &dyn Fn(&Actor) -> bool| valid_approvers(request, identity, has_right);
    let (approvers, persons) = approvers_with(&|actor| can_review(request, lineage, actor));
    let has_admins = || {
        let has_admin_of = |lineage| {
            !approvers_with(&|actor| is_authorized(iter_lineage(lineage), actor, Action::Govern))
                .0
                .is_empty()
        };
        has_admin_of(lineage) && has_admin_of(parent_lineage(lineage).unwrap_or(lineage))
    };
    // Publishers may give only the extra approvals. Admins must still give those that every governance change needs.
    let has_enough_admins = || {
        let is_admin = |actor: &Actor| {
            is_authorized(iter_lineage(lineage), actor, Action::Govern)
                || is_authorized(
                    iter_lineage(parent_lineage(lineage).unwrap_or(lineage)),
                    actor,
                    Action::Govern,
                )
        };
        approvers_with(&is_admin).0.len() > usize::from(is_submitted_by_machine(request, identity))
    };
    match request.subject {
        Subject::Key(_) => {
            let current_required = required_approval_count(lineage, !is_submitted_by_machine(request, identity));
            let required = request.required_approvals.max(current_required);
            Approvals {
                approvers,
                persons,
                required,
                has_all_sides: !request.needs_admin() || has_admins(),
            }
        }
        Subject::Governance(_) => Approvals {
            approvers,
            persons,
            required: request.required_approvals,
            has_all_sides: has_admins() && (!request.needs_admin() || has_enough_admins()),
        },
    }
}

/// Every role subject that may review `request`: people, and groups, since their members are not known here. Machines
/// and contributors are left out.
pub fn eligible_subjects(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> BTreeSet<Principal> {
    let is_possible = |subject: &Principal| match subject.kind {
        PrincipalKind::User => {
            identity.may_be_human(subject) && find_contributor_name(request, identity, subject).is_none()
        }
        PrincipalKind::Group => true,
        PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => false,
    };
    let assigned = lineage
        .iter()
        .flat_map(|namespace| namespace.settings.governance.roles.values().flatten());
    let subjects: BTreeSet<&Principal> = assigned.collect();
    subjects
        .into_iter()
        .filter(|subject| is_possible(subject))
        .filter(|subject| can_review(request, lineage, &Actor::new((*subject).clone())))
        .cloned()
        .collect()
}

/// Returns whether `request` is waiting for `login` to approve it, or to publish it once approved.
pub fn is_waiting_for(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    login: &Actor,
) -> bool {
    let actor = identity.resolve_actor(login);
    match request.state {
        RequestState::PendingReview => {
            identity.check_person(&login.principal, &login.groups).is_ok()
                && find_contributor_name(request, identity, &login.principal).is_none()
                && !has_approved(request, lineage, identity, &actor.principal)
                && check_distinguishable(request, identity, &login.principal).is_ok()
                && can_review(request, lineage, &actor)
        }
        RequestState::Approved => is_authorized(iter_lineage(lineage), &actor, Action::Publish),
        RequestState::Published | RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded => false,
    }
}

/// Returns whether an approval by `person` already counts, so that repeating it is a no-op.
///
/// Returns false for a pending request that has enough approvals, as after a role was revoked and restored. Repeating
/// an approval then completes the request.
pub(crate) fn has_approved(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    person: &Principal,
) -> bool {
    let approvals = count_approvals(request, lineage, identity);
    let is_undecided = request.state == RequestState::PendingReview && approvals.are_enough();
    approvals.persons.contains(person) && !is_undecided
}

/// Returns whether `actor` has the role to review `request`. The parent's admins may also review a governance change.
pub(crate) fn can_review(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], actor: &Actor) -> bool {
    let own = is_authorized(iter_lineage(lineage), actor, review_action(request));
    match &request.subject {
        Subject::Key(_) => own,
        Subject::Governance(_) => {
            own || parent_lineage(lineage)
                .is_some_and(|above| is_authorized(iter_lineage(above), actor, Action::Govern))
        }
    }
}

/// Everyone who may not approve `request`.
fn contributors(request: &PublishRequest) -> impl Iterator<Item = &Principal> {
    request.contributors.iter()
}

/// The contributors, resolved under the current aliases.
fn resolved_contributors(request: &PublishRequest, identity: &Identity) -> BTreeSet<Principal> {
    contributors(request)
        .map(|login| identity.resolve_person(login))
        .collect()
}

/// The name under which `login` contributed to `request`, if it did. Both the login and its person are compared, so
/// that removing an alias does not allow self-approval.
pub(crate) fn find_contributor_name(
    request: &PublishRequest,
    identity: &Identity,
    login: &Principal,
) -> Option<Principal> {
    let persons = resolved_contributors(request, identity);
    let names = [identity.resolve_person(login), login.clone()];
    names
        .into_iter()
        .find(|name| persons.contains(name) || contributors(request).any(|other| other == name))
}

/// Checks that `login` is provably a different person from all contributors and approvers. The error is the principal
/// that needs an alias.
pub(crate) fn check_distinguishable(
    request: &PublishRequest,
    identity: &Identity,
    login: &Principal,
) -> Result<(), Principal> {
    let approvers = request.approvals().flat_map(Step::actor_and_login);
    let others = request.contributors.iter().chain(approvers);
    let everyone: Vec<_> = others.chain([login]).collect();
    identity.check_comparable(&everyone)
}

/// Resolves the step's recorded actor and login under the current aliases. If the two now resolve to different people,
/// each counts as the step's author.
pub(crate) fn resolve_step_authors(identity: &Identity, step: &Step) -> BTreeSet<Principal> {
    step.actor_and_login()
        .map(|name| identity.resolve_person(name))
        .collect()
}

/// Returns the approvers whose approvals currently count, in order, and the set of all principals that those approvals
/// resolve to.
///
/// An approval does not count if its author has lost the role, now resolves to a contributor, or has already approved.
/// If an alias has changed since the approval, the old and the new person must each pass these checks.
fn valid_approvers(
    request: &PublishRequest,
    identity: &Identity,
    has_right: &dyn Fn(&Actor) -> bool,
) -> (Vec<Principal>, BTreeSet<Principal>) {
    let contributors = resolved_contributors(request, identity);
    let counts = |approval: &Step, person: &Principal, others: &BTreeSet<Principal>| {
        is_by_person(identity, approval)
            && !contributors.contains(person)
            && is_distinguishable(request, identity, others, person)
            && has_right(&approval_actor(approval, person))
    };
    let mut seen = BTreeSet::new();
    let mut approvers = Vec::new();
    for approval in request.approvals() {
        let persons = resolve_step_authors(identity, approval);
        if !persons.iter().all(|person| counts(approval, person, &seen)) {
            continue;
        }
        if seen.is_disjoint(&persons) {
            approvers.push(identity.resolve_person(&approval.actor));
        }
        seen.extend(persons);
    }
    (approvers, seen)
}

/// Returns whether `person` is provably distinct from the contributors and from the `others` who approved.
fn is_distinguishable(
    request: &PublishRequest,
    identity: &Identity,
    others: &BTreeSet<Principal>,
    person: &Principal,
) -> bool {
    let everyone: Vec<_> = request.contributors.iter().chain(others).chain([person]).collect();
    identity.check_comparable(&everyone).is_ok()
}

fn approval_actor(approval: &Step, person: &Principal) -> Actor {
    Actor {
        principal: person.clone(),
        groups: approval.groups.clone(),
        ip: None,
    }
}

/// The lineage of the parent; `None` for `/`.
fn parent_lineage(lineage: &[Arc<ConfigNamespace>]) -> Option<&[Arc<ConfigNamespace>]> {
    lineage.get(1..).filter(|above| !above.is_empty())
}
