//! Decides which requests need no approval: those under `minApprovers: 0`, instant rollbacks, and governance changes
//! while review is off. Everyone who wrote any of such a request must be able to publish it alone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::is_submitted_by_machine;
use crate::access::Action;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, effective_workflow, is_authorized, iter_lineage};
use crate::principal::{Actor, Principal};
use crate::publish_request::{PublishRequest, RequestState, Subject};

impl PublishRequest {
    /// Returns whether this request is published without any approval. A recovery of root admins does not count, since
    /// they can reject it.
    pub fn is_unreviewed(&self) -> bool {
        self.required_approvals == 0 && !self.is_admin_recovery()
    }

    /// Returns whether this request was submitted as an instant rollback, and has not returned to review since.
    pub(crate) fn is_instant_rollback(&self) -> bool {
        self.is_unreviewed() && self.requirements.restored_approvals.is_some()
    }

    /// Leaves it to the leader to publish this request like any whose hold has ended, so that no check has a second path.
    pub(crate) fn skip_review(&mut self) {
        self.required_approvals = 0;
        self.state = RequestState::Approved;
        self.is_delayed = !self.waits_for_publisher && !self.is_standby();
    }

    /// Ends the exemption of an unreviewed request, for a cause that the roles do not show.
    pub(crate) fn require_review(&mut self, identity: &Identity) {
        self.required_approvals = 1 + u8::from(is_submitted_by_machine(self, identity));
    }

    /// The contributors besides the requester.
    pub(crate) fn co_authors<'a>(&'a self, identity: &'a Identity) -> impl Iterator<Item = &'a Principal> {
        let requester = identity.resolve_person(&self.requested_by);
        let contributors = self.contributors.iter();
        contributors.filter(move |name| identity.resolve_person(name) != requester)
    }

    /// Records who else must be able to make this new change alone, if its requester is. The nodes know an author's
    /// groups only from the `earlier` revision, and do not rely on those of one that needed a review: that is how a
    /// dismissal lasts.
    ///
    /// Returns whether all of them are able to, as [`needs_no_review`] does from then on.
    #[must_use]
    pub(crate) fn record_and_check_authors(
        &mut self,
        earlier: Option<&Self>,
        lineage: &[Arc<ConfigNamespace>],
        cluster: &ClusterRecord,
    ) -> bool {
        let identity = &cluster.identity;
        let is_requester_exempt = needs_no_review(self, lineage, identity);
        if !is_requester_exempt || !cluster.has(Feature::UnreviewedAuthors) {
            return is_requester_exempt;
        }
        let earlier = earlier.filter(|it| it.is_unreviewed());
        let mut co_authors = BTreeMap::new();
        for name in self.co_authors(identity) {
            let groups = earlier.and_then(|it| it.groups_of(name));
            co_authors.insert(name.clone(), groups.cloned().unwrap_or_default());
        }
        self.requirements.co_authors = co_authors;
        authors_needing_review(self, lineage, identity).is_empty()
    }

    fn groups_of(&self, author: &Principal) -> Option<&BTreeSet<Principal>> {
        match self.steps.first() {
            Some(submission) if submission.actor == *author => Some(&submission.groups),
            Some(_) | None => self.requirements.co_authors.get(author),
        }
    }
}

/// Returns whether the requester and each co-author may make this change alone, under the current policy and roles.
/// Protected descendants are not considered: they raise the request's required approvals.
pub(crate) fn needs_no_review(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> bool {
    let Some(submission) = request.steps.first() else {
        return false;
    };
    let login = submission.login.as_ref().unwrap_or(&submission.actor);
    let requester = resolve_author(login, &submission.groups, identity);
    request.requirements.rules.is_empty()
        && may_act_alone(request, lineage, identity, &requester)
        && authors_needing_review(request, lineage, identity).is_empty()
}

/// The co-authors who may not make this change alone, if its requester could at submission.
pub fn authors_needing_review(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> BTreeSet<Principal> {
    // A person can be listed under several logins, of which only one may have the role.
    let (mut everyone, mut exempt) = (BTreeSet::new(), BTreeSet::new());
    for (login, groups) in &request.requirements.co_authors {
        let author = resolve_author(login, groups, identity);
        if may_act_alone(request, lineage, identity, &author) {
            exempt.insert(author.principal.clone());
        }
        everyone.insert(author.principal);
    }
    everyone.difference(&exempt).cloned().collect()
}

fn resolve_author(login: &Principal, groups: &BTreeSet<Principal>, identity: &Identity) -> Actor {
    identity.resolve_actor(&Actor {
        groups: groups.clone(),
        ..Actor::new(login.clone())
    })
}

fn may_act_alone(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    author: &Actor,
) -> bool {
    let governs_alone = || {
        let root = lineage.last().map_or_default(std::slice::from_ref);
        identity.owner.is_some() && is_authorized(iter_lineage(root), author, Action::Govern)
    };
    match request.subject {
        Subject::Governance(_) => governs_alone(),
        Subject::Key(_) if request.is_instant_rollback() => {
            effective_workflow(iter_lineage(lineage)).allows_instant_rollback()
                && is_authorized(iter_lineage(lineage), author, Action::Rollback)
        }
        Subject::Key(_) => {
            effective_workflow(iter_lineage(lineage)).min_approvers == 0
                && is_authorized(iter_lineage(lineage), author, Action::Publish)
                && (!request.needs_admin() || governs_alone())
        }
    }
}
