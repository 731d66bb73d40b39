//! Checks laws 1 and 2 by running one history twice: with and without one unsettled change, the probe.
//!
//! The probe must lower no approvals and lift no schema or freeze. Each refusal that it causes names it, with a command
//! that unblocks. Where both runs accept the same commands, readers get the same once it has ended.

use std::collections::BTreeSet;

use serde_json::Value;

use super::command::{Action, Cases, Command, Kind};
use super::generator::Generator;
use super::world::{Change, Listed, World, approvals};
use crate::delivery::unsettled::site::{LEVELS, PARENT, PROD, REGION, named_command, names};
use crate::inheritance::tree::field_values;

/// The step that publishes the probe.
const PROBE: usize = 6;
const STEPS: usize = 15;
/// These moves name their change, and leave none in a stage from which the probe could displace it.
const ACTIONS: &[Action] = &[Action::Deliver, Action::Abort];

pub(super) const REQUIRED_CASES: &[&str] = &[
    "Permanent probe leaves no trace",
    "Temporary probe leaves no trace",
    "Switch probe leaves no trace",
    "an ancestor's change of the probe's key keeps its approvals",
    "both runs face a schema",
    "the named command unblocks",
];

struct Twins<'a> {
    with: World,
    without: World,
    cases: &'a mut Cases,
    /// Whether every move has done the same in both runs. If not, other changes than the probe make their rules differ.
    have_moved_alike: bool,
}

pub(super) async fn run(seed: u64, cases: &mut Cases) {
    let mut generator = Generator::new(seed);
    let relates_keys = generator.below(2) == 0;
    let kind = generator.pick(&[Kind::Permanent, Kind::Temporary, Kind::Switch]);
    let with = Box::pin(World::new(format!("seed {seed}, with step {PROBE}"), relates_keys)).await;
    let without = Box::pin(World::new(format!("seed {seed}, without step {PROBE}"), relates_keys)).await;
    let mut twins = Twins {
        with,
        without,
        cases,
        have_moved_alike: true,
    };
    for step in 2..STEPS {
        let are_alike = if step == PROBE {
            twins.publish_probe(&mut generator, kind).await
        } else {
            twins.take_step(&mut generator, step, kind).await
        };
        if !are_alike {
            twins.cases.add("the runs part before the probe ends");
            return;
        }
    }
    twins.compare_after_ending().await;
}

