//! Seeded histories at each cluster version that mix rollouts, deploys and temporary changes with ordinary writes. They
//! reach what the scenarios do not, so that each release records it for the replay test.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::audit;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::cluster_version::Feature;
use confman_core::deploy::DEPLOYS_LABEL;
use confman_core::digest::Digest;
use confman_core::ids::{RequestId, Timestamp};
use confman_core::namespace::{Governance, NamespaceSettings, iter_lineage};
use confman_core::proposal::{
    Command, DecideRollout, DeployedValue, MoveRollout, PublishDeploy, RolloutDecision, RolloutResult, RolloutStep,
    UndoWrite, WithdrawDeploy,
};
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::rollout::{Batch, Choice, Rollout, SelectedPod, direct_write_id};
use confman_core::rollout_settings::SAFEGUARDS_LABEL;
use confman_testing::builders::{
    caller, governance, key, path, put_namespace_command, settings, value, webhook_target,
};
use confman_testing::seeds::{first_seed, seeded_rng};
use confman_testing::world::{World, lineage};
use proptest::prelude::RngExt as _;
use proptest::test_runner::TestRng;
use serde_json::json;

use crate::deploys::{FOLDER, deploy};
use crate::recovery::recovery;
use crate::scenario::ScenarioRunner;

const SEEDS_PER_VERSION: u64 = 40;
const STEPS: usize = 70;
pub(crate) const PARENT: &str = "/p";
pub(crate) const CHILD: &str = "/p/c";
pub(crate) const FILE: &str = "web¦port";
const CAUSE: &str = "pod web-0 crashes";

struct Generator {
    runner: ScenarioRunner,
    random: TestRng,
    deploys: u64,
    /// Whether the namespaces allow instant rollbacks.
    is_instant: bool,
}

impl Generator {
    fn new(version: u16, seed: u64, is_instant: bool) -> Self {
        let mut runner = ScenarioRunner::at_version(version);
        let rollback = if is_instant { "rollback=instant" } else { "" };
        runner.execute_line(&format!(
            "operator initialises c1 admins=root,ruth unreviewed {rollback}"
        ));
        let mut generator = Self {
            runner,
            random: seeded_rng(seed),
            deploys: 0,
            is_instant,
        };
        for at in [PARENT, CHILD] {
            generator.runner.execute_line(&format!("root makes {at}"));
            let settings = generator.settings(at);
            let outcome = generator
                .world()
                .apply_seconded(put_namespace_command("root", at, settings));
            outcome.expect("valid settings");
        }
        generator
    }

    fn world(&mut self) -> &mut World {
        &mut self.runner.world
    }

    fn pick<T: Clone>(&mut self, options: &[T]) -> T {
        options[self.random.random_range(0..options.len())].clone()
    }

    fn chance(&mut self, percent: u8) -> bool {
        self.random.random_range(0..100) < percent
    }

    fn settings(&mut self, at: &str) -> NamespaceSettings {
        let health = json!({"workloads": ["Deployment web"]});
        let restart = self.world().cluster().has(Feature::OneRollout);
        let stages = [
            json!({"name": "canary", "pods": {"number": 1}, "restart": restart, "health": health}),
            json!({"name": "keys", "readers": ["key:canary"], "soak": "30s", "isManual": self.chance(30)}),
        ];
        let rollout_settings = json!({"rollout": {"stages": stages[..self.pick(&[1, 2])], "bake": "2m"}});
        let mut workflow = json!({"requireApproval": false, "minApprovers": 1, "autoUndo": true,
            "defaultUndoWindow": self.pick(&["1m", "1h"]), "protectInherited": false});
        if self.is_instant {
            workflow["rollback"] = json!("instant");
        }
        let mut settings = settings(Governance {
            workflow: serde_json::from_value(workflow).expect("a workflow"),
            ..governance(&[(Role::Editor, &["ada"]), (Role::Publisher, &["bob", "carol"])])
        });
        if at == PARENT || self.chance(50) {
            settings
                .labels
                .insert(SAFEGUARDS_LABEL.into(), rollout_settings.to_string());
        }
        if self.world().cluster().has(Feature::Deploys) {
            settings.labels.insert(DEPLOYS_LABEL.into(), FOLDER.into());
        }
        if self.chance(20) {
            settings.webhooks.push(webhook_target("hook"));
        }
        settings
    }

