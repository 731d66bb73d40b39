//! Rows that are added at one end and deleted at the other. RocksDB keeps a tombstone of each until a compaction, and a search from the
//! beginning would pass over all of them for each write: so it is remembered where the rows begin.

use rocksdb::ReadOptions;

use super::{Generation, ReadError, RowChanges};
use crate::keys::Family;

/// The rows of one prefix.
pub(super) struct QueueHead {
    prefix: u8,
    /// No row is before it.
    lower_bound: Vec<u8>,
}

impl QueueHead {
    pub(super) fn new(prefix: u8) -> Self {
        Self {
            prefix,
            lower_bound: vec![prefix],
        }
    }

    /// Keys of the first rows, at most `limit`.
    pub(super) fn first_keys(&mut self, state: &Generation, limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(self.lower_bound.as_slice());
        let found = state.keys(Family::State, &[self.prefix], limit, options)?;
        if let Some(first) = found.first() {
            self.lower_bound.clone_from(first);
        }
        Ok(found)
    }

    /// Notes that `rows` are written: under a leader whose clock is behind, one may come before all others.
    pub(super) fn record_writes(&mut self, rows: &RowChanges) {
        if let Some((first, _)) = rows.range(vec![self.prefix]..).next()
            && *first < self.lower_bound
        {
            self.lower_bound.clone_from(first);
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

    use crate::test_store::{open, write};
    use crate::view::rows::View;

    #[test]
    fn oldest_idempotency_key_lookup_skips_tombstones() {
        let dir = tempfile::tempdir().expect("a folder");
        let store = open(dir.path());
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
            let ended = View::with_overlay(store.stats.state.visible()).ended_idempotency(at(2_000), 1);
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
        assert_eq!(oldest(), Some(7), "one that comes before all others");
    }
}
