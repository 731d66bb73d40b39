//! An exhaustive, bounded model check of drafts, requests and reviews against the real rules.
//!
//! The model has three people (one with two logins), one robot, and two requests for one key. Every command can be
//! issued at any time and repeatedly, which covers all orders and retries. An approval may also carry the other
//! request's digest. An independent oracle tracks what should have happened.

mod action;
mod oracle;
mod pull_requests;
mod temporary;
mod time;

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use action::Action;
use confman_core::access::Role;
use confman_core::apply::apply;
use confman_core::ids::LogPosition;
use confman_core::memory::MemoryState;
use confman_core::namespace::{Governance, PublishMode, Workflow};
use confman_core::principal::Principal;
use confman_core::proposal::Command;
use confman_core::publish_request::RequestState;
use confman_core::state::Change;
use confman_testing::builders::{governance, initialise, proposal, put_namespace_command, settings, workflow};
use oracle::Oracle;

use crate::oracle::version_of;

/// Every login, and the person behind it.
const LOGINS: [(&str, &str); 5] = [
    ("user:ada", "ada"),
    ("user:ada-admin", "ada"),
    ("user:bob", "bob"),
    ("user:carol", "carol"),
    ("serviceaccount:ci/bot", ROBOT),
];
const ROBOT: &str = "robot";
/// The logins that write drafts and that submit. Limited to the interesting ones, to keep the model small.
const WRITERS: [usize; 3] = [1, 2, 4];
const REQUESTERS: [usize; 3] = [0, 3, 4];
/// The logins that publish manually: a requester, a non-requester and the robot.
const PUBLISHERS: [usize; 3] = [0, 2, 4];
const FIRST_INDEX: u64 = 100;
/// Maximum commands in a sequence. `CONFMAN_MODEL_DEPTH` overrides it.
const DEPTH: usize = 5;

#[derive(Clone, Debug)]
struct State {
    memory: MemoryState,
    oracle: Oracle,
}

impl Hash for State {
    /// Hashes only what the rules depend on. Ignores times, log positions, the order of approvals and the login used.
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.oracle.hash(state);
        for request in self.memory.requests() {
            let mut steps: Vec<_> = request.steps.iter().map(|step| (step.kind, &step.actor)).collect();
            steps.sort();
            (request.state, steps, &request.contributors, request.base_version).hash(state);
        }
        for draft in self.memory.drafts() {
            (draft.value.digest().as_bytes(), &draft.contributors).hash(state);
        }
        for version in self.memory.versions() {
            (version.number, version.request_id.as_ref().map(ToString::to_string)).hash(state);
        }
    }
}

struct Model {
    publish: Option<PublishMode>,
    /// Every request is a change set that gives a second key the same value.
    is_set: bool,
}

fn person(login: usize) -> &'static str {
    LOGINS[login].1
}

fn id(request: usize) -> String {
    format!("pr-{}", FIRST_INDEX + request as u64)
}

impl Model {
    fn bootstrap(&self) -> MemoryState {
        let mut memory = MemoryState::default();
        let mut first = initialise("c1", &["root"], workflow(1), None);
        if let Command::InitialiseCluster(command) = &mut first {
            command.identity.aliases = [(Principal::user("ada-admin"), Principal::user("ada"))].into();
        }
        let everyone: Vec<&str> = LOGINS.iter().map(|(login, _)| *login).collect();
        let governance = Governance {
            workflow: Some(Workflow {
                publish: self.publish,
                ..workflow(1)
            }),
            ..governance(&[(Role::Publisher, &everyone)])
        };
        let makes = put_namespace_command("root", "/payments", settings(governance));
        for (at, command) in [first, makes].into_iter().enumerate() {
            let at = LogPosition {
                term: 1,
                index: at as u64 + 1,
            };
            let applied = apply(&memory, at, &proposal(command)).expect("memory is always readable");
            applied.result.expect("a bootstrap");
            memory.commit(applied.changes);
        }
        memory
    }

    fn initial_state(&self) -> State {
        State {
            memory: self.bootstrap(),
            oracle: Oracle {
                is_set: self.is_set,
                ..Oracle::default()
            },
        }
    }

    /// Every action to try in `state`, whether or not it is allowed.
    fn actions(&self, state: &State) -> Vec<Action> {
        let mut actions = Vec::new();
        // By symmetry, the first value can always be 1.
        let is_first = state.oracle.draft.is_none() && state.oracle.requests.is_empty();
        let values = if is_first { &[1][..] } else { &[1, 2] };
        for value in values.iter().copied() {
            actions.extend(WRITERS.map(|login| Action::Draft { login, value }));
            if state.oracle.requests.len() < 2 {
                for by_draft in [false, true] {
                    actions.extend(REQUESTERS.map(|login| Action::Submit { login, value, by_draft }));
                }
            }
        }
        // Include requests that were not submitted yet, since commands may arrive in any order.
        let digests = state.oracle.requests.len().max(1);
        for request in 0..2 {
            for login in 0..LOGINS.len() {
                let candidates = (0..digests).filter(|seen| *seen == 0 || !state.oracle.digests_are_equal());
                actions.extend(candidates.map(|seen| Action::Approve { login, request, seen }));
            }
            actions.push(Action::Reject { login: 2, request });
            if self.publish.is_some() {
                actions.extend(PUBLISHERS.map(|login| Action::Publish { login, request }));
            }
            actions.extend(REQUESTERS.map(|login| Action::Withdraw { login, request }));
        }
        actions
    }

