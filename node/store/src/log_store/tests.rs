//! Crashes the log at every step of every write. The disk must hold a prefix of the writes that includes all
//! acknowledged ones.

use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::Path;
use std::time::{Duration, Instant};

use openraft::alias::OneshotReceiverOf;
use openraft::entry::RaftEntry as _;
use openraft::storage::{IOFlushed, RaftLogStorage as _, RaftStateMachine as _};
use openraft::type_config::TypeConfigExt as _;
use openraft::{RaftLogReader as _, RaftSnapshotBuilder as _};

use super::database;
use super::flusher::LogWrite;
use crate::Store;
use crate::model::{Entry, LogId, TypeConfig, Vote};
use crate::test_store::{child_dir, log_id, log_id_in, open, run_crashing_child, temp_store};

#[derive(Clone, Copy, Debug)]
enum LogOp {
    /// Appends entries: first index, last index, term.
    Append(u64, u64, u64),
    /// Like `Append`, but the entries are marked as committed before they are durable.
    AppendCommitted(u64, u64, u64),
    Vote(u64),
    TruncateAfter(u64),
    /// Purges up to this index, after building a snapshot that covers it.
    Purge(u64),
    /// Waits until all writes and the floor are durable.
    Barrier,
}

const SCRIPT: [LogOp; 13] = [
    LogOp::Append(0, 3, 3),
    LogOp::Vote(3),
    LogOp::Append(4, 6, 3),
    // After this the floor includes entry 6, so the truncation must lower it first.
    LogOp::Barrier,
    LogOp::TruncateAfter(4),
    LogOp::Barrier,
    LogOp::Append(5, 7, 4),
    LogOp::Vote(5),
    LogOp::Purge(3),
    // From a leader that no quorum followed. Its replacement has an older term, and was committed by others.
    LogOp::Append(8, 8, 9),
    LogOp::Barrier,
    LogOp::TruncateAfter(7),
    LogOp::AppendCommitted(8, 9, 6),
];
const CRASH_POINTS: [&str; 4] = [
    "log-before-write",
    "log-after-write",
    "log-before-floor",
    "file-before-rename",
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct LogContents {
    entries: Vec<LogId>,
    vote: Option<Vote>,
    purged: Option<LogId>,
}

impl LogContents {
    fn after(mut self, op: LogOp) -> Self {
        match op {
            LogOp::Append(first, last, term) | LogOp::AppendCommitted(first, last, term) => {
                self.entries.extend((first..=last).map(|index| log_id_in(term, index)));
            }
            LogOp::Vote(term) => self.vote = Some(Vote::new(term, 1)),
            LogOp::TruncateAfter(last) => self.entries.retain(|entry| entry.index <= last),
            LogOp::Purge(upto) => {
                self.purged = self.entries.iter().find(|entry| entry.index == upto).copied();
                self.entries.retain(|entry| entry.index > upto);
            }
            LogOp::Barrier => {}
        }
        self
    }

    async fn read_from(store: &mut Store) -> Self {
        let state = store.log.get_log_state().await.expect("the log's bounds");
        let entries = store.log.try_get_log_entries(..).await.expect("the entries");
        let entries: Vec<LogId> = entries.iter().map(Entry::log_id).collect();
        let last = entries.last().copied().or(state.last_purged_log_id);
        assert_eq!(state.last_log_id, last, "bounds and entries differ");
        Self {
            entries,
            vote: store.log.read_vote().await.expect("the vote"),
            purged: state.last_purged_log_id,
        }
    }
}

/// The returned receiver completes once the entries are durable.
async fn append(store: &mut Store, first: u64, last: u64, term: u64) -> OneshotReceiverOf<TypeConfig, io::Result<()>> {
    let entries: Vec<Entry> = (first..=last)
        .map(|index| Entry::new_blank(log_id_in(term, index)))
        .collect();
    let (flushed, done) = TypeConfig::oneshot();
    let appended = store.log.append(entries, IOFlushed::signal(flushed)).await;
    appended.expect("the log takes entries");
    done
}

async fn run(store: &mut Store, op: LogOp) {
    match op {
        LogOp::Append(first, last, term) => {
            let durable = append(store, first, last, term).await;
            durable.await.expect("a response").expect("durable entries");
        }
        LogOp::AppendCommitted(first, last, term) => {
            let durable = append(store, first, last, term).await;
            let committed = Some(log_id_in(term, last));
            store.log.save_committed(committed).await.expect("queued");
            durable.await.expect("a response").expect("durable entries");
        }
        LogOp::Vote(term) => store.log.save_vote(&Vote::new(term, 1)).await.expect("a durable vote"),
        LogOp::TruncateAfter(last) => {
            let truncated = store.log.truncate_after(Some(log_id(last))).await;
            truncated.expect("a truncation");
        }
        LogOp::Purge(upto) => {
            let applied = (0..=upto).map(|index| Ok((Entry::new_blank(log_id(index)), None)));
            let applied = futures::stream::iter(applied.collect::<Vec<_>>());
            store.state_machine.apply(applied).await.expect("an applied log");
            let mut builder = store.state_machine.get_snapshot_builder().await;
            builder.build_snapshot().await.expect("a snapshot");
            store.log.purge(log_id(upto)).await.expect("a purge");
        }
        LogOp::Barrier => store.log.close().await.expect("a sync"),
    }
}

fn waits_for_durability(op: LogOp) -> bool {
    match op {
        LogOp::Append(..) | LogOp::AppendCommitted(..) | LogOp::Vote(_) | LogOp::Barrier => true,
        LogOp::TruncateAfter(_) | LogOp::Purge(_) => false,
    }
}

#[tokio::test]
async fn child_writes() {
    let Some(dir) = child_dir() else { return };
    let mut acknowledged = OpenOptions::new()
        .create(true)
        .append(true)
        .open(dir.join("acknowledged"))
        .expect("a file");
    let mut store = open(&dir.join("data"));
    for (number, op) in SCRIPT.into_iter().enumerate() {
        run(&mut store, op).await;
        if waits_for_durability(op) {
            writeln!(acknowledged, "{}", number + 1).expect("a line");
        }
    }
    store.log.close().await.expect("a clean shutdown");
}

/// Returns how many steps of the script the child process saw acknowledged.
fn acknowledged_steps(dir: &Path) -> usize {
    let lines = std::fs::read_to_string(dir.join("acknowledged")).unwrap_or_default();
    lines.lines().last().map_or(0, |last| last.parse().expect("a number"))
}

#[tokio::test]
async fn crash_at_any_point_keeps_acknowledged_writes() {
    let mut states = vec![LogContents::default()];
    for op in SCRIPT {
        let before = states.last().cloned().unwrap_or_default();
        states.push(before.after(op));
    }
    for step in CRASH_POINTS {
        let mut crashes = 0;
        loop {
            let dir = tempfile::tempdir().expect("a folder");
            let at = format!("{step}:{}", crashes + 1);
            let finished = run_crashing_child("log_store::tests::child_writes", &at, dir.path()).success();
            let mut store = open(&dir.path().join("data"));
            let found = LogContents::read_from(&mut store).await;
            let committed = store.log.read_committed().await.expect("a read");
            assert!(
                committed.is_none_or(|committed| found.entries.contains(&committed)),
                "{at}: {committed:?} is committed, found {found:?}"
            );
            let done = acknowledged_steps(dir.path());
            assert!(states[done..].contains(&found), "{at}: {done} acked, found {found:?}");
            if finished {
                assert_eq!(found, states[SCRIPT.len()], "{at}");
                break;
            }
            crashes += 1;
        }
        assert!(crashes > 1, "{step} was reached {crashes} times");
    }
}

#[tokio::test]
async fn committed_index_is_saved_with_next_append() {
    let (dir, mut store) = temp_store();
    run(&mut store, LogOp::Append(0, 3, 3)).await;
    store.log.save_committed(Some(log_id(2))).await.expect("queued");
    run(&mut store, LogOp::Append(4, 4, 3)).await;
    drop(store);
    let committed = open(dir.path()).log.read_committed().await.expect("a read");
    assert_eq!(committed, Some(log_id(2)));
}

#[tokio::test]
async fn commit_index_is_saved_when_log_is_idle() {
    let (_dir, mut store) = temp_store();
    run(&mut store, LogOp::Append(0, 3, 3)).await;
    // Twice, because the commit index can advance again without another append.
    for index in [2, 3] {
        let (committed, syncs) = (Some(log_id(index)), store.stats.wal_syncs());
        store.log.save_committed(committed).await.expect("queued");
        let deadline = Instant::now() + Duration::from_secs(30);
        let saved = || {
            database::read_bounds_and_metadata(&store.log.inner.database)
                .expect("a read")
                .committed
        };
        while saved() != committed {
            assert!(Instant::now() < deadline, "{:?} is saved, not {index}", saved());
            std::thread::sleep(Duration::from_millis(10));
        }
        assert!(store.stats.wal_syncs() > syncs, "it survives a power cut");
    }
}

#[tokio::test]
async fn append_with_gap_is_rejected() {
    let (_dir, mut store) = temp_store();
    run(&mut store, LogOp::Append(0, 3, 3)).await;
    let gap = store.log.append([Entry::new_blank(log_id(5))], IOFlushed::noop()).await;
    assert_eq!(gap.map_err(|error| error.kind()), Err(std::io::ErrorKind::InvalidInput));
    let state = store.log.get_log_state().await.expect("the log's bounds");
    assert_eq!(state.last_log_id, Some(log_id(3)));
}

#[tokio::test]
async fn every_acknowledged_write_syncs_wal() {
    let (_dir, mut store) = temp_store();
    let before = store.stats.wal_syncs();
    for index in 0..10 {
        run(&mut store, LogOp::Append(index, index, 3)).await;
        assert!(store.stats.wal_syncs() > before + index, "append {index}");
    }
    let before = store.stats.wal_syncs();
    run(&mut store, LogOp::Vote(4)).await;
    assert!(store.stats.wal_syncs() > before, "vote");
}

#[tokio::test]
async fn all_writes_fail_after_fault() {
    let (dir, mut store) = temp_store();
    run(&mut store, LogOp::Append(0, 3, 3)).await;
    let first = store.fault.raise("write the log", &"no space left");
    let second = store.fault.raise("write the log", &"another");
    assert_eq!(second, first, "the first fault stays");
    let (flushed, _done) = TypeConfig::oneshot();
    let blank = [Entry::new_blank(log_id(4))];
    assert!(store.log.append(blank, IOFlushed::signal(flushed)).await.is_err());
    assert!(store.log.save_vote(&Vote::new(9, 1)).await.is_err());
    assert!(store.log.close().await.is_err());
    let entries = futures::stream::iter([Ok((Entry::new_blank(log_id(0)), None))]);
    assert!(store.state_machine.apply(entries).await.is_err());
    assert_eq!(store.fault.wait().await, first);
    drop(store);
    let found = LogContents::read_from(&mut open(dir.path())).await;
    assert_eq!(found, LogContents::default().after(LogOp::Append(0, 3, 3)));
}

/// Queues an append without the fault check, as if the fault had occurred between the check and the send.
fn queue_unchecked(store: &Store, index: u64, done: IOFlushed<TypeConfig>) {
    let write = LogWrite::Append {
        entries: vec![Entry::new_blank(log_id(index))],
        bytes: 0,
        sequence: index + 1,
        committed: None,
        done,
    };
    store.log.inner.queue.send(write).expect("the thread runs");
}

#[tokio::test]
async fn append_queued_before_fault_reports_fault() {
    let (dir, mut store) = temp_store();
    let mut receivers = Vec::new();
    for index in 0..100 {
        let (flushed, done) = TypeConfig::oneshot();
        let blank = [Entry::new_blank(log_id(index))];
        if store.log.append(blank, IOFlushed::signal(flushed)).await.is_ok() {
            receivers.push(done);
        }
        if index == 50 {
            store.fault.raise("write the log", &"no space left");
            let (flushed, done) = TypeConfig::oneshot();
            queue_unchecked(&store, 51, IOFlushed::signal(flushed));
            receivers.push(done);
        }
    }
    let (mut durable, mut failed) = (0, 0);
    for receiver in receivers {
        match receiver.await.expect("every append gets a result") {
            Ok(()) => durable += 1,
            Err(error) => {
                assert!(error.to_string().contains("no space left"), "{error}");
                failed += 1;
            }
        }
    }
    assert!(failed > 0, "an append was queued at the fault");
    drop(store);
    let found = LogContents::read_from(&mut open(dir.path())).await.entries.len();
    assert!(found >= durable, "{durable} were acknowledged, {found} are there");
}
