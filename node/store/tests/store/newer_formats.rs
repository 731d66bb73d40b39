//! Tests data written by a newer binary: the node must stop, skip nothing, and say what to do.

use std::path::Path;

use confman_core::cluster::ClusterRecord;
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, RaiseClusterVersion};
use confman_store::codec::{SUPPORTED_CLUSTER_VERSION, decode, encode};
use confman_store::keys::{self, Family};
use confman_store::types::Entry;
use confman_store::{CodecError, EncodedProposal, SnapshotDir, Store};
use confman_store_samples::{cluster_record, initialise, proposal, put};
use openraft::storage::RaftStateMachine as _;
use openraft::{EntryPayload, RaftSnapshotBuilder as _};
use rocksdb::DB;

use crate::fixtures::{append_durably, entry, error_chain, open, try_open};

const UPGRADE_ADVICE: &str = "run the Confman version that wrote it";

fn command_entry(index: u64, command: Command) -> Entry {
    let proposal = EncodedProposal::encode(&proposal(command));
    entry(1, index, EntryPayload::Normal(proposal))
}

async fn apply(store: &mut Store, entries: Vec<Entry>) -> std::io::Result<()> {
    let entries = entries.into_iter().map(|entry| Ok((entry, None)));
    store.state_machine.apply(futures::stream::iter(entries)).await
}

#[tokio::test]
async fn newer_command_stops_node_and_is_not_skipped() {
    let dir = tempfile::tempdir().expect("a folder");
    let newer = || {
        let raise = RaiseClusterVersion {
            to: SUPPORTED_CLUSTER_VERSION + 1,
        };
        vec![
            command_entry(2, Command::RaiseClusterVersion(raise)),
            command_entry(3, put("/", "K", "after")),
        ]
    };
    let mut store = open(dir.path());
    let first = vec![command_entry(1, initialise(false))];
    apply(&mut store, first).await.expect("a known command");
    for _ in 0..2 {
        apply(&mut store, newer()).await.expect_err("an unknown command");
        let fault = store.fault.current().expect("a storage fault").to_string();
        assert!(fault.contains("at index 2"), "{fault}");
        assert!(fault.contains("Run the same Confman version"), "{fault}");
        assert_eq!(store.reader.applied_position().map(|position| position.index), Some(1));
        apply(&mut store, vec![command_entry(3, put("/", "K", "after"))])
            .await
            .expect_err("nothing more is applied");
        drop(store);
        store = open(dir.path());
    }
}

#[test]
fn upgraded_cluster_record_is_rejected() {
    let record = |version| ClusterRecord {
        version,
        ..cluster_record()
    };
    let read = |version| decode::<ClusterRecord>(encode(&record(version)).into());
    assert_eq!(read(SUPPORTED_CLUSTER_VERSION), Ok(record(SUPPORTED_CLUSTER_VERSION)));
    let error = read(SUPPORTED_CLUSTER_VERSION + 1).expect_err("a newer version");
    assert!(matches!(error, CodecError::NewerClusterVersion { .. }), "{error}");
    assert!(error.to_string().contains("members cannot be downgraded"), "{error}");
}

/// Equality ignores the rules, so no other round trip would notice their loss.
#[test]
fn cluster_record_keeps_the_rules_of_its_identity() {
    let mut record = cluster_record();
    record.version = SUPPORTED_CLUSTER_VERSION;
    record.identity.rules.kept_admins.insert(Principal::group("admins"));
    record.unprotected_paths.insert(NamespacePath::root());
    let read = decode::<ClusterRecord>(encode(&record).into()).expect("a record");
    assert_eq!(read, record);
    assert_eq!(read.identity.rules.cluster_version, SUPPORTED_CLUSTER_VERSION);
    assert_eq!(read.identity.rules.kept_admins, record.identity.rules.kept_admins);
}

