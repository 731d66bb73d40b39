//! The thread that writes the log. It drains its queue into one batch, syncs once, and notifies the waiters in order.
//!
//! Votes, truncations and purges use the same queue, which gives Raft the total order of vote and log I/O that it
//! needs. Group commit amortizes the fsync: while one sync runs, the next batch fills.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError};
use openraft::storage::IOFlushed;
use parking_lot::RwLock;
use rocksdb::{DB, WriteBatch, WriteOptions};
use tokio::sync::oneshot;

use super::database::{log_family, meta_family};
use super::floor::{DurabilityFloor, FloorFile};
use super::tail::TailCache;
use crate::counters::Counters;
use crate::fault::{FaultHandle, StorageFault};
use crate::model::{Entry, LogId, TypeConfig, Vote};
use crate::{codec, crash_point, keys};

/// After this much idle time the commit index is synced on its own. A busy log writes it along with its appends.
const COMMIT_INDEX_SAVE_DELAY: Duration = Duration::from_millis(250);

/// A write in the flusher's queue.
pub(super) enum LogWrite {
    Append {
        entries: Vec<Entry>,
        bytes: usize,
        sequence: u64,
        /// The commit index. All entries up to it have already been queued.
        committed: Option<LogId>,
        done: IOFlushed<TypeConfig>,
    },
    Vote {
        vote: Vote,
        done: oneshot::Sender<io::Result<()>>,
    },
    TruncateAfter(Option<LogId>),
    Purge(LogId),
    /// Completes once all earlier writes and the floor are durable.
    Barrier {
        committed: Option<LogId>,
        done: oneshot::Sender<io::Result<()>>,
    },
    Stop,
}

enum WriteWaiter {
    Append(IOFlushed<TypeConfig>),
    Other(oneshot::Sender<io::Result<()>>),
}

impl WriteWaiter {
    fn notify(self, result: &Result<(), StorageFault>) {
        let result = result.clone().map_err(io::Error::from);
        match self {
            Self::Append(done) => done.io_completed(result),
            // The caller may have been dropped; the write still takes effect.
            Self::Other(done) => drop(done.send(result)),
        }
    }
}

/// The writes that share one RocksDB batch and one fsync.
#[derive(Default)]
struct WriteGroup {
    batch: WriteBatch,
    waiters: Vec<WriteWaiter>,
    entries: usize,
    bytes: usize,
    last_sequence: u64,
    /// ID of the log's last entry once this group is written.
    last_log_id: Option<LogId>,
    vote: Option<Vote>,
    committed: Option<LogId>,
    purged: Option<LogId>,
    /// Whether the batch must be fsynced.
    sync: bool,
    /// Whether the floor must be written before the waiters are notified.
    is_barrier: bool,
}

impl WriteGroup {
    fn new(last_log_id: Option<LogId>) -> Self {
        Self {
            last_log_id,
            ..Self::default()
        }
    }
}

pub(super) struct Flusher {
    pub(super) database: Arc<DB>,
    pub(super) queue: Receiver<LogWrite>,
    pub(super) tail: Arc<RwLock<TailCache>>,
    pub(super) counters: Arc<Counters>,
    pub(super) fault: FaultHandle,
    pub(super) floor: FloorFile,
    pub(super) floor_lag: Duration,
    pub(super) max_batch_bytes: usize,
    /// The last entry and the vote that are synced in the log database.
    pub(super) durable: DurabilityFloor,
    pub(super) saved_committed: Option<LogId>,
    /// When the floor must be raised to `durable`; `None` if it is up to date.
    pub(super) floor_deadline: Option<Instant>,
    /// The commit index as openraft last reported it.
    pub(super) latest_committed: Arc<RwLock<Option<LogId>>>,
    /// When to check whether the commit index has advanced; `None` if the saved commit index covers the whole log, or
    /// the storage has failed.
    pub(super) commit_deadline: Option<Instant>,
}

