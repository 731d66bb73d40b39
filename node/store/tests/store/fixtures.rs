//! Shared helpers that open stores and build log entries.

use std::fs;
use std::path::Path;

use confman_core::cluster::NEWEST_VERSION;
use confman_core::delegation::Delegations;
use confman_core::identity::{Identity, Preset};
use confman_core::namespace::Workflow;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, InitialiseCluster};
use confman_store::types::{CommittedLeaderId, Entry, LogId, Payload};
use confman_store::{OpenError, Options, Store, TypeConfig};
use confman_store_samples::cluster_id;
use openraft::storage::{IOFlushed, RaftLogStorage as _};
use openraft::type_config::TypeConfigExt as _;
use tempfile::TempDir;

pub(crate) fn temp_dir() -> TempDir {
    tempfile::tempdir().expect("a directory")
}

pub(crate) fn open(dir: &Path) -> Store {
    try_open(dir).expect("the folder opens")
}

pub(crate) fn try_open(dir: &Path) -> Result<Store, OpenError> {
    confman_store::open(dir, &Options::default())
}

/// Returns the ID of entry `index` in `term`, led by node 1.
pub(crate) fn log_id(term: u64, index: u64) -> LogId {
    LogId {
        leader_id: CommittedLeaderId { term, node_id: 1 },
        index,
    }
}

pub(crate) fn entry(term: u64, index: u64, payload: Payload) -> Entry {
    Entry {
        log_id: log_id(term, index),
        payload,
    }
}

/// Creates a cluster that accepts the samples' direct writes.
pub(crate) fn initialise_unreviewed() -> Command {
    Command::InitialiseCluster(InitialiseCluster {
        cluster_id: cluster_id(),
        kubernetes_namespace: "confman".to_owned(),
        name: "main".to_owned(),
        root_admins: vec![Principal::user("ada")],
        workflow: Workflow {
            require_approval: false,
            ..Workflow::REVIEWED
        },
        history_retention: None,
        stamp_key: None,
        identity: Identity {
            preset: Some(Preset::Generic),
            ..Identity::default()
        },
        delegations: Delegations::default(),
        initial_version: Some(NEWEST_VERSION),
    })
}

pub(crate) async fn append_durably(store: &mut Store, entries: Vec<Entry>) {
    let (flushed, done) = TypeConfig::oneshot();
    let appended = store.log.append(entries, IOFlushed::signal(flushed));
    appended.await.expect("accepted");
    done.await.expect("a response").expect("durable");
}

pub(crate) fn error_chain(error: &OpenError) -> String {
    confman_core::causes::with_causes(error)
}

pub(crate) fn copy_dir(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).expect("a folder") {
        let path = entry.expect("an entry").path();
        let target = to.join(path.file_name().expect("a name"));
        if path.is_dir() {
            fs::create_dir_all(&target).expect("a folder");
            copy_dir(&path, &target);
        } else {
            fs::copy(&path, &target).expect("a copy");
        }
    }
}
