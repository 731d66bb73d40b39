//! A bounded model check of urgent, expiring and standby requests, for two requests for one key.
//!
//! Every value ever served was approved under its namespace's rule, and every temporary one ends, is replaced, or has a
//! recorded failure. An independent oracle judges each version that is written.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::apply::apply;
use confman_core::audit::AuditAction;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::entry::Version;
use confman_core::ids::{LogPosition, Period, StandbyName};
use confman_core::namespace::Workflow;
use confman_core::namespace::{Freeze, Governance};
use confman_core::proposal::{ActivateStandby, Command, OpenRequest, Proposal, PublishWaiting};
use confman_core::publish_request::{Decision, PublishingOptions, RequestSpec};
use confman_core::state::Change;
use confman_core::value::ConfigValue;
use confman_testing::builders::{
    caller, governance, http_review_command, path, proposal, put_namespace_command, request_id, seconds, settings,
    spec, value,
};
use confman_testing::world::World;

use crate::oracle::version_of;

/// The clock only takes the values from 0 to this, which is also when a standby change of second 0 becomes unavailable.
const LAST_SECOND: u32 = 2;
/// A root admin, so that the approval of the other one, ruth, passes a freeze.
const REQUESTER: &str = "root";
const ROBOT: &str = "serviceaccount:ci/bot";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Undoable,
    Urgent,
    Expiring,
    UrgentStandby,
}

impl Kind {
    fn options(self) -> PublishingOptions {
        let is_standby = self == Self::UrgentStandby;
        PublishingOptions {
            undo_window: (self == Self::Undoable).then_some(Period::from_secs(60)),
            urgent: is_standby || self == Self::Urgent,
            expires_after: (is_standby || self == Self::Expiring).then_some(Period::from_secs(1)),
            standby: StandbyName::parse("off").ok().filter(|_| is_standby),
            available_for: is_standby.then_some(Period::from_secs(LAST_SECOND)),
            ..PublishingOptions::default()
        }
    }
}

/// A number is a position in `State::ids`.
#[derive(Clone, Copy, Debug)]
enum Action {
    Tick,
    Freeze,
    Submit(Kind),
    Review(usize, &'static str, Decision),
    Trigger(usize),
    Activate(usize, &'static str),
    End(usize),
}

#[derive(Clone, Debug)]
struct Request {
    kind: Kind,
    submitted_at: u32,
    approvers: BTreeSet<&'static str>,
}

/// A publication that has not ended.
#[derive(Clone, Copy, Debug)]
struct Layer {
    /// Its position in `State::ids`.
    at: usize,
    request: usize,
    /// `None` if it is permanent.
    ends_at: Option<u32>,
}

/// The expected state. Request `n` proposes the value `n`.
#[derive(Clone, Debug, Default)]
struct Oracle {
    now: u32,
    is_frozen: bool,
    requests: Vec<Request>,
    /// The last one is live.
    layers: Vec<Layer>,
    /// From cluster version 5, a later change only covers a temporary one. Before, it replaces it.
    temporary_values_return: bool,
    /// From cluster version 6, a permanent change can be undone beneath temporary ones.
    undoes_beneath: bool,
}

fn value_of(n: usize) -> ConfigValue {
    value(&n.to_string())
}

impl Oracle {
    /// When the live value ends, if it is temporary.
    fn ends_at(&self) -> Option<u32> {
        self.layers.last()?.ends_at
    }

    /// The value that returns when the live one ends.
    fn value_beneath(&self) -> Option<ConfigValue> {
        self.layers.iter().nth_back(1).map(|layer| value_of(layer.request))
    }

    fn on_published(&mut self, action: Action, at: usize, version: &Version) -> Result<(), &'static str> {
        let n = (0..self.requests.len()).find(|n| version.value == Some(value_of(*n)));
        let n = n.ok_or("nobody requested the value")?;
        let request = &self.requests[n];
        let (options, is_activation) = (request.kind.options(), matches!(action, Action::Activate(..)));
        let passes_freeze = options.urgent && request.approvers.contains("ruth");
        if !self.temporary_values_return {
            self.layers.retain(|layer| layer.ends_at.is_none());
        }
        let ends_at = options.expires_after.map(|_| self.now + 1);
        self.layers.push(Layer {
            at,
            request: n,
            ends_at,
        });
        let is_available = self.now < request.submitted_at + LAST_SECOND;
        first_broken(&[
            (
                request.approvers.iter().any(|it| *it != REQUESTER),
                "no second person approved it",
            ),
            (passes_freeze || !self.is_frozen, "it passed a freeze"),
            (
                is_activation == options.standby.is_some(),
                "exactly standby changes are activated",
            ),
            (!matches!(action, Action::Activate(_, ROBOT)), "a machine activated it"),
            (is_available || !is_activation, "it was no longer available"),
        ])
    }

    /// An extension moves the end of the live value, even during a freeze.
    fn on_extended(&mut self, action: Action, at: usize, version: &Version) -> Result<(), &'static str> {
        let live = self.layers.last_mut().ok_or("nothing is active")?;
        live.ends_at = Some(self.now + 1);
        let is_available = self.now < self.requests[live.request].submitted_at + LAST_SECOND;
        first_broken(&[
            (live.at == at, "it is another activation"),
            (version.value == Some(value_of(live.request)), "the value changed"),
            (!matches!(action, Action::Activate(_, ROBOT)), "a machine extended it"),
            (is_available, "it was no longer available"),
        ])
    }

