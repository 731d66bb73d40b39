//! Who may agree to a request, whose agreement counts, and how much of it is needed: by the policy and the roles of now.
//!
//! A lineage is the namespace of the request and its existing ancestors, nearest first, ending with `/`.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Action;
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, effective_workflow, is_authorized, iter_lineage};
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::{Operation, PublishRequest, RequestState, Step, Subject};

/// What the approvals of a request come to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Approvals {
    /// Whose approvals count, in order, each person once.
    pub approvers: Vec<Principal>,
    /// The same people under every name that they are known by now.
    pub persons: BTreeSet<Principal>,
    /// How many are needed.
    pub required: u8,
    /// True if those who must have a say all have; only governance, and a final value over a descendant's, asks for admins.
    pub has_all_sides: bool,
}

impl Approvals {
    /// True if nobody else has to agree.
    pub fn are_enough(&self) -> bool {
        self.has_all_sides && self.approvers.len() >= usize::from(self.required)
    }
}

/// The right that a review of `request` needs.
pub fn review_action(request: &PublishRequest) -> Action {
    match request.operation() {
        Operation::Put | Operation::Delete | Operation::Rollback => Action::Review,
        Operation::Govern if request.needs_admin() => Action::Review,
        Operation::Govern => Action::Govern,
    }
}

/// What the policy in force asks for; one more when no named human asked, so that a robot never stands in for one.
pub fn required_approvals(lineage: &[Arc<ConfigNamespace>], identity: &Identity, requested_by: &Principal) -> u8 {
    required_approval_count(lineage, identity.is_human(requested_by))
}

pub(crate) fn required_approval_count(lineage: &[Arc<ConfigNamespace>], is_human: bool) -> u8 {
    effective_workflow(iter_lineage(lineage)).min_approvers + u8::from(!is_human)
}

/// True if a person took `step`, by the rules in force now.
pub(crate) fn is_by_person(identity: &Identity, step: &Step) -> bool {
    let login = step.login.as_ref().unwrap_or(&step.actor);
    // The person of then was reached through an alias or a session, so their name alone may be ambiguous.
    identity.check_person(login, &step.groups).is_ok() && identity.may_be_human(&step.actor)
}

/// True unless a person submitted `request`, by the rules in force now.
pub(crate) fn is_submitted_by_machine(request: &PublishRequest, identity: &Identity) -> bool {
    !request.steps.first().is_some_and(|first| is_by_person(identity, first))
}

