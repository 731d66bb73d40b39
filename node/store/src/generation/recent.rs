//! Rows that apply has read or written lately, as they are on disk: most entries ask for the same few again and again.

use std::collections::HashMap;

/// Most bytes that are kept; then all are forgotten.
const MOST_BYTES: usize = 8 << 20;
/// Larger rows are always read from the database.
const MOST_ROW_BYTES: usize = 8 << 10;
/// Memory that a row takes beside its bytes, roughly.
const ROW_OVERHEAD_BYTES: usize = 96;

/// The rows; none is one that is not there.
#[derive(Default)]
pub(super) struct RecentRows {
    rows: HashMap<Vec<u8>, Option<Vec<u8>>>,
    bytes: usize,
}

impl RecentRows {
    /// The row of `key`, if that is known; none within is a row that is not there.
    #[expect(clippy::option_option, reason = "not known and known to be missing are two things")]
    pub(super) fn get(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        self.rows.get(key).map(Option::as_deref)
    }

    /// The row of `key` is `row` from now on.
    pub(super) fn set(&mut self, key: Vec<u8>, row: Option<Vec<u8>>) {
        let size = |row: &Option<Vec<u8>>| row.as_ref().map_or(0, Vec::len);
        let key_bytes = ROW_OVERHEAD_BYTES + key.len();
        if size(&row) > MOST_ROW_BYTES {
            if let Some(before) = self.rows.remove(&key) {
                self.bytes -= key_bytes + size(&before);
            }
            return;
        }
        if self.bytes > MOST_BYTES {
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
    fn a_row_is_known_as_it_was_last_written_until_it_is_too_large() {
        let mut recent = RecentRows::default();
        assert_eq!(recent.get(&key(1)), None);
        recent.set(key(1), Some(vec![1]));
        recent.set(key(1), None);
        assert_eq!(recent.get(&key(1)), Some(None), "it is known to be gone");
        recent.set(key(1), Some(vec![2, 3]));
        assert_eq!(recent.get(&key(1)), Some(Some(&[2, 3][..])));
        assert_eq!(recent.bytes, ROW_OVERHEAD_BYTES + 4 + 2);
        recent.set(key(1), Some(vec![0; MOST_ROW_BYTES + 1]));
        assert_eq!((recent.get(&key(1)), recent.bytes), (None, 0));
    }

    #[test]
    fn memory_is_bounded() {
        let mut recent = RecentRows::default();
        for number in 0..10_000 {
            recent.set(key(number), Some(vec![0; MOST_ROW_BYTES]));
            assert!(recent.bytes <= MOST_BYTES + 2 * MOST_ROW_BYTES, "{}", recent.bytes);
        }
        assert!(recent.get(&key(9_999)).is_some());
    }
}
