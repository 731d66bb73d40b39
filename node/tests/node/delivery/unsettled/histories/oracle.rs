//! Checks laws 3 to 6 after every step of a history.
//!
//! Every value is unique, so a served value names the request that it came from. The oracle does not work out what a
//! reader should get. It only asks whether the reader may have what it got.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::command::{Action, Cases, Command, Edit, FILE, FORBIDDEN, GUARDED, KEYS, Kind, SECRET, SECRET_PREFIX};
use super::generator::Generator;
use super::world::{Change, Listed, World, approvals};
use crate::delivery::unsettled::site::{
    Answer, LEVELS, PARENT, PROD, REGION, Values, assert_warns, diff_replaces, items, named_command,
};
use crate::inheritance::tree::field_values;

const STEPS: usize = 24;
const ACTIONS: &[Action] = &[
    Action::Promote,
    Action::Promote,
    Action::Deliver,
    Action::Deliver,
    Action::Abort,
    Action::Abort,
    Action::Start,
    Action::Fail,
];

pub(super) const REQUIRED_CASES: &[&str] = &[
    "Permanent",
    "Urgent",
    "Temporary",
    "Switch",
    "Undo",
    "Deliver",
    "Abort",
    "Retry",
    "Fail",
    "Freeze",
    "Rollout",
    "Final",
    "Inherit",
    "a change ends while another has failed",
    "a refusal names a command",
    "a request replaces a switch",
    "a switch stays on beside a failure",
    "an urgent change follows a failure",
    "readers have another value than the diff's old side",
    "the canary is ahead",
    "everything settles",
];

struct Oracle<'a> {
    world: World,
    cases: &'a mut Cases,
    /// Every failure that a rollout has shown, and that nobody has retried since.
    failures: BTreeSet<Listed>,
    /// The steps that have ever failed. A key remembers that beyond a retry.
    failed_steps: BTreeSet<usize>,
    listed: BTreeSet<Listed>,
    /// What the applications got before the current step.
    before: Vec<[Values; 2]>,
}

pub(super) async fn run(seed: u64, cases: &mut Cases) {
    let mut generator = Generator::new(seed);
    let world = Box::pin(World::new(format!("seed {seed}"), generator.below(2) == 0)).await;
    let before = world.views().await;
    let mut oracle = Oracle {
        world,
        cases,
        failures: BTreeSet::new(),
        failed_steps: BTreeSet::new(),
        listed: BTreeSet::new(),
        before,
    };
    for step in 2..STEPS {
        let command = generator.command(&oracle.world, step, &oracle.listed, ACTIONS);
        let is_accepted = oracle.take_step(step, &command).await.is_ok();
        // Moving a change at once builds the stacks of failed and delivered values that an ending must get right.
        if let Command::Publish(edit) = command
            && is_accepted
            && edit.kind != Kind::Switch
            && oracle.world.staged[edit.level]
            && generator.below(2) == 0
        {
            let action = if edit.kind.expires() {
                Action::Deliver
            } else {
                Action::Abort
            };
            drop(
                oracle
                    .take_step(
                        step,
                        &Command::Move {
                            level: edit.level,
                            action,
                            step,
                        },
                    )
                    .await,
            );
        }
    }
    Box::pin(oracle.settle()).await;
}

