//! The notes in a request's evidence from pull requests, and why that evidence no longer holds.

use super::{StoredText, join};
use crate::ids::{ConfigKey, NamespacePath};
use crate::principal::Principal;
use crate::text::truncate;

const MAX_WRITERS_BYTES: usize = 256;

sentences! {
    with_way_out(reported: &str, way_out: &StoredText) = "{reported}; {way_out}";
}

sentences! {
    written_by_people() = "people wrote this change in Git, so it needs no extra approval";
    author_unknown(account: &str, reason: &StoredText) = "the author is not established: {account} {reason}";
    review_not_counted(account: &str, reason: &StoredText) = "not counted: {account} {reason}";
    approver_lacks_alias(login: &Principal) =
        "{login} has no alias, so that approval does not add to those in Confman";
}

// Each of these completes a sentence that starts with the name of an account.
sentences! {
    requested_changes() = "requested changes";
    requested_changes_later() = "requested changes later";
    review_dismissed() = "had their review dismissed";
    approved_after_merge() = "approved after the merge";
    approved_before_retargeting() = "approved before the base branch changed";
    approved_unknown_content() = "approved content that the forge can no longer show";
    approved_other_content() = "approved other content than was merged";
    wrote_pull_request() = "wrote or pushed to the pull request";
    is_contributor(person: &Principal) = "is {person}, a contributor of the request";
    has_namesake(person: &Principal) =
        "is {person}, who differs only in spelling from someone else who wrote or approved the change";
    may_be_contributor(other: &Principal) =
        "has no alias, and could be {other}, a contributor of the request; map either of them";
    is_no_publisher(person: &Principal, path: &NamespacePath) =
        "is {person}, who is not a publisher of {path}; a role of a group counts only if the forge's groups list them";
    is_bot() = "is a bot";
    is_excluded() = "matches identity.humans.exclude";
    is_in_no_team() =
        "is in none of the forge's teams and has no alias; add a person to a team, but list a bot in the forge's bots \
         instead";
    lacks_alias_or_is_bot(login: &Principal) =
        "has no alias; if it is a person, map {login} in the cluster's identity.aliases, but list a bot in the forge's \
         bots instead";
    lacks_alias(login: &Principal) = "has no alias; map {login} in the cluster's identity.aliases";
    is_no_person(person: &Principal) = "is {person}, who does not count as a person";
}

// Why a request is superseded.
sentences! {
    pull_request_used_up(number: u32) = "pull request {number} was used up after its verification";
    undo_overrules_git(key: &ConfigKey) =
        "a change of {key} was undone after this request was submitted, which overrules Git";
    no_longer_approved(difference: &StoredText) = "its pull requests no longer approve it: {difference}";
    value_differs_from_branch(key: &ConfigKey) = "{key} differs between the request and the files on the branch";
    terms_differ_from_branch() =
        "undoWindow, autoUndo or publishAt differs between the request and the files on the branch, or urgent, \
         expiresAfter, standby or availableFor";
    branch_does_not_prune(key: &ConfigKey) = "the request deletes {key}, but the files on the branch do not set prune";
}

pub(crate) fn way_out_for_writers(writers: &[&Principal]) -> StoredText {
    let names = truncate(&join(writers, ", "), MAX_WRITERS_BYTES);
    StoredText(format!(
        "it was written by {names}; if too few others can approve, a writer requests it in their own name, as with \
         kubectl confman resubmit, and then any other publisher can"
    ))
}