    /// Lets the parent's requests publish without an approval.
    fn drop_approvers(&mut self) {
        let mut settings = self.runner.world.namespace(PARENT).expect("a parent").settings.clone();
        settings.governance.workflow.as_mut().expect("a workflow").min_approvers = 0;
        let outcome = self
            .world()
            .apply_seconded(put_namespace_command("root", PARENT, settings));
        outcome.expect("valid settings");
    }

    /// Rolls back, or asks for a change that may need no approval.
    fn act_as_publisher(&mut self) {
        let (at, number) = (self.pick(&[PARENT, PARENT, CHILD]), self.pick(&[1, 2]));
        if self.chance(50) {
            self.runner
                .execute_line(&format!("bob rolls-back {at}/rate to={number}"));
            return;
        }
        let options = self.pick(&["", "expires=1m"]);
        let line = format!("bob asks {at}/size value={number} {options} called=own");
        if self.runner.execute_line(&line).starts_with("Approved") {
            self.runner.execute_line("leader triggers own");
        }
    }

    fn step(&mut self) {
        let at = self.pick(&[PARENT, PARENT, CHILD]);
        let name = self.pick(&["rate", "rate", "size", FILE]);
        let command = match self.random.random_range(0..20) {
            0..=2 => return self.write(at, name),
            3..=6 => return self.request(at, name),
            7..=10 => return self.act_on_request(),
            11..=15 => self.operator_move(at),
            16..=17 => self.decision(at),
            18 => self.undo_write(at, name),
            _ => Some(self.deploy(at)),
        };
        let wait = self.pick(&[10_000, 10_000, 100_000]);
        let world = self.world();
        world.now = Timestamp::from_millis(world.now.as_millis() + wait);
        // The leader proposes nothing that the cluster version lacks.
        if let Some(command) = command.filter(|it| first_proposed_at(it) <= world.cluster().version) {
            world.propose(command);
        }
    }

