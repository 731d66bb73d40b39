//! A member's simulated disk. Writes become durable only after a sync, which takes time; a crash loses unsynced writes.

mod image;
mod log;

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::oneshot;
use openraft::storage::IOFlushed;
use parking_lot::Mutex;
use rand::RngExt as _;
use rand::rngs::SmallRng;

use crate::model::{Entry, LogId, StoredState, TypeConfig, Vote};
use crate::mutation::{Mutation, is_enabled};
use crate::runtime;
use image::LogImage;
pub use log::Log;

/// Duration of a sync on a healthy volume, in microseconds.
const SYNC_MICROS: RangeInclusive<u64> = 200..=5_000;
/// Duration of a sync on a slow volume, in microseconds.
const SLOW_SYNC_MICROS: RangeInclusive<u64> = 100_000..=900_000;

/// The unsynced writes that a crash discarded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LostWrites {
    pub entries: usize,
    pub votes: usize,
}

/// A shared handle to a volume, which outlives the processes that use it.
#[derive(Clone)]
pub struct Volume {
    contents: Arc<Mutex<Contents>>,
}

struct Contents {
    /// The log including unsynced writes, as the running process sees it.
    visible: LogImage,
    /// The synced log, which survives a crash.
    durable: LogImage,
    queue: VecDeque<Write>,
    is_syncing: bool,
    state: Arc<StoredState>,
    snapshot: Option<Arc<StoredState>>,
    is_slow: bool,
    is_damaged: bool,
    random: SmallRng,
}

/// A write that waits for a sync. Writes become durable in order.
enum Write {
    Append(Vec<Entry>, IOFlushed<TypeConfig>),
    Vote(Vote, oneshot::Sender<()>),
    TruncateAfter(Option<LogId>),
    Purge(LogId),
    Committed(LogId),
}

impl Volume {
    pub fn empty() -> Self {
        let contents = Contents {
            visible: LogImage::default(),
            durable: LogImage::default(),
            queue: VecDeque::new(),
            is_syncing: false,
            state: Arc::default(),
            snapshot: None,
            is_slow: false,
            is_damaged: false,
            random: runtime::random(),
        };
        Self {
            contents: Arc::new(Mutex::new(contents)),
        }
    }

    pub fn set_slow(&self, is_slow: bool) {
        self.contents.lock().is_slow = is_slow;
    }

    /// Corrupts the next proposal to be applied.
    pub fn damage(&self) {
        self.contents.lock().is_damaged = true;
    }

    pub fn is_damaged(&self) -> bool {
        self.contents.lock().is_damaged
    }

    /// Prepares the volume for a start, as the node does when it opens its data directory.
    ///
    /// A member applies committed entries even before its own log has synced them. After a crash in that window,
    /// openraft purges the log up to the state, and a purged log needs a snapshot that is at least as new. If the
    /// crash has also lost a truncation, the entries that the state supersedes are removed.
    pub fn open(&self) {
        let mut contents = self.contents.lock();
        let applied = contents.state.applied;
        let in_snapshot = contents.snapshot.as_ref().and_then(|snapshot| snapshot.applied);
        let superseding = applied.filter(|applied| contents.visible.conflicts_with(*applied));
        let is_ahead = (applied > contents.visible.last() || superseding.is_some()) && in_snapshot < applied;
        if is_ahead && !is_enabled(Mutation::SnapshotBehindTheState) {
            contents.snapshot = Some(Arc::clone(&contents.state));
        }
        if let Some(applied) = superseding {
            contents.durable.entries.clear();
            contents.durable.purge(applied);
            contents.visible = contents.durable.clone();
        }
    }

    pub fn repair(&self) {
        self.contents.lock().is_damaged = false;
    }

    /// Returns true if the volume has no log and no vote.
    pub fn is_blank(&self) -> bool {
        let contents = self.contents.lock();
        contents.visible.last().is_none() && contents.visible.vote.is_none()
    }

    /// Simulates a crash: unsynced writes are lost, except sometimes for a prefix of them.
    pub fn crash(&self) -> LostWrites {
        let mut contents = self.contents.lock();
        let queue = std::mem::take(&mut contents.queue);
        let pending = queue.len();
        let surviving = if contents.random.random_bool(0.3) {
            contents.random.random_range(0..=pending)
        } else {
            0
        };
        let mut lost = LostWrites::default();
        for (number, write) in queue.into_iter().enumerate() {
            if number < surviving {
                contents.durable.write(&write);
                continue;
            }
            match write {
                Write::Append(entries, _) => lost.entries += entries.len(),
                Write::Vote(..) => lost.votes += 1,
                Write::TruncateAfter(_) | Write::Purge(_) | Write::Committed(_) => {}
            }
        }
        contents.visible = contents.durable.clone();
        contents.is_syncing = false;
        lost
    }

    /// Returns the last persisted state, from which a restart begins.
    pub fn state(&self) -> Arc<StoredState> {
        Arc::clone(&self.contents.lock().state)
    }

    /// Persists the state atomically.
    pub fn write_state(&self, state: &StoredState) {
        let mut contents = self.contents.lock();
        let mut state = state.clone();
        if is_enabled(Mutation::AppliedOutsideTheBatch) {
            state.applied = contents.state.applied;
        }
        if is_enabled(Mutation::CallsOutsideTheBatch) {
            state.clear_idempotency_records();
        }
        contents.state = Arc::new(state);
    }

    pub fn snapshot(&self) -> Option<Arc<StoredState>> {
        self.contents.lock().snapshot.clone()
    }

    /// Persists a snapshot, and also makes it the persisted state if it is newer.
    pub fn write_snapshot(&self, snapshot: &Arc<StoredState>) {
        let mut contents = self.contents.lock();
        contents.snapshot = Some(Arc::clone(snapshot));
        if contents.state.index() < snapshot.index() {
            contents.state = Arc::clone(snapshot);
        }
    }

    fn enqueue(&self, write: Write) {
        let mut contents = self.contents.lock();
        contents.queue.push_back(write);
        if !contents.is_syncing {
            contents.is_syncing = true;
            drop(runtime::spawn(self.clone().sync()));
        }
    }

    /// Syncs until the queue is empty. Each sync makes durable the writes that were queued when it began.
    async fn sync(self) {
        while let Some((count, micros)) = self.next_sync() {
            runtime::sleep(Duration::from_micros(micros)).await;
            let synced: Vec<Write> = {
                let mut contents = self.contents.lock();
                let synced: Vec<Write> = contents.queue.drain(..count).collect();
                for write in &synced {
                    contents.durable.write(write);
                }
                synced
            };
            for write in synced {
                write.complete();
            }
        }
    }

    fn next_sync(&self) -> Option<(usize, u64)> {
        let mut contents = self.contents.lock();
        if contents.queue.is_empty() {
            contents.is_syncing = false;
            return None;
        }
        let micros = if contents.is_slow {
            SLOW_SYNC_MICROS
        } else {
            SYNC_MICROS
        };
        Some((contents.queue.len(), contents.random.random_range(micros)))
    }
}

impl Write {
    fn complete(self) {
        match self {
            Self::Append(_, flushed) => flushed.io_completed(Ok(())),
            // The waiting process may be stopping.
            Self::Vote(_, saved) => drop(saved.send(())),
            Self::TruncateAfter(_) | Self::Purge(_) | Self::Committed(_) => {}
        }
    }
}