impl Flusher {
    /// Processes the queue until it receives `Stop` or all senders are dropped.
    pub(super) fn run(mut self) {
        self.update_durable_index();
        self.schedule_commit_check();
        let mut stopping = false;
        while !stopping {
            let first = match self.floor_deadline.into_iter().chain(self.commit_deadline).min() {
                None => self.queue.recv().ok(),
                Some(deadline) => match self.queue.recv_deadline(deadline) {
                    Ok(write) => Some(write),
                    Err(RecvTimeoutError::Timeout) => {
                        if self.floor_deadline == Some(deadline) {
                            self.raise_floor();
                        } else {
                            self.save_commit_index();
                        }
                        continue;
                    }
                    Err(RecvTimeoutError::Disconnected) => None,
                },
            };
            stopping = match first {
                Some(first) => self.drain_queue(first),
                None => true,
            };
            if self.floor_deadline.is_some_and(|deadline| deadline <= Instant::now()) {
                self.raise_floor();
            }
        }
        self.raise_floor();
    }

    /// Writes `first` and the writes queued behind it, up to the batch size limit. Returns true on `Stop`.
    fn drain_queue(&mut self, first: LogWrite) -> bool {
        let mut group = WriteGroup::new(self.durable.last);
        let mut next = Some(first);
        let mut stopping = false;
        while let Some(write) = next.take() {
            if let LogWrite::TruncateAfter(last) = write {
                self.write_group(group);
                self.lower_floor(last);
                group = WriteGroup::new(self.durable.last);
            }
            stopping = matches!(write, LogWrite::Stop);
            self.add_to_group(&mut group, write);
            if group.batch.size_in_bytes() < self.max_batch_bytes && !stopping {
                next = self.queue.try_recv().ok();
            }
        }
        self.write_group(group);
        stopping
    }

    fn add_to_group(&self, group: &mut WriteGroup, write: LogWrite) {
        let log = log_family(&self.database);
        let meta = meta_family(&self.database);

        match write {
            LogWrite::Append {
                entries,
                bytes,
                sequence,
                committed,
                done,
            } => {
                let mut encoded = Vec::new();
                for entry in &entries {
                    codec::encode_into(entry, &mut encoded);
                    let key = keys::log_entry_key(entry.log_id.index);
                    group.batch.put_cf(log, key, &encoded);
                    group.last_log_id = Some(entry.log_id);
                }
                group.entries += entries.len();
                group.bytes += bytes;
                group.last_sequence = sequence;
                group.committed = committed;
                group.sync = true;
                group.waiters.push(WriteWaiter::Append(done));
            }

            LogWrite::Vote { vote, done } => {
                group.batch.put_cf(meta, keys::VOTE_KEY, codec::encode(&vote));
                group.vote = Some(vote);
                group.sync = true;
                group.waiters.push(WriteWaiter::Other(done));
            }

            LogWrite::Purge(upto) => {
                group.batch.put_cf(meta, keys::PURGED_KEY, codec::encode(&upto));
                let (from, to) = (keys::log_entry_key(0), keys::log_entry_key(upto.index + 1));
                group.batch.delete_range_cf(log, from, to);
                if group.last_log_id.is_none_or(|end| end.index <= upto.index) {
                    group.last_log_id = Some(upto);
                }
                group.purged = Some(upto);
                group.sync = true;
            }

            LogWrite::Barrier { committed, done } => {
                group.committed = committed;
                group.sync = true;
                group.is_barrier = true;
                group.waiters.push(WriteWaiter::Other(done));
            }

            LogWrite::TruncateAfter(last) => {
                let from = last.map_or(0, |last| last.index + 1);
                let (from, to) = (keys::log_entry_key(from), keys::log_entry_key(u64::MAX));
                group.batch.delete_range_cf(log, from, to);
                group.last_log_id = last;
                group.sync = true;
            }

            LogWrite::Stop => {}
        }
    }

    fn write_group(&mut self, mut group: WriteGroup) {
        let result = self.try_write(&mut group);
        self.schedule_commit_check();
        Counters::subtract(&self.counters.queued_bytes, group.bytes);
        if result.is_ok() {
            Counters::add(&self.counters.flushed_entries, group.entries);
            self.tail.write().mark_flushed(group.last_sequence);
        }
        for waiter in group.waiters {
            waiter.notify(&result);
        }
    }