    /// A number, or a file with an edit in one of its lines or in their order.
    fn any_value(&mut self) -> &'static str {
        self.pick(&[
            "1",
            "2",
            "3",
            r#""a=1\nb=1\nc=1\n""#,
            r#""a=2\nb=1\nc=1\n""#,
            r#""a=2\nb=1\nc=2\n""#,
            r#""b=1\na=1\nc=1\n""#,
            r#""b=1\na=1\nc=2\n""#,
        ])
    }

    fn write(&mut self, at: &str, name: &str) {
        let line = match self.random.random_range(0..12) {
            0 | 1 => format!("bob deletes {at}/{name}"),
            2 => format!("root describes {PARENT}/{name} final viewed"),
            _ => format!("bob writes {at}/{name} value={}", self.any_value()),
        };
        self.runner.execute_line(&line);
    }

    fn request(&mut self, at: &str, name: &str) {
        let soon = self.runner.elapsed_seconds() + 60;
        let options = self.pick(
            &[
                "",
                "auto-undo undo=1h",
                "urgent",
                "expires=1m",
                "urgent expires=5m",
                "standby=off expires=5m",
                &format!("publish-at={soon}"),
            ]
            .map(str::to_owned),
        );
        let change = match self.random.random_range(0..8) {
            0 => "delete".to_owned(),
            1 => "value=1 with=other:2".to_owned(),
            _ => format!("value={}", self.any_value()),
        };
        let result = self
            .runner
            .execute_line(&format!("ada asks {at}/{name} {change} {options} called=last"));
        if result.starts_with("PendingReview") && self.chance(85) {
            self.runner.execute_line("bob approves last http");
        }
    }

    fn act_on_request(&mut self) {
        let is_alive =
            |request: &&PublishRequest| !request.state.is_final() || request.state == RequestState::Published;
        let requests = self.runner.world.state.requests().filter(is_alive);
        let requests: Vec<PublishRequest> = requests.filter(|it| it.undone.is_none()).cloned().collect();
        if requests.is_empty() {
            return;
        }
        let request = self.pick(&requests);
        let (id, at) = (&request.id, &request.namespace);
        let lines = if request.state == RequestState::PendingReview {
            vec![format!("ruth approves {id} http viewed")]
        } else if request.is_standby() {
            let activation = format!("bob activates {id}");
            vec![activation.clone(), activation, format!("leader triggers {id}")]
        } else if request.state == RequestState::Approved {
            vec![format!("leader triggers {id}")]
        } else {
            let undo = format!("carol undoes {id} http saying=oops");
            vec![
                undo,
                format!("operator fails {id} in={at}"),
                format!("leader triggers {id}"),
            ]
        };
        let line = self.pick(&lines);
        self.runner.execute_line(&line);
    }

    fn ledger(&self, at: &str) -> Option<Rollout> {
        self.runner.world.namespace(at)?.active_rollout().cloned()
    }

    /// The first batch that the leader would try.
    fn batch(&self, at: &str, choice: Choice<'_>) -> Option<Batch> {
        let (rollout, lineage) = (self.ledger(at)?, lineage(&self.runner.world.state, &path(at)));
        let changes = rollout.batches_for(iter_lineage(&lineage), choice).into_iter().next()?;
        let revision = rollout.revision;
        Some(Batch { revision, changes })
    }

    fn operator_move(&mut self, at: &str) -> Option<Command> {
        let rollout = self.ledger(at)?;
        let (revision, served) = (rollout.revision, rollout.served());
        let Some(first) = served.first().copied() else {
            let step = self.pick(&[RolloutStep::Start, RolloutStep::Start, RolloutStep::Retry]);
            let batch = self.batch(at, Choice::default());
            return Some(move_rollout(at, revision, step, batch));
        };

        let cause = CAUSE.to_owned();
        let (name, uid, addresses) = ("web-0".to_owned(), "u0".to_owned(), Vec::new());
        let result = self.pick(&[RolloutResult::Untested, RolloutResult::Skipped, RolloutResult::Replaced]);
        let step = match self.random.random_range(0..14) {
            0 | 1 => RolloutStep::Fail { cause },
            2 => RolloutStep::Requeue { cause },
            3 => RolloutStep::Blame {
                changes: [first].into(),
                cause,
            },
            4 => RolloutStep::Select {
                pods: vec![SelectedPod { name, uid, addresses }],
            },
            5 => RolloutStep::Report {
                ends_at: None,
                has_soaked: true,
                blocked: None,
            },
            6..=8 => RolloutStep::Finish {
                results: vec![(first, result)],
            },
            _ => RolloutStep::Advance,
        };
        let batch = matches!(step, RolloutStep::Blame { .. }).then_some(Batch {
            revision,
            changes: served,
        });
        Some(move_rollout(at, revision, step, batch))
    }

    fn decision(&mut self, at: &str) -> Option<Command> {
        let rollout = self.ledger(at)?;
        let ids = rollout
            .entries()
            .map(|it| it.request_id.clone().or(direct_write_id(it.index)));
        let ids: Vec<Option<RequestId>> = ids.chain([None, None]).collect();
        let (request_id, is_retry, is_full) = (self.pick(&ids), self.chance(25), self.chance(40));
        let (decision, batch) = if self.chance(35) {
            let (revision, changes) = (rollout.revision, rollout.served());
            (RolloutDecision::Abort, Some(Batch { revision, changes }))
        } else {
            let choice = Choice {
                is_retry,
                is_manual: true,
                named: request_id.as_ref(),
            };
            (RolloutDecision::Promote { is_full, is_retry }, self.batch(at, choice))
        };
        let decide = |name: &str| {
            Command::DecideRollout(DecideRollout {
                actor: caller(name),
                namespace: path(at),
                decision,
                revision: None,
                comment: is_full.then(|| "see: OPS-1".to_owned()),
                request_id: request_id.clone(),
                batch: batch.clone(),
            })
        };
        // Skipping a soak takes two people.
        if self.chance(50) && first_proposed_at(&decide("bob")) <= self.world().cluster().version {
            self.world().propose(decide("bob"));
        }
        Some(decide("carol"))
    }

    fn undo_write(&self, at: &str, name: &str) -> Option<Command> {
        Some(Command::UndoWrite(UndoWrite {
            namespace: path(at),
            key: key(name),
            version: self.runner.world.live_version(at, name)?.number,
            cause: CAUSE.to_owned(),
            verdict: None,
        }))
    }

    fn deploy(&mut self, at: &str) -> Command {
        if self.deploys > 0 && self.chance(40) {
            return Command::WithdrawDeploy(WithdrawDeploy {
                namespace: path(at),
                id: format!("{:012}", self.deploys),
                cause: CAUSE.to_owned(),
                verdict: None,
                batch: None,
            });
        }
        self.deploys += 1;
        let live = self.runner.world.live_version(at, FILE).and_then(|it| it.value);
        let change = DeployedValue {
            before: live.map(|it| Digest::of(it.canonical_bytes())),
            value: Some(value(self.any_value())),
        };
        Command::PublishDeploy(PublishDeploy {
            id: format!("{:012}", self.deploys),
            changes: [(key(FILE), change)].into(),
            is_applied: self.chance(30),
            has_other_readers: self.pick(&[None, None, Some(false), Some(true)]),
            ..deploy(at, FILE)
        })
    }
}

