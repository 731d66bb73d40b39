//! Counts the approvals of one request: those given in Confman, and those of the pull requests behind it.

use std::collections::BTreeSet;

use super::pull_request::{PullRequest, PullRequestId};

/// One person's principal and login names.
type Names = BTreeSet<String>;

#[derive(Default)]
pub(super) struct Approvals {
    /// The request's contributors, without those of its pull requests.
    pub(super) contributors: Names,
    pub(super) required: u64,
    requester: String,
    is_by_machine: bool,
    /// The people who wrote a change that no pull request covers, if the nodes have established them.
    writers: Names,
    native: Vec<Names>,
    /// The pull requests of the last log entry that verified any, and the index of that entry.
    pull_requests: Vec<PullRequest>,
    verified_at: u64,
}

impl Approvals {
    pub(super) fn new(requester: &str, contributors: Names, required: u64) -> Self {
        Self {
            contributors,
            required,
            requester: requester.to_owned(),
            // An owner with a system name needs no extra approval, so there is none to drop.
            is_by_machine: (!is_person(requester) && required > 1) || is_workload_identity(requester),
            ..Self::default()
        }
    }

    pub(super) fn add_native(
        &mut self,
        approver: &String,
        login: Option<&String>,
        is_by_person: bool,
        violations: &mut Vec<String>,
    ) {
        let names: Names = [approver].into_iter().chain(login).cloned().collect();
        let mut pulls = self.pull_requests.iter();
        let has_other_part = pulls.any(|pull| self.counts_for(pull, &names));
        if self.is_contributor(&names) && !has_other_part {
            violations.push(format!("{approver} approves what they made"));
        }
        if is_by_person {
            add_approver(&mut self.native, names);
        }
    }

    pub(super) fn add_pull_request(&mut self, index: u64, pull: &PullRequest, violations: &mut Vec<String>) {
        let number = pull.number();
        for [approver, login] in &pull.approvals {
            if !is_person(approver) {
                violations.push(format!("{approver} is no person and approves pull request {number}"));
            }
            if pull.contributors.contains(approver) || pull.contributors.contains(login) {
                violations.push(format!("{approver} approves what they made in pull request {number}"));
            }
        }
        if self.verified_at != index {
            (self.pull_requests, self.verified_at) = (Vec::new(), index);
        }
        self.pull_requests.push(pull.clone());
        self.writers.clear();
    }

    /// Takes the contributors of a comment by the nodes. Any that the request lacks are the writers of its change.
    pub(super) fn note_writers(&mut self, contributors: &Names) {
        if !contributors.is_subset(&self.contributors) {
            self.writers = contributors - &self.contributors;
            self.pull_requests.clear();
        }
    }

    /// Whether an approval in Confman counts for `pull`. A writer who requests the change answers for all of it.
    fn counts_for(&self, pull: &PullRequest, names: &Names) -> bool {
        let mut pulls = self.pull_requests.iter();
        let is_adopted = !self.is_by_machine && pulls.any(|pull| pull.contributors.contains(&self.requester));
        names.is_disjoint(&self.contributors) && (is_adopted || names.is_disjoint(&pull.contributors))
    }

    fn is_contributor(&self, names: &Names) -> bool {
        let mut pulls = self.pull_requests.iter();
        !names.is_disjoint(&self.contributors)
            || !names.is_disjoint(&self.writers)
            || pulls.any(|pull| !self.counts_for(pull, names))
    }

    /// Checks that the approvals are enough to publish. Returns the pull requests that this depends on, which are none
    /// if the approvals in Confman are enough.
    pub(super) fn check_enough(&self, violations: &mut Vec<String>) -> Vec<PullRequestId> {
        // Approvers who turned out to be contributors do not count.
        let native = self.native.iter().filter(|names| !self.is_contributor(names));
        let has_human_writers = self.is_by_machine && !self.writers.is_empty();
        let (counted, required) = (native.count() as u64, self.required - u64::from(has_human_writers));
        if counted >= required {
            return Vec::new();
        }
        if self.pull_requests.is_empty() {
            violations.push(format!("took effect with {counted} approvals of {required}"));
        }
        for pull in &self.pull_requests {
            let native = self.native.iter().filter(|names| self.counts_for(pull, names));
            let mut approvers: Vec<Names> = native.cloned().collect();
            let (on_forge, mut alone) = (pull.approvals.iter().cloned().map(Names::from), Vec::new());
            for names in on_forge.filter(|names| names.is_disjoint(&self.contributors)) {
                // An account that is its own principal has no alias, and could be any of the approvers in Confman.
                if names.len() > 1 {
                    add_approver(&mut approvers, names.clone());
                }
                add_approver(&mut alone, names);
            }
            // The author is the second person, whom the machine's extra approval stands in for.
            let required = required - u64::from(self.is_by_machine && pull.has_human_author);
            let (counted, number) = (approvers.len().max(alone.len()) as u64, pull.number());
            if counted < required {
                violations.push(format!(
                    "took effect with {counted} approvals of {required} for pull request {number}"
                ));
            }
        }
        self.pull_requests.iter().map(|pull| pull.id.clone()).collect()
    }
}

/// Someone who approves again, or in both places, counts only once.
fn add_approver(approvers: &mut Vec<Names>, names: Names) {
    match approvers.iter_mut().find(|other| !names.is_disjoint(other)) {
        Some(existing) => existing.extend(names),
        None => approvers.push(names),
    }
}

/// Whether `principal` is a human: a user of any realm, except the system identities that log in as users.
pub(super) fn is_person(principal: &str) -> bool {
    let Some(user) = principal.strip_prefix("user:") else {
        return false;
    };
    let name = user.split_once('/').map_or(user, |(_, name)| name);
    !name.starts_with("system:") && name != "kubernetes-admin"
}

/// Whether `principal` is a cloud or CI identity that logs in as a user. Clusters with an identity preset count these as
/// machines and older ones as people, so their approvals are accepted either way.
fn is_workload_identity(principal: &str) -> bool {
    let marks = [
        ".gserviceaccount.com",
        ".svc.id.goog[",
        "/workloadIdentityPools/",
        "arn:aws",
        "spiffe://",
        "service-account-",
        "[bot]",
    ];
    marks.iter().any(|mark| principal.contains(mark))
}
