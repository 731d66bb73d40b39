//! Helpers for this crate's unit tests: write to the state without running the rules, and crash a child process.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use confman_core::state::Change;
use openraft::StorageHelper;
use openraft::entry::RaftEntry as _;
use openraft::storage::{IOFlushed, RaftLogStorage as _};
use openraft::type_config::TypeConfigExt as _;
use tempfile::TempDir;

use crate::codec::AppliedRow;
use crate::keys::Family;
use crate::model::{CommittedLeaderId, Entry, LogId, TypeConfig};
use crate::view::rows::View;
use crate::{Options, Store};

pub(crate) fn open(dir: &Path) -> Store {
    crate::open(dir, &Options::default()).expect("the store opens")
}

pub(crate) fn temp_store() -> (TempDir, Store) {
    let dir = tempfile::tempdir().expect("a directory");
    let store = open(dir.path());
    (dir, store)
}

/// Returns the ID of entry `index` in term 3, led by node 1.
pub(crate) fn log_id(index: u64) -> LogId {
    log_id_in(3, index)
}

pub(crate) fn log_id_in(term: u64, index: u64) -> LogId {
    let leader_id = CommittedLeaderId { term, node_id: 1 };
    LogId { leader_id, index }
}

/// Durably appends blank entries of term 3 until the log ends at `index`.
pub(crate) async fn append_up_to(store: &mut Store, index: u64) {
    append_in_term(store, 3, index).await;
}

pub(crate) async fn append_in_term(store: &mut Store, term: u64, last: u64) {
    let state = store.log.get_log_state().await.expect("the log can be read");
    let first = state.last_log_id.map_or(0, |end| end.index + 1);
    let blanks = (first..=last).map(|index| Entry::new_blank(log_id_in(term, index)));
    let (flushed, done) = TypeConfig::oneshot();
    let appended = store.log.append(blanks.collect::<Vec<_>>(), IOFlushed::signal(flushed));
    appended.await.expect("the log accepts entries");
    done.await.expect("a response").expect("the log is durable");
}

/// Runs openraft's startup recovery.
pub(crate) async fn start_raft(store: &mut Store) {
    let mut helper = StorageHelper::new(&mut store.log, &mut store.state_machine).with_id(1);
    helper.get_initial_state().await.expect("openraft accepts the store");
}

/// Writes `changes` as if entry `index` had caused them.
pub(crate) fn write(store: &Store, index: u64, changes: Vec<Change>) {
    let shared = &store.stats.state;
    let mut view = View::with_overlay(shared.visible_state());
    view.stage(changes).expect("the state can be read");
    let applied = AppliedRow {
        last_applied: Some(log_id(index)),
        ..AppliedRow::default()
    };
    shared.set_visible_state(view.commit(applied).expect("the state can be written"));
}

pub(crate) fn dump(store: &Store) -> Vec<(Family, Vec<u8>, Vec<u8>)> {
    let generation = store.stats.state.visible_state().generation.clone();
    let mut found = Vec::new();
    for family in Family::ALL {
        let mut rows = generation.database().raw_iterator_cf(generation.column_family(family));
        rows.seek_to_first();
        while let Some((key, value)) = rows.item() {
            found.push((family, key.to_vec(), value.to_vec()));
            rows.next();
        }
        rows.status().expect("the state can be read");
    }
    found
}

/// Runs the test `name` in a child process that works in `dir` and aborts at the crash point `step`.
pub(crate) fn run_crashing_child(name: &str, step: &str, dir: &Path) -> ExitStatus {
    let binary = std::env::current_exe().expect("the test binary");
    Command::new(binary)
        .args(["--exact", name, "--nocapture"])
        .env("CONFMAN_STORE_CRASH_AT", step)
        .env("CONFMAN_STORE_CHILD", dir)
        .output()
        .expect("the child starts")
        .status
}

/// Returns the working directory if this process is such a child, otherwise `None`.
pub(crate) fn child_dir() -> Option<PathBuf> {
    std::env::var_os("CONFMAN_STORE_CHILD").map(PathBuf::from)
}
