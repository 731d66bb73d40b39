//! The Raft log, stored in RocksDB.
//!
//! An append goes into the in-memory `tail`, where it is readable immediately, and onto the queue of the `flusher`
//! thread, which acknowledges it once it is synced. The `floor` file detects a log that has lost acknowledged writes.

pub(crate) mod database;
mod floor;
mod flusher;
mod tail;
#[cfg(test)]
mod tests;

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::path::Path;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::Sender;
use futures::{Stream, TryStreamExt as _, stream};
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{EntryPayload, OptionalSend, RaftLogReader};
use parking_lot::{Mutex, RwLock};
use rocksdb::{Cache, DB};
use tokio::sync::oneshot;

pub use self::database::LogError;
use self::floor::DurabilityFloor;
pub(crate) use self::floor::FloorFile;
use self::flusher::{Flusher, LogWrite};
use self::tail::{TailCache, TailLookup, approximate_entry_bytes};
use crate::counters::Counters;
use crate::fault::FaultHandle;
use crate::identity::DataDirLock;
use crate::model::{EncodedProposal, Entry, LogId, TypeConfig, Vote};
use crate::options::Options;

/// Bounds the 2,048 entries that openraft holds for applying to 16 MiB.
const MAX_PREFETCHED_PROPOSAL_BYTES: usize = 8 << 10;

/// A shared handle to the Raft log. Cheap to clone; only the handle given to openraft may write.
#[derive(Clone)]
pub struct LogStore {
    inner: Arc<Inner>,
}

struct Inner {
    database: Arc<DB>,
    tail: Arc<RwLock<TailCache>>,
    vote: RwLock<Option<Vote>>,
    committed: Arc<RwLock<Option<LogId>>>,
    /// Sequence number of the last append. Locked while enqueuing, so that the cache and the queue see the same order.
    append_sequence: Mutex<u64>,
    queue: Sender<LogWrite>,
    flusher: Mutex<Option<JoinHandle<()>>>,
    counters: Arc<Counters>,
    fault: FaultHandle,
    read_batch_bytes: usize,
    _lock: Arc<DataDirLock>,
}

impl Drop for Inner {
    fn drop(&mut self) {
        // Ignore a send error: if the flusher thread has already exited, it has nothing left to write.
        drop(self.queue.send(LogWrite::Stop));
        if let Some(flusher) = self.flusher.lock().take()
            && flusher.join().is_err()
        {
            tracing::error!("the thread that writes the log has panicked");
        }
    }
}

pub(crate) struct LogOpenArgs<'a> {
    pub(crate) dir: &'a Path,
    pub(crate) options: &'a Options,
    pub(crate) cache: &'a Cache,
    pub(crate) counters: Arc<Counters>,
    pub(crate) fault: FaultHandle,
    pub(crate) lock: Arc<DataDirLock>,
}

/// An opened log, with the handles and bounds that the rest of the store needs at startup.
pub(crate) struct OpenedLog {
    pub(crate) store: LogStore,
    pub(crate) database: Arc<DB>,
    #[cfg_attr(not(test), expect(dead_code, reason = "tests count the syncs of the WAL"))]
    pub(crate) database_options: rocksdb::Options,
    pub(crate) purged: Option<LogId>,
    pub(crate) last: Option<LogId>,
}

#[derive(Debug, thiserror::Error)]
pub enum OpenLogError {
    #[error(transparent)]
    Log(#[from] LogError),
    /// The log lacks entries or a vote that this node has acknowledged.
    #[error(
        "{complaint}: part of the Raft log is missing, so this node must not vote. Restore the missing files, or \
         empty the data directory, so that this node joins as a new member"
    )]
    /// `complaint` describes what is missing.
    BehindFloor { complaint: String },
    #[error("failed to start the thread that writes the log")]
    Thread(#[source] io::Error),
}

