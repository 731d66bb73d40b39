//! The oracle's model of publish requests and of how their approvals are counted.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::outcome::Outcome;
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Review, ReviewRequest, RollBackEntry, SubmitRequest};
use confman_core::publish_request::{
    Decision, KeyChangeContent, Operation, PublishRequest, RequestSpec, RequestState, change_set_digest, content_digest,
};
use confman_core::value::ConfigValue;
use confman_testing::builders::spec;

use super::keys::key_path;
use super::rights::login_of;
use super::{Oracle, assert_signed};

/// A request, as recorded from its submission.
pub(super) struct TrackedRequest {
    namespace: NamespacePath,
    keys: Vec<TrackedKey>,
    /// Approvals required by the strictest settings at submission and at each approval.
    required: usize,
    /// True if publishing was manual at submission, which then stays so.
    is_manual: bool,
    digest: Digest,
    requester: Principal,
    /// The logins of all contributors.
    contributors: BTreeSet<Principal>,
    /// Accepted approvals, with the groups at the time.
    approvals: Vec<Actor>,
    is_closed: bool,
}

struct TrackedKey {
    key: ConfigKey,
    /// None for a deletion.
    value: Option<ConfigValue>,
    base: u64,
    /// The values that a deletion would have revealed at submission.
    revealed: Vec<ConfigValue>,
    /// False if a change set requests the value that is already live.
    changes: bool,
}

impl Oracle {
    pub(super) fn on_submit(&mut self, command: &SubmitRequest) {
        assert_signed(&command.requester);
        let statement = &command.requester.statement;
        assert_eq!(Some(&statement.cluster_id), self.cluster.as_ref());
        assert!(self.nonces.insert(statement.nonce.clone()), "a nonce twice");
        let claimed = self.claims.get(&command.spec.namespace_ref);
        let namespace = claimed.expect("a declared namespace").clone();
        let requester = statement.user.actor();
        self.track_request(command.request_id.as_str(), &namespace, &command.spec, &requester);
    }

    pub(super) fn on_rollback(&mut self, command: &RollBackEntry, outcome: &Outcome) {
        self.assert_role(&command.actor, Role::Publisher, &command.namespace);
        let spec = RequestSpec {
            operation: Operation::Rollback,
            value: None,
            to_version: Some(command.to_version),
            ..spec(command.namespace.as_str(), command.key.as_str(), "0")
        };
        self.on_open(outcome, &command.namespace, &spec, &command.actor);
    }

    pub(super) fn on_open(&mut self, outcome: &Outcome, namespace: &NamespacePath, spec: &RequestSpec, by: &Actor) {
        self.track_request(request(outcome).id.as_str(), namespace, spec, by);
    }

    fn track_request(&mut self, id: &str, namespace: &NamespacePath, spec: &RequestSpec, actor: &Actor) {
        let at = namespace.as_str();
        self.assert_role(actor, Role::Editor, namespace);
        let login = actor.principal.clone();
        let mut contributors: BTreeSet<_> = spec.on_behalf_of.iter().map(|name| login_of(name)).collect();
        contributors.insert(login.clone());
        let (mut keys, mut contents) = (Vec::new(), Vec::new());
        for change in spec.changes() {
            let location = key_path(namespace, &change.key);
            let value = if let Some(number) = change.to_version {
                self.keys.value(&location, number)
            } else {
                let digest_to_publish = change.draft.or_else(|| change.value.as_ref().map(ConfigValue::digest));
                let draft = self
                    .keys
                    .draft_of(&location, |value| Some(value.digest()) == digest_to_publish);
                contributors.extend(draft.iter().flat_map(|draft| draft.contributors.iter().cloned()));
                change.value.or_else(|| draft.map(|draft| draft.value.clone()))
            };
            let base = self.keys.last_version(&location);
            let live = (base > 0).then(|| self.keys.value(&location, base)).flatten();
            let changes = !spec.is_change_set() || live != value;
            contents.extend(changes.then(|| {
                content_digest(&KeyChangeContent {
                    cluster_id: self.cluster.as_ref().expect("a cluster"),
                    namespace,
                    key: &change.key,
                    operation: change.operation,
                    value_digest: value.as_ref().map(ConfigValue::digest),
                    base_version: base,
                    to_version: change.to_version,
                })
            }));
            keys.push(TrackedKey {
                key: change.key,
                value,
                base,
                revealed: self.revealed(&location),
                changes,
            });
        }
        let digest = if spec.is_change_set() {
            change_set_digest(&contents)
        } else {
            contents[0]
        };
        let tracked = TrackedRequest {
            namespace: namespace.clone(),
            required: self.required(namespace, &keys, &login),
            keys,
            is_manual: self.rights.is_manual(at),
            digest,
            requester: login,
            contributors,
            approvals: Vec::new(),
            is_closed: false,
        };
        self.requests.insert(id.to_owned(), tracked);
    }

    /// The approvals that the namespace and its protected descendants require now.
    fn required(&self, namespace: &NamespacePath, keys: &[TrackedKey], requester: &Principal) -> usize {
        let extra = usize::from(!self.rights.is_human(requester));
        keys.iter()
            .map(|key| self.required_below(&key_path(namespace, &key.key), key.value.as_ref()) + extra)
            .fold(self.rights.required(namespace.as_str(), requester), usize::max)
    }

