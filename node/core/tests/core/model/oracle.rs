//! The model's oracle: an independent implementation of when a request may be published.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::publish_request::{KeyChangeContent, Operation, change_set_digest, content_digest};
use confman_testing::builders::{cluster_id, key, path, value};

use super::action::Action;
use super::{ROBOT, person};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct TrackedRequest {
    pub(super) value: u8,
    pub(super) base: u64,
    pub(super) digest: Digest,
    pub(super) by_robot: bool,
    pub(super) contributors: BTreeSet<&'static str>,
    /// The people who approved exactly this content.
    pub(super) approvers: BTreeSet<&'static str>,
    pub(super) is_closed: bool,
}

/// The expected state, derived from the accepted actions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Oracle {
    pub(super) draft: Option<(u8, BTreeSet<&'static str>)>,
    pub(super) requests: Vec<TrackedRequest>,
    pub(super) live: u64,
    pub(super) is_set: bool,
    /// Why the last published version violates the rules, if it does.
    pub(super) violation: Option<&'static str>,
}

impl Oracle {
    /// Returns whether all requests have the same digest, so that an approval fits any of them.
    pub(super) fn digests_are_equal(&self) -> bool {
        self.requests.windows(2).all(|pair| pair[0].digest == pair[1].digest)
    }

    pub(super) fn record(&mut self, action: Action) {
        match action {
            Action::Draft { login, value } => {
                let (_, mut contributors) = self.draft.take().unwrap_or_default();
                contributors.insert(person(login));
                self.draft = Some((value, contributors));
            }
            Action::Submit {
                login, value: number, ..
            } => {
                let mut contributors = BTreeSet::from([person(login)]);
                let drafted = self.draft.iter().filter(|(value, _)| *value == number);
                contributors.extend(drafted.flat_map(|(_, contributors)| contributors.iter().copied()));
                let content = |name| {
                    content_digest(&KeyChangeContent {
                        cluster_id: &cluster_id("c1"),
                        namespace: &path("/payments"),
                        key: &key(name),
                        operation: Operation::Put,
                        value_digest: Some(value(&number.to_string()).digest()),
                        base_version: self.live,
                        to_version: None,
                    })
                };
                let digest = if self.is_set {
                    change_set_digest(&[content("rate"), content("limit")])
                } else {
                    content("rate")
                };
                self.requests.push(TrackedRequest {
                    value: number,
                    base: self.live,
                    digest,
                    by_robot: person(login) == ROBOT,
                    contributors,
                    approvers: BTreeSet::new(),
                    is_closed: false,
                });
            }
            Action::Approve { login, request, seen } => {
                if self.requests[seen].digest == self.requests[request].digest && person(login) != ROBOT {
                    self.requests[request].approvers.insert(person(login));
                }
            }
            Action::Reject { request, .. } | Action::Withdraw { request, .. } => {
                self.requests[request].is_closed = true;
            }
            Action::Publish { .. } => {}
        }
    }

    /// Records a new version, and sets `violation` if the rules should have prevented it.
    pub(super) fn check_published(&mut self, number: u64, request: usize) {
        let tracked = &self.requests[request];
        let approvals = tracked.approvers.difference(&tracked.contributors).count();
        self.violation = if tracked.is_closed {
            Some("it was rejected or withdrawn")
        } else if tracked.base != self.live {
            Some("it was made against another version")
        } else if approvals < 1 + usize::from(tracked.by_robot) {
            Some("it has too few approvals")
        } else {
            None
        };
        let value = tracked.value;
        self.requests[request].is_closed = true;
        self.live = number;
        self.draft = self.draft.take().filter(|(drafted, _)| *drafted != value);
    }
}