impl LogStore {
    /// Opens the log, checks it against the durability `floor`, and starts the flusher thread.
    pub(crate) fn open(args: LogOpenArgs<'_>, floor: FloorFile) -> Result<OpenedLog, OpenLogError> {
        let LogOpenArgs {
            dir,
            options,
            cache,
            counters,
            fault,
            lock,
        } = args;

        let (database, database_options) = database::open(dir, options, cache)?;
        let database = Arc::new(database);
        let recovered = database::read_bounds_and_metadata(&database)?;
        let (last, vote) = (recovered.last, recovered.vote);
        if let Some(complaint) = floor.get().describe_shortfall(last.as_ref(), vote.as_ref()) {
            return Err(OpenLogError::BehindFloor { complaint });
        }

        let tail = TailCache::new(&recovered, options.tail_cache_bytes, Arc::clone(&counters));
        let tail = Arc::new(RwLock::new(tail));
        let (queue, receiver) = crossbeam_channel::unbounded();
        let committed = Arc::new(RwLock::new(recovered.committed));

        let flusher = Flusher {
            database: Arc::clone(&database),
            queue: receiver,
            tail: Arc::clone(&tail),
            counters: Arc::clone(&counters),
            fault: fault.clone(),
            floor,
            floor_lag: Duration::from_millis(options.floor_lag_ms),
            max_batch_bytes: options.flush_batch_bytes,
            durable: DurabilityFloor { last, vote },
            saved_committed: recovered.committed,
            floor_deadline: None,
            latest_committed: Arc::clone(&committed),
            commit_deadline: None,
        };
        let thread = std::thread::Builder::new()
            .name("log-flusher".to_owned())
            .spawn(move || flusher.run())
            .map_err(OpenLogError::Thread)?;

        let store = Self {
            inner: Arc::new(Inner {
                database: Arc::clone(&database),
                tail,
                vote: RwLock::new(vote),
                committed,
                append_sequence: Mutex::new(0),
                queue,
                flusher: Mutex::new(Some(thread)),
                counters,
                fault,
                read_batch_bytes: options.read_batch_bytes,
                _lock: lock,
            }),
        };
        Ok(OpenedLog {
            store,
            database,
            database_options,
            purged: recovered.purged,
            last,
        })
    }

    /// Waits until all queued writes and the durability floor are on disk. Call this on a clean shutdown.
    ///
    /// # Errors
    /// If the storage has failed.
    pub async fn close(&self) -> io::Result<()> {
        let (done, finished) = oneshot::channel();
        let committed = *self.inner.committed.read();
        self.enqueue(LogWrite::Barrier { committed, done })?;
        finished.await.map_err(io::Error::other)?
    }

    /// Reads all entries in `start..end`. Blocking.
    pub(crate) fn read_entries(&self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.read_range(start, end, usize::MAX)
    }

    /// Reads a size-limited, non-empty batch of consecutive entries from `start..end`, beginning at `start`. Blocking.
    ///
    /// # Errors
    /// If an entry has been purged or cannot be read.
    pub(crate) fn read_batch(&self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let entries = self.read_range(start, end, self.inner.read_batch_bytes)?;
        let is_next = |(index, entry): (u64, &Entry)| entry.log_id.index == index;
        if !entries.is_empty() && (start..).zip(&entries).all(is_next) {
            return Ok(entries);
        }
        let detail = format!("the log has no entry {start} any more");
        Err(io::Error::new(io::ErrorKind::NotFound, detail))
    }

    /// Returns `entry` of [`RaftLogReader::entries_stream`] with its proposal, if that was left out. Blocking.
    pub(crate) fn load_deferred(&self, entry: Entry) -> io::Result<Entry> {
        if !matches!(entry.payload, EntryPayload::Normal(ref proposal) if *proposal == EncodedProposal::DEFERRED) {
            return Ok(entry);
        }
        let log_id = entry.log_id;
        let mut found = self.read_entries(log_id.index, log_id.index + 1)?;
        let gone = || {
            io::Error::new(
                io::ErrorKind::NotFound,
                format!("the log has no entry {log_id} any more"),
            )
        };
        found.pop().filter(|stored| stored.log_id == log_id).ok_or_else(gone)
    }

    /// Removes the entries after `last_log_id` from the cache, and queues their removal from disk.
    pub(crate) fn enqueue_truncate(&self, last_log_id: Option<LogId>) -> io::Result<()> {
        let _order = self.inner.append_sequence.lock();
        let mut tail = self.inner.tail.write();
        let nothing_after = |last: LogId| tail.last().is_none_or(|end| end.index <= last.index);
        if last_log_id.is_some_and(nothing_after) {
            return Ok(());
        }
        tail.truncate_after(last_log_id);
        drop(tail);
        self.enqueue(LogWrite::TruncateAfter(last_log_id))
    }

    /// Removes the entries up to `upto` from the cache, and queues their removal from disk. The state machine must
    /// already have applied them. `upto` may be past the end of the log.
    pub(crate) fn enqueue_purge(&self, upto: LogId) -> io::Result<()> {
        let _order = self.inner.append_sequence.lock();
        self.inner.tail.write().purge(upto);
        self.enqueue(LogWrite::Purge(upto))
    }

    fn enqueue(&self, write: LogWrite) -> io::Result<()> {
        self.inner.fault.check()?;
        let sent = self.inner.queue.send(write);
        sent.map_err(|_| io::Error::other(self.inner.fault.raise("write the log", &"its thread is gone")))
    }

