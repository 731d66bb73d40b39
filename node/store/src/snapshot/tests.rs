//! End-to-end snapshot tests, including a crash at each step of building and installing.

use std::fs;
use std::path::Path;

use bytes::Bytes;
use confman_core::entry::ConfigEntry;
use confman_core::state::Change;
use confman_store_samples::{audit_event, key, namespace, path, version};
use openraft::RaftSnapshotBuilder as _;
use openraft::storage::RaftStateMachine as _;
use tempfile::TempDir;

use super::{SnapshotChunk, SnapshotDir, SnapshotError, SnapshotFile, SnapshotManifest};
use crate::Store;
use crate::keys::Family;
use crate::model::SnapshotMeta;
use crate::test_store::{
    append_up_to, child_dir, dump, log_id, open, run_crashing_child, start_raft, temp_store, write,
};

fn temp_dir() -> TempDir {
    tempfile::tempdir().expect("a folder")
}

/// Fills the log and state up to entry `index`, with `values` keys of which some are large.
async fn fill(store: &mut Store, index: u64, values: u64) {
    append_up_to(store, index).await;
    let mut changes = vec![
        Change::PutNamespace(Box::new(namespace("/a"))),
        Change::AppendAudit(Box::new(audit_event("/a", index, 0))),
    ];
    for number in 0..values {
        let name = format!("K{number}");
        let value = "x".repeat(usize::try_from(number % 9).expect("small") * 1000);
        changes.push(Change::PutVersion(Box::new(version("/a", &name, index, &value))));
        changes.push(Change::PutEntry(ConfigEntry::plain(&path("/a"), &key(&name), index)));
    }
    write(store, index, changes);
}

async fn build(store: &mut Store) -> SnapshotDir {
    let mut builder = store.state_machine.get_snapshot_builder().await;
    builder.build_snapshot().await.expect("a snapshot").snapshot
}

async fn install(store: &mut Store, meta: &SnapshotMeta, snapshot: SnapshotDir) {
    let installed = store.state_machine.install_snapshot(meta, snapshot).await;
    installed.expect("the installation");
}

fn send(from: &SnapshotDir, to: &Store) -> Result<SnapshotDir, SnapshotError> {
    let mut receiver = to.inbox.begin(from.manifest().clone())?;
    for chunk in from.chunks(1000, &[]) {
        receiver.write(&chunk.expect("the snapshot can be read"))?;
    }
    receiver.finish()
}

fn list_names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).expect("a folder");
    let mut names: Vec<String> = entries
        .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    names
}

#[tokio::test]
async fn installed_snapshot_matches_source_state() {
    let (leader_dir, follower_dir) = (temp_dir(), temp_dir());
    let (mut leader, mut follower) = (open(leader_dir.path()), open(follower_dir.path()));
    fill(&mut leader, 50, 100).await;
    fill(&mut follower, 7, 3).await;
    let before = dump(&leader);
    for family in Family::ALL {
        assert!(before.iter().any(|(of, ..)| *of == family), "{family:?} has rows");
    }
    let built = build(&mut leader).await;
    fill(&mut leader, 51, 1).await;
    let received = send(&built, &follower).expect("the transfer");
    install(&mut follower, &built.manifest().meta, received).await;
    assert_eq!(dump(&follower), before);
    assert_eq!(
        follower.reader.applied_position().map(|position| position.index),
        Some(50)
    );
    assert!(follower.reader.namespace(&path("/a")).is_some());
    drop(follower);
    let mut follower = open(follower_dir.path());
    assert_eq!(dump(&follower), before);
    let current = follower.state_machine.get_current_snapshot().await.expect("a read");
    assert_eq!(current.expect("a snapshot").meta, built.manifest().meta);
    assert_eq!(list_names(&follower_dir.path().join("state")), ["CURRENT", "gen-2"]);
    assert_eq!(list_names(&follower_dir.path().join("snapshots")), ["50-3-1"]);
}

