//! Finds the first rows of a key range that is used as a queue: appended at one end and deleted at the other.
//!
//! RocksDB keeps a tombstone for each deleted row until compaction, and a scan from the start would step over all of
//! them on every write. The position of the first live row is therefore cached.

use rocksdb::ReadOptions;

use super::{Generation, ReadError, RowChanges};
use crate::keys::{Family, RowKey};

/// The cached start of the live rows under one key prefix.
pub(super) struct QueueHead {
    prefix: u8,
    /// A lower bound on the keys of live rows.
    lower_bound: Vec<u8>,
}

impl QueueHead {
    pub(super) fn new(prefix: u8) -> Self {
        Self {
            prefix,
            lower_bound: vec![prefix],
        }
    }

    /// Returns the first `limit` keys, and advances the lower bound to the first of them.
    pub(super) fn first_keys(&mut self, state: &Generation, limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(self.lower_bound.as_slice());
        let found = state.list_row_keys(Family::State, &[self.prefix], limit, options)?;
        if let Some(first) = found.first() {
            self.lower_bound.clone_from(first);
        }
        Ok(found)
    }

    /// Moves the lower bound back if `rows` has an earlier key, which happens under a leader whose clock is behind.
    pub(super) fn record_writes(&mut self, rows: &RowChanges) {
        if let Some((first, _)) = rows.range(RowKey::from(&[self.prefix][..])..).next()
            && first[..] < self.lower_bound[..]
        {
            self.lower_bound = first.to_vec();
        }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::idempotency::IdempotencyRecord;
    use confman_core::ids::Timestamp;
    use confman_core::state::{Change, StateView as _};
    use confman_store_samples::idempotency;
    use rocksdb::perf::{PerfContext, PerfMetric, PerfStatsLevel, set_perf_stats};

    use crate::test_store::{temp_store, write};
    use crate::view::rows::View;

    #[test]
    fn oldest_idempotency_key_lookup_skips_tombstones() {
        let (_dir, store) = temp_store();
        let at = Timestamp::from_millis;
        let put = |end| {
            Change::PutIdempotency(Box::new(IdempotencyRecord {
                ends_at: at(end),
                ..idempotency()
            }))
        };
        let delete = |end| Change::DeleteIdempotency {
            ends_at: at(end),
            key: idempotency().key,
        };
        let oldest = || {
            let ended = View::with_overlay(store.stats.state.visible_state()).ended_idempotency(at(2_000), 1);
            ended.expect("a read").first().map(|(end, _)| end.as_millis())
        };
        write(&store, 1, (0..=1_000).map(put).collect());
        write(&store, 2, (0..1_000).map(delete).collect());
        set_perf_stats(PerfStatsLevel::EnableCount);
        let mut counted = PerfContext::default();
        for tombstones in [1_000, 0] {
            counted.reset();
            assert_eq!(oldest(), Some(1_000));
            assert_eq!(counted.metric(PerfMetric::InternalDeleteSkippedCount), tombstones);
        }
        write(&store, 3, vec![put(7)]);
        assert_eq!(oldest(), Some(7), "a key below the cached bound");
    }
}
