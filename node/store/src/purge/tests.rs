//! Tests that what a sweep has replaced leaves the files, also after a crash at each step.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::Duration;

use confman_core::state::Change;
use confman_core::sweep::Table;
use confman_store_samples::{cluster_record, proposal, put, version};
use openraft::EntryPayload;
use openraft::storage::{IOFlushed, RaftLogStorage as _};
use openraft::type_config::TypeConfigExt as _;

use crate::backup::BackupError;
use crate::keys::{Family, REWRITTEN_KEY};
use crate::model::{EncodedProposal, Entry, TypeConfig};
use crate::snapshot::{build, install_snapshot};
use crate::test_store::{append_up_to, child_dir, dump, log_id, open, run_crashing_child, temp_store, write};
use crate::{PageBudget, Store};

const SECRET: &str = "Vq3xT9mLw2ZpK7hRb5NcY8dF";
/// The log index at which the sweep ends.
const END: u64 = 9;
const CRASH_POINTS: [&str; 5] = [
    "purge-after-rewrite",
    "build-after-checkpoint",
    "snapshot-before-manifest",
    "build-before-rename",
    "snapshot-after-rename",
];

fn put_version(name: &str, value: &str) -> Change {
    Change::PutVersion(Box::new(version("/a", name, 1, value)))
}

fn list_files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).expect("a folder");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    paths
        .flat_map(|path| if path.is_dir() { list_files(&path) } else { vec![path] })
        .collect()
}

fn files_with_secret(dir: &Path) -> Vec<PathBuf> {
    let has_secret = |path: &PathBuf| String::from_utf8_lossy(&fs::read(path).expect("a file")).contains(SECRET);
    list_files(dir).into_iter().filter(has_secret).collect()
}

/// Puts the secret into the log, a table file, a blob file and a snapshot. Returns those files of the state.
async fn fill(store: &mut Store, dir: &Path) -> Vec<PathBuf> {
    append_up_to(store, END - 2).await;
    let entry = Entry {
        log_id: log_id(END - 1),
        payload: EntryPayload::Normal(EncodedProposal::encode(&proposal(put("/a", "small", SECRET)))),
    };
    let (flushed, done) = TypeConfig::oneshot();
    let appended = store.log.append(vec![entry], IOFlushed::signal(flushed)).await;
    appended.expect("the log accepts entries");
    done.await.expect("a response").expect("the log is durable");
    let versions = vec![
        put_version("small", SECRET),
        put_version("large", &SECRET.repeat(400)),
        put_version("other", "kept"),
        // Keeps the blob file alive.
        put_version("other-large", &"kept".repeat(2000)),
    ];
    write(store, END - 1, versions);
    build(&store.stats.state).expect("a snapshot");
    append_up_to(store, END).await;

    let mut files = Vec::new();
    for folder in ["log", "state", "snapshots"].map(|name| dir.join(name)) {
        assert!(!files_with_secret(&folder).is_empty(), "{}", folder.display());
    }
    for extension in ["sst", "blob"] {
        let before = files.len();
        let all = list_files(&dir.join("state")).into_iter();
        files.extend(all.filter(|path| path.extension().is_some_and(|it| it == extension)));
        assert!(files.len() > before, "no {extension} file");
    }
    files
}

fn sweep(store: &Store) {
    let mut cluster = cluster_record();
    cluster.sweeps.purge_index = END;
    let changes = vec![
        put_version("small", "erased"),
        put_version("large", "erased"),
        Change::PutCluster(cluster),
    ];
    write(store, END, changes);
}

/// Compression hides bytes from a search, so this counts instead: the files have no row beyond the visible ones.
#[track_caller]
fn assert_no_replaced_rows(store: &Store) {
    let visible = store.stats.state.visible_state();
    let database = visible.generation.database();
    let files = database.live_files().expect("the files can be listed");
    let stored: u64 = files.iter().map(|file| file.num_entries).sum();
    assert_eq!(stored, dump(store).len() as u64, "{files:?}");
    let history = visible.generation.column_family(Family::History);
    let garbage = database.property_int_value_cf(history, c"rocksdb.live-blob-file-garbage-size");
    assert_eq!(garbage.expect("a property"), Some(0));
}

fn purge_state(store: &Store) {
    if !store.stats.is_state_rewritten().expect("a read") {
        store.stats.rewrite_state().expect("a rewrite");
    }
    store.stats.replace_old_snapshot().expect("a snapshot");
}

fn replicated_rows(store: &Store) -> Vec<(Family, Vec<u8>, Vec<u8>)> {
    let mut rows = dump(store);
    rows.retain(|(_, key, _)| key != REWRITTEN_KEY);
    rows
}

