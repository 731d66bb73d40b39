//! An in-memory cache of the newest log entries, so that replication and apply normally never read the disk.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use openraft::EntryPayload;

use super::database::RecoveredLog;
use crate::counters::Counters;
use crate::model::{Entry, LogId};

/// Approximate memory of an entry, excluding its payload.
const ENTRY_OVERHEAD_BYTES: usize = 128;
/// Twice the writes that may be in flight. Only a follower that lags further needs older entries, and gets them from disk.
const MAX_ENTRIES: usize = 8_192;

struct CachedEntry {
    entry: Entry,
    bytes: usize,
    /// Sequence number of the append that writes this entry to disk.
    sequence: u64,
}

/// The log's bounds, and a contiguous run of its newest entries. Entries are evicted only once they are on disk.
pub(super) struct TailCache {
    entries: VecDeque<CachedEntry>,
    bytes: usize,
    limit_bytes: usize,
    purged: Option<LogId>,
    /// Index of the log's first entry, if it has any.
    first_index: u64,
    last: Option<LogId>,
    /// Appends up to this sequence number are on disk.
    flushed_sequence: u64,
    counters: Arc<Counters>,
}

pub(super) fn approximate_entry_bytes(entry: &Entry) -> usize {
    ENTRY_OVERHEAD_BYTES
        + match &entry.payload {
            EntryPayload::Blank => 0,
            EntryPayload::Normal(proposal) => proposal.len(),
            EntryPayload::Membership(membership) => membership.nodes().count() * ENTRY_OVERHEAD_BYTES,
        }
}

pub(super) enum TailLookup {
    /// The cached entries, starting at the requested index.
    Cached(Vec<Entry>),
    /// The entry is only on disk, as are all entries before the given index.
    OnDiskUntil(u64),
    /// The entry has been purged; the log begins at the given index.
    BeginsAt(u64),
    /// The requested index is past the end of the log.
    PastEnd,
}

impl TailCache {
    pub(super) fn new(recovered: &RecoveredLog, limit_bytes: usize, counters: Arc<Counters>) -> Self {
        Self {
            entries: VecDeque::new(),
            bytes: 0,
            limit_bytes,
            purged: recovered.purged,
            first_index: recovered.first_index,
            last: recovered.last,
            flushed_sequence: 0,
            counters,
        }
    }

    pub(super) fn purged(&self) -> Option<LogId> {
        self.purged
    }

    pub(super) fn last(&self) -> Option<LogId> {
        self.last
    }

    /// Returns the index that the next entry must have, or `None` if the log is new and any index is allowed.
    pub(super) fn next_index(&self) -> Option<u64> {
        self.last.map(|last| last.index + 1)
    }

    pub(super) fn append(&mut self, entries: &[Entry], sequence: u64) {
        if let (None, Some(first)) = (self.last, entries.first()) {
            self.first_index = first.log_id.index;
        }
        for entry in entries {
            let bytes = approximate_entry_bytes(entry);
            self.bytes += bytes;
            self.last = Some(entry.log_id);
            self.entries.push_back(CachedEntry {
                entry: entry.clone(),
                bytes,
                sequence,
            });
        }
        self.evict();
    }

    pub(super) fn truncate_after(&mut self, last: Option<LogId>) {
        let keep = last.map_or(0, |last| last.index + 1);
        let is_truncated = |cached: &CachedEntry| cached.entry.log_id.index >= keep;
        while self.entries.back().is_some_and(is_truncated) {
            let removed = self.entries.pop_back();
            self.bytes -= removed.map_or(0, |cached| cached.bytes);
        }
        self.last = last.or(self.purged);
        self.update_size_counter();
    }

    /// Removes every entry up to `upto`.
    pub(super) fn purge(&mut self, upto: LogId) {
        let is_purged = |cached: &CachedEntry| cached.entry.log_id.index <= upto.index;
        while self.entries.front().is_some_and(is_purged) {
            self.pop_front();
        }
        self.purged = Some(upto);
        self.first_index = upto.index + 1;
        if self.last.is_none_or(|last| last.index <= upto.index) {
            self.last = Some(upto);
        }
        self.update_size_counter();
    }

    /// Marks the appends up to `sequence` as on disk, which allows their entries to be evicted.
    pub(super) fn mark_flushed(&mut self, sequence: u64) {
        self.flushed_sequence = self.flushed_sequence.max(sequence);
        self.evict();
    }

    /// Looks up the entries in `index..end`, up to about `limit_bytes` but at least one.
    pub(super) fn look_up(&self, index: u64, end: u64, limit_bytes: usize) -> TailLookup {
        let Some(last) = self.last.filter(|last| index <= last.index) else {
            return TailLookup::PastEnd;
        };
        if index < self.first_index {
            return TailLookup::BeginsAt(self.first_index);
        }
        let first = self.entries.front().map(|cached| cached.entry.log_id.index);
        match first.and_then(|first| index.checked_sub(first)) {
            Some(skipped) => {
                let skipped = usize::try_from(skipped).expect("an offset into a deque");
                TailLookup::Cached(self.clone_range(skipped, end, limit_bytes))
            }
            // Bound the read: the disk may still have entries past the end, whose truncation is queued.
            None => TailLookup::OnDiskUntil(first.unwrap_or(last.index + 1)),
        }
    }

