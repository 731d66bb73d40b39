//! What a newer version of the program wrote: a node stops at it, skips nothing and says what to do.

use std::path::Path;

use confman_core::cluster::ClusterRecord;
use confman_core::delegation::Delegations;
use confman_core::identity::Identity;
use confman_core::proposal::{Command, RaiseClusterVersion};
use confman_store::codec::{SUPPORTED_CLUSTER_VERSION, decode, encode};
use confman_store::keys::{self, Family};
use confman_store::types::Entry;
use confman_store::{CodecError, EncodedProposal, SnapshotDir, Store};
use confman_store_samples::{cluster_id, initialise, proposal, put, time};
use openraft::storage::RaftStateMachine as _;
use openraft::{EntryPayload, RaftSnapshotBuilder as _};
use rocksdb::DB;

use crate::fixtures::{append_durably, entry, open, told, try_open};

const WHAT_TO_DO: &str = "run the Confman version that wrote it";

fn written(index: u64, command: Command) -> Entry {
    let proposal = EncodedProposal::encode(&proposal(command));
    entry(1, index, EntryPayload::Normal(proposal))
}

async fn apply(store: &mut Store, entries: Vec<Entry>) -> std::io::Result<()> {
    let entries = entries.into_iter().map(|entry| Ok((entry, None)));
    store.state_machine.apply(futures::stream::iter(entries)).await
}

#[tokio::test]
async fn command_of_a_newer_version_stops_the_node_and_is_never_skipped() {
    let folder = tempfile::tempdir().expect("a folder");
    let newer = || {
        let raise = RaiseClusterVersion {
            to: SUPPORTED_CLUSTER_VERSION + 1,
        };
        vec![
            written(2, Command::RaiseClusterVersion(raise)),
            written(3, put("/", "K", "after")),
        ]
    };
    let mut store = open(folder.path());
    let first = vec![written(1, initialise(false))];
    apply(&mut store, first).await.expect("it is known");
    for _ in 0..2 {
        apply(&mut store, newer()).await.expect_err("it is not known");
        let fault = store.fault.current().expect("the node has to end").to_string();
        assert!(fault.contains("at index 2"), "{fault}");
        assert!(fault.contains("Run the same Confman version"), "{fault}");
        assert_eq!(store.reader.applied().map(|position| position.index), Some(1));
        apply(&mut store, vec![written(3, put("/", "K", "after"))])
            .await
            .expect_err("nothing more is applied");
        drop(store);
        store = open(folder.path());
    }
}

#[test]
fn state_of_a_cluster_that_was_upgraded_is_not_read() {
    let record = |version| ClusterRecord {
        cluster_id: cluster_id(),
        kubernetes_namespace: "confman".to_owned(),
        name: "main".to_owned(),
        initialised_at: time(0),
        identity: Identity::default(),
        recoveries: Vec::new(),
        version,
        delegations: Delegations::default(),
        governance_stamp: None,
        governance_request: None,
        identity_set_at: None,
        initial_version: None,
    };
    let read = |version| decode::<ClusterRecord>(encode(&record(version)).into());
    assert_eq!(read(SUPPORTED_CLUSTER_VERSION), Ok(record(SUPPORTED_CLUSTER_VERSION)));
    let refused = read(SUPPORTED_CLUSTER_VERSION + 1).expect_err("it is ahead");
    assert!(matches!(refused, CodecError::NewerClusterVersion { .. }), "{refused}");
    assert!(
        refused.to_string().contains("members cannot be downgraded"),
        "{refused}"
    );
}

/// Replaces a row in a database of a volume that no node uses; the row before.
fn replace(database: &Path, family: &str, key: &[u8], with: impl FnOnce(&[u8]) -> Vec<u8>) -> Vec<u8> {
    let options = rocksdb::Options::default();
    let families = DB::list_cf(&options, database).expect("it has families");
    let database = DB::open_cf(&options, database, families).expect("it opens");
    let family = database.cf_handle(family).expect("the family is there");
    let before = database.get_cf(family, key).expect("it can be read");
    let before = before.expect("the row is there");
    database.put_cf(family, key, with(&before)).expect("it can be written");
    before
}

/// The same record or number in the format that comes next: every format begins with its number.
fn in_next_format(bytes: &[u8]) -> Vec<u8> {
    let mut next = bytes.to_vec();
    next[0] += 1;
    next
}

fn refusal(folder: &Path) -> String {
    let refused = told(&try_open(folder).map(drop).expect_err("it is refused"));
    assert!(refused.contains(WHAT_TO_DO), "{refused}");
    refused
}

/// A volume with an entry, the state it led to, and a snapshot of that.
async fn volume() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let mut store = open(folder.path());
    let first = written(1, initialise(false));
    append_durably(&mut store, vec![first.clone()]).await;
    apply(&mut store, vec![first]).await.expect("it is known");
    let mut builder = store.state_machine.get_snapshot_builder().await;
    builder.build_snapshot().await.expect("a snapshot");
    store.log.close().await.expect("a clean end");
    folder
}

#[tokio::test]
async fn a_volume_with_anything_in_a_newer_format_is_refused_until_the_newer_program_is_back() {
    let folder = volume().await;
    let (log, state) = (folder.path().join("log"), folder.path().join("state/gen-1"));
    let rows = [
        (&log, keys::META, keys::LOG_FORMAT, "the log has format 3"),
        (&log, keys::LOG, &keys::log_entry(1), "entry 1 of the log"),
        (
            &state,
            Family::State.name(),
            keys::STATE_FORMAT,
            "the state has format 3",
        ),
        (&state, Family::State.name(), keys::APPLIED, "envelope format 2"),
    ];
    for (database, family, key, said) in rows {
        let before = replace(database, family, key, in_next_format);
        let refused = refusal(folder.path());
        assert!(refused.contains(said), "{said}: {refused}");
        replace(database, family, key, |_| before);
        drop(open(folder.path()));
    }
    let identity = folder.path().join("identity");
    let before = std::fs::read(&identity).expect("it is there");
    std::fs::write(&identity, in_next_format(&before)).expect("it can be written");
    refusal(folder.path());
    std::fs::write(&identity, before).expect("it can be written");
    drop(open(folder.path()));
}

#[tokio::test]
async fn a_program_that_cannot_read_the_state_leaves_its_snapshot_alone() {
    let folder = volume().await;
    let snapshot = folder.path().join("snapshots/1-1-1/manifest");
    let newer = in_next_format(&std::fs::read(&snapshot).expect("it is there"));
    std::fs::write(&snapshot, &newer).expect("it can be written");
    let state = folder.path().join("state/gen-1");
    replace(&state, Family::State.name(), keys::STATE_FORMAT, in_next_format);
    refusal(folder.path());
    assert_eq!(std::fs::read(&snapshot).ok(), Some(newer), "the newer program needs it");
}

#[tokio::test]
async fn a_snapshot_in_a_newer_format_is_refused_with_what_to_do() {
    let folder = volume().await;
    let snapshot = folder.path().join("snapshots/1-1-1");
    SnapshotDir::load(&snapshot).expect("it is a snapshot");
    let manifest = snapshot.join("manifest");
    let newer = in_next_format(&std::fs::read(&manifest).expect("it is there"));
    std::fs::write(&manifest, newer).expect("it can be written");
    let refused = SnapshotDir::load(&snapshot).expect_err("it is refused");
    let refused = confman_core::causes::with_causes(&refused);
    assert!(refused.contains(WHAT_TO_DO), "{refused}");
}