#[tokio::test]
async fn old_snapshot_is_deleted_once_unused() {
    let (dir, mut store) = temp_store();
    let snapshots = dir.path().join("snapshots");
    fill(&mut store, 9, 3).await;
    let older = build(&mut store).await;
    fill(&mut store, 10, 3).await;
    let newer = build(&mut store).await;
    assert_eq!(list_names(&snapshots), ["10-3-1", "9-3-1"], "the older one is in use");
    assert!(older.chunks(1 << 20, &[]).all(|chunk| chunk.is_ok()));
    drop(older);
    assert_eq!(list_names(&snapshots), ["10-3-1"]);
    let again = build(&mut store).await;
    assert_eq!(again.manifest(), newer.manifest(), "nothing was applied in between");
    drop((again, newer, store));
    let mut store = open(dir.path());
    let current = store.state_machine.get_current_snapshot().await.expect("a read");
    assert_eq!(current.and_then(|snapshot| snapshot.meta.last_log_id), Some(log_id(10)));
}

#[tokio::test]
async fn newest_snapshot_is_chosen_by_index_not_name() {
    let (dir, mut store) = temp_store();
    fill(&mut store, 9, 3).await;
    // Skip the destructor, as a crash would.
    std::mem::forget(build(&mut store).await);
    fill(&mut store, 10, 3).await;
    drop(build(&mut store).await);
    drop(store);
    let snapshots = dir.path().join("snapshots");
    assert_eq!(list_names(&snapshots), ["10-3-1", "9-3-1"]);
    let mut store = open(dir.path());
    let current = store.state_machine.get_current_snapshot().await.expect("a read");
    assert_eq!(current.and_then(|snapshot| snapshot.meta.last_log_id), Some(log_id(10)));
    assert_eq!(list_names(&snapshots), ["10-3-1"]);
}

#[tokio::test]
async fn replaced_state_stays_readable_until_dropped() {
    let (leader_dir, follower_dir) = (temp_dir(), temp_dir());
    let (mut leader, mut follower) = (open(leader_dir.path()), open(follower_dir.path()));
    fill(&mut leader, 50, 10).await;
    fill(&mut follower, 7, 2).await;
    let built = build(&mut leader).await;
    let reader = follower.reader.clone();
    let old = follower.stats.state.visible_state();
    install(&mut follower, &built.manifest().meta, built.clone()).await;
    let live = reader.get_live_version(&path("/a"), &key("K1")).expect("a read");
    assert_eq!(live.map(|version| version.number), Some(50));
    let applied = old.generation.read_applied_row().expect("the old state is still open");
    assert_eq!(applied.last_applied, Some(log_id(7)));
    let state = follower_dir.path().join("state");
    assert_eq!(list_names(&state), ["CURRENT", "gen-1", "gen-2"]);
    drop(old);
    assert_eq!(list_names(&state), ["CURRENT", "gen-2"]);
}

#[tokio::test]
async fn corrupt_or_out_of_order_transfer_is_rejected() {
    let (leader_dir, follower_dir) = (temp_dir(), temp_dir());
    let (mut leader, follower) = (open(leader_dir.path()), open(follower_dir.path()));
    fill(&mut leader, 50, 10).await;
    let built = build(&mut leader).await;
    let chunks: Vec<SnapshotChunk> = built.chunks(100, &[]).map(|chunk| chunk.expect("a chunk")).collect();
    let begin = || follower.inbox.begin(built.manifest().clone()).expect("a receiver");

    let mut damaged = begin();
    let flipped = chunks.iter().map(|chunk| {
        let mut bytes = chunk.bytes.to_vec();
        bytes[0] ^= 1;
        SnapshotChunk {
            bytes: bytes.into(),
            ..chunk.clone()
        }
    });
    let result = flipped.map(|chunk| damaged.write(&chunk)).find(Result::is_err);
    assert!(matches!(result, Some(Err(SnapshotError::Damaged { .. }))), "{result:?}");

    let result = begin().write(&chunks[1]);
    assert!(matches!(result, Err(SnapshotError::OutOfOrder { .. })), "{result:?}");

    let mut overflowing = begin();
    overflowing.write(&chunks[0]).expect("a chunk");
    let length = built.manifest().files[0].length;
    let too_much = SnapshotChunk {
        file: 0,
        offset: chunks[0].bytes.len() as u64,
        bytes: Bytes::from(vec![0; usize::try_from(length).expect("a small file")]),
    };
    let result = overflowing.write(&too_much);
    assert!(matches!(result, Err(SnapshotError::OutOfOrder { .. })), "{result:?}");

    // The complete files of the last transfer are kept for the next one.
    drop((damaged, overflowing));
    assert_eq!(list_names(&follower_dir.path().join("snapshots")), ["incoming-2"]);
}

