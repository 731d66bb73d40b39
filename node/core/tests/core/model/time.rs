//! An exhaustive model check of approvals, undos, freezes, the leader's timer and the clock, for two requests for one
//! key.
//!
//! An independent oracle predicts the live value after each step, so a step that is wrongly rejected fails too.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::apply::{Transition, apply};
use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::{LogPosition, Period};
use confman_core::namespace::{Freeze, Governance};
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, FailedRollout, OpenRequest, Proposal, PublishWaiting, UndoRollout};
use confman_core::publish_request::{Decision, PublishingOptions, RequestSpec};
use confman_testing::builders::{
    caller, governance, http_review_command, path, proposal, put_namespace_command, request_id, seconds, settings,
    spec, value, workflow,
};
use confman_testing::world::World;

use crate::oracle::version_of;

/// The clock only takes the values from 0 to this.
const LAST_SECOND: i64 = 3;
const UNDO_SECONDS: u32 = 2;
const PUBLISH_AT: i64 = 1;
const FROZEN_UNTIL: i64 = 2;

#[derive(Clone, Copy, Debug)]
enum Action {
    Tick,
    Submit { scheduled: bool, undo: Option<bool> },
    Approve(usize),
    Trigger(usize),
    Publish(usize),
    Undo(usize, &'static str),
    FailRollout(usize),
    Freeze { for_ever: bool },
    RequestLift,
    ApproveLift(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Pending,
    Held,
    Published { at: i64, version: u64 },
    Closed,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Request {
    scheduled: bool,
    /// `None` without an undo window; otherwise whether the operator may undo.
    undo: Option<bool>,
    /// The version that was reviewed or, once the request is published, the one that it replaced.
    base: (u64, Option<usize>),
    stage: Stage,
}

/// The expected state. Request `n` proposes the value `n`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Oracle {
    cluster_version: u16,
    now: i64,
    frozen_until: i64,
    is_lift_pending: bool,
    requests: Vec<Request>,
    /// The last version, and its value.
    last: (u64, Option<usize>),
}

impl Oracle {
    fn actions(&self) -> Vec<Action> {
        let mut actions = vec![Action::Freeze { for_ever: true }, Action::RequestLift];
        actions.extend((self.now < LAST_SECOND).then_some(Action::Tick));
        actions.extend((self.now < FROZEN_UNTIL).then_some(Action::Freeze { for_ever: false }));
        if self.is_lift_pending {
            actions.extend(["root", "ruth"].map(Action::ApproveLift));
        }
        for undo in [None, Some(false), Some(true)]
            .into_iter()
            .filter(|_| self.requests.len() < 2)
        {
            actions.extend([false, true].map(|scheduled| Action::Submit { scheduled, undo }));
        }
        for n in 0..self.requests.len() {
            actions.extend([
                Action::Approve(n),
                Action::Trigger(n),
                Action::Publish(n),
                Action::FailRollout(n),
            ]);
            actions.extend(["ada", "eve", "carol"].map(|who| Action::Undo(n, who)));
        }
        actions
    }

    fn step(&mut self, action: Action) {
        match action {
            Action::Tick => self.now += 1,
            Action::Submit { scheduled, undo } if !scheduled || self.now < PUBLISH_AT => self.requests.push(Request {
                scheduled,
                undo,
                base: self.last,
                stage: Stage::Pending,
            }),
            Action::Approve(n) if self.requests[n].stage == Stage::Pending => {
                let is_outdated = self.is_outdated(n);
                self.requests[n].stage = if is_outdated { Stage::Closed } else { Stage::Held };
                self.publish(n);
            }
            Action::Trigger(n) | Action::Publish(n) => self.publish(n),
            Action::Undo(n, "ada" | "carol") if self.requests[n].undo.is_some() => self.undo(n),
            Action::FailRollout(n) if self.requests[n].undo == Some(true) => self.undo(n),
            Action::Freeze { for_ever } => self.set_freeze(if for_ever { i64::MAX } else { FROZEN_UNTIL }),
            Action::RequestLift => self.set_freeze(0),
            Action::ApproveLift("ruth") => (self.frozen_until, self.is_lift_pending) = (0, false),
            Action::Submit { .. }
            | Action::Approve(_)
            | Action::Undo(..)
            | Action::FailRollout(_)
            | Action::ApproveLift(_) => {}
        }
    }

    /// Whether the key is as it was at `version`. From cluster version 5, a change that was undone leaves no trace.
    fn is_still_at(&self, version: (u64, Option<usize>)) -> bool {
        self.last == version || (self.cluster_version >= 5 && self.last.1 == version.1)
    }

    fn is_outdated(&self, n: usize) -> bool {
        // From version 4, a scheduled request follows one that was submitted before it, or scheduled for the same time.
        let follows_other = self.requests[n..].iter().all(|it| it.scheduled);
        !(self.is_still_at(self.requests[n].base) || (self.cluster_version >= 4 && follows_other))
    }

    fn set_freeze(&mut self, until: i64) {
        // From version 4, unchanged settings withdraw nothing.
        if self.cluster_version >= 4 && until == self.frozen_until {
            return;
        }
        let is_shorter = self.now < self.frozen_until && until < self.frozen_until;
        // In this model, only requests that lift the freeze entirely are approved.
        self.is_lift_pending = is_shorter && until == 0;
        if !is_shorter {
            self.frozen_until = until;
        }
    }

    fn publish(&mut self, n: usize) {
        let is_outdated = self.is_outdated(n);
        let request = &mut self.requests[n];
        if request.stage != Stage::Held || self.now < self.frozen_until || (request.scheduled && self.now < PUBLISH_AT)
        {
            return;
        }
        request.stage = Stage::Closed;
        if !is_outdated {
            request.base = self.last;
            self.last = (self.last.0 + 1, Some(n));
            request.stage = Stage::Published {
                at: self.now,
                version: self.last.0,
            };
        }
    }

    fn undo(&mut self, n: usize) {
        if let Stage::Published { at, version } = self.requests[n].stage
            && self.is_still_at((version, Some(n)))
            && self.now < at + i64::from(UNDO_SECONDS)
        {
            self.last = (self.last.0 + 1, self.requests[n].base.1);
            self.requests[n].stage = Stage::Closed;
        }
    }
}

/// The real state machine, and the request IDs that it has assigned.
#[derive(Clone)]
struct SystemUnderTest {
    world: World,
    ids: Vec<String>,
    lift: String,
}

fn put_payments(freeze: Option<Freeze>) -> Command {
    let roles: &[(Role, &[&str])] = &[
        (Role::Viewer, &["user:system:confman-courier"]),
        (Role::Editor, &["ada", "eve"]),
        (Role::Publisher, &["bob", "carol"]),
    ];
    let governance = Governance {
        freeze,
        ..governance(roles)
    };
    put_namespace_command("root", "/payments", settings(governance))
}

impl SystemUnderTest {
    fn review(&self, who: &str, id: &str, decision: Decision) -> Command {
        http_review_command(id, caller(who), &self.world.review_statement(who, id, decision))
    }

    /// Applies `action` as the log entry at `index`, without committing it.
    fn attempt(&self, action: Action, now: i64, index: u64) -> Option<Transition> {
        let command = match action {
            Action::Tick => return None,
            Action::Submit { scheduled, undo } => Command::OpenRequest(OpenRequest {
                actor: caller("ada"),
                namespace: path("/payments"),
                spec: RequestSpec {
                    options: PublishingOptions {
                        undo_window: undo.map(|_| Period::from_secs(UNDO_SECONDS)),
                        auto_undo: undo == Some(true),
                        publish_at: scheduled.then(|| seconds(PUBLISH_AT)),
                        ..PublishingOptions::default()
                    },
                    ..spec("/payments", "rate", &self.ids.len().to_string())
                },
                resubmits: None,
                verdict: None,
            }),
            Action::Approve(n) => self.review("bob", &self.ids[n], Decision::Approve),
            Action::Publish(n) => self.review("carol", &self.ids[n], Decision::Publish),
            Action::Undo(n, who) => self.review(who, &self.ids[n], Decision::Undo),
            Action::Trigger(n) => Command::PublishWaiting(PublishWaiting {
                refusal: None,
                request_id: request_id(&self.ids[n]),
                verdict: None,
            }),
            Action::FailRollout(n) => Command::UndoRollout(UndoRollout {
                request_id: request_id(&self.ids[n]),
                rollout: FailedRollout {
                    namespace: path("/payments"),
                    digest: self.world.request(&self.ids[n]).expect("a request").digest,
                    cause: "crash loop".to_owned(),
                },
                verdict: None,
            }),
            Action::Freeze { for_ever } => put_payments(Some(Freeze {
                until: (!for_ever).then(|| seconds(FROZEN_UNTIL)),
                ..Freeze::default()
            })),
            Action::RequestLift => put_payments(None),
            Action::ApproveLift(who) => self.review(who, &self.lift, Decision::Approve),
        };
        let proposal = Proposal {
            proposed_at: seconds(now),
            ..proposal(command)
        };
        apply(&self.world.state, LogPosition { term: 1, index }, &proposal).ok()
    }

    fn after(&self, action: Action, applied: Option<Transition>) -> Self {
        let mut next = self.clone();
        if let Some(Transition { result, changes }) = applied {
            next.world.state.commit(changes);
            match (action, result) {
                (Action::Submit { .. }, Ok(Outcome::Request(request))) => next.ids.push(request.id.to_string()),
                (_, Ok(Outcome::GovernancePending { request_id, .. })) => next.lift = request_id.to_string(),
                _ => {}
            }
        }
        next
    }
}

/// The state space is finite, so this has no depth limit: it ends when no step leads to a new state of the oracle.
fn check_all_orders(cluster_version: u16) {
    let mut world = World::created_at(cluster_version, workflow(1));
    world.apply(put_payments(None)).expect("a namespace");
    world.log.clear();
    let real = SystemUnderTest {
        world,
        ids: Vec::new(),
        lift: String::new(),
    };
    let start = Oracle {
        cluster_version,
        ..Oracle::default()
    };
    let (mut seen, mut frontier) = (BTreeSet::new(), vec![(start, real, Vec::new())]);
    while !frontier.is_empty() {
        for (before, real, path) in std::mem::take(&mut frontier) {
            for action in before.actions() {
                let mut oracle = before.clone();
                oracle.step(action);
                let applied = real.attempt(action, oracle.now, 100 + path.len() as u64);
                let versions = applied.iter().flat_map(|it| &it.changes).filter_map(version_of);
                let versions: Vec<_> = versions.map(|it| (it.number, it.value.clone())).collect();
                let new = (oracle.last != before.last).then_some(oracle.last);
                let expected = new.map(|(number, n)| (number, n.map(|n| value(&n.to_string()))));
                assert_eq!(versions, Vec::from_iter(expected), "{action:?} after {path:?}");
                if let Action::Submit { .. } = action {
                    let is_accepted = applied.as_ref().is_some_and(|it| it.result.is_ok());
                    assert_eq!(is_accepted, oracle != before, "{action:?} after {path:?}");
                }
                if seen.insert(oracle.clone()) {
                    let path = [path.as_slice(), &[action]].concat();
                    frontier.push((oracle, real.after(action, applied), path));
                }
            }
        }
    }
    eprintln!("{} states", seen.len());
    let both_undone = |oracle: &Oracle| oracle.last.0 == 4;
    assert!(seen.iter().any(both_undone), "the model is too small");
}

#[test]
fn no_command_order_publishes_or_undoes_at_wrong_time() {
    check_all_orders(NEWEST_VERSION);
}

#[test]
fn every_later_version_outdates_a_request_before_version_four() {
    check_all_orders(3);
}
