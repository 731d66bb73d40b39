//! Tests corrupt, truncated and missing files. A node that may have lost acknowledged entries or votes must not start.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use confman_core::ids::ClusterId;
use confman_store::types::Vote;
use confman_store::{EncodedProposal, IdentityError, OpenError, OpenLogError, Options, Store};
use confman_store_samples::{proposal, put};
use openraft::EntryPayload;
use openraft::RaftLogReader as _;
use openraft::storage::{RaftLogStorage as _, RaftStateMachine as _};
use openraft::{RaftSnapshotBuilder as _, entry::RaftEntry as _};
use tempfile::TempDir;

use crate::fixtures::{append_durably, copy_dir, entry, error_chain, log_id, open, temp_dir, try_open};

fn open_error(dir: &Path) -> OpenError {
    try_open(dir).err().expect("an error")
}

/// Asserts that the log in `dir` is rejected, with advice to empty the data directory.
fn assert_log_is_rejected(dir: &Path, case: &str) {
    let error = open_error(dir);
    assert!(matches!(error, OpenError::Log(_)), "{case}: {error:?}");
    let message = error_chain(&error);
    assert!(message.contains("empty"), "{case}: {message}");
}

/// Truncates the newest WAL to `new_length(length)` bytes.
fn truncate_wal(dir: &Path, new_length: impl FnOnce(u64) -> u64) {
    let file = OpenOptions::new().write(true).open(newest_wal(dir)).expect("the WAL");
    let length = file.metadata().expect("the WAL").len();
    file.set_len(new_length(length)).expect("truncated");
}

async fn append(store: &mut Store, indexes: std::ops::Range<u64>) {
    for index in indexes {
        let proposal = proposal(put("/a", "K", &"v".repeat(500)));
        let payload = EntryPayload::Normal(EncodedProposal::encode(&proposal));
        append_durably(store, vec![entry(1, index, payload)]).await;
    }
}

/// Creates a cleanly closed store with 100 entries and a vote, all covered by the durability floor.
async fn filled_store() -> TempDir {
    let dir = temp_dir();
    let mut store = open(dir.path());
    store.log.save_vote(&Vote::new(1, 1)).await.expect("a vote");
    append(&mut store, 0..100).await;
    store.log.close().await.expect("a clean end");
    dir
}

/// Options under which the floor covers new entries only once the store is closed.
fn lazy_floor() -> Options {
    Options {
        floor_lag_ms: 600_000,
        ..Options::default()
    }
}

/// Oldest first.
fn wal_files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir.join("log")).expect("the log's folder");
    let mut files: Vec<PathBuf> = entries
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
        .collect();
    files.sort();
    files
}

fn newest_wal(dir: &Path) -> PathBuf {
    wal_files(dir).pop().expect("a WAL")
}

async fn last_index(store: &mut Store) -> Option<u64> {
    let state = store.log.get_log_state().await.expect("the log's bounds");
    state.last_log_id.map(|last| last.index)
}

#[tokio::test]
async fn flipped_bit_inside_wal_is_rejected() {
    let dir = filled_store().await;
    let wal = newest_wal(dir.path());
    let pristine = fs::read(&wal).expect("the WAL");
    let written = pristine.iter().rposition(|byte| *byte != 0).expect("something") + 1;
    for part in 1..10 {
        let at = written * part / 10;
        let mut damaged = pristine.clone();
        damaged[at] ^= 0x10;
        fs::write(&wal, &damaged).expect("damaged");
        assert_log_is_rejected(dir.path(), &format!("byte {at}"));
    }
    fs::write(&wal, &pristine).expect("restored");
    assert_eq!(last_index(&mut open(dir.path())).await, Some(99));
}