fn count_sst_files(snapshot: &SnapshotDir, numbers: &[u32]) -> usize {
    let files = &snapshot.manifest().files;
    let names = numbers.iter().map(|number| &files[*number as usize].name);
    names.filter(|name| has_extension(name, "sst")).count()
}

fn has_extension(name: &str, extension: &str) -> bool {
    Path::new(name).extension().is_some_and(|found| found == extension)
}

#[tokio::test]
async fn interrupted_transfer_resumes_with_missing_files() {
    let (leader_dir, follower_dir) = (temp_dir(), temp_dir());
    let (mut leader, mut follower) = (open(leader_dir.path()), open(follower_dir.path()));
    fill(&mut leader, 50, 10).await;
    let first = build(&mut leader).await;
    assert_eq!(follower.inbox.existing_files(first.manifest()), [0; 0]);
    let last = u32::try_from(first.manifest().files.len() - 1).expect("few files");
    let mut interrupted = follower.inbox.begin(first.manifest().clone()).expect("a receiver");
    for chunk in first.chunks(100, &[]).map(|chunk| chunk.expect("a chunk")) {
        if chunk.file < last {
            interrupted.write(&chunk).expect("the next chunk");
        }
    }
    let result = interrupted.finish();
    assert!(matches!(result, Err(SnapshotError::Incomplete { file }) if file == last));

    // The leader has advanced in the meantime, but its older files are unchanged.
    fill(&mut leader, 51, 3).await;
    let second = build(&mut leader).await;
    let existing = follower.inbox.existing_files(second.manifest());
    let manifest = second.manifest();
    assert!(count_sst_files(&second, &existing) > 0, "{existing:?} of {manifest:?}");
    let mut receiver = follower.inbox.begin(second.manifest().clone()).expect("a receiver");
    for chunk in second.chunks(100, &existing) {
        let chunk = chunk.expect("a chunk");
        assert!(!existing.contains(&chunk.file));
        receiver.write(&chunk).expect("the next chunk");
    }
    let snapshot = receiver.finish().expect("a complete snapshot");
    install(&mut follower, &second.manifest().meta, snapshot).await;
    assert_eq!(dump(&follower), dump(&leader));
    assert_eq!(list_names(&follower_dir.path().join("snapshots")), ["51-3-1"]);
    // The same holds for the next snapshot, which is needed if the log is purged again during a transfer.
    fill(&mut leader, 52, 3).await;
    let third = build(&mut leader).await;
    assert!(count_sst_files(&third, &follower.inbox.existing_files(third.manifest())) > 0);
}

#[tokio::test]
async fn reused_checksums_match_unchanged_files() {
    let (_dir, mut store) = temp_store();
    fill(&mut store, 9, 100).await;
    let first = build(&mut store).await;
    fill(&mut store, 10, 3).await;
    let second = build(&mut store).await;
    let files = &second.manifest().files;
    let shared = files.iter().filter(|file| first.manifest().files.contains(file));
    assert!(shared.count() > 0);
    for file in files {
        let bytes = fs::read(second.file_path(&file.name)).expect("a file");
        let (length, crc32c) = (bytes.len() as u64, crc32c::crc32c(&bytes));
        assert_eq!((file.length, file.crc32c), (length, crc32c), "{}", file.name);
    }
    let large = files.iter().filter(|file| has_extension(&file.name, "blob"));
    let large: u64 = large.map(|file| file.length).sum();
    assert!(large > 0);
    assert!(store.stats.state_disk_bytes() > large, "the size includes blob files");
}

#[test]
fn manifest_with_foreign_file_name_is_rejected() {
    let (_dir, store) = temp_store();
    let file = |name: &str| SnapshotFile {
        name: name.to_owned(),
        length: 0,
        crc32c: 0,
    };
    let bad = [
        "../CURRENT",
        "/etc/passwd",
        "",
        "LOCK",
        "a.sst",
        "000001.sst/../../x",
        "000001.SST",
    ];
    for name in bad {
        let manifest = SnapshotManifest {
            meta: SnapshotMeta::default(),
            files: vec![file("CURRENT"), file(name)],
        };
        let result = store.inbox.begin(manifest);
        assert!(matches!(result, Err(SnapshotError::Refused { .. })), "{name}");
    }
}

