//! The replicated state on RocksDB: applies committed entries in chunks, one batch a chunk, and answers who proposed.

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
pub(crate) use self::replay::Replay;
pub use self::replay::ReplayError;
use crate::apply_observer::{ApplyStep, Observed};
use crate::codec::{AppliedRow, CodecError};
use crate::generation::ReadError;
use crate::model::{Answer, Entry, LogId, SnapshotMeta, StoredMembership, TypeConfig, Verdict, log_position};
use crate::replica_hash::{Diverged, RowHash};
use crate::snapshot::{SnapshotBuilder, install};
use crate::snapshot_dir::{Snapshot, SnapshotDir};
use crate::state::{Published, StateShared};
use crate::view::rows::View;

/// Most entries that one batch takes: bounds how long the first of them waits for its answer, and how long apply holds
/// its thread.
const CHUNK_ENTRIES: usize = 256;
/// Bytes after which a batch is written.
const CHUNK_BYTES: usize = 4 << 20;

/// Why a committed entry could not be applied. Each of these stops the node: skipping the entry would make it differ.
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
    Diverged(#[from] Diverged),
}

/// Entries of one batch.
struct Chunk {
    started: Instant,
    view: View<Overlay>,
    applied: AppliedRow,
    answers: Vec<(Option<ApplyResponder<TypeConfig>>, Answer)>,
    /// Nobody is left that could be right instead.
    is_alone: bool,
}

impl Chunk {
    fn over(base: Arc<Published>) -> Self {
        Self {
            started: Instant::now(),
            applied: base.applied.clone(),
            view: View::over(base),
            answers: Vec::new(),
            is_alone: false,
        }
    }

    /// For what is left of a cluster.
    fn alone(base: Arc<Published>) -> Self {
        Self {
            is_alone: true,
            ..Self::over(base)
        }
    }

    fn is_full(&self) -> bool {
        self.answers.len() >= CHUNK_ENTRIES || self.view.batch_bytes() >= CHUNK_BYTES
    }

    fn add(
        &mut self,
        entry: Entry,
        responder: Option<ApplyResponder<TypeConfig>>,
        observed: &Observed,
    ) -> Result<(), ApplyError> {
        let position = log_position(&entry.log_id);
        if self.answers.is_empty() {
            self.started = Instant::now();
        }
        let mut written = RowHash::default();
        let verdict = match entry.payload {
            EntryPayload::Blank => None,
            EntryPayload::Normal(proposal) => {
                let proposal = proposal.decode().map_err(|source| ApplyError::Decode {
                    index: position.index,
                    source,
                })?;
                let started = Instant::now();
                let applied = apply(&self.view, position, &proposal)?;
                observed.step(ApplyStep::Decided {
                    position,
                    command: &proposal.command,
                    applied: &applied,
                    started,
                });
                if let Command::CompareReplicas(mut comparison) = proposal.command {
                    self.applied.kept = std::mem::take(&mut comparison.kept);
                    if self.is_alone {
                        self.applied.replica_hash.note(position.index);
                    } else {
                        self.applied.replica_hash.compare(position.index, comparison)?;
                    }
                }
                written = self.view.write(applied.changes)?;
                Some(applied.result) as Option<Verdict>
            }
            EntryPayload::Membership(membership) => {
                self.applied.change_membership(entry.log_id, membership);
                None
            }
        };
        self.applied.replica_hash.add(position.index, written);
        self.applied.last_applied = Some(entry.log_id);
        self.answers.push((responder, Answer { position, verdict }));
        Ok(())
    }

    fn commit(self, shared: &StateShared) -> Result<(), ApplyError> {
        let published = self.view.commit(self.applied).map_err(ApplyError::Write)?;
        shared.publish(published);
        shared.observed.step(ApplyStep::Written { started: self.started });
        for (responder, answer) in self.answers {
            if let Some(responder) = responder {
                responder.send(answer);
            }
        }
        Ok(())
    }
}

/// The state machine that openraft drives.
pub struct StateMachine {
    shared: Arc<StateShared>,
}

impl StateMachine {
    pub(crate) fn new(shared: Arc<StateShared>) -> Self {
        Self { shared }
    }

    fn failed(&self, error: &ApplyError) -> io::Error {
        self.shared.fault.raise("apply the log", &with_causes(&error)).into()
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotDir;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let AppliedRow {
            last_applied,
            membership,
            replica_hash: _,
            removed: _,
            kept: _,
        } = self.shared.published().applied.clone();
        Ok((last_applied, membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        self.shared.fault.check()?;
        let mut at_end = false;
        while !at_end {
            let mut chunk = Chunk::over(self.shared.published());
            while !at_end && !chunk.is_full() {
                match entries.try_next().await? {
                    Some((entry, responder)) => chunk
                        .add(entry, responder, &self.shared.observed)
                        .map_err(|error| self.failed(&error))?,
                    None => at_end = true,
                }
            }
            if !chunk.answers.is_empty() {
                chunk.commit(&self.shared).map_err(|error| self.failed(&error))?;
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
        let installed = tokio::task::spawn_blocking(move || install(&shared, &meta, &snapshot)).await;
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