    fn check_contiguous(&self, entries: &[Entry]) -> io::Result<()> {
        let mut expected = self.inner.tail.read().next_index();
        for entry in entries {
            let index = entry.log_id.index;
            if expected.is_some_and(|expected| expected != index) {
                let detail = format!("entry {index} does not follow the log, which continues at {expected:?}");
                return Err(io::Error::new(io::ErrorKind::InvalidInput, detail));
            }
            expected = Some(index + 1);
        }
        Ok(())
    }

    /// Reads `start..end` from the cache or disk, up to about `limit_bytes` but at least one entry if any exists.
    fn read_range(&self, start: u64, end: u64, limit_bytes: usize) -> io::Result<Vec<Entry>> {
        let mut found: Vec<Entry> = Vec::new();
        let mut remaining_bytes = limit_bytes;
        let mut next = start;
        while next < end {
            let lookup = self.inner.tail.read().look_up(next, end, remaining_bytes);
            let entries = match lookup {
                TailLookup::Cached(entries) => entries,
                TailLookup::OnDiskUntil(bound) => {
                    let entries = database::read_entries(&self.inner.database, next, bound.min(end), remaining_bytes)
                        .map_err(io::Error::other)?;
                    if entries.is_empty() && !self.is_purged(next) {
                        return Err(io::Error::other(LogError::Hole { index: next }));
                    }
                    entries
                }
                TailLookup::BeginsAt(first) => {
                    next = first;
                    continue;
                }
                TailLookup::PastEnd => break,
            };
            next += entries.len() as u64;
            let bytes: usize = entries.iter().map(approximate_entry_bytes).sum();
            found.extend(entries);
            match remaining_bytes.checked_sub(bytes) {
                Some(rest) if rest > 0 => remaining_bytes = rest,
                Some(_) | None => break,
            }
        }
        Ok(found)
    }

    /// Returns true if `index` has been purged, possibly during the current read.
    fn is_purged(&self, index: u64) -> bool {
        let purged = self.inner.tail.read().purged();
        purged.is_some_and(|purged| index <= purged.index)
    }
}

fn defer_large_proposal(mut entry: Entry) -> Entry {
    if let EntryPayload::Normal(proposal) = &mut entry.payload
        && proposal.len() > MAX_PREFETCHED_PROPOSAL_BYTES
    {
        *proposal = EncodedProposal::DEFERRED;
    }
    entry
}

fn to_half_open_range(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(before) => before.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(last) => last.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    (start, end)
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn entries_stream<RB>(&mut self, range: RB) -> impl Stream<Item = io::Result<Entry>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        // openraft uses this stream only to apply, and collects a thousand entries or more first. Large proposals are
        // therefore left out, and the state machine reads them one at a time.
        let (start, end) = to_half_open_range(&range);
        let log = self.clone();
        let chunks = stream::try_unfold(start, move |next| {
            let chunk = log.read_range(next, end, log.inner.read_batch_bytes);
            futures::future::ready(chunk.map(|entries| {
                let last = entries.last()?.log_id.index;
                Some((
                    stream::iter(entries.into_iter().map(defer_large_proposal).map(Ok)),
                    last + 1,
                ))
            }))
        });
        chunks.try_flatten()
    }

    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let (start, end) = to_half_open_range(&range);
        self.read_range(start, end, usize::MAX)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.read_range(start, end, self.inner.read_batch_bytes)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(*self.inner.vote.read())
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let tail = self.inner.tail.read();
        Ok(LogState {
            last_purged_log_id: tail.purged(),
            last_log_id: tail.last(),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let (done, finished) = oneshot::channel();
        self.enqueue(LogWrite::Vote { vote: *vote, done })?;
        finished.await.map_err(io::Error::other)??;
        *self.inner.vote.write() = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        // Only update memory here. The flusher persists the commit index with the next append, or when the log is idle.
        if committed.is_some() {
            *self.inner.committed.write() = committed;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(*self.inner.committed.read())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        self.check_contiguous(&entries)?;
        let bytes = entries.iter().map(approximate_entry_bytes).sum();
        let counters = &self.inner.counters;
        Counters::add(&counters.appended_entries, entries.len());
        Counters::add(&counters.queued_bytes, bytes);
        Counters::add(&counters.log_bytes, bytes);
        let mut sequence = self.inner.append_sequence.lock();
        *sequence += 1;
        self.inner.tail.write().append(&entries, *sequence);
        self.enqueue(LogWrite::Append {
            entries,
            bytes,
            sequence: *sequence,
            committed: *self.inner.committed.read(),
            done: callback,
        })
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> io::Result<()> {
        self.enqueue_truncate(last_log_id)
    }

    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        self.enqueue_purge(upto)
    }
}