#[tokio::test]
async fn unacknowledged_torn_wal_tail_is_dropped() {
    let dir = filled_store().await;
    let wal = newest_wal(dir.path());
    let before = fs::metadata(&wal).expect("the WAL").len();
    let mut store = confman_store::open(dir.path(), &lazy_floor()).expect("the folder opens");
    append(&mut store, 100..101).await;
    // Copying simulates a crash: the floor covers the last entry only after a delay, or once the store is closed.
    let copy = temp_dir();
    copy_dir(dir.path(), copy.path());
    drop(store);
    let torn = newest_wal(copy.path());
    let length = fs::metadata(&torn).expect("the WAL").len();
    assert!(
        torn.file_name() != wal.file_name() || length > before,
        "the entry went to the WAL"
    );
    truncate_wal(copy.path(), |length| length - 20);
    assert_eq!(last_index(&mut open(copy.path())).await, Some(99));
}

#[tokio::test]
async fn wal_truncated_below_floor_is_rejected() {
    let dir = filled_store().await;
    truncate_wal(dir.path(), |length| length / 2);
    let error = open_error(dir.path());
    let OpenError::Log(OpenLogError::BehindFloor { complaint }) = &error else {
        unreachable!("{error:?}")
    };
    assert!(complaint.contains("up to"), "{complaint}");
    assert!(error_chain(&error).contains("joins as a new member"), "{error:?}");
}

#[tokio::test]
async fn missing_wal_is_rejected() {
    let dir = filled_store().await;
    for wal in wal_files(dir.path()) {
        fs::remove_file(wal).expect("removed");
    }
    assert_log_is_rejected(dir.path(), "no WAL");
}

#[tokio::test]
async fn missing_log_is_rejected() {
    let dir = filled_store().await;
    fs::remove_dir_all(dir.path().join("log")).expect("removed");
    let error = open_error(dir.path());
    assert!(
        matches!(error, OpenError::Log(OpenLogError::BehindFloor { .. })),
        "{error:?}"
    );
}

#[tokio::test]
async fn lost_vote_is_rejected_despite_floor_lag() {
    let dir = temp_dir();
    let mut store = confman_store::open(dir.path(), &lazy_floor()).expect("the folder opens");
    store.log.save_vote(&Vote::new(1, 1)).await.expect("a vote");
    let (before, after) = (temp_dir(), temp_dir());
    copy_dir(&dir.path().join("log"), before.path());
    store.log.save_vote(&Vote::new(2, 1)).await.expect("a vote");
    copy_dir(dir.path(), after.path());
    fs::remove_dir_all(after.path().join("log")).expect("removed");
    fs::create_dir(after.path().join("log")).expect("a folder");
    copy_dir(before.path(), &after.path().join("log"));
    let error = open_error(after.path());
    assert!(error_chain(&error).contains("vote"), "{}", error_chain(&error));
}

#[tokio::test]
async fn floor_is_raised_without_clean_shutdown() {
    let dir = temp_dir();
    let mut store = open(dir.path());
    append(&mut store, 0..10).await;
    let copy = temp_dir();
    // Wait for the flusher to raise the floor, after which a copy with a truncated WAL is rejected.
    for _ in 0..1000 {
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        fs::remove_dir_all(copy.path()).expect("removed");
        fs::create_dir(copy.path()).expect("a folder");
        copy_dir(dir.path(), copy.path());
        truncate_wal(copy.path(), |length| length - 20);
        // A copy of files that are being written may be rejected for other reasons.
        if let Err(OpenError::Log(OpenLogError::BehindFloor { .. })) = try_open(copy.path()) {
            return;
        }
    }
    unreachable!("the floor was never raised");
}

#[tokio::test]
async fn damaged_floor_is_rejected() {
    let dir = filled_store().await;
    let floor = dir.path().join("floor");
    let file = OpenOptions::new().write(true).open(&floor).expect("the floor");
    file.write_all_at(&[0xff; 8192], 0).expect("damaged");
    let error = open_error(dir.path());
    assert!(matches!(error, OpenError::Floor { .. }), "{error:?}");
    fs::remove_file(&floor).expect("removed");
    let error = open_error(dir.path());
    assert!(matches!(error, OpenError::Floor { .. }), "{error:?}");
}

