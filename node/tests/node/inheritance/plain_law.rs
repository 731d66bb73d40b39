//! Seeded random histories of objects, nested keys, `final`, freezes and retention on a real node. The plain view and
//! Spring's sources of every namespace are read before and after each change, and `oracle` judges them by `model`.
//!
//! `CONFMAN_PLAIN_SEEDS=500` runs that many seeds; `CONFMAN_PLAIN_SEEDS=17..18` runs a range. A failing seed prints its
//! history up to the first violation.

mod generator;
mod model;
mod oracle;
mod site;

use std::ops::Range;

use confman_testing::seeds::seeds;

use self::generator::Generator;
use self::model::Model;
use self::oracle::{Findings, REQUIRED_CASES, Step};
use self::site::{Admins, Reading, Site};
use crate::access::secret_sweep::new_cluster;

const DEFAULT_SEEDS: u64 = 6;
const STEPS: usize = 40;
const STEPS_PER_TWIN: usize = 20;

/// Gives a new tree the live values of `model` in a random order, and reads it.
async fn read_twin(admins: &Admins, name: &str, model: &Model, generator: &mut Generator) -> Vec<Reading> {
    let twin = Site::create(admins, name, &model.empty_twin()).await;
    for change in generator.rebuild(model) {
        assert_eq!(twin.apply(&change).await.refusal(), None, "{name}: {change:?}");
    }
    twin.read().await
}

async fn run_history(admins: &Admins, seed: u64, findings: &mut Findings) {
    let mut generator = Generator::new(seed);
    let mut model = generator.tree();
    findings.begin(format!("seed {seed}: {model:?}"));
    let site = Site::create(admins, &format!("seed{seed}"), &model).await;
    let mut before = site.read().await;
    for number in 1..=STEPS {
        let change = generator.change(&model);
        let outcome = site.apply(&change).await;
        findings.note(format!("{number}: {change:?} is {outcome:?}"));
        let (proposed, after) = (model.after(&change), site.read().await);
        findings.judge(&Step {
            change: &change,
            outcome: &outcome,
            model: &model,
            proposed: &proposed,
            before: &before,
            after: &after,
        });
        for (namespace, (old, new)) in before.iter().zip(&after).enumerate() {
            if old.body != new.body {
                findings.judge_poll(&site.poll(namespace, old.index).await, new);
            }
        }
        if outcome.refusal().is_none() {
            model = proposed;
        }
        if number.is_multiple_of(STEPS_PER_TWIN) {
            let name = format!("seed{seed}twin{number}");
            let twin = Box::pin(read_twin(admins, &name, &model, &mut generator)).await;
            findings.judge_twin(&after, &twin);
        }
        before = after;
    }
}

async fn run_seeds(admins: &Admins, seeds: Range<u64>) -> Findings {
    let mut findings = Findings::default();
    for seed in seeds {
        Box::pin(run_history(admins, seed, &mut findings)).await;
    }
    eprintln!("{:#?}\n{:#?}", findings.cases, findings.violations);
    findings
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_view_depends_only_on_the_served_values() {
    let (cluster, users) = Box::pin(new_cluster()).await;
    let admins = Admins::prepare(&cluster, &users).await;
    let seeds = seeds("CONFMAN_PLAIN_SEEDS", DEFAULT_SEEDS);
    let findings = run_seeds(&admins, seeds.clone()).await;
    assert!(findings.violations.is_empty(), "{}", findings.reports.join("\n\n"));
    if seeds.count() as u64 >= DEFAULT_SEEDS {
        let is_missing = |case: &&str| !findings.cases.contains_key(*case);
        let missing: Vec<_> = REQUIRED_CASES.iter().copied().filter(is_missing).collect();
        assert!(missing.is_empty(), "the histories never reach {missing:?}");
    }
}
