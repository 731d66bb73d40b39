//! What follows for a request from those who wrote its change in Git.

use std::collections::BTreeSet;

use crate::identity::Identity;
use crate::principal::Principal;
use crate::publish_request::{CoveringPullRequest, Evidence, PublishRequest};

fn pull_requests(request: &PublishRequest) -> impl Iterator<Item = &CoveringPullRequest> {
    request
        .evidence()
        .into_iter()
        .flat_map(|evidence| &evidence.pull_requests)
}

fn known<'a>(request: &'a PublishRequest, identity: &'a Identity) -> impl Iterator<Item = &'a Principal> {
    let reported = request
        .fallback()
        .into_iter()
        .flat_map(move |it| it.mapped_contributors(identity));
    reported.chain(pull_requests(request).flat_map(move |pull| pull.record.mapped_contributors(identity)))
}

/// Whether one of the writers has requested the change in their own name. They then answer for all of it, as for any
/// request of theirs, so that a team in which everyone wrote a part can still review it.
pub(super) fn is_adopted(request: &PublishRequest, identity: &Identity) -> bool {
    let requester = identity.resolve_person(&request.requested_by);
    request.evidence().is_none_or(Evidence::is_by_content)
        && known(request, identity).any(|name| identity.resolve_person(name) == requester)
        && !super::is_submitted_by_machine(request, identity)
}

/// The writers whose approvals do not count for the request as a whole.
pub(super) fn of_any_part<'a>(
    request: &'a PublishRequest,
    identity: &'a Identity,
) -> impl Iterator<Item = &'a Principal> {
    let is_barred = request.pull_request_check.is_some() && !is_adopted(request, identity);
    known(request, identity).filter(move |_| is_barred)
}

/// The writers whose approvals count for no part of the request.
pub(super) fn of_every_part<'a>(
    request: &'a PublishRequest,
    identity: &'a Identity,
) -> impl Iterator<Item = &'a Principal> {
    let is_by_content = request.evidence().is_some_and(Evidence::is_by_content);
    of_any_part(request, identity).filter(move |name| {
        let person = identity.resolve_person(name);
        let wrote = |pull: &CoveringPullRequest| {
            pull.record
                .contributors
                .iter()
                .any(|it| identity.resolve_person(it) == person)
        };
        !is_by_content || pull_requests(request).all(wrote)
    })
}

/// Whether each of the `logins` still maps to a person who could be told apart from an approver in Confman.
pub(super) fn have_aliases(logins: &BTreeSet<Principal>, identity: &Identity) -> bool {
    logins.iter().all(|login| identity.aliases.contains_key(login))
}
