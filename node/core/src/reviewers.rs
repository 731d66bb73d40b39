//! Who may approve a request, whose approvals count, and how many are needed, under the current policy and roles.
//!
//! Contributors are the requester and the other authors of a change; their approvals do not count. An alias maps a
//! login to a person, so that two logins of one person count once. Native approvals are those given in Confman, and
//! evidence is the record of the verified pull requests, whose approvals can count too. Start reading at
//! `count_approvals`.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Action;
use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, effective_workflow, is_authorized, iter_lineage, overseeing_lineage};
use crate::obstacles::{People, authorized_subjects, count_named};
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::{
    CoveringPullRequest, Evidence, Operation, PublishRequest, RequestState, RequiredRule, Step, Subject,
};
use crate::review_rules::ApproverRule;

mod counting;
pub(crate) mod deploy_floor;
pub(crate) mod machines;
pub(crate) mod new_admins;
mod own_approval;
mod required_admins;
pub(crate) mod unreviewed;
mod writers;

use counting::{Approval, Candidates};
pub use deploy_floor::floor_to_approve;
pub use machines::{is_key_of_contributor, rules_for_machine};
pub use new_admins::describe_awaited_admins;
pub use own_approval::{OwnApproval, assess_approval, is_waiting_for};
pub use required_admins::{AwaitedAdmins, awaited_admins};
pub use unreviewed::authors_needing_review;

/// The approvals of a request that currently count, and how many it needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Approvals {
    /// The people whose approvals count, in order and without duplicates. With several pull requests, those of the one
    /// that lacks the most.
    pub approvers: Vec<Principal>,
    /// Every principal that the approvals given in Confman resolve to under the current aliases. One approval can
    /// resolve to two.
    pub persons: BTreeSet<Principal>,
    pub required: u8,
    /// True if all required admins have approved. Only governance changes, and final values that override a
    /// descendant's, require any.
    pub has_all_sides: bool,
    pub unmet_rules: Vec<UnmetRule>,
    /// How many more approvals `minNativeApprovals` needs in Confman.
    pub missing_native: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnmetRule {
    pub required: RequiredRule,
    /// The approvers who count towards the rule so far.
    pub approvers: Vec<Principal>,
}

impl Approvals {
    pub fn are_enough(&self) -> bool {
        self.missing() == 0
    }

    /// The fewest further people and machines who could complete the approvals.
    pub fn missing(&self) -> usize {
        self.shortfalls().max().unwrap_or(0) + self.rule_shortfalls(true).max().unwrap_or(0)
    }

    /// How many approvals each rule for machines, or each rule for people, lacks.
    fn rule_shortfalls(&self, machines: bool) -> impl Iterator<Item = usize> {
        let rules = self
            .unmet_rules
            .iter()
            .filter(move |unmet| unmet.required.rule.machines == machines);
        rules.map(|unmet| usize::from(unmet.required.rule.count).saturating_sub(unmet.approvers.len()))
    }

    /// How many approvals by people each requirement lacks.
    fn shortfalls(&self) -> impl Iterator<Item = usize> {
        let people = usize::from(self.required).saturating_sub(self.approvers.len());
        let admins = usize::from(!self.has_all_sides);
        self.rule_shortfalls(false).chain([people, admins, self.missing_native])
    }
}

/// The action that a reviewer of `request` must be authorized for.
pub fn review_action(request: &PublishRequest) -> Action {
    match request.operation() {
        Operation::Put | Operation::Delete | Operation::Rollback => Action::Review,
        Operation::Govern if request.needs_admin() => Action::Review,
        Operation::Govern | Operation::Unknown => Action::Govern,
    }
}

/// The approvals that the current policy requires of a reviewed request. One submitted by a machine needs one more, so
/// that the same number of people is involved.
pub(crate) fn required_approval_count(lineage: &[Arc<ConfigNamespace>], is_human: bool) -> u8 {
    effective_workflow(iter_lineage(lineage)).min_approvers.max(1) + u8::from(!is_human)
}

/// Returns whether the actor of `step` counts as a person under the current identity settings.
pub(crate) fn is_by_person(identity: &Identity, step: &Step) -> bool {
    Approval::from_step(step).is_by_person(identity)
}

/// Returns whether the requester does not count as a person under the current identity settings.
pub(crate) fn is_submitted_by_machine(request: &PublishRequest, identity: &Identity) -> bool {
    !request.steps.first().is_some_and(|first| is_by_person(identity, first))
}