#[tokio::test]
async fn snapshot_with_mismatched_metadata_is_rejected() {
    let (leader_dir, follower_dir) = (temp_dir(), temp_dir());
    let (mut leader, mut follower) = (open(leader_dir.path()), open(follower_dir.path()));
    fill(&mut leader, 50, 1).await;
    fill(&mut follower, 7, 1).await;
    let built = build(&mut leader).await;
    let mut meta = built.manifest().meta.clone();
    meta.last_log_id = Some(log_id(51));
    let result = follower.state_machine.install_snapshot(&meta, built).await;
    assert!(result.is_err());
    assert!(follower.fault.current().is_some(), "the node must stop");
    drop(follower);
    let applied = open(follower_dir.path()).reader.applied_position();
    assert_eq!(applied.map(|position| position.index), Some(7));
}

const BUILD_CRASH_POINTS: [&str; 4] = [
    "build-after-checkpoint",
    "snapshot-before-manifest",
    "build-before-rename",
    "snapshot-after-rename",
];
/// The crash points of installing a snapshot, and whether a restart ends up with the new state.
const INSTALL_CRASH_POINTS: [(&str, bool); 5] = [
    ("snapshot-before-manifest", false),
    ("snapshot-after-rename", true),
    ("install-before-open", true),
    ("install-before-current", true),
    ("install-after-current", true),
];

#[tokio::test]
async fn child_builds() {
    let Some(dir) = child_dir() else { return };
    build(&mut open(&dir)).await;
}

#[tokio::test]
async fn crash_during_build_leaves_no_partial_snapshot() {
    for step in BUILD_CRASH_POINTS {
        let (dir, mut store) = temp_store();
        fill(&mut store, 9, 20).await;
        let before = dump(&store);
        drop(store);
        let status = run_crashing_child("snapshot::tests::child_builds", step, dir.path());
        assert!(!status.success(), "{step} was not reached");
        let mut store = open(dir.path());
        assert_eq!(dump(&store), before, "{step}");
        let renamed = step == "snapshot-after-rename";
        let kept: &[&str] = if renamed { &["9-3-1"] } else { &[] };
        assert_eq!(list_names(&dir.path().join("snapshots")), kept, "{step}");
        start_raft(&mut store).await;
        let rebuilt = build(&mut store).await;
        assert_eq!(rebuilt.manifest().meta.last_log_id, Some(log_id(9)), "{step}");
    }
}

#[tokio::test]
async fn child_installs() {
    let Some(dir) = child_dir() else { return };
    let mut leader = open(&dir.join("leader"));
    let mut follower = open(&dir.join("follower"));
    let snapshot = leader.state_machine.get_current_snapshot().await.expect("a read");
    let snapshot = snapshot.expect("the leader has a snapshot");
    install(&mut follower, &snapshot.meta, snapshot.snapshot).await;
}

#[tokio::test]
async fn crash_during_install_leaves_old_or_new_state() {
    for (step, is_new) in INSTALL_CRASH_POINTS {
        let dir = temp_dir();
        let (leader_dir, follower_dir) = (dir.path().join("leader"), dir.path().join("follower"));
        let mut leader = open(&leader_dir);
        fill(&mut leader, 50, 20).await;
        build(&mut leader).await;
        let new = dump(&leader);
        drop(leader);
        let mut follower = open(&follower_dir);
        fill(&mut follower, 7, 2).await;
        let old = dump(&follower);
        drop(follower);
        let status = run_crashing_child("snapshot::tests::child_installs", step, dir.path());
        assert!(!status.success(), "{step} was not reached");
        let mut follower = open(&follower_dir);
        let expected = if is_new { new } else { old };
        assert_eq!(dump(&follower), expected, "{step}");
        start_raft(&mut follower).await;
        assert_eq!(dump(&follower), expected, "{step}, after openraft's own recovery");
        let generations = list_names(&follower_dir.join("state")).len() - 1;
        assert_eq!(generations, 1, "{step}");
    }
}
