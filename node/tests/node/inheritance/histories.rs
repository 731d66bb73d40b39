//! Randomised histories, run through the leader's validation and the real store. After each step, an independent oracle
//! checks that every change to an effective value was approved under that namespace's rules, that no view gained a
//! schema violation, and that every temporary value ends, is replaced, or has a recorded failure.
//!
//! `CONFMAN_INHERITANCE_SEEDS=5000` runs that many seeds; `CONFMAN_INHERITANCE_SEEDS=17..18` runs a range.

mod action;
mod generator;
mod model;
mod oracle;
mod replica;
mod violations;

use confman_testing::seeds::seeds;

use self::generator::Generator;
use self::oracle::Counts;

const DEFAULT_SEEDS: u64 = 28;

/// Coverage check: each of these cases must occur at least `MIN_OCCURRENCES` times across the seeds.
const REQUIRED_CASES: &[&str] = &[
    "request changes a protected reviewed view",
    "change set changes a protected reviewed view",
    "schedule changes a protected reviewed view",
    "reviewed rollback changes a protected reviewed view",
    "revert changes a protected reviewed view",
    "restore changes a protected reviewed view",
    "undo changes a protected reviewed view",
    "setting final changes a protected reviewed view",
    "clearing final changes a protected reviewed view",
    "inherit on changes a protected reviewed view",
    "inherit off changes a protected reviewed view",
    "namespace deletion changes a view",
    "direct write changes a view",
    "instant rollback changes a view",
    "direct write changes an unprotected reviewed view",
    "request changes an unprotected reviewed view",
    "request overrides a descendant as final",
    "setting final overrides a descendant as final",
    "deletion reveals an inherited value",
    "only a descendant's schema encrypts a value",
    "exact undo restores a violation",
    "undo passes a freeze",
    "urgent change passes a freeze",
    "expiry changes a view",
    "Activate takes effect",
    "End takes effect",
    "undo is tried in a recreated namespace",
    "accepted after a concurrent step",
    "Publish takes effect",
    "PublishDue takes effect",
    "DeleteNamespace takes effect",
    "Approve leaves a request held",
    "Approve leaves a request superseded",
    "PublishDue leaves a request superseded",
    "Approve is refused: ValidationFailed",
    "Approve is refused: VerdictOutdated",
    "Publish is refused: Frozen",
    "SetFinal is refused: ValidationFailed",
    "Undo is refused: NotSealed",
    "Undo is refused: ValidationFailed",
    "Write is refused: ApprovalRequired",
    "Write is refused: Frozen",
    "Write is refused: ValidationFailed",
    "Write is refused: VerdictOutdated",
];
const MIN_OCCURRENCES: u32 = 2;

#[test]
fn random_histories_preserve_approval_and_schemas() {
    let (seeds, mut counts) = (seeds("CONFMAN_INHERITANCE_SEEDS", DEFAULT_SEEDS), Counts::new());
    for seed in seeds.clone() {
        for (case, count) in Generator::run(seed) {
            *counts.entry(case).or_default() += count;
        }
    }
    eprintln!("{counts:#?}");
    if seeds.count() as u64 >= DEFAULT_SEEDS {
        let is_rare = |case: &&str| counts.get(*case).is_none_or(|count| *count < MIN_OCCURRENCES);
        let rare: Vec<_> = REQUIRED_CASES.iter().copied().filter(is_rare).collect();
        assert!(rare.is_empty(), "the histories hardly reach {rare:?}");
    }
}