/// Counts the approvals of `request`. The policy at submission and the one now must both be met: the stricter is asked
/// for. Of governance: an admin of the namespace and one of its parent, who may be one person; of `/`, another admin.
pub fn approvals(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> Approvals {
    let counted = |has_right: &dyn Fn(&Actor) -> bool| valid_approvers(request, identity, has_right);
    let (approvers, persons) = counted(&|actor| may_review(request, lineage, actor));
    let has_admins = || {
        let has_admin_of = |lineage| {
            !counted(&|actor| is_authorized(iter_lineage(lineage), actor, Action::Govern))
                .0
                .is_empty()
        };
        has_admin_of(lineage) && has_admin_of(parent_lineage(lineage).unwrap_or(lineage))
    };
    // Publishers give only the approvals beyond those that every governance change needs.
    let has_usual_admins = || {
        let is_admin = |actor: &Actor| {
            is_authorized(iter_lineage(lineage), actor, Action::Govern)
                || is_authorized(
                    iter_lineage(parent_lineage(lineage).unwrap_or(lineage)),
                    actor,
                    Action::Govern,
                )
        };
        counted(&is_admin).0.len() > usize::from(is_submitted_by_machine(request, identity))
    };
    match request.subject {
        Subject::Key(_) => {
            let now = required_approval_count(lineage, !is_submitted_by_machine(request, identity));
            let required = request.required_approvals.max(now);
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
            has_all_sides: has_admins() && (!request.needs_admin() || has_usual_admins()),
        },
    }
}

/// Every role subject that may review `request`: people, and groups, since nobody here knows who is in one. Machines and
/// those who had a hand in the change are left out.
pub fn eligible_subjects(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> BTreeSet<Principal> {
    let is_possible = |subject: &Principal| match subject.kind {
        PrincipalKind::User => identity.may_be_human(subject) && contributed_as(request, identity, subject).is_none(),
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
        .filter(|subject| may_review(request, lineage, &Actor::new((*subject).clone())))
        .cloned()
        .collect()
}

/// True if `request` waits for something that `login` can do: approve it, or publish what others have approved.
pub fn waits_for(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    login: &Actor,
) -> bool {
    let actor = identity.canonical_actor(login);
    match request.state {
        RequestState::PendingReview => {
            identity.check_person(&login.principal, &login.groups).is_ok()
                && contributed_as(request, identity, &login.principal).is_none()
                && !has_approved(request, lineage, identity, &actor.principal)
                && check_distinguishable(request, identity, &login.principal).is_ok()
                && may_review(request, lineage, &actor)
        }
        RequestState::Approved => is_authorized(iter_lineage(lineage), &actor, Action::Publish),
        RequestState::Published | RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded => false,
    }
}

/// True if an approval of `person` counts and saying it again changes nothing. It does where enough count without having decided, as
/// after a role that was lost and given back: nobody else has to say anything then.
pub(crate) fn has_approved(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    person: &Principal,
) -> bool {
    let approvals = approvals(request, lineage, identity);
    let is_undecided = request.state == RequestState::PendingReview && approvals.are_enough();
    approvals.persons.contains(person) && !is_undecided
}

/// The right to review: of governance, the admins of the namespace above have it too.
pub(crate) fn may_review(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], actor: &Actor) -> bool {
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

/// The same people under the names of now.
fn resolved_contributors(request: &PublishRequest, identity: &Identity) -> BTreeSet<Principal> {
    contributors(request).map(|login| identity.canonical(login)).collect()
}

/// The name under which `login` had a hand in `request`, if so. The login counts as well as the person, so that an alias
/// that was taken away since opens no door.
pub(crate) fn contributed_as(request: &PublishRequest, identity: &Identity, login: &Principal) -> Option<Principal> {
    let persons = resolved_contributors(request, identity);
    let names = [identity.canonical(login), login.clone()];
    names
        .into_iter()
        .find(|name| persons.contains(name) || contributors(request).any(|other| other == name))
}

/// Refuses a login of which it cannot be told that it is none of those who had a say: the one that nothing is known of.
pub(crate) fn check_distinguishable(
    request: &PublishRequest,
    identity: &Identity,
    login: &Principal,
) -> Result<(), Principal> {
    let approvers = request.approvals().flat_map(Step::names);
    let others = request.contributors.iter().chain(approvers);
    let everyone: Vec<_> = others.chain([login]).collect();
    identity.check_comparable(&everyone)
}

/// Who took a step, by what is known now of the login and of the person that it was known for then: one, or else two of
/// whom neither is to be taken for another.
pub(crate) fn step_persons(identity: &Identity, step: &Step) -> BTreeSet<Principal> {
    step.names().map(|name| identity.canonical(name)).collect()
}

/// Whose approvals count by what holds now, in order: one who has lost the right since, who turned out to be someone who
/// had a hand in the change, or the same person again, has no say. Where a login is known for another person now than
/// then, all of that must hold for both. Also gives every name of them.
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
        let persons = step_persons(identity, approval);
        if !persons.iter().all(|person| counts(approval, person, &seen)) {
            continue;
        }
        if seen.is_disjoint(&persons) {
            approvers.push(identity.canonical(&approval.actor));
        }
        seen.extend(persons);
    }
    (approvers, seen)
}

/// An approval counts only while it is known that the person is none of those who had a hand in the change, and none of the `others`
/// who approved it.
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

/// The namespaces above the first; none for `/`.
fn parent_lineage(lineage: &[Arc<ConfigNamespace>]) -> Option<&[Arc<ConfigNamespace>]> {
    lineage.get(1..).filter(|above| !above.is_empty())
}