/// Returns a cluster after the history of `seed`, without an upgrade. It also has rollbacks, ends with a restore, and may
/// stop needing approvers halfway.
pub(crate) fn run_history(version: u16, seed: u64) -> World {
    let mut generator = Generator::new(version, seed, true);
    for step in 0..STEPS {
        if step == STEPS / 2 && seed.is_multiple_of(2) && version >= Feature::UnreviewedRequests.version() {
            generator.drop_approvers();
        }
        generator.step();
        if generator.chance(15) {
            generator.act_as_publisher();
        }
    }
    let restore = recovery(generator.world(), "c2");
    generator.world().apply(restore).expect("a restore");
    generator.runner.world
}

/// The first cluster version at which the releases proposed `command`, if it is one that `Generator::step` makes.
#[expect(clippy::wildcard_enum_match_arm, reason = "the histories start at version 4")]
fn first_proposed_at(command: &Command) -> u16 {
    match command {
        Command::PublishDeploy(deploy) if deploy.has_other_readers.is_some() => 8,
        Command::PublishDeploy(_) | Command::WithdrawDeploy(_) => 7,
        Command::DecideRollout(decision) if decision.request_id.is_some() => 5,
        Command::MoveRollout(MoveRollout {
            step:
                RolloutStep::Blame { .. }
                | RolloutStep::Requeue { .. }
                | RolloutStep::AwaitPods { .. }
                | RolloutStep::Finish { .. }
                | RolloutStep::Adopt { .. },
            ..
        }) => 5,
        _ => 4,
    }
}

fn move_rollout(at: &str, revision: u64, step: RolloutStep, batch: Option<Batch>) -> Command {
    Command::MoveRollout(MoveRollout {
        namespace: path(at),
        revision,
        step,
        batch,
    })
}

#[test]
fn audit_log_verifies_after_mixed_histories_with_upgrades() {
    let mut effective = BTreeSet::new();
    for version in Feature::StagedReads.version()..=NEWEST_VERSION {
        for seed in first_seed()..first_seed() + SEEDS_PER_VERSION {
            let mut generator = Generator::new(version, seed, false);
            for step in 0..STEPS {
                if step == STEPS / 2 && seed % 4 == 0 && version < NEWEST_VERSION {
                    generator.world().raise_version(version + 1);
                }
                generator.step();
            }

            let world = generator.runner.world;
            let verified = audit::verify(world.state.audit(), &world.audit_head());
            assert_eq!(verified, Ok(()), "seed {seed} at cluster version {version}");
            let changing = world.log.iter().filter(|entry| !entry.applied.changes.is_empty());
            effective.extend(changing.map(|entry| <&str>::from(&entry.proposal.command)));
        }
    }
    for command in ["decide-rollout", "undo-write", "withdraw-deploy", "activate-standby"] {
        assert!(effective.contains(command), "no {command} had an effect");
    }
}