    fn on_restored(&mut self, action: Action, at: usize, version: &Version) -> Result<(), &'static str> {
        let top = self
            .layers
            .len()
            .checked_sub(1)
            .ok_or("nothing was left to take back")?;
        let permanent = self.layers.iter().rposition(|layer| layer.ends_at.is_none());
        let beneath = permanent.filter(|position| self.undoes_beneath && self.layers[*position].at == at);
        let ended = self.layers.remove(beneath.unwrap_or(top));
        let expected = self.layers.last().map(|layer| value_of(layer.request));
        let request = &self.requests[ended.request];
        let is_due = ended.ends_at.is_some_and(|end| end <= self.now);
        first_broken(&[
            (ended.at == at, "a later change stands"),
            (request.kind != Kind::Urgent, "nobody approved an undo"),
            (is_due || !matches!(action, Action::Trigger(_)), "it expired early"),
            (version.value == expected, "it is not the value that stands"),
        ])
    }
}

fn first_broken(rules: &[(bool, &'static str)]) -> Result<(), &'static str> {
    let broken = rules.iter().find(|(is_met, _)| !is_met);
    broken.map_or(Ok(()), |(_, why)| Err(*why))
}

fn put_payments(freeze: Option<Freeze>) -> Command {
    let governance = Governance {
        freeze,
        ..governance(&[(Role::Publisher, &["bob", ROBOT])])
    };
    put_namespace_command("root", "/payments", settings(governance))
}

fn trigger(id: &str, refusal: Option<&str>) -> Command {
    Command::PublishWaiting(PublishWaiting {
        refusal: refusal.map(str::to_owned),
        request_id: request_id(id),
        verdict: None,
    })
}

#[derive(Clone)]
struct State {
    world: World,
    oracle: Oracle,
    /// The ID of every request and activation, with the position of a request in `Oracle::requests`.
    ids: Vec<(String, Option<usize>)>,
    path: Vec<Action>,
}

impl State {
    fn actions(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        actions.extend((self.oracle.now < LAST_SECOND).then_some(Action::Tick));
        actions.extend((!self.oracle.is_frozen).then_some(Action::Freeze));
        if self.oracle.requests.len() < 2 {
            actions.extend([Kind::Undoable, Kind::Urgent, Kind::Expiring, Kind::UrgentStandby].map(Action::Submit));
        }
        for at in 0..self.ids.len() {
            actions.extend([REQUESTER, "bob", "ruth"].map(|who| Action::Review(at, who, Decision::Approve)));
            actions.extend([Decision::Publish, Decision::Undo].map(|decision| Action::Review(at, "bob", decision)));
            actions.extend(["bob", ROBOT].map(|who| Action::Activate(at, who)));
            actions.extend([Action::Trigger(at), Action::End(at)]);
        }
        actions
    }

    fn command(&self, action: Action) -> Option<Command> {
        let activation = |at: usize, who: &str, is_end: bool| {
            Command::ActivateStandby(ActivateStandby {
                actor: caller(who),
                request_id: request_id(&self.ids[at].0),
                duration: None,
                is_end,
                comment: None,
                verdict: None,
            })
        };
        Some(match action {
            Action::Tick => return None,
            Action::Freeze => put_payments(Some(Freeze::default())),
            Action::Submit(kind) => Command::OpenRequest(OpenRequest {
                actor: caller(REQUESTER),
                namespace: path("/payments"),
                spec: RequestSpec {
                    options: kind.options(),
                    ..spec("/payments", "rate", &self.oracle.requests.len().to_string())
                },
                resubmits: None,
                verdict: None,
            }),
            Action::Review(at, who, decision) => {
                let id = &self.ids[at].0;
                http_review_command(id, caller(who), &self.world.review_statement(who, id, decision))
            }
            Action::Trigger(at) => trigger(&self.ids[at].0, None),
            Action::Activate(at, who) => activation(at, who, false),
            Action::End(at) => activation(at, "bob", true),
        })
    }

    fn next_index(&self) -> u64 {
        100 + self.path.len() as u64
    }

    /// What `command` would change as the next log entry.
    fn changes(&self, command: Command, second: u32) -> Vec<Change> {
        let proposal = Proposal {
            proposed_at: seconds(second.into()),
            ..proposal(command)
        };
        let at = LogPosition {
            term: 1,
            index: self.next_index(),
        };
        apply(&self.world.state, at, &proposal)
            .expect("memory is always readable")
            .changes
    }

    /// From cluster version 6, activating the standby change whose value is live extends its activation.
    fn is_extension(&self, action: Action) -> bool {
        let (Action::Activate(at, _), Some(live)) = (action, self.oracle.layers.last()) else {
            return false;
        };
        self.world.cluster().version >= 6
            && self.ids[at].1 == Some(live.request)
            && self.oracle.requests[live.request].kind == Kind::UrgentStandby
    }

    /// Returns `None` if `action` changes nothing.
    fn after(&self, action: Action) -> Option<Self> {
        let changes = self.command(action).map(|it| self.changes(it, self.oracle.now));
        if changes.as_ref().is_some_and(Vec::is_empty) {
            return None;
        }
        let (mut next, changes) = (self.clone(), changes.unwrap_or_default());
        let (oracle, new_id) = (&mut next.oracle, format!("pr-{}", self.next_index()));
        next.path.push(action);
        match action {
            Action::Tick => oracle.now += 1,
            Action::Freeze => oracle.is_frozen = true,
            Action::Submit(kind) => {
                next.ids.push((new_id, Some(oracle.requests.len())));
                oracle.requests.push(Request {
                    kind,
                    submitted_at: oracle.now,
                    approvers: BTreeSet::new(),
                });
            }
            Action::Review(at, who, Decision::Approve) => {
                let n = self.ids[at].1.expect("an activation takes no approval");
                oracle.requests[n].approvers.insert(who);
            }
            Action::Activate(..) if !self.is_extension(action) => next.ids.push((new_id, None)),
            Action::Activate(..) | Action::Review(..) | Action::Trigger(_) | Action::End(_) => {}
        }
        let is_undo =
            |it: &Change| matches!(it, Change::AppendAudit(event) if event.action == AuditAction::ConfigRolledBack);
        for version in changes.iter().filter_map(version_of) {
            let id = version.request_id.as_ref().expect("a request").as_str();
            let at = next
                .ids
                .iter()
                .position(|(known, _)| known == id)
                .expect("a known request");
            let judged = if changes.iter().any(is_undo) {
                oracle.on_restored(action, at, version)
            } else if self.is_extension(action) {
                oracle.on_extended(action, at, version)
            } else {
                oracle.on_published(action, at, version)
            };
            assert_eq!(judged, Ok(()), "{:?}", next.path);
            let end = oracle.ends_at().map(|end| seconds(end.into()));
            assert_eq!(version.expires_at(), end, "{:?}", next.path);
        }
        next.world.state.commit(changes);
        next.forget_covered_endings();
        Some(next)
    }

    /// A covered temporary change ends without writing a version.
    fn forget_covered_endings(&mut self) {
        let top = self.oracle.layers.pop();
        self.oracle.layers.retain(|layer| {
            let request = self.world.request(&self.ids[layer.at].0).expect("a request");
            layer.ends_at.is_none() || request.undone.is_none()
        });
        self.oracle.layers.extend(top);
    }

    /// Asserts that the leader takes a live temporary value back at its end, or else records why it cannot.
    fn assert_temporary_value_ends(&self) {
        let Some(end) = self.oracle.ends_at() else { return };
        let live = self.oracle.layers.last().expect("a live value");
        let (id, second) = (&self.ids[live.at].0, end.max(self.oracle.now));
        let expiry = self.changes(trigger(id.as_str(), None), second);
        let restored: Vec<_> = expiry
            .iter()
            .filter_map(version_of)
            .map(|it| it.value.clone())
            .collect();
        assert_eq!(restored, [self.oracle.value_beneath()], "{:?}", self.path);
        let refused = self.changes(trigger(id.as_str(), Some("invalid")), second);
        let is_failure = |it: &Change| matches!(it, Change::PutRequest(request) if request.failure().is_some());
        assert!(refused.iter().any(is_failure), "{:?}", self.path);
    }

    /// What the rules depend on, without log positions.
    fn fingerprint(&self) -> String {
        let requests = self.world.state.requests();
        let requests = requests.map(|it| (it.state, it.base_version, it.awaits_expiry(), it.expires_at()));
        format!("{:?} {:?}", self.oracle, requests.collect::<Vec<_>>())
    }
}

#[test]
fn every_served_value_was_approved_and_every_temporary_one_ends() {
    // Versions 4 and 5 each have rules of their own, by which old logs replay.
    for version in [4, 5, NEWEST_VERSION] {
        explore(version);
    }
}

fn explore(version: u16) {
    let mut world = World::created_at(version, Workflow::REVIEWED);
    world.apply(put_payments(None)).expect("a namespace");
    world.log.clear();
    let mut frontier = vec![State {
        world,
        oracle: Oracle {
            temporary_values_return: version >= 5,
            undoes_beneath: version >= 6,
            ..Oracle::default()
        },
        ids: Vec::new(),
        path: Vec::new(),
    }];
    let (mut seen, mut temporary, mut during_freeze) = (BTreeSet::new(), 0, 0);
    for _ in 0..=super::depth() {
        for state in std::mem::take(&mut frontier) {
            for next in state.actions().into_iter().filter_map(|action| state.after(action)) {
                if seen.insert(next.fingerprint()) {
                    next.assert_temporary_value_ends();
                    temporary += usize::from(next.oracle.ends_at().is_some() && next.oracle.value_beneath().is_some());
                    let is_extension = next.path.last().is_some_and(|action| state.is_extension(*action));
                    during_freeze += usize::from(
                        !is_extension && state.oracle.is_frozen && next.oracle.ends_at() > state.oracle.ends_at(),
                    );
                    frontier.push(next);
                }
            }
        }
    }
    eprintln!("{} states", seen.len());
    assert!(temporary > 0 && during_freeze > 0, "the model is too small");
}
