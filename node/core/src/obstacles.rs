//! Finds rules that the people with roles cannot meet.
//!
//! Nodes do not know the members of a group, so a group may stand for anyone. Only what is certain is reported.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::{Action, Role};
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, approver_rules, effective_workflow, is_authorized, iter_lineage};
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::review_rules::ApproverRule;

/// One root admin requests a change of `/`, and another approves it.
pub(crate) const MIN_ROOT_ADMINS: usize = 2;

/// The most people that `subjects` may stand for.
pub(crate) fn count_people<'a>(subjects: impl IntoIterator<Item = &'a Principal>, identity: &Identity) -> usize {
    let mut people = BTreeSet::new();
    for subject in subjects {
        if subject.kind == PrincipalKind::Group {
            return usize::MAX;
        }
        // A login that is an alias acts as its person, and never with its own roles.
        if identity.may_be_human(subject) && identity.resolve_person(subject) == *subject {
            people.insert(subject);
        }
    }
    people.len()
}

/// The subjects whose role lets them review in the first namespace of `lineage`.
pub(crate) fn reviewer_subjects(lineage: &[Arc<ConfigNamespace>]) -> BTreeSet<&Principal> {
    let assigned = lineage
        .iter()
        .flat_map(|it| it.settings.governance.roles.values().flatten());
    let may_review = |it: &&Principal| is_authorized(iter_lineage(lineage), &Actor::new((*it).clone()), Action::Review);
    assigned.filter(may_review).collect()
}

/// The most people who are among the subjects of `rule` and among `reviewers`.
pub(crate) fn count_named(rule: &ApproverRule, reviewers: &BTreeSet<&Principal>, identity: &Identity) -> usize {
    let is_group = |subject: &Principal| subject.kind == PrincipalKind::Group;
    let named = rule.subjects.iter();
    if reviewers.iter().any(|it| is_group(it)) {
        count_people(named, identity)
    } else if rule.subjects.iter().any(is_group) {
        count_people(reviewers.iter().copied(), identity)
    } else {
        count_people(named.filter(|it| reviewers.contains(it)), identity)
    }
}

pub(crate) fn can_be_met(rule: &ApproverRule, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> bool {
    count_named(rule, &reviewer_subjects(lineage), identity) >= usize::from(rule.count)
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
    let (path, reviewers) = (&own.path, reviewer_subjects(lineage));
    let mut obstacles = Vec::new();
    let mut add = |field, message| obstacles.push(Obstacle { field, message });
    let workflow = effective_workflow(iter_lineage(lineage));
    let (needed, people) = (
        workflow.min_approvers,
        count_people(reviewers.iter().copied(), identity),
    );
    if workflow.require_approval && people < usize::from(needed) {
        let message = format!(
            "{path} needs {needed} approvers, but the number of people with the role publisher is {people}; grant that \
             role, or lower minApprovers"
        );
        add("workflow.minApprovers", message);
    }
    for (owner, rule) in approver_rules(lineage) {
        if count_named(rule, &reviewers, identity) < usize::from(rule.count) {
            let message = format!(
                "nobody in {path} can give {rule}; grant them the role publisher, or change the rule of {owner}"
            );
            add("workflow.approvers", message);
        }
    }
    let admins = own.settings.governance.roles.get(&Role::Admin).into_iter().flatten();
    if path.is_root() && count_people(admins, identity) < MIN_ROOT_ADMINS {
        let message = "/ has only one person as admin, so nobody can approve a new admin or lift a freeze of /; add \
                       one with confman-node recover-admins";
        add("roles.admin", message.to_owned());
    }
    obstacles
}