/// Takes the steps of a node after a sweep, and checks that the secret and the `old` files are gone.
async fn assert_purges(mut store: Store, dir: &Path, old: &[PathBuf]) {
    let before = replicated_rows(&store);
    purge_state(&store);
    assert_no_replaced_rows(&store);
    store.stats.compact_log(END).expect("the log can be read");
    assert_eq!(store.stats.pending_purge().ok(), Some(Some(END)), "not purged yet");
    store.log.purge(log_id(END)).await.expect("the log can be purged");
    store.log.close().await.expect("the purge is durable");
    store.stats.compact_log(END).expect("the log can be compacted");
    drop(store);

    assert_eq!(files_with_secret(dir), Vec::<PathBuf>::new());
    for file in ["state", "snapshots"].iter().flat_map(|it| list_files(&dir.join(it))) {
        let is_old = old.iter().any(|it| it.file_name() == file.file_name());
        assert!(!is_old, "{} remains", file.display());
    }
    let store = open(dir);
    assert_eq!(store.stats.pending_purge().ok(), Some(None));
    assert_eq!(replicated_rows(&store), before);
}

#[test]
fn child_builds() {
    let Some(dir) = child_dir() else { return };
    purge_state(&open(&dir));
}

#[tokio::test]
async fn crash_during_purge_loses_nothing_and_purge_resumes() {
    for step in CRASH_POINTS {
        let (dir, mut store) = temp_store();
        let old = fill(&mut store, dir.path()).await;
        sweep(&store);
        let before = replicated_rows(&store);
        drop(store);
        let status = run_crashing_child("purge::tests::child_builds", step, dir.path());
        assert_eq!(status.code(), None, "the child did not abort at {step}");
        let store = open(dir.path());
        assert_eq!(replicated_rows(&store), before, "{step}");
        assert_purges(store, dir.path(), &old).await;
    }
}

#[tokio::test]
async fn purge_waits_for_read_that_sees_replaced_rows() {
    let (dir, mut store) = temp_store();
    let old = fill(&mut store, dir.path()).await;
    let (sender, built) = mpsc::channel();
    let stats = &store.stats;
    std::thread::scope(|scope| {
        store.reader.read(|view| {
            let budget = PageBudget { items: 1, bytes: 1 };
            view.list_rows(Table::Versions, None, budget).expect("a row");
            sweep(&store);
            scope.spawn(move || sender.send(stats.rewrite_state().is_ok()));
            assert!(built.recv_timeout(Duration::from_millis(200)).is_err());
        });
    });
    assert_eq!(built.recv(), Ok(true));
    assert_purges(store, dir.path(), &old).await;
}

#[tokio::test]
async fn backup_is_refused_until_last_user_of_old_snapshot_ends() {
    let (dir, mut store) = temp_store();
    fill(&mut store, dir.path()).await;
    sweep(&store);
    // This snapshot is up to date, but has the old files.
    let in_transfer = build(&store.stats.state).expect("a snapshot");
    purge_state(&store);
    store.log.purge(log_id(END)).await.expect("the log can be purged");
    append_up_to(&mut store, END + 1).await;
    store.stats.compact_log(END).expect("the files can be listed");
    let entries = dir.path().join("entries");
    let refused = store.backup.collect_backup(&entries);
    assert!(matches!(refused, Err(BackupError::Purging { .. })));

    drop(in_transfer);
    store.stats.compact_log(END).expect("the log can be compacted");
    let backup = store.backup.collect_backup(&entries).expect("a backup");
    assert_eq!(backup.last, log_id(END));
    assert_eq!(files_with_secret(dir.path()), Vec::<PathBuf>::new());
}

#[tokio::test]
async fn installed_snapshot_needs_rewrite_unless_its_sender_has_done_it() {
    let (dir, mut sender) = temp_store();
    fill(&mut sender, dir.path()).await;
    sweep(&sender);
    for is_rewritten in [false, true] {
        let snapshot = build(&sender.stats.state).expect("a snapshot");
        let (other_dir, other) = temp_store();
        install_snapshot(&other.stats.state, &snapshot.manifest().meta, &snapshot).expect("it installs");
        assert_eq!(other.stats.is_state_rewritten().ok(), Some(is_rewritten));
        purge_state(&other);
        assert_eq!(files_with_secret(other_dir.path()), Vec::<PathBuf>::new());
        purge_state(&sender);
    }
}

#[tokio::test]
async fn silently_failed_compaction_is_no_rewrite() {
    let (dir, mut store) = temp_store();
    fill(&mut store, dir.path()).await;
    sweep(&store);
    build(&store.stats.state).expect("a snapshot");
    let visible = store.stats.state.visible_state();
    visible.generation.database().cancel_all_background_work(true);
    assert!(store.stats.rewrite_state().is_err());
    assert_eq!(store.stats.is_state_rewritten().ok(), Some(false));
    assert_eq!(store.fault.current(), None);
}