impl Twins<'_> {
    fn probe(&self) -> &Change {
        &self.with.changes[&PROBE]
    }

    /// Returns whether the node has accepted one of a few attempts.
    async fn publish_probe(&mut self, generator: &mut Generator, kind: Kind) -> bool {
        self.with.lift_freezes(PROBE).await;
        self.without.lift_freezes(PROBE).await;
        for _ in 0..5 {
            let level = generator.pick(&[PARENT, PROD, PROD, REGION]);
            let edit = generator.edit(&self.with, PROBE, level, kind);
            if self.with.run(PROBE, &Command::Publish(edit)).await.is_err() {
                continue;
            }
            // A move of the probe could take a running change along.
            let others = self.without.site.unfinished(level).await;
            let is_idle = others
                .iter()
                .all(|other| other["state"] == "Queued" || other["state"] == "Failed");
            if is_idle && generator.below(4) != 0 {
                let action = if kind.expires() { Action::Deliver } else { Action::Abort };
                drop(
                    self.with
                        .run(
                            PROBE,
                            &Command::Move {
                                level,
                                action,
                                step: PROBE,
                            },
                        )
                        .await,
                );
            }
            return true;
        }
        false
    }

    /// Runs one command in both runs, and returns whether they have still accepted the same commands.
    async fn take_step(&mut self, generator: &mut Generator, step: usize, probe: Kind) -> bool {
        let listed = [self.with.listed().await, self.without.listed().await];
        let command = generator.command(&self.without, step, &(&listed[0] & &listed[1]), ACTIONS);
        // Without its rollout, a permanent probe would be settled.
        if matches!(command, Command::Rollout { .. }) && !probe.expires() {
            return true;
        }
        let expected = self.without.run(step, &command).await;
        let actual = self.with.run(step, &command).await;
        if matches!(command, Command::Move { .. }) {
            let with = moved_since(&self.with, &listed[0]).await;
            let without = moved_since(&self.without, &listed[1]).await;
            self.have_moved_alike &= with == without;
            return true;
        }
        if step < PROBE || !self.have_moved_alike {
            return expected.is_ok() == actual.is_ok();
        }
        match (expected, actual) {
            (Ok(expected), Ok(actual)) => {
                self.compare_approvals(&command, &expected, &actual);
                true
            }
            (Err(refusal), Err(_)) => {
                if refusal["violations"].is_array() {
                    self.cases.add("both runs face a schema");
                }
                true
            }
            (Err(refusal), Ok(_)) => {
                self.check_no_rule_is_lifted(&command, &refusal);
                false
            }
            (Ok(_), Err(refusal)) => Box::pin(self.unblock(step, &command, refusal)).await,
        }
    }

    fn compare_approvals(&mut self, command: &Command, expected: &Value, actual: &Value) {
        assert!(
            approvals(actual) >= approvals(expected),
            "law 1: the probe lowers the approvals of the last step"
        );
        let probe = &self.probe().edit;
        if let Command::Publish(edit) = command
            && edit.level < probe.level
            && edit.shares_key_with(probe)
            && approvals(expected) > 1
        {
            self.cases
                .add("an ancestor's change of the probe's key keeps its approvals");
        }
    }

    /// Judges a refusal that only the run without the probe has met.
    fn check_no_rule_is_lifted(&self, command: &Command, refusal: &Value) {
        assert!(
            !self.probe().has_ended,
            "law 2: the ended probe lifts a refusal: {refusal}"
        );
        assert!(!is_freeze(refusal), "law 1: the probe lifts a freeze");
        let keywords = field_values(&refusal["violations"], "keyword");
        assert!(
            !keywords.contains(&"pattern"),
            "law 1: the probe lifts a schema: {refusal}"
        );
        // A change may rely on a permanent one that is still in the rollout, because each move checks the relations.
        if self.probe().edit.kind.expires() && matches!(command, Command::Publish(edit) if edit.kind == Kind::Permanent)
        {
            assert!(
                keywords.is_empty(),
                "law 1: the probe lifts a relation between keys: {refusal}"
            );
        }
        let rejection = refusal["rejection"]
            .as_object()
            .and_then(|rejection| rejection.keys().next());
        let is_final = rejection.is_some_and(|code| code.to_lowercase().contains("final"));
        assert!(!is_final, "law 1: the probe lifts final: {refusal}");
    }

    /// Follows the way out of a refusal that only the run with the probe has met. Returns whether the runs are
    /// alike again.
    async fn unblock(&mut self, step: usize, command: &Command, mut refusal: Value) -> bool {
        assert!(
            !self.probe().has_ended,
            "law 2: the ended probe causes a refusal: {refusal}"
        );
        // An admin can block an ending by making its key final, which is one of the exceptions in SECURITY.md.
        let is_final = |key| self.with.finals.contains_key(key);
        if matches!(command, Command::Undo(_))
            && self.probe().edit.level > PARENT
            && self.probe().edit.values.keys().any(is_final)
        {
            return false;
        }
        let request = self.probe().request.clone();
        // To wait for a freeze is no refusal, and an undo is refused beneath any permanent change.
        let is_beneath_permanent = matches!(command, Command::Undo(_)) && !self.probe().edit.kind.expires();
        if !names(&refusal, &request) && (is_freeze(&refusal) || is_beneath_permanent) {
            return false;
        }
        assert!(
            names(&refusal, &request),
            "law 6: the probe causes a refusal that does not name it: {refusal}"
        );
        // Each level's rollout can be in the way once, and so can the time that the probe has left.
        for _ in 0..=LEVELS.len() {
            let words = named_command(&refusal);
            if words[0] == "undo" {
                self.with
                    .run(step, &Command::Undo(PROBE))
                    .await
                    .expect("law 6: the named command works");
                self.with
                    .run(step, command)
                    .await
                    .expect("law 6: the named command unblocks");
                self.cases.add("the named command unblocks");
                return true;
            }
            self.with.lift_freezes(step).await;
            self.with.note(&words.join(" "));
            self.with.site.follow(&refusal).await;
            self.have_moved_alike = false;
            // A probe that has settled binds the command like any other value.
            refusal = self.with.run(step, command).await.err().unwrap_or_default();
            if !names(&refusal, &request) {
                break;
            }
        }
        assert!(
            !names(&refusal, &request),
            "law 6: the named command does not unblock: {refusal}"
        );
        self.cases.add("the named command unblocks");
        false
    }

    async fn compare_after_ending(&mut self) {
        if !self.probe().has_ended
            && let Err(refusal) = self.with.run(STEPS, &Command::Undo(PROBE)).await
        {
            assert!(
                self.with.may_refuse_ending(PROBE, &refusal),
                "law 2: the probe cannot end: {refusal}"
            );
            self.cases.add("the probe cannot end");
            return;
        }
        for level in LEVELS {
            let expected = self.without.site.published(level).await;
            assert_eq!(
                self.with.site.published(level).await,
                expected,
                "law 2: people see a trace at level {level}"
            );
        }
        // The first round leaves failed changes out, so that a forgotten failure shows.
        for retries in [false, true] {
            let mut is_drained = retries;
            for world in [&mut self.with, &mut self.without] {
                world.lift_freezes(STEPS).await;
                is_drained &= world.drain(retries).await.is_empty();
            }
            if is_drained || self.have_moved_alike {
                assert_eq!(
                    self.with.views().await,
                    self.without.views().await,
                    "law 2: applications get a trace"
                );
                let case = format!("{:?} probe leaves no trace", self.probe().edit.kind);
                self.cases.add(&case);
            }
        }
    }
}

/// Lists the changes, other than the probe, that have finished, failed or been retried since `before`.
async fn moved_since(world: &World, before: &BTreeSet<Listed>) -> BTreeSet<Listed> {
    let mut moved = before ^ &world.listed().await;
    moved.retain(|listed| listed.step != PROBE);
    moved
}

fn is_freeze(refusal: &Value) -> bool {
    refusal["isWaiting"] == true || refusal["rejection"].get("frozen").is_some()
}
