//! Checks that the random histories reach every interesting case, so that the invariant tests are not vacuous.

use std::collections::BTreeMap;

use confman_core::entry::Version;
use confman_core::ids::NamespacePath;
use confman_core::memory::MemoryState;
use confman_core::namespace::effective_workflow;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{Command, DeleteDraft, Review, ReviewRequest};
use confman_core::publish_request::{GovernanceChange, Operation, PublishRequest, RequestState, Subject};
use confman_core::state::StateView as _;
use confman_testing::world::{LoggedProposal, World, changes_governed_state, lineage};

use crate::invariants::sample_worlds;
use crate::oracle::version_of;

/// Each case, and how often it must occur in `HISTORIES` histories.
const MIN_COUNTS: [(&str, usize); 25] = [
    ("a change set is published", 10),
    ("a change set is superseded", 2),
    ("a deletion is requested by an object", 100),
    ("a deletion is requested over HTTP", 100),
    ("a deletion with several approvers", 5),
    ("a deletion is published by the last approval", 40),
    ("a deletion is published manually", 5),
    ("a deletion is superseded", 10),
    ("a deleted key is recreated", 10),
    ("a key is written directly", 40),
    ("a key is deleted directly", 40),
    ("a deletion is refused without approval", 100),
    ("a draft is written", 100),
    ("a draft is deleted", 100),
    ("an open request's draft is deleted", 20),
    ("an approved request waits", 100),
    ("a publisher publishes over HTTP", 40),
    ("a publisher publishes by a stamp", 40),
    ("a publisher finds that the base has moved", 5),
    ("a publisher finds too few approvals", 5),
    ("a request stays manual", 2),
    ("a key is described at once", 100),
    ("looser key metadata is approved", 40),
    ("looser settings are approved", 40),
    ("a final key is not overridden", 20),
];
const HISTORIES: usize = 1024;

/// Replays histories and counts the cases that they reach.
#[derive(Default)]
struct Coverage {
    state: MemoryState,
    counts: BTreeMap<&'static str, usize>,
}

impl Coverage {
    fn record_history(&mut self, world: &World) {
        self.state = MemoryState::default();
        for entry in &world.log {
            self.record_entry(entry);
            self.state.commit(entry.applied.changes.clone());
        }
    }

    fn count(&mut self, case: &'static str, occurred: bool) {
        *self.counts.entry(case).or_default() += usize::from(occurred);
    }

    fn record_entry(&mut self, entry: &LoggedProposal) {
        let outcome = match &entry.applied.result {
            Ok(outcome) if changes_governed_state(&entry.applied) => outcome,
            Ok(_) => return,
            Err(rejection) => return self.on_rejected(&entry.proposal.command, rejection),
        };
        if let Some(version) = entry.applied.changes.iter().find_map(version_of) {
            self.on_version_published(version);
        }
        let command = &entry.proposal.command;
        self.count("a key is written directly", matches!(command, Command::PutEntry(_)));
        self.count("a key is deleted directly", matches!(command, Command::DeleteEntry(_)));
        self.count("a draft is written", matches!(command, Command::PutDraft(_)));
        let is_described = matches!(outcome, Outcome::EntryDescribed);
        self.count("a key is described at once", is_described);
        if let Command::DeleteDraft(command) = command {
            self.on_draft_deleted(command);
        }
        if let Outcome::Request(request) = outcome {
            self.on_request_updated(command, request);
        }
    }

    fn on_draft_deleted(&mut self, command: &DeleteDraft) {
        self.count("a draft is deleted", true);
        let comes_from_it = |request: &PublishRequest| {
            let is_of_it = request.namespace == command.namespace && request.key() == Some(&command.key);
            let by_draft = request.spec().is_some_and(|spec| spec.draft.is_some());
            is_of_it && by_draft && request.state == RequestState::PendingReview
        };
        let is_needed = self.state.requests().any(comes_from_it);
        self.count("an open request's draft is deleted", is_needed);
    }

    fn on_request_updated(&mut self, command: &Command, request: &PublishRequest) {
        let is_pending_deletion = request.state == RequestState::PendingReview && is_deletion(request);
        let by_object = matches!(command, Command::SubmitRequest(_));
        let by_http = matches!(command, Command::OpenRequest(_));
        self.count("a deletion is requested by an object", by_object && is_pending_deletion);
        self.count("a deletion is requested over HTTP", by_http && is_pending_deletion);
        if let Command::ApproveRequest(_) = command {
            self.on_approved(request);
        }
        if let Command::PublishApproved(review) = command {
            self.on_manual_publish(review, request);
        }
    }

