//! Compares what each kind of reader gets from the rows with the namespaces that were written.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::cluster::ClusterRecord;
use confman_core::ids::NamespacePath;
use confman_core::namespace::ConfigNamespace;
use confman_core::rollout::{ChangeState, Rollout, WithheldChange};
use confman_core::state::Change;
use confman_core::sweep::{Row, Table};
use confman_store_samples::{cluster_record, key, namespace_with_rollout, path};
use confman_testing::seeds::first_seed;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tempfile::TempDir;

use crate::generation::ReadError;
use crate::keys::{self, Family};
use crate::state::VisibleState;
use crate::test_store::{dump, temp_store, write};
use crate::{PageBudget, Store};

const PATHS: [&str; 4] = ["/a", "/a-b", "/a/b", "/c"];
const SEEDS: u64 = 4;
const STEPS: u64 = 60;
const FIRST_INDEX: u64 = 100;

type Written = BTreeMap<NamespacePath, ConfigNamespace>;

fn new_namespace(at: &str) -> ConfigNamespace {
    ConfigNamespace {
        path: path(at),
        ..namespace_with_rollout()
    }
}

fn put(namespace: &ConfigNamespace) -> Change {
    Change::PutNamespace(Box::new(namespace.clone()))
}

fn ledger(namespace: &mut ConfigNamespace) -> &mut Rollout {
    Arc::make_mut(namespace.rollout.as_mut().expect("a rollout"))
}

fn root_change(index: u64) -> WithheldChange {
    WithheldChange {
        versions: [(key("limit"), index)].into_iter().collect(),
        ..WithheldChange::new(NamespacePath::root(), index)
    }
}

fn store_at(version: u16) -> (TempDir, Store, Written) {
    let (dir, store) = temp_store();
    let written: Written = PATHS.into_iter().map(|at| (path(at), new_namespace(at))).collect();
    let cluster = Change::PutCluster(ClusterRecord {
        version,
        ..cluster_record()
    });
    write(&store, 1, written.values().map(put).chain([cluster]).collect());
    (dir, store, written)
}

fn publish_at_root(store: &Store, written: &mut Written, index: u64) {
    for namespace in written.values_mut() {
        ledger(namespace).changes.push(root_change(index));
    }
    write(store, index, written.values().map(put).collect());
}

fn rows_with(store: &Store, prefix: u8) -> Vec<Vec<u8>> {
    let rows = dump(store).into_iter().filter(|(_, key, _)| key[0] == prefix);
    rows.map(|(_, _, value)| value).collect()
}

fn reload(store: &Store) -> Result<VisibleState, ReadError> {
    VisibleState::load(Arc::clone(&store.stats.state.visible_state().generation))
}

/// Checks a start, a sweep, and a reader whose rows are newer than the namespaces in `earlier`.
fn assert_readers_get(store: &Store, earlier: VisibleState, written: &Written) {
    let loaded = reload(store).expect("a read");
    assert!(loaded.namespaces.map.values().map(Arc::as_ref).eq(written.values()));

    store.stats.state.set_visible_state(earlier);
    store.reader.read(|view| {
        for at in PATHS.map(path) {
            let expected = written.get(&at).and_then(|namespace| namespace.rollout.clone());
            assert_eq!(view.stored_rollout(&at).expect("a read"), expected, "{at}");
        }
        let page = view.list_rows(Table::Namespaces, None, PageBudget::for_items(9));
        let expected: Vec<_> = written.values().cloned().map(Box::new).map(Row::Namespace).collect();
        assert_eq!(page.expect("a read").items, expected);
    });
    store.stats.state.set_visible_state(loaded);
}

/// Does something to the namespace `at`, mostly what a publish at the root does.
fn random_write(random: &mut StdRng, written: &mut Written, at: &str, index: u64) -> Change {
    let choice = random.random_range(0..14);
    if choice == 0 && written.remove(&path(at)).is_some() {
        return Change::DeleteNamespace(path(at));
    }
    let namespace = written.entry(path(at)).or_insert_with(|| new_namespace(at));
    let mut change = root_change(index);
    match choice {
        1 => namespace.revision = index,
        2 => ledger(namespace).revision = index,
        3 => ledger(namespace).changes.clear(),
        4 => change.is_urgent = true,
        5 => change.namespace = path(at),
        6 => change.state = ChangeState::Failed("aborted".to_owned()),
        7 => change = root_change(index - 1),
        _ => {}
    }
    ledger(namespace).changes.push(change);
    put(namespace)
}

#[test]
fn every_reader_gets_the_ledgers_that_were_written() {
    for seed in first_seed()..first_seed() + SEEDS {
        let mut random = StdRng::seed_from_u64(seed);
        let (_dir, store, mut written) = store_at(10);
        for index in FIRST_INDEX..FIRST_INDEX + STEPS {
            let earlier = reload(&store).expect("a read");
            // One entry can write a namespace several times, or not at all.
            let mut changes = Vec::new();
            for _ in 0..PATHS.len() {
                let at = PATHS[random.random_range(0..PATHS.len())];
                changes.push(random_write(&mut random, &mut written, at, index));
            }
            write(&store, index, changes);
            assert_readers_get(&store, earlier, &written);
        }

        let deletions = written.into_keys().map(Change::DeleteNamespace);
        write(&store, FIRST_INDEX + STEPS, deletions.collect());
        for prefix in [keys::SHARED_CHANGES_PREFIX, keys::LEDGER_QUEUES_PREFIX] {
            assert!(rows_with(&store, prefix).is_empty(), "seed {seed} leaves rows");
        }
    }
}

#[test]
fn inherited_change_is_stored_once_until_the_last_rollout_moves() {
    let (_dir, store, mut written) = store_at(10);
    let before = rows_with(&store, keys::NAMESPACES_PREFIX);
    publish_at_root(&store, &mut written, FIRST_INDEX);
    assert_eq!(rows_with(&store, keys::NAMESPACES_PREFIX), before);

    for (index, namespace) in (FIRST_INDEX + 1..).zip(written.values_mut()) {
        assert_eq!(rows_with(&store, keys::SHARED_CHANGES_PREFIX).len(), 1);
        ledger(namespace).revision = index;
        write(&store, index, vec![put(namespace)]);
    }
    assert!(rows_with(&store, keys::SHARED_CHANGES_PREFIX).is_empty());
}

#[test]
fn older_cluster_keeps_whole_ledgers_in_its_namespace_rows() {
    let (_dir, store, mut written) = store_at(9);
    publish_at_root(&store, &mut written, FIRST_INDEX);
    let whole: Vec<_> = written.values().map(crate::codec::encode).collect();
    assert_eq!(rows_with(&store, keys::NAMESPACES_PREFIX), whole);
    assert!(rows_with(&store, keys::LEDGER_QUEUES_PREFIX).is_empty());
}

#[test]
fn missing_shared_change_is_damage() {
    let (_dir, store, mut written) = store_at(10);
    publish_at_root(&store, &mut written, FIRST_INDEX);
    let state = store.stats.state.visible_state();
    let (family, row) = (
        state.generation.column_family(Family::State),
        keys::shared_change_key(FIRST_INDEX),
    );
    let deleted = state.generation.database().delete_cf(family, &row[..]);
    deleted.expect("a write");
    assert!(matches!(reload(&store), Err(ReadError::Missing { .. })));
}
