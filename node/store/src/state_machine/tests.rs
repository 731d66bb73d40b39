//! Tests that a crash during apply never leaves a partly applied entry.

use confman_core::entry::ConfigEntry;
use confman_core::state::Change;
use confman_store_samples::{key, path, version};
use rocksdb::FlushOptions;

use crate::Store;
use crate::keys::Family;
use crate::test_store::{child_dir, dump, open, run_crashing_child, temp_store, write};

const ENTRIES: u64 = 3;

/// Applies entry `index`, which publishes a version, and flushes it to disk.
fn apply(store: &Store, index: u64) {
    let entry = ConfigEntry::plain(&path("/a"), &key("K"), index);
    let published = version("/a", "K", index, "value");
    let changes = vec![Change::PutEntry(entry), Change::PutVersion(Box::new(published))];
    write(store, index, changes);
    let state = store.stats.state.visible_state();
    let families = Family::ALL.map(|family| state.generation.column_family(family));
    let database = state.generation.database();
    let flushed = database.flush_cfs_opt(&families, &FlushOptions::default());
    flushed.expect("the state reaches the disk");
}

/// The child process of [`crash_while_applying_leaves_whole_entries`]. Does nothing when run as an ordinary test.
#[test]
fn child_applies() {
    if let Some(dir) = child_dir() {
        let store = open(&dir);
        (1..=ENTRIES).for_each(|index| apply(&store, index));
    }
}

#[test]
fn crash_while_applying_leaves_whole_entries() {
    let expected = |applied| {
        let (_dir, store) = temp_store();
        (1..=applied).for_each(|index| apply(&store, index));
        dump(&store)
    };
    for step in ["apply-before-write", "apply-after-write"] {
        for hit in 1..=ENTRIES {
            let dir = tempfile::tempdir().expect("a folder");
            let at = format!("{step}:{hit}");
            let status = run_crashing_child("state_machine::tests::child_applies", &at, dir.path());
            assert!(!status.success(), "{step} is reached {hit} times");
            let store = open(dir.path());
            let applied = store.reader.applied_position().map_or(0, |position| position.index);
            assert!(applied == hit - 1 || applied == hit, "{at}: {applied}");
            assert_eq!(dump(&store), expected(applied), "{at}");
        }
    }
}