impl Oracle<'_> {
    async fn take_step(&mut self, step: usize, command: &Command) -> Answer {
        let outcome = self.world.run(step, command).await;
        match &outcome {
            Ok(body) => self.check_accepted(command, body).await,
            Err(refusal) => self.check_refusal(refusal),
        }
        self.observe().await;
        outcome
    }

    async fn check_accepted(&mut self, command: &Command, body: &Value) {
        self.cases.add(&command.name());
        if let Command::Publish(edit) = command {
            self.check_review(edit);
            self.check_urgent_change_starts(edit, body).await;
        }
        if let Command::Move {
            level,
            action: Action::Retry,
            step,
        } = command
        {
            self.failures
                .retain(|failure| failure.level < *level || failure.step != *step);
        }
        if matches!(command, Command::Undo(_)) && self.listed.iter().any(|listed| listed.has_failed) {
            self.cases.add("a change ends while another has failed");
        }
    }

    fn check_refusal(&mut self, refusal: &Value) {
        assert!(
            !refusal.to_string().contains(SECRET_PREFIX),
            "a refusal shows a secret: {refusal}"
        );
        if let Some(step) = self.world.step_of(&json!(named_command(refusal).last())) {
            self.cases.add("a refusal names a command");
            assert!(
                !self.world.changes[&step].has_ended,
                "law 6: the change in the way has ended: {refusal}"
            );
        }
    }

    /// Checks what the reviewers of `edit`, which is now the newest change, were shown.
    fn check_review(&mut self, edit: &Edit) {
        let shown = &self.world.shown;
        assert!(
            !shown.to_string().contains(SECRET_PREFIX),
            "a request shows a secret: {shown}"
        );
        for &key in edit.values.keys() {
            if edit.kind == Kind::Switch || self.world.finals.contains_key(key) {
                continue;
            }
            let earlier = self.world.edits(edit.level, key).split_off(1);
            if earlier.first().is_some_and(|top| top.kind == Kind::Switch) {
                self.cases.add("a request replaces a switch");
                assert_warns(shown, "ReplacesActivation");
            }
            let candidates = self.last_good_candidates(edit.level, key);
            let is_old_side = |old: &&Value| {
                if key == SECRET {
                    candidates.len() == 1
                } else {
                    diff_replaces(shown, old)
                }
            };
            let Some(old) = candidates.iter().flatten().find(is_old_side) else {
                assert!(
                    key == SECRET || candidates.contains(&None),
                    "law 4: the diff is against none of {candidates:?}: {shown}"
                );
                continue;
            };
            if self.before[edit.level].iter().any(|view| view.get(key) != Some(old)) {
                self.cases.add("readers have another value than the diff's old side");
                let is_told = field_values(&shown["review"]["unsettled"], "key").contains(&key);
                assert!(
                    is_told,
                    "law 4: reviewers are not told that readers have another {key}: {shown}"
                );
            }
        }
        for failure in self
            .listed
            .iter()
            .filter(|listed| listed.has_failed && listed.level == edit.level)
        {
            let line = format!("=v{}\n", failure.step);
            let is_switch = self.world.changes[&failure.step].edit.kind == Kind::Switch;
            if !is_switch && edit.value(FILE).is_some_and(|text| text.contains(&line)) {
                self.cases.add("an edit carries a failed line");
                assert_warns(shown, "FailedBefore");
            }
        }
    }

    /// Lists the permanent values beneath the newest change, down to the first that no failure can have touched.
    fn last_good_candidates(&self, level: usize, key: &str) -> Vec<Option<Value>> {
        let mut candidates = Vec::new();
        for (step, change) in self.world.changes.iter().rev().skip(1) {
            let edit = &change.edit;
            if change.has_ended || edit.kind.expires() || edit.level != level || !edit.values.contains_key(key) {
                continue;
            }
            candidates.push(edit.value(key).map(Value::from));
            let may_have_failed = self.failed_steps.range(..=*step).any(|failed| {
                failed == step || (key == FILE && self.world.changes[failed].edit.values.contains_key(FILE))
            });
            if !may_have_failed {
                return candidates;
            }
        }
        candidates.push(None);
        candidates
    }

    async fn check_urgent_change_starts(&mut self, edit: &Edit, request: &Value) {
        if edit.kind != Kind::Urgent || self.failures.is_empty() {
            return;
        }
        self.cases.add("an urgent change follows a failure");
        if self.world.site.state(edit.level, request).await == "Queued" {
            self.world.note("the urgent change is promoted");
            if let Err(refusal) = self.world.site.try_decide(edit.level, "promote", request).await {
                let needs_retry = named_command(&refusal).iter().any(|word| word == "retry");
                assert!(
                    !needs_retry,
                    "law 6: an urgent fix waits for a failed change: {refusal}"
                );
            }
        }
    }

    async fn observe(&mut self) {
        self.listed = self.world.listed().await;
        for listed in &self.listed {
            self.failed_steps.extend(listed.has_failed.then_some(listed.step));
            if listed.has_failed && self.world.changes[&listed.step].edit.kind != Kind::Switch {
                self.failures.insert(*listed);
            }
        }
        let views = self.world.views().await;
        for (level, readers) in views.iter().enumerate() {
            for view in readers {
                self.check_view(level, view);
            }
            if readers[0] != readers[1] {
                self.cases.add("the canary is ahead");
            }
        }
        self.check_switches(&views);
        self.before = views;
    }

    /// Finds the step that wrote the value which `view` has for `key`.
    fn source(&self, view: &Values, key: &str) -> Option<usize> {
        let value = view.get(key)?.as_str().expect("every value is text");
        let found = self
            .world
            .changes
            .iter()
            .find(|(_, change)| change.edit.value(key) == Some(value));
        assert!(found.is_some(), "{key} is {value}, which nobody has published");
        found.map(|(step, _)| *step)
    }

    fn check_view(&self, level: usize, view: &Values) {
        let served = format!("level {level} is served {}", json!(view));
        // The region is checked against production's schema while it inherits.
        if level == PROD || (level == REGION && self.world.inherits) {
            let lacks_host = self.world.relates_keys && view.contains_key("port") && !view.contains_key("host");
            assert!(
                !lacks_host && !served.contains(FORBIDDEN),
                "law 1: against its schema, {served}"
            );
        }
        for key in view.keys() {
            let step = self.source(view, key).expect("the view has the key");
            assert!(
                self.is_approved(level, key, step),
                "law 1: {key} lacks approvals, but {served}"
            );
            assert!(
                !self.world.changes[&step].has_ended,
                "law 2: step {step} has ended, but {served}"
            );
            let has_failed = self
                .failures
                .iter()
                .any(|failure| failure.step == step && failure.level <= level);
            assert!(!has_failed, "law 3: step {step} has failed, but {served}");
            for other in self.world.changes[&step].edit.values.keys() {
                assert!(
                    !self.lacks(view, step, other),
                    "law 4: step {step} also has {other}, but {served}"
                );
            }
        }
    }

    /// Returns whether the people that `level` requires have approved the value of `step`, or a later change that can
    /// reveal it.
    fn is_approved(&self, level: usize, key: &str, step: usize) -> bool {
        let is_enough = |change: &Change| {
            let has_dba = items(&change.request["approvers"]).contains(&json!("user:corp/pia"));
            let needed = if level == PARENT { 1 } else { 2 };
            approvals(&change.request) >= needed && (has_dba || level != REGION || key != GUARDED)
        };
        let change = &self.world.changes[&step];
        let reveals = |later: &Change| later.edit.level > change.edit.level && later.edit.deletes(key);
        is_enough(change)
            || self
                .world
                .changes_after(step)
                .any(|later| reveals(later) && is_enough(later))
            || self.world.finals.get(key).is_some_and(|(last, _)| *last > step)
            || (level == REGION && self.world.inherit_step > Some(step))
    }

    /// Returns whether `view` has `key` as it was before `step`, although nothing has replaced that step's value.
    fn lacks(&self, view: &Values, step: usize, key: &str) -> bool {
        let edit = &self.world.changes[&step].edit;
        if let Some(source) = self.source(view, key) {
            let origin = self.world.changes[&source].edit.level;
            if origin >= edit.level {
                return origin == edit.level && source < step;
            }
        }
        let deletes = |later: &Change| !later.has_ended && later.edit.level == edit.level && later.edit.deletes(key);
        !(edit.deletes(key) || self.world.changes_after(step).any(deletes) || self.world.finals.contains_key(key))
    }

    fn check_switches(&mut self, views: &[[Values; 2]]) {
        for (level, readers) in views.iter().enumerate() {
            for key in KEYS {
                let newest = self.world.edits(level, key).into_iter().next();
                let switch = newest.filter(|edit| edit.kind == Kind::Switch && !self.world.finals.contains_key(key));
                let Some(value) = switch.and_then(|edit| edit.value(key)) else {
                    continue;
                };
                let is_on = |view: &Values| view.get(key).and_then(Value::as_str) == Some(value);
                assert!(
                    is_on(&readers[0]),
                    "law 5: the canary of level {level} lacks the switch {key}: {value}"
                );
                if is_on(&self.before[level][1]) || !self.world.staged[level] {
                    assert!(
                        is_on(&readers[1]),
                        "law 5: level {level} lacks the switch {key}: {value}"
                    );
                }
                if !self.failures.is_empty() {
                    self.cases.add("a switch stays on beside a failure");
                }
            }
        }
    }

    /// Ends the temporary changes, newest first, and returns whether all have ended.
    async fn end_temporary_changes(&mut self) -> bool {
        let mut have_ended = true;
        for step in (0..STEPS).rev() {
            let change = self.world.changes.get(&step);
            if change.is_some_and(|change| change.edit.kind.expires() && !change.has_ended)
                && let Err(refusal) = self.take_step(STEPS, &Command::Undo(step)).await
            {
                assert!(
                    self.world.may_refuse_ending(step, &refusal),
                    "law 2: step {step} cannot end: {refusal}"
                );
                have_ended = false;
            }
        }
        have_ended
    }

    /// Checks that there is a way forward: publishers can bring every application to the published values.
    async fn settle(&mut self) {
        self.end_temporary_changes().await;
        self.world.lift_freezes(STEPS).await;
        self.world.drain(false).await;
        self.observe().await;
        self.failures.clear();
        self.world.drain(true).await;
        if !self.end_temporary_changes().await {
            self.cases.add("a temporary change cannot end");
            return;
        }
        self.failures.clear();
        let refusals = self.world.drain(true).await;
        assert!(refusals.is_empty(), "law 6: a rollout cannot finish: {refusals:#?}");
        self.observe().await;
        for level in LEVELS {
            let published = self.world.site.published(level).await;
            assert_eq!(
                self.before[level],
                [published.clone(), published],
                "law 6: level {level} has not settled"
            );
        }
        self.cases.add("everything settles");
    }
}
