//! Tests that a read which finds the state damaged raises a storage fault.

use std::io::Write as _;

use confman_core::entry::ConfigEntry;
use confman_core::publish_request::RequestState;
use confman_core::state::{Change, StateView as _};
use confman_store_samples::{key, path, request_id, version};

use super::PageBudget;
use crate::Store;
use crate::codec;
use crate::generation::{LARGE_VALUE_BYTES, ReadError, Row, RowChanges};
use crate::keys::{self, Family, RowKey};
use crate::test_store::{temp_store, write};

type Query = fn(&Store) -> Result<(), ReadError>;

/// Runs `query` on a store whose only value is a large one at `/a/K`, after `damage`.
#[track_caller]
fn assert_raises_fault(damage: impl FnOnce(&Store), query: Query) {
    let (_dir, store) = temp_store();
    let large = version("/a", "K", 1, &"x".repeat(LARGE_VALUE_BYTES));
    let entry = ConfigEntry::plain(&path("/a"), &key("K"), 1);
    write(
        &store,
        1,
        vec![Change::PutVersion(Box::new(large)), Change::PutEntry(entry)],
    );
    damage(&store);
    let error = query(&store).expect_err("the read fails");
    assert!(store.fault.current().is_some(), "no fault after {error:?}");
}

/// Returns the damage of overwriting one row, or of deleting it if `row` is `None`.
fn set_row(row_key: RowKey, row: Option<Vec<u8>>) -> impl FnOnce(&Store) {
    move |store: &Store| {
        let state = store.stats.state.visible_state();
        let written = state
            .generation
            .write_rows(RowChanges::from([(row_key, row.map(Row::from_bytes))]));
        written.expect("the state can be written");
    }
}

/// Returns the damage of a row under `prefix` whose key is not text.
fn add_invalid_key(prefix: RowKey) -> impl FnOnce(&Store) {
    let mut row_key = Vec::from(prefix);
    row_key.push(0xff);
    set_row(row_key.as_slice().into(), Some(Vec::new()))
}

fn list_effective(store: &Store) -> Result<(), ReadError> {
    let mut budget = PageBudget::for_items(9);
    store.reader.read(|view| {
        view.visit_effective_versions(&[path("/a")], None, &mut budget, drop)
            .map(drop)
    })
}

fn get_effective(store: &Store) -> Result<(), ReadError> {
    store
        .reader
        .read(|view| view.effective_version(&[path("/a")], &key("K")).map(drop))
}

#[test]
fn damaged_block_in_effective_view_raises_fault() {
    let damage = |store: &Store| {
        let state = store.stats.state.visible_state();
        let database = state.generation.database();
        let flushed = database.flush_cf(state.generation.column_family(Family::State));
        flushed.expect("the state reaches the disk");
        for file in std::fs::read_dir(database.path()).expect("a directory") {
            let file = file.expect("a file").path();
            if file.extension().is_some_and(|extension| extension == "sst") {
                let mut table = std::fs::File::options().write(true).open(file).expect("a table");
                table.write_all(&[0xff; 8]).expect("its first block can be overwritten");
            }
        }
    };
    assert_raises_fault(damage, list_effective);
}

#[test]
fn missing_live_version_raises_fault() {
    let damage = || set_row(keys::version_key(&path("/a"), &key("K"), 1), None);
    assert_raises_fault(damage(), get_effective);
    assert_raises_fault(damage(), list_effective);
    assert_raises_fault(damage(), |store| {
        store.reader.get_live_version(&path("/a"), &key("K")).map(drop)
    });
    assert_raises_fault(damage(), |store| {
        store
            .reader
            .read(|view| view.live_head(&path("/a"), &key("K")).map(drop))
    });
}

#[test]
fn entry_that_contradicts_live_row_raises_fault() {
    let set_entry = |live| {
        let entry = ConfigEntry {
            live,
            ..ConfigEntry::plain(&path("/a"), &key("K"), 1)
        };
        set_row(keys::entry_key(&path("/a"), &key("K")), Some(codec::encode(&entry)))
    };
    assert_raises_fault(set_entry(None), list_effective);
    let remove_live_row = |store: &Store| {
        set_entry(Some(1))(store);
        set_row(keys::live_value_key(&path("/a"), &key("K")), None)(store);
    };
    assert_raises_fault(remove_live_row, get_effective);
}

#[test]
fn invalid_live_key_raises_fault() {
    let damage = || add_invalid_key(keys::live_values_prefix(&path("/a"), ""));
    assert_raises_fault(damage(), list_effective);
    assert_raises_fault(damage(), |store| {
        store.reader.read(|view| view.list_keys(&path("/a"), 9).map(drop))
    });
}

#[test]
fn damaged_request_index_raises_fault() {
    let damage = add_invalid_key(keys::open_request_index_prefix(&path("/a")));
    assert_raises_fault(damage, |store| store.reader.read(|view| view.open_requests().map(drop)));
    let damage = add_invalid_key(keys::request_state_index_prefix(RequestState::Approved));
    assert_raises_fault(damage, |store| {
        store
            .reader
            .read(|view| view.list_request_ids(RequestState::Approved).map(drop))
    });
    let damage = set_row(
        keys::open_request_index_key(&path("/a"), &request_id("r1")),
        Some(Vec::new()),
    );
    assert_raises_fault(damage, |store| {
        store
            .reader
            .read(|view| view.list_open_requests(&path("/a"), 9).map(drop))
    });
}