    fn try_write(&mut self, group: &mut WriteGroup) -> Result<(), StorageFault> {
        self.fault.check()?;
        self.add_commit_index(group);
        let mut options = WriteOptions::default();
        options.set_sync(group.sync);
        crash_point::reach("log-before-write");
        let written = self
            .counters
            .track_write(|| match (group.batch.is_empty(), group.sync) {
                (false, _) => self.database.write_opt(std::mem::take(&mut group.batch), &options),
                (true, true) => self.database.flush_wal(true),
                (true, false) => Ok(()),
            });
        written.map_err(|error| self.fault.raise("write the log", &error))?;
        crash_point::reach("log-after-write");
        if let Some(purged) = group.purged {
            self.counters.track_write(|| self.remove_purged_files(purged));
        }
        if group.sync {
            self.counters.synced_batches.fetch_add(1, Ordering::Relaxed);
        }
        self.durable = DurabilityFloor {
            last: group.last_log_id,
            vote: group.vote.or(self.durable.vote),
        };
        self.update_durable_index();
        if group.vote.is_some() || group.is_barrier {
            self.write_floor(self.durable)?;
            self.floor_deadline = None;
        } else if self.floor.get() != self.durable && self.floor_deadline.is_none() {
            self.floor_deadline = Some(Instant::now() + self.floor_lag);
        }
        Ok(())
    }

    fn update_durable_index(&self) {
        let index = self.durable.last.map_or(0, |last| last.index);
        self.counters.durable_index.store(index, Ordering::Relaxed);
    }

    /// Adds the commit index to the batch if it has changed. The saved commit index determines how far a restart
    /// replays the log. A crash may lose the latest value, which the leader then sends again.
    fn add_commit_index(&mut self, group: &mut WriteGroup) {
        if let Some(committed) = group.committed
            && self.saved_committed != group.committed
        {
            let meta = meta_family(&self.database);
            group.batch.put_cf(meta, keys::COMMITTED_KEY, codec::encode(&committed));
            self.saved_committed = group.committed;
        }
    }

    fn schedule_commit_check(&mut self) {
        let may_advance = self.saved_committed < self.durable.last && self.fault.check().is_ok();
        self.commit_deadline = may_advance.then(|| Instant::now() + COMMIT_INDEX_SAVE_DELAY);
    }

    /// Saves the commit index if it has advanced. Without this, a node that restarts without a leader would serve older
    /// values than it did before the restart.
    fn save_commit_index(&mut self) {
        // Read the commit index before checking that the queue is empty: every append and truncation that the index
        // depends on was queued before it was set.
        let committed = *self.latest_committed.read();
        if self.saved_committed < committed && committed <= self.durable.last && self.queue.is_empty() {
            self.write_group(WriteGroup {
                committed,
                sync: true,
                ..WriteGroup::new(self.durable.last)
            });
        } else {
            self.schedule_commit_check();
        }
    }

    /// Deletes the SST files that hold only purged entries, without waiting for compaction.
    fn remove_purged_files(&self, upto: LogId) {
        let range = (keys::log_entry_key(0), keys::log_entry_key(upto.index));
        let log = log_family(&self.database);
        if let Err(error) = self.database.delete_file_in_range_cf(log, range.0, range.1) {
            tracing::warn!(%error, "failed to remove files of purged entries; compaction will");
        }
    }

    /// Lowers the floor to `last`. Must run before a truncation to `last` reaches the disk, or a crash could leave the
    /// log below the floor.
    fn lower_floor(&mut self, last: Option<LogId>) {
        let floor = self.floor.get();
        if self.fault.check().is_ok() && floor.last > last {
            // Ignore the error: a failure raises a storage fault, which the next group's write reports.
            drop(self.write_floor(DurabilityFloor { last, ..floor }));
        }
    }

    fn raise_floor(&mut self) {
        self.floor_deadline = None;
        if self.fault.check().is_ok() {
            // Ignore the error: a failure raises a storage fault, which every later write reports.
            drop(self.write_floor(self.durable));
        }
    }

    fn write_floor(&mut self, floor: DurabilityFloor) -> Result<(), StorageFault> {
        crash_point::reach("log-before-floor");
        self.counters
            .track_write(|| self.floor.write(floor))
            .map_err(|error| self.fault.raise("write the durability floor", &error))
    }
}
