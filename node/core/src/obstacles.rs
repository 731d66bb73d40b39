//! Finds rules that the people with roles cannot meet.
//!
//! Nodes do not know the members of a group, so a group may stand for anyone. Only what is certain is reported.
//!
//! For example, `minApprovers: 2` in a namespace with one publisher would keep every request waiting. Subjects are
//! counted as people: logins that are aliases of one person count once, and so do namesakes, which are names that
//! differ only in spelling.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::{Action, Role};
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::identity::{CERTIFICATE_REALM, Identity};
use crate::namespace::{ConfigNamespace, approver_rules, effective_workflow, is_authorized_permanently, iter_lineage};
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::review_rules::ApproverRule;

/// One root admin requests a change of `/`, and another approves it.
pub(crate) const MIN_ROOT_ADMINS: usize = 2;

/// Comparing spellings takes quadratic time, and more people than this meet any rule.
const MAX_COMPARED_PEOPLE: usize = 32;

/// Tells which people the subjects of roles and rules stand for.
#[derive(Clone, Copy)]
pub(crate) struct People<'a> {
    identity: &'a Identity,
    counts_sessions: bool,
    merges_namesakes: bool,
}

impl<'a> People<'a> {
    pub(crate) fn new(identity: &'a Identity) -> Self {
        Self {
            identity,
            counts_sessions: true,
            merges_namesakes: true,
        }
    }

    /// For the rules of ownership, which old log entries replay through.
    pub(crate) fn by_exact_name(identity: &'a Identity) -> Self {
        Self {
            merges_namesakes: false,
            ..Self::new(identity)
        }
    }

    /// For rules that old log entries replay through. Those did not count the ARN of an AWS session.
    pub(crate) fn at_version_of(cluster: &'a ClusterRecord) -> Self {
        Self {
            identity: &cluster.identity,
            counts_sessions: cluster.has(Feature::UnreviewedRequests),
            merges_namesakes: cluster.has(Feature::Namesakes),
        }
    }

    /// The most people that `subjects` may stand for.
    pub(crate) fn count<'s>(self, subjects: impl IntoIterator<Item = &'s Principal>) -> usize {
        let mut people = BTreeSet::new();
        for subject in subjects {
            if subject.kind == PrincipalKind::Group && self.identity.may_have_people(subject) {
                return usize::MAX;
            }
            people.extend(self.find(subject));
        }
        if !self.merges_namesakes || people.len() > MAX_COMPARED_PEOPLE {
            return people.len();
        }
        let is_first = |person: &&Principal| self.identity.find_namesake(person, people.range(..*person)).is_none();
        people.iter().filter(is_first).count()
    }

    /// An AWS session keeps the roles of its ARN. A login that is an alias never acts with its own roles.
    fn find(self, subject: &Principal) -> Option<Principal> {
        let actor = self.identity.resolve_actor(&Actor::new(subject.clone()));
        let has_roles = actor.principal == *subject || (self.counts_sessions && actor.groups.contains(subject));
        (has_roles && self.identity.may_be_human(subject)).then_some(actor.principal)
    }
}

/// The most machines that `subjects` may stand for.
fn count_machines<'a>(subjects: impl IntoIterator<Item = &'a Principal>, identity: &Identity) -> usize {
    let mut count = 0;
    for subject in subjects {
        if subject.kind == PrincipalKind::Group {
            return usize::MAX;
        }
        // Any certificate may turn out to have a SPIFFE ID.
        count += usize::from(subject.realm == CERTIFICATE_REALM || !identity.is_human(subject));
    }
    count
}

/// The subjects whose permanent role allows `action` in the first namespace of `lineage`.
pub(crate) fn authorized_subjects(lineage: &[Arc<ConfigNamespace>], action: Action) -> BTreeSet<&Principal> {
    let assigned = lineage
        .iter()
        .flat_map(|it| it.settings.governance.roles.values().flatten());
    let is_allowed = |it: &&Principal| is_authorized_permanently(lineage, &Actor::new((*it).clone()), action);
    assigned.filter(is_allowed).collect()
}

/// The most people, or machines if the rule is for them, who are among the subjects of `rule` and among `reviewers`.
///
/// A group on one side may contain everyone on the other side, so the other side is then counted whole.
pub(crate) fn count_named(rule: &ApproverRule, reviewers: &BTreeSet<&Principal>, people: People<'_>) -> usize {
    let named = rule.subjects.iter();
    let possible: Vec<&Principal> = if reviewers.iter().any(|subject| rule.treats_as_group(subject)) {
        named.collect()
    } else if rule.subjects.iter().any(|subject| rule.treats_as_group(subject)) {
        reviewers.iter().copied().collect()
    } else if rule.machines {
        named.filter(|subject| reviewers.contains(subject)).collect()
    } else {
        let reviewing: BTreeSet<Principal> = reviewers.iter().filter_map(|subject| people.find(subject)).collect();
        let is_reviewer = |subject: &&Principal| people.find(subject).is_some_and(|person| reviewing.contains(&person));
        named.filter(is_reviewer).collect()
    };
    if rule.machines {
        count_machines(possible, people.identity)
    } else {
        people.count(possible)
    }
}

pub(crate) fn can_be_met(rule: &ApproverRule, lineage: &[Arc<ConfigNamespace>], people: People<'_>) -> bool {
    count_named(rule, &authorized_subjects(lineage, rule.required_action()), people) >= usize::from(rule.count)
}

/// A setting that keeps changes from being published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The setting, such as `workflow.approvers`.
    pub field: &'static str,
    /// What cannot be met, and how to repair it.
    pub message: String,
}

/// Lists the rules that nobody can meet in the first namespace of `lineage`.
pub fn find_obstacles(lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> Vec<Obstacle> {
    let Some(own) = lineage.first() else {
        return Vec::new();
    };
    let (path, reviewers) = (&own.path, authorized_subjects(lineage, Action::Review));
    let mut obstacles = Vec::new();
    let mut add = |field, message| obstacles.push(Obstacle { field, message });
    let workflow = effective_workflow(iter_lineage(lineage));
    let people = People::new(identity);
    let (needed, publishers) = (workflow.min_approvers, people.count(reviewers));
    if workflow.require_approval && publishers < usize::from(needed) {
        let message = format!(
            "{path} needs {needed} approvals, but the number of people with the role publisher is {publishers}; grant that \
             role, or lower minApprovers"
        );
        add("workflow.minApprovers", message);
    }
    for (owner, rule) in approver_rules(lineage) {
        if !can_be_met(rule, lineage, people) {
            let role = rule.required_action().minimum_role();
            let message =
                format!("nobody in {path} can give {rule}; grant them the role {role}, or change the rule of {owner}");
            add("workflow.approvers", message);
        }
    }
    let admins = own.settings.governance.roles.get(&Role::Admin).into_iter().flatten();
    if path.is_root() && identity.owner.is_none() && people.count(admins) < MIN_ROOT_ADMINS {
        let message = "/ has only one person as admin, so nobody can approve a new admin or lift a freeze of /; add \
                       one with confman-node recover-admins";
        add("roles.admin", message.to_owned());
    }
    obstacles
}
