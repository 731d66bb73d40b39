//! The laws of the plain view, and the cases that the histories must reach for them to mean anything.

use std::collections::BTreeMap;

use serde_json::Value;

use super::model::{Action, Change, Entry, Leaves, Model, Place, Refusal, View, leaves};
use super::site::{Outcome, Reading};
use crate::harness::http::HttpResponse;

pub(super) const REQUIRED_CASES: &[&str] = &[
    "an object merges with a key below it",
    "a value loses its place to another key",
    "a final value beats a nearer key",
    "an unchanged value stays",
    "a written value arrives",
    "a displaced value has a flat name",
    "Spring has a contested leaf",
    "a collision is refused",
    "a pair is created",
    "a pair is edited",
    "a pair is resolved",
    "a deletion changes a body",
    "a flag changes a body",
    "retention drops a version",
    "a freeze stops an ancestor",
    "a review stops an ancestor",
    "a poll follows a change",
    "a twin is compared",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Law {
    /// Unless two keys cannot merge, the body has exactly the leaves that nothing with precedence claims.
    BodyIsTheMerge,
    HistoryIsIrrelevant,
    UnchangedValueStays,
    AcceptedValueArrives,
    FinalValueHolds,
    /// Also where two keys cannot merge.
    PrecedenceKeepsThePlace,
    DisplacedValueIsReadable,
    SpringAgrees,
    FreezeApplies,
    ReviewApplies,
    PollReturnsTheBody,
    CollisionIsRefused,
    RefusalHasACause,
    RefusalChangesNothing,
}

pub(super) struct Step<'a> {
    pub(super) change: &'a Change,
    pub(super) outcome: &'a Outcome,
    pub(super) model: &'a Model,
    /// The tree if the change takes effect.
    pub(super) proposed: &'a Model,
    pub(super) before: &'a [Reading],
    pub(super) after: &'a [Reading],
}

#[derive(Default)]
pub(super) struct Findings {
    pub(super) cases: BTreeMap<&'static str, u32>,
    pub(super) violations: BTreeMap<Law, u32>,
    /// Each failing history, up to its first violation.
    pub(super) reports: Vec<String>,
    /// The current history, until it is reported.
    history: Option<Vec<String>>,
}

impl Findings {
    pub(super) fn begin(&mut self, title: String) {
        self.history = Some(vec![title]);
    }

    pub(super) fn note(&mut self, line: String) {
        if let Some(history) = &mut self.history {
            history.push(line);
        }
    }

    fn count(&mut self, case: &'static str, has_occurred: bool) {
        if has_occurred {
            *self.cases.entry(case).or_default() += 1;
        }
    }

    fn check(&mut self, law: Law, holds: bool, detail: impl FnOnce() -> String) {
        if holds {
            return;
        }
        *self.violations.entry(law).or_default() += 1;
        if let Some(history) = self.history.take() {
            let report = format!("{}\nbreaks {law:?}: {}", history.join("\n"), detail());
            self.reports.push(report);
        }
    }

    pub(super) fn judge(&mut self, step: &Step<'_>) {
        let refusal = step.model.refusal(step.change);
        if let Some((status, text)) = step.outcome.refusal() {
            let has_cause = match status {
                409 => step.model.has_obstacle(),
                422 => refusal != Refusal::Never,
                _ => false,
            };
            self.check(Law::RefusalHasACause, has_cause, || text.to_owned());
            self.count("a collision is refused", status == 422);
            self.judge_refused(step, status);
            return;
        }
        let is_allowed = refusal != Refusal::Required;
        self.check(Law::CollisionIsRefused, is_allowed, || "it was accepted".to_owned());
        let versions = &step.proposed.namespaces[step.change.namespace].versions;
        let is_long = step.change.values().keys().any(|key| versions[key].len() > 2);
        self.count("retention drops a version", step.model.has_retention && is_long);
        for (namespace, reading) in step.after.iter().enumerate() {
            let view = step.proposed.view(namespace);
            self.judge_rules(step, namespace);
            self.judge_transition(step, namespace, &view);
            self.judge_body(&view, &reading.body);
            self.judge_spring(&view, reading);
        }
    }

    fn judge_refused(&mut self, step: &Step<'_>, status: u16) {
        for (namespace, (old, new)) in step.before.iter().zip(step.after).enumerate() {
            let is_same = old.body == new.body && old.sources == new.sources;
            self.check(Law::RefusalChangesNothing, is_same, || describe(step, namespace));

            let own = &step.model.namespaces[namespace];
            let is_reached = step.model.view(namespace) != step.proposed.view(namespace);
            if status == 409 && is_reached && namespace != step.change.namespace {
                let is_direct = matches!(step.change.action, Action::Write(..));
                self.count("a freeze stops an ancestor", own.is_frozen);
                self.count("a review stops an ancestor", own.is_reviewed && is_direct);
            }
        }
    }

    fn judge_rules(&mut self, step: &Step<'_>, namespace: usize) {
        if step.before[namespace].body == step.after[namespace].body {
            return;
        }
        let own = &step.model.namespaces[namespace];
        self.check(Law::FreezeApplies, !own.is_frozen, || describe(step, namespace));
        let is_approved = !own.is_reviewed || *step.outcome == Outcome::Approved;
        self.check(Law::ReviewApplies, is_approved, || describe(step, namespace));
        let deletes = step.change.values().values().any(Value::is_null);
        self.count("a deletion changes a body", deletes);
        self.count("a flag changes a body", matches!(step.change.action, Action::Final(..)));
    }

