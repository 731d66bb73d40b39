//! Caches the rows that the state machine recently read or wrote. Most log entries need the same few rows.
//!
//! Readers use it too, but never fill it. RocksDB's sequence numbers tell whether a cached row belongs to their snapshot.

use std::collections::HashMap;
use std::sync::Arc;

use super::row::Row;

/// Size limit of the cache in bytes. Once it is exceeded, the next insert clears the whole cache.
const MAX_CACHE_BYTES: usize = 8 << 20;
/// Encoded size of the largest row that is cached, in bytes.
const MAX_ROW_BYTES: usize = 8 << 10;
/// Memory of a cached row beyond its key and contents: a slot in a half-empty table, and an `Arc` with its counts.
const ROW_OVERHEAD_BYTES: usize = 2 * size_of::<(Vec<u8>, CachedRow)>() + size_of::<Row>() + 2 * size_of::<usize>();

#[derive(Clone)]
pub(super) struct CachedRow {
    /// `None` records that the row does not exist.
    pub(super) row: Option<Arc<Row>>,
    bytes: usize,
    /// The row has not changed after this sequence number.
    since: u64,
}

#[derive(Default)]
pub(super) struct RowCache {
    rows: HashMap<Vec<u8>, CachedRow>,
    bytes: usize,
    /// Every write up to this sequence number has been recorded.
    sequence: u64,
}

impl RowCache {
    pub(super) fn get(&self, key: &[u8]) -> Option<CachedRow> {
        self.rows.get(key).cloned()
    }

    /// Returns the row only if the database had the same one at `sequence`. An older reader must not see a later write,
    /// and a newer one may see a write that is not recorded yet.
    pub(super) fn get_at(&self, key: &[u8], sequence: u64) -> Option<CachedRow> {
        self.get(key)
            .filter(|cached| (cached.since..=self.sequence).contains(&sequence))
    }

    /// Starts recording the batch that has brought the database to `sequence`. Keep the cache locked until its last row.
    pub(super) fn advance_to(&mut self, sequence: u64) {
        self.sequence = sequence;
    }

    /// Records a write. Deleted rows, and others that are rarely read back, only leave the cache.
    pub(super) fn record_write(&mut self, key: &[u8], row: Option<Row>) {
        match row.filter(Row::is_read_back) {
            Some(row) => self.set(key, Some(row)),
            None => self.remove(key),
        }
    }

    fn remove(&mut self, key: &[u8]) {
        if let Some(before) = self.rows.remove(key) {
            self.bytes -= before.bytes;
        }
    }

    /// Caches `row` under `key`. If the row is too large to cache, only removes the previous entry for `key`.
    pub(super) fn set(&mut self, key: &[u8], row: Option<Row>) {
        if row.as_ref().is_some_and(|row| row.bytes().len() > MAX_ROW_BYTES) {
            return self.remove(key);
        }
        if self.bytes > MAX_CACHE_BYTES {
            self.clear();
        }
        let cached = CachedRow {
            bytes: ROW_OVERHEAD_BYTES + key.len() + row.as_ref().map_or(0, Row::memory_bytes),
            row: row.map(Arc::new),
            since: self.sequence,
        };
        self.bytes += cached.bytes;
        if let Some(slot) = self.rows.get_mut(key) {
            self.bytes -= std::mem::replace(slot, cached).bytes;
        } else {
            self.rows.insert(key.to_vec(), cached);
        }
    }

    pub(super) fn clear(&mut self) {
        self.rows = HashMap::new();
        self.bytes = 0;
    }
}

#[cfg(test)]
mod tests {
    use confman_core::publish_request::RequestState;
    use confman_store_samples as samples;

    use super::*;

    fn key(number: u32) -> Vec<u8> {
        number.to_be_bytes().to_vec()
    }

    fn row(length: usize) -> Row {
        Row::from_bytes(vec![0; length])
    }

    fn request(state: RequestState) -> Row {
        Row::from_request(Box::new(samples::request("r1", state, 1)))
    }

    #[test]
    fn last_written_row_is_cached_unless_too_large() {
        let mut cache = RowCache::default();
        assert!(cache.get(&key(1)).is_none());
        cache.set(&key(1), Some(row(1)));
        cache.set(&key(1), None);
        assert!(cache.get(&key(1)).expect("the absence is cached").row.is_none());
        cache.set(&key(1), Some(row(2)));
        let cached = cache.get(&key(1)).expect("a hit").row.expect("a row");
        assert_eq!(cached.bytes().len(), 2);
        assert_eq!(cache.bytes, ROW_OVERHEAD_BYTES + 4 + 2);
        cache.set(&key(1), Some(row(MAX_ROW_BYTES + 1)));
        assert_eq!((cache.rows.len(), cache.bytes), (0, 0));
    }

    #[test]
    fn deletion_index_row_and_closed_request_drop_the_cached_row() {
        for (before, written) in [
            (Some(row(1)), None),
            (None, Some(row(0))),
            (
                Some(request(RequestState::Approved)),
                Some(request(RequestState::Published)),
            ),
        ] {
            let mut cache = RowCache::default();
            cache.set(&key(1), before);
            cache.record_write(&key(1), written);
            assert_eq!((cache.rows.len(), cache.bytes), (0, 0));
        }
    }

    #[test]
    fn row_is_served_from_its_write_to_the_last_recorded_one() {
        let mut cache = RowCache::default();
        cache.advance_to(5);
        cache.record_write(&key(1), Some(row(1)));
        cache.advance_to(8);
        let hits = [4, 5, 8, 9].map(|sequence| cache.get_at(&key(1), sequence).is_some());
        assert_eq!(hits, [false, true, true, false]);
    }

    #[test]
    fn memory_of_both_forms_is_bounded() {
        let mut cache = RowCache::default();
        let most_rows = MAX_CACHE_BYTES / request(RequestState::Approved).memory_bytes();
        for number in 0..2_000 {
            cache.set(&key(number), Some(request(RequestState::Approved)));
            assert!(cache.rows.len() <= most_rows);
        }
        assert!(cache.get(&key(0)).is_none());
        assert!(cache.get(&key(1_999)).is_some());
    }
}
