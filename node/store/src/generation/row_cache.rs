//! Caches encoded rows that the state machine recently read or wrote. Most log entries need the same few rows.

use std::collections::HashMap;

/// Size limit of the cache in bytes. Once it is exceeded, the next insert clears the whole cache.
const MAX_CACHE_BYTES: usize = 8 << 20;
/// Size of the largest row that is cached, in bytes.
const MAX_ROW_BYTES: usize = 8 << 10;
/// Approximate memory of a cached row, excluding its key and value.
const ROW_OVERHEAD_BYTES: usize = 96;

/// Encoded rows by key. A `None` value records that the row does not exist.
#[derive(Default)]
pub(super) struct RowCache {
    rows: HashMap<Vec<u8>, Option<Vec<u8>>>,
    bytes: usize,
}

impl RowCache {
    /// Returns `None` on a cache miss, and `Some(None)` if the row is known not to exist.
    #[expect(clippy::option_option, reason = "a cache miss differs from a cached absence")]
    pub(super) fn get(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        self.rows.get(key).map(Option::as_deref)
    }

    /// Records a write. Deleted rows and index rows, which have no value, are rarely read back and so are not cached.
    pub(super) fn record_write(&mut self, key: Vec<u8>, row: Option<Vec<u8>>) {
        if row.as_ref().is_none_or(Vec::is_empty) {
            self.remove(&key);
        } else {
            self.set(key, row);
        }
    }

    fn remove(&mut self, key: &[u8]) {
        if let Some(before) = self.rows.remove(key) {
            self.bytes -= ROW_OVERHEAD_BYTES + key.len() + before.map_or(0, |row| row.len());
        }
    }

    /// Caches `row` under `key`. If the row is too large to cache, only removes the previous entry for `key`.
    pub(super) fn set(&mut self, key: Vec<u8>, row: Option<Vec<u8>>) {
        let size = |row: &Option<Vec<u8>>| row.as_ref().map_or(0, Vec::len);
        let key_bytes = ROW_OVERHEAD_BYTES + key.len();
        if size(&row) > MAX_ROW_BYTES {
            return self.remove(&key);
        }
        if self.bytes > MAX_CACHE_BYTES {
            *self = Self::default();
        }
        self.bytes += size(&row);
        match self.rows.insert(key, row) {
            Some(before) => self.bytes -= size(&before),
            None => self.bytes += key_bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: u32) -> Vec<u8> {
        number.to_be_bytes().to_vec()
    }

    #[test]
    fn last_written_row_is_cached_unless_too_large() {
        let mut cache = RowCache::default();
        assert_eq!(cache.get(&key(1)), None);
        cache.set(key(1), Some(vec![1]));
        cache.set(key(1), None);
        assert_eq!(cache.get(&key(1)), Some(None), "the absence is cached");
        cache.set(key(1), Some(vec![2, 3]));
        assert_eq!(cache.get(&key(1)), Some(Some(&[2, 3][..])));
        assert_eq!(cache.bytes, ROW_OVERHEAD_BYTES + 4 + 2);
        cache.set(key(1), Some(vec![0; MAX_ROW_BYTES + 1]));
        assert_eq!((cache.get(&key(1)), cache.bytes), (None, 0));
    }

    #[test]
    fn deletion_and_index_row_drop_the_cached_row() {
        for (before, written) in [(Some(vec![1]), None), (None, Some(Vec::new()))] {
            let mut cache = RowCache::default();
            cache.set(key(1), before);
            cache.record_write(key(1), written);
            assert_eq!((cache.get(&key(1)), cache.bytes), (None, 0));
        }
    }

    #[test]
    fn memory_is_bounded() {
        let mut cache = RowCache::default();
        for number in 0..10_000 {
            cache.set(key(number), Some(vec![0; MAX_ROW_BYTES]));
            assert!(cache.bytes <= MAX_CACHE_BYTES + 2 * MAX_ROW_BYTES, "{}", cache.bytes);
        }
        assert!(cache.get(&key(9_999)).is_some());
    }
}