    fn changes(last: &State, action: Action) -> Vec<Change> {
        let at = LogPosition {
            term: 1,
            index: FIRST_INDEX + last.oracle.requests.len() as u64,
        };
        let command = action.command(&last.oracle);
        let applied = apply(&last.memory, at, &proposal(command)).expect("memory is always readable");
        applied.result.map_or_else(|_| Vec::new(), |_| applied.changes)
    }

    fn after(last: &State, action: Action, changes: Vec<Change>) -> State {
        let mut next = last.clone();
        let newest = changes.iter().find_map(version_of).cloned();
        let versions = changes.iter().filter_map(version_of).count();
        let keys = 1 + usize::from(last.oracle.is_set);
        assert!([0, keys].contains(&versions), "all keys or none");
        next.memory.commit(changes);
        next.oracle.record(action);
        if let Some(newest) = newest {
            assert!(action.may_publish(), "{action:?} has published");
            let is_of = |request: &usize| newest.request_id.as_ref().is_some_and(|of| of.as_str() == id(*request));
            let request = (0..2).find(is_of).expect("a version is of one of the requests");
            next.oracle.check_published(newest.number, request);
        }
        next
    }

    /// Explores all sequences of up to `depth` commands breadth-first, visiting equivalent states once. The last
    /// command is always one that may publish; earlier steps already check that no other command does.
    fn explore(&self, depth: usize) -> Exploration {
        let mut exploration = Exploration::default();
        let mut seen = BTreeSet::new();
        let mut frontier = vec![self.initial_state()];
        for left in (0..depth).rev() {
            let mut next = Vec::new();
            for state in &frontier {
                let actions = self.actions(state).into_iter();
                for action in actions.filter(|action| left > 0 || action.may_publish()) {
                    exploration.tried += 1;
                    let changes = Self::changes(state, action);
                    if changes.is_empty() || (left == 0 && !changes.iter().any(is_decision)) {
                        continue;
                    }
                    let state = Self::after(state, action, changes);
                    if seen.insert(fingerprint(&state)) {
                        exploration.record(&state);
                        if !exploration.violations.is_empty() {
                            return exploration;
                        }
                        next.push(state);
                    }
                }
            }
            frontier = next;
        }
        exploration.states = seen.len();
        exploration
    }
}

fn is_decision(change: &Change) -> bool {
    matches!(change, Change::PutRequest(request) if request.state.is_final()) || version_of(change).is_some()
}

fn fingerprint(state: &State) -> u64 {
    let mut hasher = DefaultHasher::new();
    state.hash(&mut hasher);
    hasher.finish()
}

#[derive(Debug, Default)]
struct Exploration {
    states: usize,
    tried: usize,
    violations: BTreeSet<&'static str>,
    published: usize,
    published_for_robot: usize,
    superseded: usize,
}

impl Exploration {
    fn record(&mut self, state: &State) {
        self.violations.extend(state.oracle.violation);
        let published = state.oracle.live > 0;
        self.published += usize::from(published);
        let by_robot = state.oracle.requests.iter().all(|asked| asked.by_robot);
        self.published_for_robot += usize::from(published && by_robot);
        let mut requests = state.memory.requests();
        self.superseded += usize::from(requests.any(|request| request.state == RequestState::Superseded));
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the variable only sets how deep the test explores"
)]
fn depth() -> usize {
    let given = std::env::var("CONFMAN_MODEL_DEPTH").ok();
    given.map_or(DEPTH, |text| text.parse().expect("CONFMAN_MODEL_DEPTH is a number"))
}

fn check(publish: Option<PublishMode>, is_set: bool) {
    let exploration = Model { publish, is_set }.explore(depth() - usize::from(is_set));
    eprintln!("{exploration:?}");
    assert_eq!(exploration.violations, BTreeSet::new());
    let publishes = exploration.published > 0 && exploration.published_for_robot > 0;
    assert!(publishes && exploration.superseded > 0, "the model is too small");
}

#[test]
fn no_command_order_publishes_without_enough_approvals() {
    check(None, false);
}

#[test]
fn no_command_order_publishes_manually_without_enough_approvals() {
    check(Some(PublishMode::Manual), false);
}

#[test]
fn no_command_order_publishes_partial_or_unapproved_change_set() {
    check(None, true);
}
