//! A state, or a snapshot, that is ahead of its log.

use std::fs;
use std::path::Path;

use openraft::storage::{IOFlushed, RaftLogStorage as _};
use openraft::type_config::TypeConfigExt as _;
use openraft::{EntryPayload, StorageHelper};
use tempfile::TempDir;

use crate::model::{CommittedLeaderId, Entry, LogId, TypeConfig};
use crate::snapshot::build;
use crate::test_store::{append_up_to, log_id, open, write};

/// What others have committed, of term 3.
const APPLIED: u64 = 8;
/// Term and last index of entries that the log did not get to forget: of an older and of a newer leader that nobody followed.
const REPLACED: [(u64, u64); 4] = [(2, 12), (4, 12), (4, APPLIED), (4, 6)];

async fn folder_with_log(term: u64, last: u64) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let mut store = open(folder.path());
    let entries = (0..=last).map(|index| Entry {
        log_id: LogId {
            leader_id: CommittedLeaderId { term, node_id: 1 },
            index,
        },
        payload: EntryPayload::Blank,
    });
    let (flushed, done) = TypeConfig::oneshot();
    let appended = store
        .log
        .append(entries.collect::<Vec<_>>(), IOFlushed::signal(flushed));
    appended.await.expect("the log takes entries");
    done.await.expect("an answer").expect("the log is durable");
    folder
}

async fn assert_goes_on_after_applied(folder: &Path) {
    for _ in 0..2 {
        let mut store = open(folder);
        let initial = StorageHelper::new(&mut store.log, &mut store.state_machine)
            .with_id(1)
            .get_initial_state()
            .await;
        initial.expect("openraft accepts what it finds");
        let log = store.log.get_log_state().await.expect("the log can be read");
        assert_eq!(log.last_log_id, Some(log_id(APPLIED)));
    }
    append_up_to(&mut open(folder), APPLIED + 2).await;
}

#[tokio::test]
async fn entries_that_others_had_replaced_before_a_crash_are_forgotten() {
    for (term, last) in REPLACED {
        let folder = folder_with_log(term, last).await;
        write(&open(folder.path()), APPLIED, Vec::new());
        assert_goes_on_after_applied(folder.path()).await;
    }
}

#[tokio::test]
async fn entries_that_a_snapshot_was_about_to_replace_before_a_crash_are_forgotten() {
    for (term, last) in REPLACED {
        let (folder, leader_folder) = (
            folder_with_log(term, last).await,
            tempfile::tempdir().expect("a folder"),
        );
        let leader = open(leader_folder.path());
        write(&leader, APPLIED, Vec::new());
        build(&leader.stats.state).expect("a snapshot");
        drop(leader);
        fs::rename(leader_folder.path().join("snapshots"), folder.path().join("snapshots")).expect("it can be moved");
        assert_goes_on_after_applied(folder.path()).await;
    }
}
