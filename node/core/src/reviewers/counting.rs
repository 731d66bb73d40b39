//! Counts distinct, eligible people among recorded approvals, whether they were given in Confman or on a forge.

use std::collections::BTreeSet;

use crate::identity::{Identity, is_spiffe_subject};
use crate::principal::{Actor, Principal};
use crate::publish_request::{ForgeApproval, Step};

/// Who gave an approval, as it was recorded.
#[derive(Clone, Copy)]
pub(super) struct Approval<'a> {
    actor: &'a Principal,
    login: &'a Principal,
    groups: &'a BTreeSet<Principal>,
}

impl<'a> Approval<'a> {
    pub(super) fn from_step(step: &'a Step) -> Self {
        Self {
            actor: &step.actor,
            login: step.login.as_ref().unwrap_or(&step.actor),
            groups: &step.groups,
        }
    }

    pub(super) const fn from_forge(approval: &'a ForgeApproval) -> Self {
        Self {
            actor: &approval.principal,
            login: &approval.login,
            groups: &approval.groups,
        }
    }

    pub(super) fn is_by_person(self, identity: &Identity) -> bool {
        if self.groups.iter().any(is_spiffe_subject) {
            return false;
        }
        if self.actor == self.login && identity.is_human(self.login) {
            return true;
        }
        // The recorded actor may have come from an alias or a session, so its name alone may be ambiguous.
        identity.check_person(self.login, self.groups).is_ok() && identity.may_be_human(self.actor)
    }

    pub(super) fn resolve_authors(self, identity: &Identity) -> BTreeSet<Principal> {
        [self.actor, self.login]
            .map(|name| identity.resolve_person(name))
            .into()
    }
}

/// The approvals to count, and the people who may not give them.
pub(super) struct Candidates<'a> {
    pub(super) approvals: Vec<Approval<'a>>,
    /// Approvals by the members of teams who have no alias. Never together with approvals in Confman.
    pub(super) members: Vec<Approval<'a>>,
    pub(super) contributors: Vec<&'a Principal>,
    pub(super) identity: &'a Identity,
}

impl Candidates<'_> {
    /// Returns the approvers whose approvals currently count, in order, and the set of all principals that those
    /// approvals resolve to.
    ///
    /// An approval does not count if its author lacks the right, now resolves to a contributor, or has already approved.
    /// If an alias has changed since the approval, the old and the new person must each pass these checks.
    pub(super) fn count(&self, has_right: &dyn Fn(&Actor) -> bool) -> (Vec<Principal>, BTreeSet<Principal>) {
        if self.approvals.is_empty() && self.members.is_empty() {
            return (Vec::new(), BTreeSet::new());
        }

        let identity = self.identity;
        let has_contributed = |person: &Principal| {
            self.contributors
                .iter()
                .any(|login| identity.resolve_person(login) == *person)
        };
        let mut seen = BTreeSet::new();
        let mut approvers = Vec::new();
        for approval in &self.approvals {
            let counts = |person: &Principal| {
                let actor = Actor {
                    groups: approval.groups.clone(),
                    ..Actor::new(person.clone())
                };
                !has_contributed(person) && self.is_distinguishable(&seen, person) && has_right(&actor)
            };
            let persons = approval.resolve_authors(identity);
            if !approval.is_by_person(identity) || !persons.iter().all(counts) {
                continue;
            }
            if seen.is_disjoint(&persons) {
                approvers.push(identity.resolve_person(approval.actor));
            }
            seen.extend(persons);
        }
        let members = self.members.iter().map(|member| Actor {
            groups: member.groups.clone(),
            ..Actor::new(member.login.clone())
        });
        approvers.extend(members.filter(has_right).map(|actor| actor.principal));
        (approvers, seen)
    }

    /// Returns whether `person` is provably distinct from the contributors and from the `others` who approved.
    fn is_distinguishable(&self, others: &BTreeSet<Principal>, person: &Principal) -> bool {
        let everyone: Vec<_> = self
            .contributors
            .iter()
            .copied()
            .chain(others)
            .chain([person])
            .collect();
        self.identity.check_comparable(&everyone).is_ok()
    }
}
