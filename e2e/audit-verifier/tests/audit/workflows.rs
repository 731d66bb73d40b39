//! Runs a configurable number of random workflows by people, machines and forgers, and verifies each history from its
//! export alone.

use std::sync::atomic::{AtomicU64, Ordering};

use confman_core::audit::{AuditAction, AuditEvent, AuditKind};
use confman_core::cluster_version::Feature;
use confman_core::publish_request::RequestState;
use confman_testing::acts::any_history;
use confman_testing::git_history::{GitWorld, any_git_history};
use confman_testing::history::play_at;
use confman_testing::seeds::{first_seed, seeded_rng};
use confman_testing::versions::any_versions;
use confman_testing::world::World;
use proptest::strategy::{Strategy, ValueTree as _};
use proptest::test_runner::{Config, TestRunner};

use crate::{export, unreviewed, verify_lines};

/// Number of requests to run, unless `CONFMAN_WORKFLOWS` overrides it.
const DEFAULT_WORKFLOWS: u64 = 3000;

/// Generates the history for the seed `number`, reproducibly.
fn seeded<S: Strategy>(strategy: &S, number: u64) -> S::Value {
    let mut runner = TestRunner::new_with_rng(Config::default(), seeded_rng(number));
    strategy.new_tree(&mut runner).expect("a history").current()
}

/// Plays the history for the seed `number`. Every eighth one has pull requests and approver rules.
fn play_seeded(number: u64) -> World {
    if !number.is_multiple_of(8) {
        let (history, versions) = seeded(&(any_history(), any_versions()), number);
        return play_at(&history, versions);
    }
    let ((policy, actions), versions) = seeded(&(any_git_history(), any_versions()), number);
    let mut git = GitWorld::created_at(versions.current.max(Feature::ReviewRules.version()), policy);
    for action in actions {
        git.perform(action);
    }
    git.world
}

type Scenario = (&'static str, fn(&AuditEvent) -> bool);

/// Scenarios that must each occur regularly; otherwise the run proves nothing about them.
const SCENARIOS: [Scenario; 13] = [
    ("unreviewed change sets", |event| {
        event.is_of_unreviewed_request() && matches!(&event.workflow, Some(it) if it.set_position == Some(2))
    }),
    ("unreviewed activations", |event| {
        event.is_of_unreviewed_request() && event.detail().kind == AuditKind::StandbyActivated
    }),
    ("unreviewed requests that were taken back", |event| {
        event.is_of_unreviewed_request() && event.action == AuditAction::ConfigRolledBack
    }),
    ("settings that the owner changed alone", |event| {
        event.is_of_unreviewed_request() && event.action == AuditAction::NamespaceUpdated
    }),
    ("clusters that turned review on", AuditEvent::turns_review_on),
    (
        "pull requests that completed the approvals",
        |event| matches!(&event.workflow, Some(it) if it.pull_request.is_some() && it.state == RequestState::Approved),
    ),
    (
        "second keys of change sets",
        |event| matches!(&event.workflow, Some(workflow) if workflow.set_position == Some(2)),
    ),
    ("deletions that people agreed to", |event| {
        event.action == AuditAction::ConfigPublished && is_deletion(event)
    }),
    ("deletions without review", |event| {
        event.action == AuditAction::ConfigUnreviewed && is_deletion(event)
    }),
    // In an automatic publication the last approval comes first in the log entry, so `seq` is not 0.
    ("publications by hand", |event| {
        event.action == AuditAction::ConfigPublished && event.seq == 0
    }),
    ("drafts thrown away", |event| event.action == AuditAction::DraftDeleted),
    ("keys described", |event| event.action == AuditAction::EntryDescribed),
    ("settings that another admin agreed to", |event| {
        event.action == AuditAction::NamespaceUpdated && event.workflow.is_some()
    }),
];

fn is_deletion(event: &AuditEvent) -> bool {
    let change = event.change.as_ref();
    change.is_some_and(|change| change.new_version.is_some() && change.new_digest.is_none())
}

#[derive(Default)]
struct Counters {
    histories: AtomicU64,
    workflows: AtomicU64,
    checked: AtomicU64,
    scenarios: [AtomicU64; SCENARIOS.len()],
}

impl Counters {
    /// Runs and verifies new histories until all threads together have run `target` workflows.
    fn run_until(&self, target: u64) {
        while self.workflows.load(Ordering::Relaxed) < target {
            let number = first_seed() + self.histories.fetch_add(1, Ordering::Relaxed);
            let world = play_seeded(number);
            let events = world.state.audit().iter();
            let submitted = events.filter(|event| event.action == AuditAction::RequestSubmitted);
            self.workflows.fetch_add(submitted.count() as u64, Ordering::Relaxed);
            self.verify(&world, number);
            if number.is_multiple_of(4) {
                self.verify(&unreviewed::play(&seeded(&unreviewed::any_history(), number)), number);
            }
        }
    }

    fn verify(&self, world: &World, number: u64) {
        let report = verify_lines(&export(world, |_| true), None);
        assert_eq!(report.objections, [], "history {number}: {:#?}", world.state.audit());
        self.checked.fetch_add(report.judged, Ordering::Relaxed);
        for ((_, is_match), count) in SCENARIOS.iter().zip(&self.scenarios) {
            let matching = world.state.audit().iter().filter(|event| is_match(event));
            count.fetch_add(matching.count() as u64, Ordering::Relaxed);
        }
    }
}

#[test]
fn random_workflows_never_break_audit_rules() {
    let given = std::env::var("CONFMAN_WORKFLOWS").ok();
    let target = given.map_or(DEFAULT_WORKFLOWS, |text| {
        text.parse().expect("CONFMAN_WORKFLOWS is a number")
    });
    let counters = Counters::default();
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| counters.run_until(target));
        }
    });
    let Counters {
        histories,
        workflows,
        checked,
        scenarios,
    } = &counters;
    eprintln!("{workflows:?} workflows in {histories:?} histories, {checked:?} took effect");
    assert!(checked.load(Ordering::Relaxed) * 20 > target, "too few took effect");
    for ((scenario, _), count) in SCENARIOS.iter().zip(scenarios) {
        let count = count.load(Ordering::Relaxed);
        eprintln!("{count} {scenario}");
        assert!(count * 500 > target, "too few {scenario}");
    }
}
