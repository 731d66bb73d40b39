//! Random histories of a cluster that starts with an owner, with realms, groups, aliases, misspelt names, revoked keys
//! and deploys. Two laws hold after each step:
//!
//! 1. The people who exist can change governance and publish. They may need `recover-admins` only after a root admin
//!    has left, or after review was turned on without approvals, by `enable-review --yes` or a restore.
//! 2. A value or role takes effect only if each of its authors may act alone, or if another person has approved it.
//!
//! Once review is on, a history removes no root admin and changes no alias. The nodes then judge by names alone whether
//! two people remain.
//!
//! A history is a scenario, which a failure prints.

mod book;
mod cast;
mod generator;
mod history;
mod script;
mod way_out;

use std::collections::BTreeMap;

use confman_core::cluster::NEWEST_VERSION;
use confman_testing::seeds::seeds;

use crate::scenario::run_at;
use book::Breach;
use generator::generate;

const SEEDS: u64 = 64;
/// The first cluster version with owners. It trusts the names of new root admins, and asks only who requests a change.
const FIRST_OWNER_VERSION: u16 = 7;

/// What the histories must reach for the laws to mean anything.
const CASES: [&str; 21] = [
    "approvals turn review on",
    "a login of another realm helps to turn review on",
    "a group becomes root admin as review turns on",
    "review turns on at once",
    "a restore turns review on",
    "a misspelt root admin waits",
    "a successor replaces the owner",
    "two people recover a cluster with review",
    "a value needs no review",
    "a value is reviewed",
    "a role needs no review",
    "a role is reviewed",
    "a root admin carries the grant of another author along",
    "a publisher requests the value of an editor",
    "a key is revoked while its request waits",
    "a team asks to accept deploys",
    "a deploy takes effect",
    "a deploy meets a protected child",
    "refused NotHuman",
    "refused SelfApproval",
    "refused UnmappedIdentity",
];

#[test]
fn review_neither_locks_a_cluster_nor_is_skipped() {
    let mut counts = BTreeMap::<String, usize>::new();
    // The first seeds always run, since a few others may not reach every case.
    let chosen = seeds("CONFMAN_LIVENESS_SEEDS", SEEDS).filter(|seed| *seed >= SEEDS);
    for seed in chosen.chain(0..SEEDS) {
        let history = generate(NEWEST_VERSION, seed);
        let scripts: Vec<String> = history.violations.into_values().collect();
        assert!(scripts.is_empty(), "seed {seed}:\n{}", scripts.join("\n"));
        for case in history.book.cases {
            *counts.entry(case).or_default() += 1;
        }
    }
    for case in CASES {
        assert!(counts.contains_key(case), "{case}: {counts:#?}");
    }
}

#[test]
fn version_seven_breaks_both_laws_in_scripts_that_replay() {
    let mut missing = vec![
        Breach::LockOut,
        Breach::UnreviewedValue,
        Breach::ValueOfRevokedKey,
        Breach::UnreviewedRole,
        Breach::UnreviewedDeploy,
    ];
    for seed in 0..4 * SEEDS {
        for (breach, script) in generate(FIRST_OWNER_VERSION, seed).violations {
            if missing.contains(&breach) {
                let failure = run_at(FIRST_OWNER_VERSION, "history", &script).err();
                assert_eq!(failure, None, "{script}");
                missing.retain(|other| *other != breach);
            }
        }
        if missing.is_empty() {
            break;
        }
    }
    assert!(missing.is_empty(), "no history shows {missing:?}");
}