    fn clone_range(&self, skipped: usize, end: u64, limit_bytes: usize) -> Vec<Entry> {
        let mut bytes = 0;
        self.entries
            .range(skipped..)
            .take_while(|cached| cached.entry.log_id.index < end)
            .take_while(|cached| {
                let taken = bytes;
                bytes += cached.bytes;
                taken == 0 || bytes <= limit_bytes
            })
            .map(|cached| cached.entry.clone())
            .collect()
    }

    fn evict(&mut self) {
        let flushed = self.flushed_sequence;
        let is_over_limit = |tail: &Self| tail.bytes > tail.limit_bytes || tail.entries.len() > MAX_ENTRIES;
        while is_over_limit(self) && self.entries.front().is_some_and(|cached| cached.sequence <= flushed) {
            self.pop_front();
        }
        self.update_size_counter();
    }

    fn pop_front(&mut self) {
        if let Some(cached) = self.entries.pop_front() {
            self.bytes -= cached.bytes;
        }
    }

    fn update_size_counter(&self) {
        self.counters
            .tail_cache_bytes
            .store(self.bytes as u64, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_store::log_id;

    fn blank(index: u64) -> Entry {
        Entry {
            log_id: log_id(index),
            payload: EntryPayload::Blank,
        }
    }

    fn tail(limit_entries: usize) -> TailCache {
        let limit_bytes = limit_entries * ENTRY_OVERHEAD_BYTES;
        TailCache::new(&RecoveredLog::default(), limit_bytes, Arc::default())
    }

    fn cached(tail: &TailCache, index: u64) -> Option<Vec<u64>> {
        match tail.look_up(index, u64::MAX, usize::MAX) {
            TailLookup::Cached(entries) => Some(entries.iter().map(|entry| entry.log_id.index).collect()),
            TailLookup::OnDiskUntil(_) | TailLookup::BeginsAt(_) | TailLookup::PastEnd => None,
        }
    }

    #[test]
    fn entries_are_evicted_only_after_flush() {
        let mut tail = tail(2);
        tail.append(&[blank(1), blank(2), blank(3)], 1);
        tail.append(&[blank(4)], 2);
        assert_eq!(cached(&tail, 1), Some(vec![1, 2, 3, 4]));
        tail.mark_flushed(1);
        assert_eq!(cached(&tail, 3), Some(vec![3, 4]));
        assert!(matches!(tail.look_up(1, 9, 0), TailLookup::OnDiskUntil(3)));
    }

    #[test]
    fn small_entries_are_limited_by_count() {
        let mut tail = tail(10 * MAX_ENTRIES);
        tail.append(&(0..=MAX_ENTRIES as u64).map(blank).collect::<Vec<_>>(), 1);
        assert!(cached(&tail, 0).is_some(), "not on disk yet");
        tail.mark_flushed(1);
        assert!(matches!(tail.look_up(0, 9, 0), TailLookup::OnDiskUntil(1)));
    }

    #[test]
    fn rewritten_entry_survives_flush_of_replaced_entry() {
        let mut tail = tail(0);
        tail.append(&[blank(1), blank(2)], 1);
        tail.truncate_after(Some(log_id(1)));
        tail.append(&[blank(2)], 2);
        tail.mark_flushed(1);
        assert_eq!(cached(&tail, 2), Some(vec![2]));
    }

    #[test]
    fn lookup_respects_byte_limit_but_returns_one_entry() {
        let mut tail = tail(9);
        tail.append(&[blank(1), blank(2), blank(3)], 1);
        let length = |limit| match tail.look_up(1, 9, limit) {
            TailLookup::Cached(entries) => entries.len(),
            TailLookup::OnDiskUntil(_) | TailLookup::BeginsAt(_) | TailLookup::PastEnd => 0,
        };
        assert_eq!(length(0), 1);
        assert_eq!(length(2 * ENTRY_OVERHEAD_BYTES), 2);
        assert_eq!(length(usize::MAX), 3);
    }

    #[test]
    fn purge_past_end_advances_last_log_id() {
        let mut tail = tail(9);
        tail.append(&[blank(1)], 1);
        tail.purge(log_id(5));
        assert_eq!(tail.last(), Some(log_id(5)));
        assert!(matches!(tail.look_up(1, 9, 0), TailLookup::BeginsAt(6)));
        assert!(matches!(tail.look_up(6, 9, 0), TailLookup::PastEnd));
    }
}
