//! Sends `kill -9` while the log, state and snapshots are being written, and checks that no acknowledged write is lost.
//!
//! A kill loses nothing that reached the kernel, so this does not test fsync. The log's unit tests count syncs, and
//! power cuts are tested elsewhere.

use std::collections::VecDeque;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use confman_store::types::{Entry, Vote};
use confman_store::{EncodedProposal, Store, TypeConfig};
use confman_store_samples::{proposal, put};
use futures::stream;
use openraft::entry::RaftEntry as _;
use openraft::storage::{IOFlushed, RaftLogStorage as _, RaftStateMachine as _};
use openraft::type_config::TypeConfigExt as _;
use openraft::{EntryPayload, RaftLogReader as _, RaftSnapshotBuilder as _, StorageHelper};

use crate::fixtures::{entry, log_id, open};

const DIR_VARIABLE: &str = "CONFMAN_STORE_CHILD";
const TERM_VARIABLE: &str = "CONFMAN_STORE_TERM";
const ROUNDS: u64 = 25;

/// The content is deterministic, so that it can be verified later.
fn entry_at(term: u64, index: u64) -> Entry {
    let value = "v".repeat(usize::try_from(index * 37 % 3000).expect("small"));
    let proposal = proposal(put("/a", &format!("K{index}"), &value));
    entry(term, index, EntryPayload::Normal(EncodedProposal::encode(&proposal)))
}

async fn apply_up_to(store: &mut Store, index: u64) {
    let (applied, _) = store.state_machine.applied_state().await.expect("the state");
    let first = applied.map_or(0, |applied| applied.index + 1);
    let entries = store.log.try_get_log_entries(first..=index).await.expect("the log");
    let last = entries.last().map(Entry::log_id);
    let entries = stream::iter(entries.into_iter().map(|entry| Ok((entry, None))));
    store.state_machine.apply(entries).await.expect("applied");
    store.log.save_committed(last).await.expect("queued");
}

/// The child process: writes until it is killed, with up to eight appends in flight, and prints each acknowledgement.
#[tokio::test]
async fn child_writes_until_killed() {
    let Some(dir) = std::env::var_os(DIR_VARIABLE).map(PathBuf::from) else {
        return;
    };
    let term: u64 = std::env::var(TERM_VARIABLE).expect("a term").parse().expect("a number");
    let mut store = open(&dir);
    recover(&mut store).await;
    let stdout = std::io::stdout();
    let report = |line: String| writeln!(stdout.lock(), "{line}").expect("the parent listens");
    let vote = Vote::new_committed(term, 1);
    store.log.save_vote(&vote).await.expect("a vote");
    report(format!("vote {term}"));
    let last = store.log.get_log_state().await.expect("bounds").last_log_id;
    let mut next = last.map_or(0, |last| last.index + 1);
    let mut waiting = VecDeque::new();
    loop {
        let count = 1 + next % 7;
        let entries: Vec<Entry> = (next..next + count).map(|index| entry_at(term, index)).collect();
        next += count;
        let (flushed, done) = TypeConfig::oneshot();
        let appended = store.log.append(entries, IOFlushed::signal(flushed));
        appended.await.expect("accepted");
        waiting.push_back((next - 1, done));
        if waiting.len() < 8 {
            continue;
        }
        let (index, done) = waiting.pop_front().expect("there are eight");
        done.await.expect("a response").expect("durable");
        report(format!("ack {index}"));
        apply_up_to(&mut store, index).await;
        if index % 20 == 0 {
            let mut builder = store.state_machine.get_snapshot_builder().await;
            let snapshot = builder.build_snapshot().await.expect("a snapshot");
            let upto = snapshot.meta.last_log_id.expect("something was applied");
            store.log.purge(upto).await.expect("purged");
        }
    }
}

fn spawn(dir: &Path, term: u64) -> Child {
    Command::new(std::env::current_exe().expect("the test binary"))
        .args(["--exact", "kill::child_writes_until_killed", "--nocapture"])
        .env(DIR_VARIABLE, dir)
        .env(TERM_VARIABLE, term.to_string())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the child starts")
}

/// Runs a child and kills it after about `acks` acknowledgements. Returns the last acknowledged index and their count.
fn run_and_kill(dir: &Path, term: u64, acks: u64) -> (Option<u64>, u64) {
    let mut child = spawn(dir, term);
    let stdout = BufReader::new(child.stdout.take().expect("a pipe"));
    let (mut last, mut count) = (None, 0);
    for line in stdout.lines() {
        let line = line.expect("a line");
        if let Some(index) = line.strip_prefix("ack ") {
            last = Some(index.parse().expect("a number"));
            count += 1;
            if count == acks {
                child.kill().expect("the child is killed");
            }
        }
    }
    child.wait().expect("the child is gone");
    assert!(count >= acks, "the child exited after {count} acknowledgements");
    (last, count)
}

/// Runs openraft's startup recovery, which includes replaying the log into the state.
async fn recover(store: &mut Store) {
    StorageHelper::new(&mut store.log, &mut store.state_machine)
        .with_id(1)
        .get_initial_state()
        .await
        .expect("openraft accepts what it finds");
}

async fn check(store: &mut Store, acknowledged: u64, term: u64) {
    recover(store).await;
    let state = store.log.get_log_state().await.expect("bounds");
    let last = state.last_log_id.expect("a log").index;
    assert!(last >= acknowledged, "the log ends at {last}, before {acknowledged}");
    let vote = store.log.read_vote().await.expect("a vote");
    assert_eq!(vote, Some(Vote::new_committed(term, 1)));
    let first = state.last_purged_log_id.map_or(0, |purged| purged.index + 1);
    let entries = store.log.try_get_log_entries(first..=last).await.expect("the log");
    assert_eq!(entries.len() as u64, last + 1 - first);
    for entry in entries {
        let found = entry.log_id();
        assert_eq!(entry, entry_at(found.leader_id.term, found.index));
    }
    let (applied, _) = store.state_machine.applied_state().await.expect("the state");
    assert!(applied >= state.last_purged_log_id, "the state is behind the log");
    assert!(applied <= Some(log_id(term, last)), "the state is ahead of the log");
}

#[tokio::test]
async fn killed_writer_loses_nothing_acknowledged() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut total = 0;
    for round in 1..=ROUNDS {
        let acks = 1 + round * 31 % 97;
        let (last, count) = run_and_kill(dir.path(), round, acks);
        total += count;
        let mut store = open(dir.path());
        check(&mut store, last.expect("something was acknowledged"), round).await;
    }
    assert!(total > ROUNDS * 20, "only {total} acknowledgements");
}
