//! Every order of approvals, undos, freezes, the leader's timer and the passing of time, for two requests for one key.
//!
//! An oracle with rules of its own says what must be live after each step, so a step that is wrongly refused fails too.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::apply::{Applied, apply};
use confman_core::ids::{LogPosition, Period};
use confman_core::namespace::{Freeze, Governance};
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, FailedRollout, OpenRequest, Proposal, PublishHeld, UndoRollout};
use confman_core::publish_request::{Decision, RequestSpec, Terms};
use confman_testing::builders::{
    caller, governance, making, path, proposal, request_id, reviewing_over_http, seconds, settings, spec, value,
};
use confman_testing::world::World;

use crate::judge::version_of;

/// The clock only takes the values 0 to this.
const LAST_SECOND: i64 = 3;
const UNDO_SECONDS: u32 = 2;
const PUBLISH_AT: i64 = 1;
const FROZEN_UNTIL: i64 = 2;

#[derive(Clone, Copy, Debug)]
enum Act {
    Tick,
    Submit { scheduled: bool, undo: Option<bool> },
    Approve(usize),
    Trigger(usize),
    Publish(usize),
    Undo(usize, &'static str),
    FailRollout(usize),
    Freeze { for_ever: bool },
    AskToLift,
    ApproveLift(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Pending,
    Held,
    Published { at: i64, version: u64 },
    Over,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Request {
    scheduled: bool,
    /// With an undo window: whether the operator may use it.
    undo: Option<bool>,
    base: (u64, Option<usize>),
    stage: Stage,
}

/// What should be. Request `n` asks for the value `n`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Oracle {
    now: i64,
    frozen_until: i64,
    is_lift_pending: bool,
    requests: Vec<Request>,
    /// The last version, and its value.
    last: (u64, Option<usize>),
}

impl Oracle {
    fn acts(&self) -> Vec<Act> {
        let mut acts = vec![Act::Freeze { for_ever: true }, Act::AskToLift];
        acts.extend((self.now < LAST_SECOND).then_some(Act::Tick));
        acts.extend((self.now < FROZEN_UNTIL).then_some(Act::Freeze { for_ever: false }));
        if self.is_lift_pending {
            acts.extend(["root", "ruth"].map(Act::ApproveLift));
        }
        for undo in [None, Some(false), Some(true)]
            .into_iter()
            .filter(|_| self.requests.len() < 2)
        {
            acts.extend([false, true].map(|scheduled| Act::Submit { scheduled, undo }));
        }
        for n in 0..self.requests.len() {
            acts.extend([Act::Approve(n), Act::Trigger(n), Act::Publish(n), Act::FailRollout(n)]);
            acts.extend(["ada", "eve", "carol"].map(|who| Act::Undo(n, who)));
        }
        acts
    }

    fn expect(&mut self, act: Act) {
        match act {
            Act::Tick => self.now += 1,
            Act::Submit { scheduled, undo } if !scheduled || self.now < PUBLISH_AT => self.requests.push(Request {
                scheduled,
                undo,
                base: self.last,
                stage: Stage::Pending,
            }),
            Act::Approve(n) if self.requests[n].stage == Stage::Pending => {
                let is_outdated = self.requests[n].base != self.last;
                self.requests[n].stage = if is_outdated { Stage::Over } else { Stage::Held };
                self.publish(n);
            }
            Act::Trigger(n) | Act::Publish(n) => self.publish(n),
            Act::Undo(n, "ada" | "carol") if self.requests[n].undo.is_some() => self.undo(n),
            Act::FailRollout(n) if self.requests[n].undo == Some(true) => self.undo(n),
            Act::Freeze { for_ever } => self.set_freeze(if for_ever { i64::MAX } else { FROZEN_UNTIL }),
            Act::AskToLift => self.set_freeze(0),
            Act::ApproveLift("ruth") => (self.frozen_until, self.is_lift_pending) = (0, false),
            Act::Submit { .. } | Act::Approve(_) | Act::Undo(..) | Act::FailRollout(_) | Act::ApproveLift(_) => {}
        }
    }

    fn set_freeze(&mut self, until: i64) {
        let is_shorter = self.now < self.frozen_until && until < self.frozen_until;
        // Only a request to lift it altogether is ever approved here.
        self.is_lift_pending = is_shorter && until == 0;
        if !is_shorter {
            self.frozen_until = until;
        }
    }

    fn publish(&mut self, n: usize) {
        let request = &mut self.requests[n];
        if request.stage != Stage::Held || self.now < self.frozen_until || (request.scheduled && self.now < PUBLISH_AT)
        {
            return;
        }
        request.stage = Stage::Over;
        if request.base == self.last {
            self.last = (self.last.0 + 1, Some(n));
            request.stage = Stage::Published {
                at: self.now,
                version: self.last.0,
            };
        }
    }

    fn undo(&mut self, n: usize) {
        let request = &mut self.requests[n];
        if matches!(request.stage, Stage::Published { at, version } if version == self.last.0 && self.now < at + i64::from(UNDO_SECONDS))
        {
            self.last = (self.last.0 + 1, request.base.1);
            request.stage = Stage::Over;
        }
    }
}

/// The real state machine, and the IDs that it has given.
#[derive(Clone)]
struct Real {
    world: World,
    ids: Vec<String>,
    lift: String,
}

fn governed(freeze: Option<Freeze>) -> Command {
    let roles: &[(Role, &[&str])] = &[
        (Role::Viewer, &["user:system:confman-courier"]),
        (Role::Editor, &["ada", "eve"]),
        (Role::Publisher, &["bob", "carol"]),
    ];
    making(
        "root",
        "/payments",
        settings(Governance {
            freeze,
            ..governance(roles)
        }),
    )
}

impl Real {
    fn review(&self, who: &str, id: &str, decision: Decision) -> Command {
        reviewing_over_http(id, caller(who), &self.world.review_statement(who, id, decision))
    }

    /// What `act` would come to as the log entry `index`.
    fn attempt(&self, act: Act, now: i64, index: u64) -> Option<Applied> {
        let command = match act {
            Act::Tick => return None,
            Act::Submit { scheduled, undo } => Command::OpenRequest(OpenRequest {
                actor: caller("ada"),
                namespace: path("/payments"),
                spec: RequestSpec {
                    terms: Terms {
                        undo_window: undo.map(|_| Period::from_secs(UNDO_SECONDS)),
                        auto_undo: undo == Some(true),
                        publish_at: scheduled.then(|| seconds(PUBLISH_AT)),
                    },
                    ..spec("/payments", "rate", &self.ids.len().to_string())
                },
                resubmits: None,
                verdict: None,
            }),
            Act::Approve(n) => self.review("bob", &self.ids[n], Decision::Approve),
            Act::Publish(n) => self.review("carol", &self.ids[n], Decision::Publish),
            Act::Undo(n, who) => self.review(who, &self.ids[n], Decision::Undo),
            Act::Trigger(n) => Command::PublishHeld(PublishHeld {
                refusal: None,
                request_id: request_id(&self.ids[n]),
                verdict: None,
            }),
            Act::FailRollout(n) => Command::UndoRollout(UndoRollout {
                request_id: request_id(&self.ids[n]),
                rollout: FailedRollout {
                    namespace: path("/payments"),
                    digest: self.world.request(&self.ids[n]).expect("a request").digest,
                    cause: "crash loop".to_owned(),
                },
                verdict: None,
            }),
            Act::Freeze { for_ever } => governed(Some(Freeze {
                until: (!for_ever).then(|| seconds(FROZEN_UNTIL)),
                ..Freeze::default()
            })),
            Act::AskToLift => governed(None),
            Act::ApproveLift(who) => self.review(who, &self.lift, Decision::Approve),
        };
        let proposal = Proposal {
            proposed_at: seconds(now),
            ..proposal(command)
        };
        apply(&self.world.state, LogPosition { term: 1, index }, &proposal).ok()
    }

    fn after(&self, act: Act, applied: Option<Applied>) -> Self {
        let mut next = self.clone();
        if let Some(Applied { result, changes }) = applied {
            next.world.state.commit(changes);
            match (act, result) {
                (Act::Submit { .. }, Ok(Outcome::Request(request))) => next.ids.push(request.id.to_string()),
                (_, Ok(Outcome::GovernancePending { request_id, .. })) => next.lift = request_id.to_string(),
                _ => {}
            }
        }
        next
    }
}

/// The state space is finite, so this has no depth limit: it ends when no step leads to a new state of the oracle.
#[test]
fn no_order_of_commands_undoes_or_publishes_at_the_wrong_time() {
    let mut world = World::new();
    world.apply(governed(None)).expect("a namespace");
    world.log.clear();
    let real = Real {
        world,
        ids: Vec::new(),
        lift: String::new(),
    };
    let (mut seen, mut frontier) = (BTreeSet::new(), vec![(Oracle::default(), real, Vec::new())]);
    while !frontier.is_empty() {
        for (before, real, path) in std::mem::take(&mut frontier) {
            for act in before.acts() {
                let mut oracle = before.clone();
                oracle.expect(act);
                let applied = real.attempt(act, oracle.now, 100 + path.len() as u64);
                let versions = applied.iter().flat_map(|it| &it.changes).filter_map(version_of);
                let versions: Vec<_> = versions.map(|it| (it.number, it.value.clone())).collect();
                let new = (oracle.last != before.last).then_some(oracle.last);
                let expected = new.map(|(number, n)| (number, n.map(|n| value(&n.to_string()))));
                assert_eq!(versions, Vec::from_iter(expected), "{act:?} after {path:?}");
                if let Act::Submit { .. } = act {
                    let is_accepted = applied.as_ref().is_some_and(|it| it.result.is_ok());
                    assert_eq!(is_accepted, oracle != before, "{act:?} after {path:?}");
                }
                if seen.insert(oracle.clone()) {
                    frontier.push((oracle, real.after(act, applied), [path.as_slice(), &[act]].concat()));
                }
            }
        }
    }
    eprintln!("{} states", seen.len());
    let both_undone = |oracle: &Oracle| oracle.last.0 == 4;
    assert!(seen.iter().any(both_undone), "the model is too small");
}