    fn judge_transition(&mut self, step: &Step<'_>, namespace: usize, view: &View) {
        let (old, new) = (&step.before[namespace].body, &step.after[namespace].body);
        let (earlier, values) = (step.model.view(namespace), step.change.values());
        if earlier == *view {
            self.check(Law::UnchangedValueStays, old == new, || describe(step, namespace));
            return;
        }
        let is_written = |entry: &Entry| entry.origin == step.change.namespace && values.contains_key(entry.key);
        let (was_shown, shown) = (leaves(&[], old), leaves(&[], new));
        for entry in &view.entries {
            for (place, value) in view.due(entry) {
                let is_shown = shown.get(&place) == Some(&value);
                let detail = || format!("{place:?} is not {value} {}", describe(step, namespace));
                if is_written(entry) {
                    self.count("a written value arrives", true);
                    self.check(Law::AcceptedValueArrives, is_shown, detail);
                } else if was_shown.get(&place) == Some(&value) {
                    self.count("an unchanged value stays", true);
                    self.check(Law::UnchangedValueStays, is_shown, detail);
                }
            }
        }
        for (winner, loser) in view.pairs() {
            let existed = earlier.has_pair(winner.key, loser.key);
            self.count("a pair is created", !existed);
            self.count("a pair is edited", existed && (is_written(winner) || is_written(loser)));
        }
        for (winner, loser) in earlier.pairs() {
            self.count("a pair is resolved", !view.has_pair(winner.key, loser.key));
        }
    }

    fn judge_body(&mut self, view: &View, body: &Value) {
        let (shown, mut expected) = (leaves(&[], body), Leaves::new());
        for entry in &view.entries {
            let due = view.due(entry);
            let law = if entry.is_final {
                Law::FinalValueHolds
            } else {
                Law::PrecedenceKeepsThePlace
            };
            let holds = due.iter().all(|(place, value)| shown.get(place) == Some(value));
            self.check(law, holds, || format!("{body} lacks some of {due:?}"));
            expected.extend(due);
        }
        match view.pairs().as_slice() {
            [] => {
                let detail = || format!("{body} instead of {expected:?}");
                self.check(Law::BodyIsTheMerge, shown == expected, detail);
                self.count_merges(view);
            }
            [(winner, loser)] => {
                for (place, value) in &loser.leaves {
                    if view.rivals(loser, place).iter().any(|it| it.key != winner.key) {
                        continue;
                    }
                    let found = shown.iter().find(|(at, it)| unflatten(at) == *place && *it == value);
                    let is_flat = found.is_some_and(|(at, _)| at != place);
                    self.count("a displaced value has a flat name", is_flat);
                    let detail = || format!("{body} lacks {value} of {}", loser.key);
                    self.check(Law::DisplacedValueIsReadable, found.is_some(), detail);
                }
            }
            // With several pairs, a winner can itself be displaced, which leaves open where its loser goes.
            _ => {}
        }
    }

    fn count_merges(&mut self, view: &View) {
        for entry in &view.entries {
            let folder = format!("{}/", entry.key);
            let is_below = |other: &Entry| other.key.starts_with(&folder) && !view.due(other).is_empty();
            let merges = !view.due(entry).is_empty() && view.entries.iter().any(is_below);
            self.count("an object merges with a key below it", merges);
            for rival in entry.leaves.keys().flat_map(|place| view.rivals(entry, place)) {
                self.count("a value loses its place to another key", true);
                self.count("a final value beats a nearer key", rival.origin < entry.origin);
            }
        }
    }

    fn judge_spring(&mut self, view: &View, reading: &Reading) {
        for (place, leaf) in leaves(&[], &reading.body) {
            let Some(value) = first_scalar(&leaf) else { continue };
            let name = place.join(".") + if leaf.is_array() { "[0]" } else { "" };
            let Some(served) = reading.sources.iter().find_map(|source| source.get(&name)) else {
                continue;
            };
            // Spring also serves the members of overridden and displaced objects, and an empty list as empty text.
            let has_it = |entry: &Entry| entry.leaves.values().any(|it| first_scalar(it) == Some(served));
            if view.entries.iter().any(|it| has_it(it) && !view.displaces(it)) {
                let claims = view.entries.iter().filter(|it| it.leaves.contains_key(&place)).count();
                self.count("Spring has a contested leaf", claims > 1);
                let detail = || format!("Spring's {name} is {served}, beside {}", reading.body);
                self.check(Law::SpringAgrees, served == value, detail);
            }
        }
    }

    /// `polled` answers a poll with the index from before the change that led to `reading`.
    pub(super) fn judge_poll(&mut self, polled: &HttpResponse, reading: &Reading) {
        self.count("a poll follows a change", true);
        let holds = polled.status == 200 && polled.json() == reading.body;
        let detail = || format!("{} {} instead of {}", polled.status, polled.text, reading.body);
        self.check(Law::PollReturnsTheBody, holds, detail);
    }

    pub(super) fn judge_twin(&mut self, readings: &[Reading], twins: &[Reading]) {
        for (own, twin) in readings.iter().zip(twins) {
            self.count("a twin is compared", true);
            let detail = || format!("{}, but its twin has {}", own.body, twin.body);
            self.check(Law::HistoryIsIrrelevant, own.body == twin.body, detail);
        }
    }
}

fn describe(step: &Step<'_>, namespace: usize) -> String {
    let (old, new) = (&step.before[namespace].body, &step.after[namespace].body);
    format!("in namespace {namespace}, {old} became {new}")
}

/// The place for which flat names such as `db/url` and `db/` stand.
fn unflatten(place: &[String]) -> Place {
    let parts = place.iter().flat_map(|name| name.split('/'));
    parts.filter(|part| !part.is_empty()).map(str::to_owned).collect()
}

fn first_scalar(leaf: &Value) -> Option<&Value> {
    leaf.as_array().map_or(Some(leaf), |items| items.first())
}
