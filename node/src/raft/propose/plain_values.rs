//! Keeps a value out of the log if a schema may have marked its key secret since the leader validated it.
//!
//! Apply would reject such an entry too, but its plain text would stay in every node's log and in backups.

use confman_core::ids::NamespacePath;
use confman_core::proposal::Command;
use confman_core::snapshot::Snapshot as _;
use confman_replication::leader::Leader;
use confman_store::StateReader;
use openraft::async_runtime::WatchReceiver as _;

use crate::raft::Raft;
use crate::validate::Validator;

/// The state against which the leader decided which of a command's values need encryption.
pub(super) struct ValidatedValues {
    namespace: NamespacePath,
    /// The validation saw at least the entries up to this one.
    index: u64,
}

impl ValidatedValues {
    /// Call this before validating `command`. Returns `None` if it brings no new value.
    pub(super) fn of(command: &Command, validator: &Validator) -> Option<Self> {
        let has_values = matches!(
            command,
            Command::PutEntry(_)
                | Command::PutDraft(_)
                | Command::OpenRequest(_)
                | Command::SubmitRequest(_)
                | Command::PublishDeploy(_)
        );
        has_values.then(|| Self {
            index: validator.applied_position().index,
            namespace: validator.namespace_of(command).unwrap_or_else(NamespacePath::root),
        })
    }

    /// Whether a schema that can mark these keys has changed: the namespace's own, an ancestor's or a descendant's.
    pub(super) fn is_outdated(&self, state: &StateReader) -> bool {
        let is_related = |path: &NamespacePath| {
            *path == self.namespace || path.is_below(&self.namespace) || self.namespace.is_below(path)
        };
        state.read(|view| {
            let changed = view.schema_changes().and_then(|changes| changes.since(self.index));
            changed.is_none_or(|mut paths| paths.any(is_related))
        })
    }
}

/// Waits until `state` has applied the whole log, which a new leader has not. Returns false if this node does not lead.
pub(super) async fn wait_until_applied(raft: &Raft, state: &StateReader) -> bool {
    let mut log = raft.data_metrics();
    loop {
        // Raft reports its log before its role, so the log that is read next is that of the leader.
        if !matches!(Leader::for_write(&raft.server_metrics().borrow_watched()), Leader::Here) {
            return false;
        }
        let last_index = log.borrow_watched().last_log.as_ref().map(|entry| entry.index);
        if state.applied_position().map(|applied| applied.index) >= last_index {
            return true;
        }
        if log.changed().await.is_err() {
            return false;
        }
    }
}