    fn on_rejected(&mut self, command: &Command, rejection: &Rejection) {
        let unreviewed = matches!(command, Command::DeleteEntry(_));
        let is_required = matches!(rejection, Rejection::ApprovalRequired { .. });
        self.count("a deletion is refused without approval", unreviewed && is_required);
        let is_manual = matches!(command, Command::PublishApproved(_));
        let are_too_few = matches!(rejection, Rejection::NotEnoughApprovals { .. });
        self.count("a publisher finds too few approvals", is_manual && are_too_few);
        let is_final = matches!(rejection, Rejection::FinalKey { .. });
        self.count("a final key is not overridden", is_final);
    }

    fn on_version_published(&mut self, version: &Version) {
        let value_of = |number| {
            let version = self.state.version(&version.namespace, &version.key, number);
            version
                .expect("memory is always readable")
                .and_then(|version| version.value)
        };
        let was_gone = version.number > 1 && value_of(version.number - 1).is_none();
        self.count("a deleted key is recreated", was_gone && version.value.is_some());
    }

    fn on_approved(&mut self, request: &PublishRequest) {
        let is_published = request.state == RequestState::Published;
        match &request.subject {
            Subject::Key(_) => {
                self.on_decided(request);
                let is_deleted = is_published && is_deletion(request);
                self.count("a deletion is published by the last approval", is_deleted);
                let waits = request.state == RequestState::Approved;
                self.count("an approved request waits", waits);
                let is_automatic = !self.is_manual(&request.namespace);
                self.count("a request stays manual", waits && is_automatic);
            }
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Settings(_) => self.count("looser settings are approved", is_published),
                GovernanceChange::Entry { .. } => {
                    self.count("looser key metadata is approved", is_published);
                }
                GovernanceChange::Identity(_)
                | GovernanceChange::StampKey(_)
                | GovernanceChange::Erasure(_)
                | GovernanceChange::Cluster(_) => {}
            },
        }
    }

    fn on_manual_publish(&mut self, review: &ReviewRequest, request: &PublishRequest) {
        self.on_decided(request);
        let is_published = request.state == RequestState::Published;
        let by = match &review.review {
            Review::Authenticated(_) => "a publisher publishes over HTTP",
            Review::Stamped(_) => "a publisher publishes by a stamp",
        };
        self.count(by, is_published);
        self.count("a publisher finds that the base has moved", !is_published);
        self.count("a deletion is published manually", is_published && is_deletion(request));
    }

    /// Counts the cases of a request that was published or superseded, automatically or manually.
    fn on_decided(&mut self, request: &PublishRequest) {
        let is_published = request.state == RequestState::Published;
        let is_superseded = request.state == RequestState::Superseded;
        self.count("a change set is published", is_published && request.is_change_set());
        self.count("a change set is superseded", is_superseded && request.is_change_set());
        let by_several = is_published && request.required_approvals > 1;
        self.count("a deletion with several approvers", by_several && is_deletion(request));
        self.count("a deletion is superseded", is_superseded && is_deletion(request));
    }

    fn is_manual(&self, namespace: &NamespacePath) -> bool {
        let lineage = lineage(&self.state, namespace);
        effective_workflow(lineage.iter().map(AsRef::as_ref)).waits_for_publisher()
    }
}

fn is_deletion(request: &PublishRequest) -> bool {
    request.operation() == Operation::Delete
}

#[test]
fn random_histories_cover_every_key_operation() {
    let mut coverage = Coverage::default();
    sample_worlds(HISTORIES).for_each(|world| coverage.record_history(&world));
    let counted = |case: &str| coverage.counts.get(case).copied().unwrap_or(0);
    let missing: Vec<_> = MIN_COUNTS
        .into_iter()
        .filter(|(case, min)| counted(case) < *min)
        .collect();
    assert_eq!(missing, [], "of {:#?}", coverage.counts);
    assert_eq!(coverage.counts.len(), MIN_COUNTS.len(), "every case has a minimum");
}
