//! A member's Raft state machine. Like the real one, it persists its state only occasionally.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, TryStreamExt as _};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};
use parking_lot::Mutex;
use rand::RngExt as _;
use rand::rngs::SmallRng;

use crate::model::{
    self, Entry, EntryResult, Event, LogId, NodeId, Snapshot, SnapshotMeta, StoredMembership, TypeConfig, log_position,
};
use crate::mutation::{Mutation, is_enabled};
use crate::record::Record;
use crate::runtime;
use crate::volume::Volume;

/// On average, the state is persisted once per this many applied batches.
const BATCHES_PER_FLUSH: u32 = 8;

pub type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// The in-memory state of a running member, shared with its readers.
pub type SharedState = Arc<Mutex<model::StoredState>>;

pub struct StateMachine {
    member: NodeId,
    visible: SharedState,
    volume: Volume,
    record: Record,
    random: SmallRng,
}

impl StateMachine {
    /// Loads the state last persisted on `volume`.
    pub fn open(member: NodeId, volume: Volume, record: Record) -> Self {
        Self {
            member,
            visible: Arc::new(Mutex::new(model::StoredState::clone(&volume.state()))),
            volume,
            record,
            random: runtime::random(),
        }
    }

    pub fn shared_state(&self) -> SharedState {
        Arc::clone(&self.visible)
    }

    fn apply_one(&self, entry: &Entry) -> io::Result<EntryResult> {
        let is_proposal = matches!(entry.payload, EntryPayload::Normal(_));
        let position = log_position(&entry.log_id);
        if is_proposal && self.volume.is_damaged() {
            if !is_enabled(Mutation::DamagedEntrySkipped) {
                return Err(io::Error::other("an entry is damaged"));
            }
            self.volume.repair();
            self.visible.lock().applied = Some(entry.log_id);
            let verdict = None;
            return Ok(EntryResult { position, verdict });
        }
        let applied = self.visible.lock().apply(entry);
        let verdict = applied.verdict.clone();
        self.record.add(Event::Applied {
            member: self.member,
            applied: Box::new(applied),
        });
        Ok(EntryResult { position, verdict })
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = Arc<model::StoredState>;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let state = self.visible.lock();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let mut results = Vec::new();
        while let Some((entry, responder)) = entries.try_next().await? {
            results.push((self.apply_one(&entry)?, responder));
        }
        if self.random.random_ratio(1, BATCHES_PER_FLUSH) {
            self.volume.write_state(&self.visible.lock());
        }
        for (result, responder) in results {
            if let Some(responder) = responder {
                responder.send(result);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder {
            state: Arc::new(self.visible.lock().clone()),
            volume: self.volume.clone(),
        }
    }

    async fn install_snapshot(&mut self, _meta: &SnapshotMeta, snapshot: Arc<model::StoredState>) -> io::Result<()> {
        if is_enabled(Mutation::SnapshotHalfInstalled) {
            let memory = self.visible.lock().memory.clone();
            let half = model::StoredState {
                memory,
                ..model::StoredState::clone(&snapshot)
            };
            self.volume.write_snapshot(&Arc::new(half));
        }
        runtime::sleep(Duration::from_millis(self.random.random_range(1..400))).await;
        self.volume.write_snapshot(&snapshot);
        *self.visible.lock() = model::StoredState::clone(&snapshot);
        self.record.count("snapshots installed");
        self.record.add(Event::Installed {
            member: self.member,
            index: snapshot.index(),
        });
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.volume.snapshot().map(to_snapshot))
    }
}

/// Builds a snapshot of the state as it was when the builder was created.
pub struct SnapshotBuilder {
    state: Arc<model::StoredState>,
    volume: Volume,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = Arc<model::StoredState>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        runtime::sleep(Duration::from_millis(20)).await;
        let newest = self.volume.snapshot();
        if newest.is_none_or(|newest| newest.index() < self.state.index()) {
            self.volume.write_snapshot(&self.state);
        }
        Ok(to_snapshot(Arc::clone(&self.state)))
    }
}

fn to_snapshot(state: Arc<model::StoredState>) -> Snapshot {
    Snapshot {
        meta: SnapshotMeta {
            last_log_id: state.applied,
            last_membership: state.membership.clone(),
        },
        snapshot: state,
    }
}
