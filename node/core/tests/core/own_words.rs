//! Two admins edit one file with the settings of `/`, refuse and agree, in every order: nobody agrees to their own words, and
//! whatever one of them wants can still come about.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::apply::apply;
use confman_core::ids::{LogPosition, NamespacePath};
use confman_core::memory::MemoryState;
use confman_core::namespace::Governance;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{AuthenticatedReview, Command, Review, ReviewRequest};
use confman_core::publish_request::RequestState;
use confman_core::state::StateView as _;
use confman_testing::builders::{governance, initialise, making, proposal, settings, workflow};

const ADMINS: [&str; 2] = ["ann", "amy"];
/// Who may become a viewer: each is a loosening of its own.
const VIEWERS: [&str; 2] = ["eve", "zoe"];
/// Most acts in a row.
const DEPTH: usize = 4;

#[derive(Clone, Copy, Debug)]
enum Act {
    /// Writes the file anew, with these viewers, and asks for what it says.
    Write(usize, &'static [&'static str]),
    Approve(usize),
    Reject(usize),
}

const ACTS: [Act; 12] = [
    Act::Write(0, &[]),
    Act::Write(0, &["eve"]),
    Act::Write(0, &["zoe"]),
    Act::Write(0, &["eve", "zoe"]),
    Act::Write(1, &[]),
    Act::Write(1, &["eve"]),
    Act::Write(1, &["zoe"]),
    Act::Write(1, &["eve", "zoe"]),
    Act::Approve(0),
    Act::Approve(1),
    Act::Reject(0),
    Act::Reject(1),
];

#[derive(Clone)]
struct Desk {
    memory: MemoryState,
    index: u64,
    /// The viewers in the file, and which admin wrote each.
    file: BTreeMap<&'static str, usize>,
    asked_by: usize,
    done: Vec<Act>,
}

impl Desk {
    fn new() -> Self {
        let mut desk = Self {
            memory: MemoryState::default(),
            index: 0,
            file: BTreeMap::new(),
            asked_by: 0,
            done: Vec::new(),
        };
        let begun = desk.apply(initialise("c1", &ADMINS, workflow(1), None));
        begun.expect("a bootstrap");
        desk
    }

    fn apply(&mut self, command: Command) -> Result<Outcome, Rejection> {
        self.index += 1;
        let at = LogPosition {
            term: 1,
            index: self.index,
        };
        let applied = apply(&self.memory, at, &proposal(command)).expect("memory is always readable");
        self.memory.commit(applied.changes);
        applied.result
    }

    fn viewers(&self) -> BTreeSet<String> {
        let root = self.memory.namespace(&NamespacePath::root());
        let root = root.expect("memory is always readable").expect("it begins with one");
        let viewers = root.settings.governance.roles.get(&Role::Viewer);
        viewers
            .into_iter()
            .flatten()
            .map(|viewer| viewer.name.clone())
            .collect()
    }

    fn write(&mut self, admin: usize, viewers: &[&'static str]) {
        let before = std::mem::take(&mut self.file);
        let writer = |viewer| before.get(viewer).copied().unwrap_or(admin);
        self.file = viewers.iter().map(|viewer| (*viewer, writer(*viewer))).collect();
        self.asked_by = admin;
        let mut roles = vec![(Role::Admin, &ADMINS[..])];
        if !viewers.is_empty() {
            roles.push((Role::Viewer, viewers));
        }
        let governance = Governance {
            workflow: Some(workflow(1)),
            ..governance(&roles)
        };
        let written = self.apply(making(ADMINS[admin], "/", settings(governance)));
        written.expect("an admin may ask for it");
    }

    /// What `admin` says about the request that waits; none if none does, or it does not count.
    fn review(&mut self, admin: usize, of: fn(ReviewRequest) -> Command) -> Option<RequestState> {
        let waits = self.memory.requests().find(|request| !request.state.is_final())?;
        let review = AuthenticatedReview {
            actor: Actor::new(Principal::user(ADMINS[admin])),
            digest: waits.digest,
            comment: None,
        };
        let command = of(ReviewRequest {
            request_id: waits.id.clone(),
            review: Review::Authenticated(review),
            verdict: None,
        });
        match self.apply(command) {
            Ok(Outcome::Request(request)) => Some(request.state),
            Ok(other) => unreachable!("a review comes to {other:?}"),
            Err(_) => None,
        }
    }

    fn act(&mut self, act: Act) {
        match act {
            Act::Write(admin, viewers) => self.write(admin, viewers),
            Act::Approve(admin) => {
                let before = self.viewers();
                if self.review(admin, Command::ApproveRequest) != Some(RequestState::Published) {
                    return;
                }
                assert_ne!(self.asked_by, admin, "who asked has agreed: {:?}", self.done);
                for (viewer, writer) in &self.file {
                    let is_new = !before.contains(*viewer);
                    assert!(
                        !is_new || *writer != admin,
                        "{viewer} is their own word: {:?}",
                        self.done
                    );
                }
            }
            Act::Reject(admin) => drop(self.review(admin, Command::RejectRequest)),
        }
    }

    /// Each admin can have each viewer once the other one agrees, having taken out of the file what is not in force.
    fn assert_not_stuck(&self) {
        for admin in 0..ADMINS.len() {
            for viewer in VIEWERS {
                let mut desk = self.clone();
                desk.write(admin, &[]);
                desk.write(admin, &[viewer]);
                let agreed = desk.review(1 - admin, Command::ApproveRequest);
                assert_eq!(agreed, Some(RequestState::Published), "{viewer} after {:?}", self.done);
            }
        }
    }

    fn explore(&self, depth: usize) {
        for act in ACTS {
            let mut next = self.clone();
            next.done.push(act);
            next.act(act);
            if depth > 1 {
                next.assert_not_stuck();
                next.explore(depth - 1);
            }
        }
    }
}

#[test]
fn of_two_admins_nobody_agrees_to_their_own_words_and_nobody_is_stuck() {
    Desk::new().explore(DEPTH);
}
