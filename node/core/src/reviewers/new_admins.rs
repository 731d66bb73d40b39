//! Reviews the request that turns review on under the rules that it brings: two of the root admins that it names must
//! have requested or approved it. That proves that they can log in, count as people and can be told apart, which their
//! names do not.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::counting::{Approval, Candidates};
use super::unreviewed::{authors_needing_review, needs_no_review};
use super::{Approvals, find_contributor_name, native_candidates};
use crate::access::{Action, Role};
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, NamespaceSettings, is_authorized, iter_lineage};
use crate::ownership::are_two_people;
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::{GovernanceChange, PublishRequest, RequestState, Subject};

/// The most subjects that a message lists.
const MAX_NAMES: usize = 8;

/// Returns the root admins after `change` of `namespace` if it would turn review on, and otherwise none.
pub(crate) fn find(change: &GovernanceChange, namespace: &ConfigNamespace, identity: &Identity) -> BTreeSet<Principal> {
    if identity.owner.is_none() || !namespace.path.is_root() {
        return BTreeSet::new();
    }
    let admins_in = |settings: &NamespaceSettings| settings.governance.roles.get(&Role::Admin).cloned();
    let admins = match change {
        GovernanceChange::Settings(change) => admins_in(&change.applied_to(&namespace.settings)),
        GovernanceChange::Cluster(change) => Some(change.governance.root_admins.clone()),
        GovernanceChange::Identity(_) => admins_in(&namespace.settings),
        GovernanceChange::Entry { .. } | GovernanceChange::StampKey(_) | GovernanceChange::Erasure(_) => None,
    };
    let admins = admins.filter(|admins| are_two_people(admins, &identity_after(change, identity)));
    admins.unwrap_or_default()
}

fn identity_after(change: &GovernanceChange, identity: &Identity) -> Identity {
    change.identity().unwrap_or(identity).in_place_of(identity)
}

impl PublishRequest {
    /// Returns whether this request turns review on only once the root admins that it names have approved.
    pub(crate) fn awaits_new_admins(&self) -> bool {
        !self.requirements.new_root_admins.is_empty() && self.required_approvals > 0
    }
}

/// The identity settings that decide who counts as a reviewer of `request`.
pub(super) fn identity_for<'a>(request: &PublishRequest, identity: &'a Identity) -> Cow<'a, Identity> {
    match &request.subject {
        Subject::Governance(change) if !request.requirements.new_root_admins.is_empty() => {
            Cow::Owned(identity_after(change, identity).without_owner())
        }
        Subject::Governance(_) | Subject::Key(_) => Cow::Borrowed(identity),
    }
}

/// One approval is enough if the requester is one of the two people.
pub(crate) fn required_approvals(request: &PublishRequest, identity: &Identity) -> u8 {
    let requester = Candidates {
        approvals: Vec::from_iter(request.steps.first().map(Approval::from_step)),
        members: Vec::new(),
        contributors: Vec::new(),
        identity: &identity_for(request, identity),
    };
    let (people, _) = requester.count(&|actor| actor.is_among(&request.requirements.new_root_admins));
    1 + u8::from(people.is_empty())
}

pub(super) fn count_approvals(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> Approvals {
    let is_new_admin = |actor: &Actor| actor.is_among(&request.requirements.new_root_admins);
    let (approvers, persons) = native_candidates(request, &identity_for(request, identity)).count(&is_new_admin);
    // The people whom it names cannot vouch for an edit that no root admin could have made.
    let is_admin = |actor: &Actor| is_authorized(iter_lineage(lineage), actor, Action::Govern);
    let (current_admins, _) = native_candidates(request, identity).count(&is_admin);
    let is_legitimate =
        request.is_admin_recovery() || needs_no_review(request, lineage, identity) || !current_admins.is_empty();
    Approvals {
        approvers,
        persons,
        required: super::required_in_confman(request, lineage, identity),
        has_all_sides: is_legitimate,
        unmet_rules: Vec::new(),
        missing_native: 0,
    }
}

/// The people and groups whose approval of `request` could count.
pub(super) fn eligible_subjects(request: &PublishRequest, identity: &Identity) -> BTreeSet<Principal> {
    let identity = identity_for(request, identity);
    let is_possible = |admin: &&Principal| {
        admin.kind == PrincipalKind::Group
            || (identity.may_be_human(admin) && find_contributor_name(request, &identity, admin).is_none())
    };
    let admins = request.requirements.new_root_admins.iter();
    admins.filter(is_possible).cloned().collect()
}

/// Says who must still approve `request`, if it waits for that to turn review on.
pub fn describe_awaited_admins(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> Option<String> {
    if !request.awaits_new_admins() || request.state != RequestState::PendingReview {
        return None;
    }
    let approvals = count_approvals(request, lineage, identity);
    let others = authors_needing_review(request, lineage, identity);
    if let Some(author) = others.first().filter(|_| !approvals.has_all_sides) {
        return Some(format!(
            "review cannot turn on with this edit, because {author} wrote part of it and is no root admin. Take the new \
             admins out of the spec, and then add them again"
        ));
    }
    let eligible = eligible_subjects(request, identity);
    let awaited = eligible.difference(&approvals.persons).take(MAX_NAMES);
    let names: Vec<String> = awaited.map(ToString::to_string).collect();
    let people = match approvals.missing() {
        0 | 1 => "1 more person",
        _ => "2 people",
    };
    let changes_logins = *identity_for(request, identity) != identity.without_owner();
    let caveat = if changes_logins {
        ". They log in under the identity settings in force, so if they need the new ones, apply those first"
    } else {
        ""
    };
    Some(format!(
        "review turns on for good once this is approved by {people} out of {}{caveat}",
        names.join(", ")
    ))
}
