//! Rows that apply has read or written lately, as they are on disk: most entries ask for the same few again and again.

use std::collections::HashMap;

/// Most bytes that are kept; then all are forgotten.
const MAX_CACHE_BYTES: usize = 8 << 20;
/// Larger rows are always read from the database.
const MAX_ROW_BYTES: usize = 8 << 10;
/// Memory that a row takes beside its bytes, roughly.
const ROW_OVERHEAD_BYTES: usize = 96;

/// The rows; none is one that is not there.
#[derive(Default)]
pub(super) struct RowCache {
    rows: HashMap<Vec<u8>, Option<Vec<u8>>>,
    bytes: usize,
}

impl RowCache {
    /// The row of `key`, if that is known; none within is a row that is not there.
    #[expect(clippy::option_option, reason = "not known and known to be missing are two things")]
    pub(super) fn get(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        self.rows.get(key).map(Option::as_deref)
    }

    /// The row of `key` is `row` from now on.
    pub(super) fn set(&mut self, key: Vec<u8>, row: Option<Vec<u8>>) {
        let size = |row: &Option<Vec<u8>>| row.as_ref().map_or(0, Vec::len);
        let key_bytes = ROW_OVERHEAD_BYTES + key.len();
        if size(&row) > MAX_ROW_BYTES {
            if let Some(before) = self.rows.remove(&key) {
                self.bytes -= key_bytes + size(&before);
            }
            return;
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
        assert_eq!(cache.get(&key(1)), Some(None), "it is known to be gone");
        cache.set(key(1), Some(vec![2, 3]));
        assert_eq!(cache.get(&key(1)), Some(Some(&[2, 3][..])));
        assert_eq!(cache.bytes, ROW_OVERHEAD_BYTES + 4 + 2);
        cache.set(key(1), Some(vec![0; MAX_ROW_BYTES + 1]));
        assert_eq!((cache.get(&key(1)), cache.bytes), (None, 0));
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
