//! Tests the check that a batch has the changes that its members build on.

use std::collections::BTreeSet;

use proptest::collection::{btree_set, vec};
use proptest::prop_assert_eq;
use proptest::test_runner::TestRunner;

use super::Needs;
use crate::ids::{ConfigKey, NamespacePath};
use crate::rollout::{Rollout, WithheldChange};

fn key(number: u64) -> ConfigKey {
    ConfigKey::parse(&format!("k{number}")).expect("a key")
}

/// The rule under which released versions wrote their logs.
fn naive_unmet_need<'r>(
    rollout: &'r Rollout,
    change: &WithheldChange,
    batch: &BTreeSet<u64>,
) -> Option<&'r WithheldChange> {
    if change.is_urgent {
        return None;
    }
    change.needs.iter().find_map(|(key, index)| {
        let writes = |other: &&WithheldChange| other.namespace == change.namespace && other.versions.contains_key(key);
        let mut same_key = rollout.changes.iter().filter(writes);
        let needed = same_key.find(|other| other.overlaps(&change.namespace, *index, *index))?;
        let is_overwritten = same_key.any(|later| later.index > change.index && batch.contains(&later.index));
        (!is_overwritten && !batch.contains(&needed.index)).then_some(needed)
    })
}

fn naive_with_needs_met(rollout: &Rollout, mut batch: BTreeSet<u64>) -> BTreeSet<u64> {
    loop {
        let unmet = rollout.indexes(|change| naive_unmet_need(rollout, change, &batch).is_some());
        if batch.is_disjoint(&unmet) {
            return batch;
        }
        batch = &batch - &unmet;
    }
}

#[test]
fn batches_agree_with_the_naive_rule() {
    let entry = (
        0..10_u8,
        btree_set(0..3_u64, 0..3),
        vec((0..3_u64, 1..6_u64), 0..6),
        0..4_u8,
    );
    let outcome = TestRunner::deterministic().run(&vec(entry, 0..24), |entries| {
        let (mut rollout, mut batch) = (Rollout::default(), BTreeSet::new());
        for (index, (kind, keys, needs, membership)) in (10_u64..).zip(entries) {
            let namespace = NamespacePath::parse(if kind == 0 { "/a" } else { "/a/b" }).expect("a path");
            rollout.changes.push(WithheldChange {
                is_urgent: kind == 1,
                first_index: if kind == 2 { index - 3 } else { index },
                versions: keys.into_iter().map(|number| (key(number), 1)).collect(),
                needs: needs
                    .into_iter()
                    .map(|(number, age)| (key(number), index - age))
                    .collect(),
                ..WithheldChange::new(namespace, index)
            });
            batch.extend((membership > 0).then_some(index));
        }
        let unmet = rollout.unmet_needs(&batch);
        for change in &rollout.changes {
            prop_assert_eq!(
                unmet.get(&change.index).copied(),
                naive_unmet_need(&rollout, change, &batch)
            );
        }
        let expected = naive_with_needs_met(&rollout, batch.clone());
        prop_assert_eq!(rollout.with_needs_met(batch), expected);
        Ok(())
    });
    outcome.expect("both rules agree");
}

#[test]
fn queued_edits_of_one_file_check_no_need_twice() {
    let mut rollout = Rollout::default();
    for index in 1..=60 {
        rollout.changes.push(WithheldChange {
            versions: [(key(0), index)].into_iter().collect(),
            needs: (1..index).map(|earlier| (key(0), earlier)).collect(),
            ..WithheldChange::new(NamespacePath::root(), index)
        });
    }
    // Without the first edit, each of the others is dropped at its first need.
    for (first, started, checked) in [(2_u64, 0, 59), (1, 60, 60 * 59 / 2)] {
        let mut needs = Needs::new(&rollout);
        assert_eq!(needs.drop_unmet((first..=60).collect()).len(), started);
        assert_eq!(needs.checks, checked);
    }
}