    pub(super) fn on_close(&mut self, id: &str) {
        self.requests.get_mut(id).expect("it was submitted").is_closed = true;
    }

    pub(super) fn on_approve(&mut self, review: &ReviewRequest, outcome: &Outcome, published: &[&Version]) {
        let approver = self.reviewer(review, Decision::Approve);
        let id = review.request_id.as_str();
        let tracked = self.requests.get_mut(id).expect("it was submitted");
        tracked.approvals.push(approver);
        let tracked = &self.requests[id];
        let waits = tracked.is_manual || self.rights.is_manual(tracked.namespace.as_str());
        self.assert_decision(id, request(outcome), published, waits);
    }

    pub(super) fn on_manual_publish(&mut self, review: &ReviewRequest, outcome: &Outcome, published: &[&Version]) {
        let by = self.reviewer(review, Decision::Publish);
        let id = review.request_id.as_str();
        self.assert_role(&by, Role::Publisher, &self.requests[id].namespace);
        self.assert_decision(id, request(outcome), published, false);
    }

    /// Asserts that the review is of an open request and has its digest, and returns the reviewer.
    fn reviewer(&self, review: &ReviewRequest, decision: Decision) -> Actor {
        let id = review.request_id.as_str();
        let (actor, digest) = match &review.review {
            Review::Stamped(signed) => {
                let statement = &signed.statement;
                assert_signed(signed.as_ref());
                assert_eq!(Some(&statement.cluster_id), self.cluster.as_ref());
                assert_eq!(statement.decision, decision);
                assert_eq!(statement.object_uid, id);
                (statement.user.actor(), statement.digest)
            }
            Review::Authenticated(review) => (review.actor.clone(), review.digest),
        };
        let tracked = self.requests.get(id).expect("it was submitted");
        assert_eq!(digest, tracked.digest, "the review has another digest");
        assert!(!tracked.is_closed, "the request is closed");
        actor
    }

    /// The people whose approvals currently count.
    fn eligible(&self, tracked: &TrackedRequest) -> BTreeSet<Principal> {
        let rights = &self.rights;
        let contributors: BTreeSet<_> = tracked.contributors.iter().map(|login| rights.person(login)).collect();
        tracked
            .approvals
            .iter()
            .filter(|actor| rights.is_human(&actor.principal))
            .filter(|actor| !contributors.contains(&rights.person(&actor.principal)))
            .filter(|actor| rights.strongest_role(tracked.namespace.as_str(), actor) >= Some(Role::Publisher))
            .map(|actor| rights.person(&actor.principal))
            .collect()
    }

    fn lacks_admin(&self, tracked: &TrackedRequest, eligible: &BTreeSet<Principal>) -> bool {
        let at = &tracked.namespace;
        let needs_admin = |key: &TrackedKey| key.value.is_some() && self.restores_final(&key_path(at, &key.key));
        let is_admin =
            |who: &Principal| self.rights.strongest_role(at.as_str(), &Actor::new(who.clone())) == Some(Role::Admin);
        tracked.keys.iter().any(needs_admin) && !eligible.iter().any(is_admin)
    }

    /// Asserts that the request is in the state that the model predicts. `waits` is true if it needs a manual publish.
    fn assert_decision(&mut self, id: &str, request: &PublishRequest, published: &[&Version], waits: bool) {
        let tracked = &self.requests[id];
        let now = self.required(&tracked.namespace, &tracked.keys, &tracked.requester);
        let required = tracked.required.max(now);
        let eligible = self.eligible(tracked);
        let has_moved = |key: &TrackedKey| {
            let location = key_path(&tracked.namespace, &key.key);
            // From cluster version 3, reviewers also approve the values that a deletion reveals.
            let reveals = self.version >= 3 && key.changes && key.value.is_none();
            self.keys.last_version(&location) != key.base || (reveals && self.revealed(&location) != key.revealed)
        };
        let expected = if tracked.keys.iter().any(has_moved) {
            RequestState::Superseded
        } else if eligible.len() < required || self.lacks_admin(tracked, &eligible) {
            RequestState::PendingReview
        } else if waits {
            RequestState::Approved
        } else {
            RequestState::Published
        };
        let count = eligible.len();
        assert_eq!(request.state, expected, "{count} of {required}: {eligible:?}");
        let is_published = expected == RequestState::Published;
        let due: Vec<_> = tracked.keys.iter().filter(|key| is_published && key.changes).collect();
        assert_eq!(published.len(), due.len(), "all keys or none");
        for (version, key) in published.iter().zip(due) {
            let counted: BTreeSet<Principal> = version.approvers.iter().cloned().collect();
            assert_eq!(counted, eligible);
            assert_eq!(version.approvers.len(), eligible.len(), "each of them once");
            assert_eq!(version.value, key.value, "another value was published");
            assert_eq!((&version.namespace, &version.key), (&tracked.namespace, &key.key));
        }
        let tracked = self.requests.get_mut(id).expect("it was submitted");
        if expected != RequestState::Superseded {
            tracked.required = required;
        }
        tracked.is_closed = is_published || expected == RequestState::Superseded;
    }
}

pub(super) fn request(outcome: &Outcome) -> &PublishRequest {
    let Outcome::Request(request) = outcome else {
        unreachable!("the answer is the request, not {outcome:?}");
    };
    request
}
