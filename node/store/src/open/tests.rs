//! Tests opening a store whose state or snapshot is ahead of its log.

use std::fs;
use std::path::Path;

use openraft::storage::RaftLogStorage as _;
use tempfile::TempDir;

use crate::snapshot::build;
use crate::test_store::{
    append_in_term, append_up_to, child_dir, log_id, open, run_crashing_child, start_raft, temp_store, write,
};

/// The last applied index. The other members committed it in term 3.
const APPLIED: u64 = 8;
/// Term and last index of uncommitted entries left in the log, from an older and from a newer deposed leader.
const SUPERSEDED_TAILS: [(u64, u64); 4] = [(2, 12), (4, 12), (4, APPLIED), (4, 6)];

async fn dir_with_log(term: u64, last: u64) -> TempDir {
    let (dir, mut store) = temp_store();
    append_in_term(&mut store, term, last).await;
    dir
}

async fn assert_log_resumes_after_applied(dir: &Path) {
    for _ in 0..2 {
        let mut store = open(dir);
        start_raft(&mut store).await;
        let log = store.log.get_log_state().await.expect("the log can be read");
        assert_eq!(log.last_log_id, Some(log_id(APPLIED)));
    }
    append_up_to(&mut open(dir), APPLIED + 2).await;
}

#[tokio::test]
async fn entries_superseded_by_state_are_dropped_on_open() {
    for (term, last) in SUPERSEDED_TAILS {
        let dir = dir_with_log(term, last).await;
        write(&open(dir.path()), APPLIED, Vec::new());
        assert_log_resumes_after_applied(dir.path()).await;
    }
}

#[tokio::test]
async fn entries_superseded_by_snapshot_are_dropped_on_open() {
    for (term, last) in SUPERSEDED_TAILS {
        let dir = dir_with_log(term, last).await;
        let (leader_dir, leader) = temp_store();
        write(&leader, APPLIED, Vec::new());
        build(&leader.stats.state).expect("a snapshot");
        drop(leader);
        fs::rename(leader_dir.path().join("snapshots"), dir.path().join("snapshots")).expect("it can be moved");
        assert_log_resumes_after_applied(dir.path()).await;
    }
}

#[tokio::test]
async fn crash_while_dropping_superseded_entries_is_repaired_on_next_open() {
    const TEST: &str = "open::tests::crash_while_dropping_superseded_entries_is_repaired_on_next_open";
    if let Some(dir) = child_dir() {
        drop(open(&dir));
        return;
    }
    for (term, last) in SUPERSEDED_TAILS {
        for point in ["log-before-write", "log-after-write", "log-before-floor"] {
            for hit in 1.. {
                let dir = dir_with_log(term, last).await;
                write(&open(dir.path()), APPLIED, Vec::new());
                let status = run_crashing_child(TEST, &format!("{point}:{hit}"), dir.path());
                if status.success() {
                    assert!(hit > 1, "{point} is never reached");
                    break;
                }
                assert_eq!(status.code(), None, "the child fails before {point}:{hit}");
                assert_log_resumes_after_applied(dir.path()).await;
            }
        }
    }
}
