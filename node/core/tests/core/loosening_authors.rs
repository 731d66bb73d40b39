//! Two admins edit one manifest for `/`, and approve or reject it, in every order. Neither may approve a loosening that
//! they wrote, and either can still get any change approved.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::apply::apply;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::{LogPosition, NamespacePath, Timestamp};
use confman_core::memory::MemoryState;
use confman_core::namespace::Governance;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{AuthenticatedReview, Command, Proposal, Review, ReviewRequest};
use confman_core::publish_request::RequestState;
use confman_core::state::StateView as _;
use confman_testing::builders::{
    KEY, governance, initialise_at, proposal, put_namespace_command, seconds, settings, stamp_key, workflow,
};
use confman_testing::world::World;

const ADMINS: [&str; 2] = ["ann", "amy"];
/// The users who may become viewers. Each is a separate loosening.
const VIEWERS: [&str; 2] = ["eve", "zoe"];
const DEPTH: usize = 4;

#[derive(Clone, Copy, Debug)]
enum Action {
    /// Rewrites the manifest with these viewers and submits it.
    Write(usize, &'static [&'static str]),
    Approve(usize),
    Reject(usize),
}

const ACTIONS: [Action; 12] = [
    Action::Write(0, &[]),
    Action::Write(0, &["eve"]),
    Action::Write(0, &["zoe"]),
    Action::Write(0, &["eve", "zoe"]),
    Action::Write(1, &[]),
    Action::Write(1, &["eve"]),
    Action::Write(1, &["zoe"]),
    Action::Write(1, &["eve", "zoe"]),
    Action::Approve(0),
    Action::Approve(1),
    Action::Reject(0),
    Action::Reject(1),
];

#[derive(Clone)]
struct Model {
    version: u16,
    memory: MemoryState,
    index: u64,
    /// The viewers in the manifest, and which admin wrote each.
    manifest: BTreeMap<&'static str, usize>,
    requester: usize,
    history: Vec<Action>,
}

impl Model {
    fn new(version: u16) -> Self {
        let mut model = Self {
            version,
            memory: MemoryState::default(),
            index: 0,
            manifest: BTreeMap::new(),
            requester: 0,
            history: Vec::new(),
        };
        let key = stamp_key(KEY, seconds(3600));
        let begun = model.apply(initialise_at(version, "c1", &ADMINS, workflow(1), Some(key)));
        begun.expect("a bootstrap");
        model.write(0, &[]);
        model
    }

    fn now(&self) -> Timestamp {
        seconds(self.index.try_into().expect("a short log"))
    }

    fn apply(&mut self, command: Command) -> Result<Outcome, Rejection> {
        self.index += 1;
        let at = LogPosition {
            term: 1,
            index: self.index,
        };
        let proposal = Proposal {
            proposed_at: self.now(),
            ..proposal(command)
        };
        let applied = apply(&self.memory, at, &proposal).expect("memory is always readable");
        self.memory.commit(applied.changes);
        applied.result
    }

    fn viewers(&self) -> BTreeSet<String> {
        let root = self.memory.namespace(&NamespacePath::root());
        let root = root.expect("memory is always readable").expect("the root namespace");
        let viewers = root.settings.governance.roles.get(&Role::Viewer);
        let viewers = viewers.into_iter().flatten();
        viewers.map(|viewer| viewer.name.to_string()).collect()
    }

    fn write(&mut self, admin: usize, viewers: &[&'static str]) {
        let before = std::mem::take(&mut self.manifest);
        let writer = |viewer| before.get(viewer).copied().unwrap_or(admin);
        self.manifest = viewers.iter().map(|viewer| (*viewer, writer(*viewer))).collect();
        self.requester = admin;
        let mut roles = vec![(Role::Admin, &ADMINS[..])];
        if !viewers.is_empty() {
            roles.push((Role::Viewer, viewers));
        }
        let governance = Governance {
            workflow: Some(workflow(1)),
            ..governance(&roles)
        };
        // From version 4, a request over HTTP covers only the fields that it changes, so only an object is a manifest.
        let command = if self.version < 4 {
            put_namespace_command(ADMINS[admin], "/", settings(governance))
        } else {
            let mut world = World::empty();
            (world.state, world.now) = (self.memory.clone(), self.now());
            Command::DeclareNamespace(world.declaration(ADMINS[admin], "/", "root", governance))
        };
        let written = self.apply(command);
        written.expect("an admin may ask for it");
    }

    /// Reviews the open request as `admin`. Returns its new state, or `None` if there is no request or the review is
    /// rejected.
    fn review(&mut self, admin: usize, to_command: fn(ReviewRequest) -> Command) -> Option<RequestState> {
        let open = self.memory.requests().find(|request| !request.state.is_final())?;
        let review = AuthenticatedReview {
            actor: Actor::new(Principal::user(ADMINS[admin])),
            digest: open.digest,
            comment: None,
            is_kubernetes_login: false,
        };
        let command = to_command(ReviewRequest {
            request_id: open.id.clone(),
            review: Review::Authenticated(review),
            verdict: None,
        });
        match self.apply(command) {
            Ok(Outcome::Request(request)) => Some(request.state),
            Ok(other) => unreachable!("unexpected outcome {other:?}"),
            Err(_) => None,
        }
    }

    fn perform(&mut self, action: Action) {
        match action {
            Action::Write(admin, viewers) => self.write(admin, viewers),
            Action::Approve(admin) => {
                let before = self.viewers();
                if self.review(admin, Command::ApproveRequest) != Some(RequestState::Published) {
                    return;
                }
                assert_ne!(self.requester, admin, "self-approval: {:?}", self.history);
                for (viewer, writer) in &self.manifest {
                    let is_new = !before.contains(*viewer);
                    assert!(!is_new || *writer != admin, "{viewer}: {:?}", self.history);
                }
            }
            Action::Reject(admin) => drop(self.review(admin, Command::RejectRequest)),
        }
    }

    /// Asserts that either admin can still add either viewer with the other's approval, after clearing the manifest.
    fn assert_not_stuck(&self) {
        for admin in 0..ADMINS.len() {
            for viewer in VIEWERS {
                let mut model = self.clone();
                model.write(admin, &[]);
                model.write(admin, &[viewer]);
                let state = model.review(1 - admin, Command::ApproveRequest);
                assert_eq!(state, Some(RequestState::Published), "{viewer}: {:?}", self.history);
            }
        }
    }

    fn explore(&self, depth: usize) {
        for action in ACTIONS {
            let mut next = self.clone();
            next.history.push(action);
            next.perform(action);
            if depth > 1 {
                next.assert_not_stuck();
                next.explore(depth - 1);
            }
        }
    }
}

#[test]
fn authors_cannot_approve_own_loosening_and_never_deadlock() {
    Model::new(NEWEST_VERSION).explore(DEPTH);
}

#[test]
fn authors_cannot_approve_own_loosening_over_http_before_version_four() {
    Model::new(3).explore(DEPTH);
}