#[tokio::test]
async fn damaged_or_missing_identity_is_rejected() {
    let dir = filled_store().await;
    let identity = dir.path().join("identity");
    let mut bytes = fs::read(&identity).expect("the identity");
    bytes[10] ^= 1;
    fs::write(&identity, &bytes).expect("damaged");
    let error = open_error(dir.path());
    assert!(
        matches!(error, OpenError::Identity(IdentityError::Unreadable { .. })),
        "{error:?}"
    );
    bytes[10] ^= 1;
    fs::remove_file(&identity).expect("removed");
    let floor = fs::read(dir.path().join("floor")).expect("the floor");
    let error = open_error(dir.path());
    assert!(
        matches!(error, OpenError::Identity(IdentityError::Missing { .. })),
        "{error:?}"
    );
    // The floor must be untouched, so that restoring the identity file as the message advises loses nothing.
    assert_eq!(fs::read(dir.path().join("floor")).expect("the floor"), floor);
    fs::write(&identity, &bytes).expect("restored");
    assert_eq!(last_index(&mut open(dir.path())).await, Some(99));
}

#[tokio::test]
async fn state_behind_purged_log_is_rejected() {
    let dir = temp_dir();
    let mut store = open(dir.path());
    append(&mut store, 0..20).await;
    let entries = store.log.try_get_log_entries(0..20).await.expect("the log");
    let entries = futures::stream::iter(entries.into_iter().map(|entry| Ok((entry, None))));
    store.state_machine.apply(entries).await.expect("applied");
    let mut builder = store.state_machine.get_snapshot_builder().await;
    let snapshot = builder.build_snapshot().await.expect("a snapshot");
    store.log.purge(log_id(1, 15)).await.expect("purged");
    store.log.close().await.expect("a clean end");
    drop((store, builder, snapshot));
    let mut store = open(dir.path());
    let entries = store.log.try_get_log_entries(..).await.expect("the log");
    let left: Vec<u64> = entries.iter().map(|entry| entry.log_id().index).collect();
    assert_eq!(left, [16, 17, 18, 19], "the purge is on disk");
    drop(store);
    for part in ["state", "snapshots"] {
        fs::remove_dir_all(dir.path().join(part)).expect("removed");
    }
    let error = open_error(dir.path());
    assert!(matches!(error, OpenError::StateBehindLog { .. }), "{error:?}");
}

#[tokio::test]
async fn locked_data_directory_cannot_be_opened() {
    let dir = temp_dir();
    let store = open(dir.path());
    let error = open_error(dir.path());
    assert!(
        matches!(error, OpenError::Identity(IdentityError::Locked { .. })),
        "{error:?}"
    );
    let reader = store.reader.clone();
    drop(store);
    assert!(try_open(dir.path()).is_err(), "a reader still uses it");
    drop(reader);
    open(dir.path());
}

#[tokio::test]
async fn identity_persists_and_counts_incarnations() {
    let dir = temp_dir();
    let first = open(dir.path()).identity.get();
    assert!(first.node_id > 0 && first.node_id < 1 << 53);
    let store = open(dir.path());
    let second = store.identity.get();
    assert_eq!(second.node_id, first.node_id);
    assert_eq!(second.incarnation, first.incarnation + 1);
    let cluster = ClusterId::parse("c1").expect("an id");
    store.identity.set_cluster_id(&cluster).expect("bound");
    store.identity.set_cluster_id(&cluster).expect("bound already");
    let other = ClusterId::parse("c2").expect("an id");
    let result = store.identity.set_cluster_id(&other);
    assert!(matches!(result, Err(IdentityError::OtherCluster { .. })));
    drop(store);
    assert_eq!(open(dir.path()).identity.get().cluster_id, Some(cluster));
}