/// The approvals that `request` needs without pull requests: the stricter of the policy at submission and the current one.
///
/// An unreviewed request stays at 0 only while its authors may still publish alone. `new_root_admins` is set on a
/// request that turns review on. An unreviewed governance change that has lost its exemption needs one approval, or two
/// if a machine submitted it. Any other governance change keeps the number that it has recorded.
pub(crate) fn required_in_confman(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> u8 {
    if request.is_unreviewed() && unreviewed::needs_no_review(request, lineage, identity) {
        return 0;
    }
    match request.subject {
        Subject::Governance(_) if !request.requirements.new_root_admins.is_empty() => {
            let current = new_admins::required_approvals(request, identity);
            request.required_approvals.max(current)
        }
        Subject::Key(_) => {
            let current = required_approval_count(lineage, !is_submitted_by_machine(request, identity));
            request.required_approvals.max(current)
        }
        Subject::Governance(_) if request.is_unreviewed() => 1 + u8::from(is_submitted_by_machine(request, identity)),
        Subject::Governance(_) => request.required_approvals,
    }
}

/// The request's evidence, unless the request is open and `workflow.pullRequests` or its forge has changed since.
pub fn current_evidence<'a>(
    request: &'a PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> Option<&'a Evidence> {
    request.evidence().filter(|evidence| {
        let current = lineage.first().and_then(|own| own.pull_request_source(identity));
        request.state.is_final() || current.is_some_and(|(source, forge)| source.digest(forge) == evidence.source)
    })
}

/// Counts the approvals of `request`, under the stricter of the policy at submission and the current one.
///
/// The approvals given in Confman may be enough by themselves. Otherwise, each pull request behind the request must
/// have enough together with them. Pull requests are counted separately because none approves another's changes, and
/// because the author of one may well approve the next. Machines approve the request as a whole, in Confman.
pub fn count_approvals(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> Approvals {
    let native = count_native_approvals(request, lineage, identity);
    let counts = count_each_pull_request(request, lineage, identity, &native);
    // Report the pull request that lacks the most people, with the unmet rules of all of them. The comparison is that
    // of `required - approvers` on both sides, arranged so that it cannot underflow.
    let weakest = counts.into_iter().reduce(|one, other| {
        let lacks_more =
            usize::from(other.required) + one.approvers.len() >= usize::from(one.required) + other.approvers.len();
        let (mut weaker, stronger) = if lacks_more { (other, one) } else { (one, other) };
        for unmet in stronger.unmet_rules {
            if !weaker.unmet_rules.iter().any(|known| known.required == unmet.required) {
                weaker.unmet_rules.push(unmet);
            }
        }
        weaker.persons.extend(stronger.persons);
        weaker.missing_native = weaker.missing_native.max(stronger.missing_native);
        weaker
    });
    // Two requirements apply to the request as a whole: the rules for machines, and the approval by an ancestor's admin
    // of a change that accepts more deploys.
    let mut approvals = weakest.unwrap_or(native);
    approvals
        .unmet_rules
        .extend(machines::awaited_rules(request, lineage, identity));
    approvals
        .unmet_rules
        .extend(deploy_floor::awaited_rule(request, lineage, identity));
    approvals
}

/// Empty if the `native` approvals are enough.
fn count_each_pull_request(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    native: &Approvals,
) -> Vec<Approvals> {
    let evidence = current_evidence(request, lineage, identity).filter(|_| !native.are_enough());
    let pulls = evidence.into_iter().flat_map(|evidence| &evidence.pull_requests);
    pulls
        .map(|pull| count_with_pull_request(request, pull, lineage, identity, native))
        .collect()
}

/// The approvals that all pull requests of `request` lack together.
fn missing_in_pull_requests(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> usize {
    let native = count_native_approvals(request, lineage, identity);
    let counts = count_each_pull_request(request, lineage, identity, &native);
    counts.iter().flat_map(Approvals::shortfalls).sum()
}

/// Returns whether people are known to have written the change that a machine requests without pull requests. They take
/// the place of its extra approval, unless `minNativeApprovals` asks for that.
///
/// The writers must have been found under the current settings, and each must still have an alias, so that none of them
/// can approve under another name. At least one approval always remains required.
pub(crate) fn has_human_writers(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> bool {
    request.fallback().is_some_and(|fallback| {
        let current = lineage.first().and_then(|own| own.pull_request_source(identity));
        current.is_some_and(|(source, forge)| source.digest(forge) == fallback.source)
            && !fallback.writers.is_empty()
            && writers::have_aliases(&fallback.writers, identity)
            && is_submitted_by_machine(request, identity)
            && required_in_confman(request, lineage, identity) > request.requirements.min_native_approvals.max(1)
    })
}

/// Returns whether `request` has verified pull requests, and too few approvals without them.
pub fn rests_on_pull_requests(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> bool {
    request.evidence().is_some() && !count_native_approvals(request, lineage, identity).are_enough()
}

/// Counts the approvals of `pull` together with the `native` ones.
///
/// It counts in two ways. `mixed` joins the approvals in Confman with those of forge accounts that have an alias.
/// `on_forge` has only approvals on the forge, but includes team members without an alias. The two cannot be added up,
/// since such a member could be the same person as an approver in Confman. The result is `mixed`, unless `on_forge` has
/// enough people by itself and lacks less.
fn count_with_pull_request(
    request: &PublishRequest,
    pull: &CoveringPullRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    native: &Approvals,
) -> Approvals {
    let forge_approvals = pull.current_approvals(identity);
    let may_review = |actor: &Actor| can_review(request, lineage, actor);
    // If one of the writers has submitted the request in their own name, they answer for all of it, and the other
    // writers may approve. Otherwise a team in which everyone wrote a part could not review it.
    let is_adopted = writers::is_adopted(request, identity);
    let pull_writers = pull.record.mapped_contributors(identity).filter(|_| !is_adopted);
    let contributors: Vec<_> = request.contributors.iter().chain(pull_writers).collect();

    // From cluster version 4, an approval in Confman counts for each pull request that its giver did not write.
    let (native_approvers, persons) = if pull.writers.is_empty() {
        (native.approvers.clone(), native.persons.clone())
    } else {
        let own = Candidates {
            contributors: contributors.clone(),
            ..native_candidates(request, identity)
        };
        own.count(&may_review)
    };

    // There are two ways to count. Accounts with an alias add to the approvals in Confman; the others count only
    // together with approvals on the forge.
    // `persons` has those whose approvals in Confman count for this pull request, so this selects their steps.
    let counted_steps = request
        .approvals()
        .filter(|step| resolve_step_authors(identity, step).is_subset(&persons));
    let (aliased, mut members): (Vec<_>, Vec<_>) = forge_approvals
        .iter()
        .partition(|it| identity.aliases.contains_key(&it.login));
    // If a contributor has no known account on the forge, any member without an alias could be that contributor.
    members.retain(|_| find_person_without_account(request, identity, &pull.record.forge).is_none());
    let aliased = || aliased.iter().copied().map(Approval::from_forge);
    let mixed = Candidates {
        approvals: aliased().chain(counted_steps.map(Approval::from_step)).collect(),
        members: Vec::new(),
        contributors: contributors.clone(),
        identity,
    };
    let on_forge = Candidates {
        approvals: aliased().collect(),
        members: members.into_iter().map(Approval::from_forge).collect(),
        contributors,
        identity,
    };

    // A rule of a descendant may match a key only under another spelling. Every pull request must then meet it.
    // So must a rule that matches inside a value.
    let applies = |required: &&RequiredRule| {
        let matches = |key| required.rule.matches_setting(key, request.requirements.any_spelling);
        let mut inside = request.inheritance.iter().flat_map(|it| &it.reach.patterns);
        pull.keys.iter().any(matches)
            || !request.effective_changes().any(|change| matches(change.key))
            || inside.any(|pattern| required.rule.keys.contains(pattern))
    };

    let is_unaliased = |login: &&Principal| !identity.aliases.contains_key(*login);
    let unaliased_writers = || pull.writers.iter().filter(is_unaliased);
    // A member without an alias could give one of the approvals in Confman to their own change.
    let min_native = usize::from(request.requirements.min_native_approvals);
    let min_native =
        min_native + usize::from(min_native > 0 && unaliased_writers().any(|it| pull.members.contains_key(it)));

    let count = |candidates: &Candidates<'_>, are_writers_distinct: bool| {
        // A machine's request needs an extra approval so that as many people are involved as in a person's. A human
        // author is that extra person, provided that no writer could also be one of the counted approvers.
        let drops_extra =
            are_writers_distinct && pull.record.has_human_author && is_submitted_by_machine(request, identity);
        Approvals {
            approvers: candidates.count(&may_review).0,
            persons: persons.clone(),
            required: native.required.saturating_sub(u8::from(drops_extra)).max(1),
            // Only admins in Confman can approve what is a governance change.
            has_all_sides: native.has_all_sides,
            unmet_rules: unmet_rules(
                request.requirements.rules.iter().filter(applies),
                candidates,
                &may_review,
            ),
            missing_native: min_native.saturating_sub(native_approvers.len()),
        }
    };

    let mixed = count(&mixed, writers::have_aliases(&pull.writers, identity));
    // Without aliases, accounts differ provably only from each other, so the forge's approvals must suffice alone.
    let on_forge = count(&on_forge, unaliased_writers().all(|it| pull.members.contains_key(it)));
    let suffices = on_forge.approvers.len() >= usize::from(on_forge.required) && on_forge.unmet_rules.is_empty();
    if suffices && on_forge.missing() < mixed.missing() {
        on_forge
    } else {
        mixed
    }
}

/// A contributor of `request` who could be any account on `forge` that has no alias.
pub(crate) fn find_person_without_account<'a>(
    request: &'a PublishRequest,
    identity: &Identity,
    forge: &str,
) -> Option<&'a Principal> {
    request.contributors.iter().find(|name| {
        let (person, mut aliases) = (identity.resolve_person(name), identity.aliases.iter());
        identity.may_be_human(name) && !aliases.any(|(login, target)| login.realm == forge && *target == person)
    })
}

/// Returns whether `request` needs pull requests that members of teams approved. It is then published only on a recent
/// reading of those teams.
pub fn rests_on_teams(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> bool {
    let has_member = |pull: &CoveringPullRequest| {
        pull.record
            .approvals
            .iter()
            .any(|it| pull.members.contains_key(&it.login))
    };
    current_evidence(request, lineage, identity).is_some_and(|evidence| evidence.pull_requests.iter().any(has_member))
        && rests_on_pull_requests(request, lineage, identity)
}

fn unmet_rules<'a>(
    rules: impl Iterator<Item = &'a RequiredRule>,
    candidates: &Candidates<'_>,
    may_review: &dyn Fn(&Actor) -> bool,
) -> Vec<UnmetRule> {
    let unmet = rules.filter(|required| !required.rule.machines).filter_map(|required| {
        let (approvers, _) = candidates.count(&|actor| {
            (actor.is_among(&required.rule.subjects) && may_review(actor)) || required.is_met_from_below_by(actor)
        });
        (approvers.len() < usize::from(required.rule.count)).then(|| UnmetRule {
            required: required.clone(),
            approvers,
        })
    });
    unmet.collect()
}

/// Returns whether the approvals that `request` got in Confman meet `rule`.
pub(crate) fn meets_rule(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    rule: &ApproverRule,
) -> bool {
    let is_named = |actor: &Actor| actor.is_among(&rule.subjects) && can_review(request, lineage, actor);
    native_candidates(request, identity).count(&is_named).0.len() >= usize::from(rule.count)
}

/// Returns whether the requester and the approvers of `request` could lift a freeze of the first namespace of `lineage`:
/// two of them are its admins, and one is an admin of its parent. The owner's request needs nobody else.
pub(crate) fn could_lift_freeze(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> bool {
    admins_missing_to_lift_freeze(request, lineage, identity) == [0, 0]
}

/// How many admins of the namespace, and how many of its parent, [`could_lift_freeze`] still needs.
fn admins_missing_to_lift_freeze(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> [usize; 2] {
    let steps = request.steps.first().into_iter().chain(request.approvals());
    let candidates = Candidates {
        approvals: steps.map(Approval::from_step).collect(),
        members: Vec::new(),
        contributors: Vec::new(),
        identity,
    };
    let admins_of = |lineage| {
        let is_admin = |actor: &Actor| is_authorized(iter_lineage(lineage), actor, Action::Govern);
        candidates.count(&is_admin).0.len()
    };
    let above = parent_lineage(lineage).unwrap_or(lineage);
    let is_by_owner = identity.is_owner(&request.requested_by);
    let own: usize = if is_by_owner { 1 } else { 2 };
    [(own, lineage), (1, above)].map(|(needed, lineage)| needed.saturating_sub(admins_of(lineage)))
}

fn native_candidates<'a>(request: &'a PublishRequest, identity: &'a Identity) -> Candidates<'a> {
    Candidates {
        approvals: request.approvals().map(Approval::from_step).collect(),
        members: Vec::new(),
        contributors: contributors(request, identity).collect(),
        identity,
    }
}

/// Returns whether an approval by `actor` would count towards an approver rule that is unmet.
pub(crate) fn helps_unmet_rule(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    actor: &Actor,
) -> bool {
    let helps = |unmet: &UnmetRule| {
        actor.is_among(&unmet.required.rule.subjects) && !unmet.approvers.contains(&actor.principal)
    };
    !request.requirements.rules.is_empty()
        && count_native_approvals(request, lineage, identity)
            .unmet_rules
            .iter()
            .any(helps)
}

/// Counts the approvals given in Confman.
fn count_native_approvals(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> Approvals {
    // A request that turns review on is approved by the root admins that it names.
    if request.awaits_new_admins() {
        return new_admins::count_approvals(request, lineage, identity);
    }

    let candidates = native_candidates(request, identity);
    let may_review = |actor: &Actor| can_review(request, lineage, actor);
    // A recursive deletion stands for a request in each namespace, so the reviewers of all of them count.
    let is_recursive = request.subtree().is_some();
    let rules = &request.requirements.rules;
    let reviews_below = |actor: &Actor| is_recursive && rules.iter().any(|it| it.is_met_from_below_by(actor));
    let (approvers, persons) = candidates.count(&|actor| may_review(actor) || reviews_below(actor));

    let required = required_in_confman(request, lineage, identity);
    Approvals {
        approvers,
        persons,
        // `has_human_writers` is true only if more than one approval is required, so at least one remains.
        required: required - u8::from(has_human_writers(request, lineage, identity)),
        // An unreviewed request, or a recovery of root admins, needs no approval at all.
        has_all_sides: required == 0 || required_admins::have_approved(request, lineage, identity),
        unmet_rules: unmet_rules(request.requirements.rules.iter(), &candidates, &may_review),
        missing_native: 0,
    }
}

/// Every role subject that may review `request`: people, and groups, since their members are not known here. Machines
/// are left out, and so are contributors and the users who cannot be told apart from them.
pub fn eligible_subjects(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> BTreeSet<Principal> {
    if request.awaits_new_admins() {
        return new_admins::eligible_subjects(request, identity);
    }
    let is_possible = |subject: &Principal| match subject.kind {
        PrincipalKind::User => {
            identity.may_be_human(subject)
                && find_contributor_name(request, identity, subject).is_none()
                && find_namesake(request, identity, subject).is_none()
                && check_distinguishable(request, identity, subject).is_ok()
        }
        PrincipalKind::Group => true,
        PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => false,
    };
    let assigned = lineage
        .iter()
        .flat_map(|namespace| namespace.settings.governance.subjects());
    let subjects: BTreeSet<&Principal> = assigned.collect();
    let from_below = request
        .requirements
        .rules
        .iter()
        .filter(|required| !required.rule.machines)
        .flat_map(|it| &it.reviewers & &it.rule.subjects);
    subjects
        .into_iter()
        .filter(|subject| can_review(request, lineage, &Actor::new((*subject).clone())))
        .cloned()
        .chain(from_below)
        .filter(is_possible)
        .collect()
}

/// Returns whether `subjects` could be `count` different people. A group can be any number.
pub fn could_be_people(subjects: &BTreeSet<Principal>, count: u8, identity: &Identity) -> bool {
    let rule = ApproverRule {
        keys: Vec::new(),
        subjects: subjects.clone(),
        count,
        machines: false,
    };
    count_named(&rule, &subjects.iter().collect(), People::new(identity)) >= usize::from(count)
}

/// Returns whether enough reviewers could still meet `required`, leaving out the contributors of `request`.
pub fn can_rule_be_met(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    required: &RequiredRule,
) -> bool {
    let eligible: BTreeSet<Principal> = if required.rule.machines {
        let viewers = authorized_subjects(lineage, required.rule.required_action());
        viewers.into_iter().cloned().collect()
    } else {
        eligible_subjects(request, lineage, identity)
    };
    let is_free = |subject: &&Principal| find_contributor_name(request, identity, subject).is_none();
    let rule = ApproverRule {
        subjects: required.rule.subjects.iter().filter(is_free).cloned().collect(),
        ..required.rule.clone()
    };
    let reviewers = eligible
        .iter()
        .chain(required.reviewers.iter().filter(is_free))
        .collect();
    count_named(&rule, &reviewers, People::new(identity)) >= usize::from(rule.count)
}

/// Returns whether a descendant's rule asks `actor` to approve `request`. Such a person may read and review it without a
/// role in its namespace, as long as they may review in a namespace that sets the rule.
pub fn is_asked_from_below(
    request: &PublishRequest,
    actor: &Actor,
    mut may_review_in: impl FnMut(&NamespacePath) -> bool,
) -> bool {
    let rules = request
        .requirements
        .rules
        .iter()
        .filter(|required| !required.rule.machines);
    let mut named = rules.filter(|it| request.requirements.any_spelling && actor.is_among(&it.rule.subjects));
    named.any(|it| it.namespace.is_below(&request.namespace) && may_review_in(&it.namespace))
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

/// Returns whether `actor` has the role to review `request`. The parent's admins may also review a governance change,
/// those of an ancestor whose approval it needs, and the new root admins if it turns review on.
pub(crate) fn can_review(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], actor: &Actor) -> bool {
    let own = is_authorized(iter_lineage(lineage), actor, review_action(request));
    match &request.subject {
        Subject::Key(_) => own,
        Subject::Governance(_) => {
            own || actor.is_among(&request.requirements.new_root_admins)
                || parent_lineage(lineage)
                    .is_some_and(|above| is_authorized(iter_lineage(above), actor, Action::Govern))
                || floor_to_approve(request, lineage).is_some_and(|floor| deploy_floor::is_admin_of(floor, actor))
        }
    }
}

/// Everyone whose approval does not count for `request` as a whole, which includes those who wrote it in Git.
fn contributors<'a>(request: &'a PublishRequest, identity: &'a Identity) -> impl Iterator<Item = &'a Principal> {
    request
        .contributors
        .iter()
        .chain(writers::of_any_part(request, identity))
}

/// The contributors, resolved under the current aliases.
pub(crate) fn resolved_contributors(request: &PublishRequest, identity: &Identity) -> BTreeSet<Principal> {
    contributors(request, identity)
        .map(|login| identity.resolve_person(login))
        .collect()
}

/// The name under which `login` contributed to every part of `request`, if it did. Both the login and its person are compared, so
/// that removing an alias does not allow self-approval.
pub(crate) fn find_contributor_name(
    request: &PublishRequest,
    identity: &Identity,
    login: &Principal,
) -> Option<Principal> {
    let barred = || {
        request
            .contributors
            .iter()
            .chain(writers::of_every_part(request, identity))
    };
    let names = [identity.resolve_person(login), login.clone()];
    names
        .into_iter()
        .find(|name| barred().any(|other| other == name || identity.resolve_person(other) == *name))
}

/// A name in a request that may be a reviewer's own in another spelling.
pub(crate) enum Namesake<'a> {
    Contributor(&'a Principal),
    Approver(&'a Principal),
}

/// Finds who has contributed to `request` or approved it under another spelling of `login`. Counting compares names exactly,
/// so from cluster version 9 such an approval is never recorded.
pub(crate) fn find_namesake<'a>(
    request: &'a PublishRequest,
    identity: &'a Identity,
    login: &Principal,
) -> Option<Namesake<'a>> {
    if let Some(name) = identity.find_namesake(login, contributors(request, identity)) {
        return Some(Namesake::Contributor(name));
    }
    let pulls = request.evidence().into_iter().flat_map(|it| &it.pull_requests);
    let on_forge = pulls.flat_map(|pull| &pull.record.approvals).map(|it| &it.login);
    let approvers = request.approvals().flat_map(Step::actor_and_login).chain(on_forge);
    identity.find_namesake(login, approvers).map(Namesake::Approver)
}

/// Checks that `login` is provably a different person from all contributors and approvers. The error is the principal
/// that needs an alias.
pub(crate) fn check_distinguishable(
    request: &PublishRequest,
    identity: &Identity,
    login: &Principal,
) -> Result<(), Principal> {
    let approvers = request.approvals().flat_map(Step::actor_and_login);
    let others = contributors(request, identity).chain(approvers);
    let everyone: Vec<_> = others.chain([login]).collect();
    new_admins::identity_for(request, identity).check_comparable(&everyone)
}

/// Resolves the step's recorded actor and login under the current aliases. If the two now resolve to different people,
/// each counts as the step's author.
pub(crate) fn resolve_step_authors(identity: &Identity, step: &Step) -> BTreeSet<Principal> {
    Approval::from_step(step).resolve_authors(identity)
}

/// The lineage whose admins approve as those of the parent; `None` for `/`.
fn parent_lineage(lineage: &[Arc<ConfigNamespace>]) -> Option<&[Arc<ConfigNamespace>]> {
    overseeing_lineage(lineage, 1)
}