/// Replaces a row in a closed database, and returns its previous value.
fn replace_row(database: &Path, family: &str, key: &[u8], with: impl FnOnce(&[u8]) -> Vec<u8>) -> Vec<u8> {
    let options = rocksdb::Options::default();
    let families = DB::list_cf(&options, database).expect("it has families");
    let database = DB::open_cf(&options, database, families).expect("it opens");
    let family = database.cf_handle(family).expect("the family is there");
    let before = database.get_cf(family, key).expect("it can be read");
    let before = before.expect("the row is there");
    database.put_cf(family, key, with(&before)).expect("it can be written");
    before
}

/// Increments the format number, which is the first byte of both a record and a format marker.
fn in_next_format(bytes: &[u8]) -> Vec<u8> {
    let mut next = bytes.to_vec();
    next[0] += 1;
    next
}

fn expect_open_error(dir: &Path) -> String {
    let message = error_chain(&try_open(dir).map(drop).expect_err("an error"));
    assert!(message.contains(UPGRADE_ADVICE), "{message}");
    message
}

/// Creates a volume with one applied entry and a snapshot.
async fn volume() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    let mut store = open(dir.path());
    let first = command_entry(1, initialise(false));
    append_durably(&mut store, vec![first.clone()]).await;
    apply(&mut store, vec![first]).await.expect("a known command");
    let mut builder = store.state_machine.get_snapshot_builder().await;
    builder.build_snapshot().await.expect("a snapshot");
    store.log.close().await.expect("a clean end");
    dir
}

#[tokio::test]
async fn volume_with_newer_format_is_rejected_unchanged() {
    let dir = volume().await;
    let (log, state) = (dir.path().join("log"), dir.path().join("state/gen-1"));
    let state_family = Family::State.name();
    let rows = [
        (&log, keys::META_FAMILY, keys::LOG_FORMAT_KEY, "the log has format 3"),
        (&log, keys::LOG_FAMILY, &keys::log_entry_key(1), "entry 1 of the log"),
        (&state, state_family, keys::STATE_FORMAT_KEY, "the state has format 3"),
        (&state, state_family, keys::APPLIED_ROW_KEY, "envelope format 2"),
    ];
    for (database, family, key, expected) in rows {
        let before = replace_row(database, family, key, in_next_format);
        let message = expect_open_error(dir.path());
        assert!(message.contains(expected), "{expected}: {message}");
        replace_row(database, family, key, |_| before);
        drop(open(dir.path()));
    }
    let identity = dir.path().join("identity");
    let before = std::fs::read(&identity).expect("it is there");
    std::fs::write(&identity, in_next_format(&before)).expect("it can be written");
    expect_open_error(dir.path());
    std::fs::write(&identity, before).expect("it can be written");
    drop(open(dir.path()));
}

#[tokio::test]
async fn unreadable_newer_state_keeps_its_snapshot() {
    let dir = volume().await;
    let snapshot = dir.path().join("snapshots/1-1-1/manifest");
    let newer = in_next_format(&std::fs::read(&snapshot).expect("it is there"));
    std::fs::write(&snapshot, &newer).expect("it can be written");
    let state = dir.path().join("state/gen-1");
    replace_row(&state, Family::State.name(), keys::STATE_FORMAT_KEY, in_next_format);
    expect_open_error(dir.path());
    assert_eq!(std::fs::read(&snapshot).ok(), Some(newer), "the newer binary needs it");
}

#[tokio::test]
async fn newer_snapshot_format_is_rejected_with_advice() {
    let dir = volume().await;
    let snapshot = dir.path().join("snapshots/1-1-1");
    SnapshotDir::load(&snapshot).expect("it is a snapshot");
    let manifest = snapshot.join("manifest");
    let newer = in_next_format(&std::fs::read(&manifest).expect("it is there"));
    std::fs::write(&manifest, newer).expect("it can be written");
    let error = SnapshotDir::load(&snapshot).expect_err("an error");
    let error = confman_core::causes::with_causes(&error);
    assert!(error.contains(UPGRADE_ADVICE), "{error}");
}
