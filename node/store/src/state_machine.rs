//! The Raft state machine, which applies committed entries to the state in RocksDB.
//!
//! Entries are applied in batches:
//!
//! 1. Each proposal is decoded and evaluated by `confman_core::apply`.
//! 2. Its changes go into an in-memory overlay, where later entries of the batch can read them.
//! 3. The overlay and the applied position are written in one atomic RocksDB batch.
//! 4. The new state becomes visible to readers, and each proposer receives its result.
//!
//! A failure to apply an entry or to install a snapshot raises a storage fault, which stops the node. Errors from the
//! entry stream, and from joining a blocking task, are only returned to openraft.

#[cfg(test)]
mod cache_tests;
mod overlay;
mod replay;
#[cfg(test)]
mod tests;

use std::io;
use std::sync::Arc;
use std::time::Instant;

use confman_core::apply::apply;
use confman_core::causes::with_causes;
use confman_core::proposal::Command;
use futures::{Stream, TryStreamExt as _};
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};

use self::overlay::Overlay;
pub(crate) use self::replay::LogReplayer;
pub use self::replay::ReplayError;
use crate::apply_observer::{ApplyEvent, ObserverSlot};
use crate::codec::{AppliedRow, CodecError};
use crate::generation::ReadError;
use crate::log_store::LogStore;
use crate::model::{
    Entry, EntryResult, LogId, ProposalResult, SnapshotMeta, StoredMembership, TypeConfig, to_log_position,
};
use crate::replica_hash::{DivergenceError, RowHash};
use crate::snapshot::{SnapshotBuilder, install_snapshot};
use crate::snapshot_dir::{Snapshot, SnapshotDir};
use crate::state::{SharedState, VisibleState};
use crate::view::rows::View;

/// Maximum number of entries in one batch. Bounds how long the first entry waits for its result, and how long applying
/// the batch blocks its thread.
const MAX_BATCH_ENTRIES: usize = 256;
/// A batch is written once its changes reach this size.
const MAX_BATCH_BYTES: usize = 4 << 20;

/// Why an entry could not be applied. Always fatal, because skipping a committed entry would make this replica diverge.
#[derive(Debug, thiserror::Error)]
enum ApplyError {
    #[error("failed to decode the proposal at index {index}")]
    Decode {
        index: u64,
        #[source]
        source: CodecError,
    },
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("failed to write the state")]
    Write(#[source] rocksdb::Error),
    #[error(transparent)]
    Diverged(#[from] DivergenceError),
}

/// Entries that have been evaluated but not yet written, with their changes and results.
struct ApplyBatch {
    started: Instant,
    view: View<Overlay>,
    applied: AppliedRow,
    results: Vec<(Option<ApplyResponder<TypeConfig>>, EntryResult)>,
    /// True during an offline recovery, when there is no majority to compare the replica hash with.
    is_recovery: bool,
}

impl ApplyBatch {
    fn new(base: Arc<VisibleState>) -> Self {
        Self {
            started: Instant::now(),
            applied: base.applied.clone(),
            view: View::with_overlay(base),
            results: Vec::new(),
            is_recovery: false,
        }
    }

    /// Starts a batch for an offline recovery, which skips the divergence check.
    fn for_recovery(base: Arc<VisibleState>) -> Self {
        Self {
            is_recovery: true,
            ..Self::new(base)
        }
    }

    fn is_full(&self) -> bool {
        self.results.len() >= MAX_BATCH_ENTRIES || self.view.batch_bytes() >= MAX_BATCH_BYTES
    }

    /// Evaluates the command in `entry`, if any, and stages the entry's changes and result.
    fn stage_entry(
        &mut self,
        entry: Entry,
        responder: Option<ApplyResponder<TypeConfig>>,
        observer: &ObserverSlot,
    ) -> Result<(), ApplyError> {
        let position = to_log_position(&entry.log_id);
        if self.results.is_empty() {
            self.started = Instant::now();
        }

        let mut row_hash = RowHash::default();
        let result = match entry.payload {
            EntryPayload::Blank => None,
            EntryPayload::Normal(proposal) => {
                let proposal = proposal.decode().map_err(|source| ApplyError::Decode {
                    index: position.index,
                    source,
                })?;

                let started = Instant::now();
                let transition = apply(&self.view, position, &proposal)?;
                observer.notify(ApplyEvent::Decided {
                    position,
                    command: &proposal.command,
                    applied: &transition,
                    started,
                });

                if let Command::CompareReplicas(mut comparison) = proposal.command {
                    self.applied.kept = std::mem::take(&mut comparison.kept);
                    if self.is_recovery {
                        self.applied.replica_hash.take_checkpoint(position.index);
                    } else {
                        self.applied
                            .replica_hash
                            .compare_and_checkpoint(position.index, comparison)?;
                    }
                }

                row_hash = self.view.stage(transition.changes)?;
                Some(transition.result) as Option<ProposalResult>
            }
            EntryPayload::Membership(membership) => {
                self.applied.change_membership(entry.log_id, membership);
                None
            }
        };

        self.applied.replica_hash.add_entry(position.index, row_hash);
        self.applied.last_applied = Some(entry.log_id);
        self.results.push((
            responder,
            EntryResult {
                position,
                verdict: result,
            },
        ));
        Ok(())
    }

    /// Writes the batch, makes it visible to readers, and then sends each proposer its result.
    fn commit(self, shared: &SharedState) -> Result<(), ApplyError> {
        let visible = self.view.commit(self.applied).map_err(ApplyError::Write)?;
        shared.set_visible_state(visible);
        shared.observer.notify(ApplyEvent::Written { started: self.started });
        for (responder, result) in self.results {
            if let Some(responder) = responder {
                responder.send(result);
            }
        }
        Ok(())
    }
}

/// openraft's `RaftStateMachine`, backed by the state database.
pub struct StateMachine {
    shared: Arc<SharedState>,
    log: LogStore,
}

impl StateMachine {
    pub(crate) fn new(shared: Arc<SharedState>, log: LogStore) -> Self {
        Self { shared, log }
    }

    fn raise_fault(&self, error: &ApplyError) -> io::Error {
        self.shared.fault.raise("apply the log", &with_causes(&error)).into()
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotDir;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let state = self.shared.visible_state();
        Ok((state.applied.last_applied, state.applied.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        self.shared.fault.check()?;
        let mut at_end = false;
        while !at_end {
            let mut batch = ApplyBatch::new(self.shared.visible_state());
            while !at_end && !batch.is_full() {
                match entries.try_next().await? {
                    Some((entry, responder)) => batch
                        .stage_entry(self.log.load_deferred(entry)?, responder, &self.shared.observer)
                        .map_err(|error| self.raise_fault(&error))?,
                    None => at_end = true,
                }
            }
            if !batch.results.is_empty() {
                batch.commit(&self.shared).map_err(|error| self.raise_fault(&error))?;
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder::new(Arc::clone(&self.shared))
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: SnapshotDir) -> io::Result<()> {
        self.shared.fault.check()?;
        let shared = Arc::clone(&self.shared);
        let meta = meta.clone();
        let installed = tokio::task::spawn_blocking(move || install_snapshot(&shared, &meta, &snapshot)).await;
        installed.map_err(io::Error::other)?.map_err(|error| {
            self.shared
                .fault
                .raise("install a snapshot", &with_causes(&error))
                .into()
        })
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let current = self.shared.snapshot.lock().clone();
        Ok(current.map(|snapshot| Snapshot {
            meta: snapshot.manifest().meta.clone(),
            snapshot,
        }))
    }
}
