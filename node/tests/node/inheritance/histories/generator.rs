//! Generates one history from a seed as a series of episodes: related steps, such as a submission and its approvals.
//! Other episodes may interrupt between two steps, or between a command's validation and its apply.

mod episodes;
mod settings;
mod temporary;

use std::fmt::Write as _;
use std::rc::Rc;

use confman_core::outcome::{Outcome, Rejection};
use confman_core::publish_request::RequestState;
use confman_core::state::Change;
use proptest::prelude::RngExt as _;
use proptest::test_runner::{RngAlgorithm, TestRng};
use serde_json::json;

use super::action::Action;
use super::model::{KEYS, Key, PATHS, Path, Seconds, State};
use super::oracle::{Counts, Oracle, Step, check_proposal, has_state, request_id};
use super::replica::Replica;

const EPISODES: usize = 85;
const MINUTE: Seconds = 60;

pub(super) struct Generator {
    seed: u64,
    random: TestRng,
    replica: Replica,
    oracle: Oracle,
    now: Seconds,
    state: Rc<State>,
    earlier_states: Vec<Rc<State>>,
    /// Request IDs in submission order.
    requests: Vec<String>,
    /// The key that most steps currently target, so that they interact.
    key: Key,
    /// The namespace of the last episode, which interrupting episodes often reuse.
    path: Path,
    can_interrupt: bool,
    log: String,
}

impl Drop for Generator {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let (seed, log) = (self.seed, &self.log);
            eprintln!(
                "{log}To repeat seed {seed}: CONFMAN_INHERITANCE_SEEDS={seed}..{}",
                seed + 1
            );
        }
    }
}

impl Generator {
    pub(super) fn run(seed: u64) -> Counts {
        let mut workflow = json!({"requireApproval": seed % 10 == 9});
        if seed % 4 == 3 {
            workflow["protectInherited"] = json!(false);
        }
        let replica = Replica::start(&workflow);
        let mut generator = Self {
            seed,
            random: TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4)),
            state: Rc::new(replica.state()),
            replica,
            oracle: Oracle::default(),
            now: 0,
            earlier_states: Vec::new(),
            requests: Vec::new(),
            key: KEYS[0],
            path: PATHS[0],
            can_interrupt: false,
            log: format!("the root starts with {workflow}\n"),
        };
        generator.build_tree();
        generator.can_interrupt = true;
        for _ in 0..EPISODES {
            if generator.chance(25) {
                generator.key = generator.pick(&KEYS);
            }
            generator.episode();
        }
        generator.expire_all();
        std::mem::take(&mut generator.oracle.counts)
    }

    /// Validates and applies one action, then checks it with the oracle. Returns `None` if it was rejected.
    fn perform(&mut self, action: &Action) -> Option<Outcome> {
        let command = match self.replica.prepare(action) {
            Ok(command) => command,
            Err(rejection) => return self.record_rejection(action, &rejection),
        };
        let encrypted = check_proposal(&self.state, &command);
        assert_eq!(encrypted, Ok(()), "seed {}: {action:?}", self.seed);
        let validated_in = Rc::clone(&self.state);
        if self.can_interrupt && self.chance(15) {
            writeln!(self.log, "{:>5}s validated early: {action:?}", self.now).expect("a string grows");
            self.interrupt(100);
        }
        self.now += 1;
        let applied = self.replica.apply(command, self.now);
        let outcome = match applied.result {
            Ok(outcome) => outcome,
            Err(rejection) => return self.record_rejection(action, &rejection),
        };
        if !Rc::ptr_eq(&validated_in, &self.state) {
            self.oracle.count("accepted after a concurrent step");
        }
        let id = request_id(&outcome);
        let state = id.as_ref().map(|id| format!("{id} {}", self.replica.request(id).state));
        let result = state.as_deref().unwrap_or("ok");
        writeln!(self.log, "{:>5}s {} => {result}", self.now, describe(action)).expect("a string grows");
        let before = Rc::clone(&self.state);
        let is_bookkeeping = |row: &Change| matches!(row, Change::PutRequest(_) | Change::AppendAudit(_));
        if !applied.changes.iter().all(is_bookkeeping) {
            self.state = Rc::new(self.replica.state());
            self.earlier_states.push(Rc::clone(&before));
        }
        let checked = self.oracle.check(&Step {
            action,
            outcome: &outcome,
            rows: &applied.changes,
            now: self.now,
            before: &before,
            after: &self.state,
        });
        assert_eq!(checked, Ok(()), "seed {}: {action:?}", self.seed);
        let is_held = has_state(&outcome, RequestState::Approved);
        if is_held || has_state(&outcome, RequestState::Superseded) {
            let state = if is_held { "held" } else { "superseded" };
            self.oracle
                .count(format!("{} leaves a request {state}", variant_name(action)));
        } else if id.is_none() || has_state(&outcome, RequestState::Published) {
            self.oracle.count(format!("{} takes effect", variant_name(action)));
        }
        self.requests.extend(id.filter(|id| !self.requests.contains(id)));
        Some(outcome)
    }

    fn record_rejection(&mut self, action: &Action, rejection: &Rejection) -> Option<Outcome> {
        let (now, step) = (self.now, describe(action));
        writeln!(self.log, "{now:>5}s {step} => refused: {rejection}").expect("a string grows");
        let (action, rejection) = (variant_name(action), variant_name(rejection));
        self.oracle.count(format!("{action} is refused: {rejection}"));
        None
    }

    /// Runs another episode now, with a probability of `percent`.
    fn interrupt(&mut self, percent: u32) {
        if self.can_interrupt && self.chance(percent) {
            self.can_interrupt = false;
            self.episode();
            self.can_interrupt = true;
        }
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.random.random_ratio(percent, 100)
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())].clone()
    }
}

fn variant_name(variant: &impl std::fmt::Debug) -> String {
    let text = format!("{variant:?}");
    text.chars().take_while(char::is_ascii_alphabetic).collect()
}

fn describe(action: &Action) -> String {
    let Action::Govern(path, governance) = action else {
        return format!("{action:?}");
    };
    let mut fields = governance.as_object().expect("an object").clone();
    fields.retain(|field, value| !value.is_null() && field != "roles");
    format!(
        "Govern({path:?}, {}, admins {})",
        json!(fields),
        governance["roles"]["admin"]
    )
}
