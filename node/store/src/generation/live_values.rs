//! Caches decoded live values for readers, which tend to request the same few keys repeatedly.

use std::collections::HashMap;
use std::sync::Arc;

use confman_core::entry::Version;
use parking_lot::RwLock;

/// Size limit of the cache in bytes. Once it is exceeded, the next insert clears the whole cache.
const MAX_CACHE_BYTES: usize = 16 << 20;
/// Size of the largest value that is cached, in bytes.
const MAX_VALUE_BYTES: usize = 16 << 10;
/// Approximate memory of a version, excluding its value.
const VERSION_OVERHEAD_BYTES: usize = 512;

/// Cached live versions, and those that rollouts serve in their place, by database row key.
#[derive(Default)]
pub(crate) struct LiveValueCache(RwLock<Inner>);

#[derive(Default)]
struct Inner {
    versions: HashMap<Vec<u8>, Arc<Version>>,
    bytes: usize,
    /// Incremented before and after each database write, so it is odd while one is in progress.
    epoch: u64,
}

/// The cache's write counter at the time of a miss. Used to detect a write between reading a value and caching it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct CacheEpoch(u64);

impl CacheEpoch {
    fn is_mid_write(self) -> bool {
        self.0 % 2 == 1
    }
}

impl LiveValueCache {
    /// Returns the cached version, or on a miss the epoch to pass to `insert`.
    pub(crate) fn get(&self, key: &[u8]) -> Result<Arc<Version>, CacheEpoch> {
        let inner = self.0.read();
        inner.versions.get(key).cloned().ok_or(CacheEpoch(inner.epoch))
    }

    /// Caches a version read from the database, unless it is too large or a write has overlapped or followed `epoch`.
    pub(crate) fn insert(&self, key: Vec<u8>, version: &Arc<Version>, epoch: CacheEpoch) {
        let memory = approximate_size(version);
        if memory > VERSION_OVERHEAD_BYTES + MAX_VALUE_BYTES {
            return;
        }
        let mut inner = self.0.write();
        if epoch != CacheEpoch(inner.epoch) || epoch.is_mid_write() {
            return;
        }
        if inner.bytes > MAX_CACHE_BYTES {
            inner.versions = HashMap::new();
            inner.bytes = 0;
        }
        if inner.versions.insert(key, Arc::clone(version)).is_none() {
            inner.bytes += memory;
        }
    }

    /// Evicts `keys`, then runs `write`. A concurrent read may see the old or the new value, and is not cached.
    pub(crate) fn invalidate_during<'k, T>(
        &self,
        keys: impl Iterator<Item = &'k [u8]>,
        write: impl FnOnce() -> T,
    ) -> T {
        {
            let mut inner = self.0.write();
            inner.epoch += 1;
            for key in keys {
                if let Some(version) = inner.versions.remove(key) {
                    inner.bytes -= approximate_size(&version);
                }
            }
        }
        let written = write();
        self.0.write().epoch += 1;
        written
    }
}

fn approximate_size(version: &Version) -> usize {
    let value = version.value.as_ref().map_or(0, |value| value.canonical_bytes().len());
    VERSION_OVERHEAD_BYTES + value
}

#[cfg(test)]
mod tests {
    use confman_store_samples as samples;

    use super::*;

    fn version(number: u64, value: &str) -> Arc<Version> {
        Arc::new(samples::version("/a", "key", number, value))
    }

    fn expect_miss(values: &LiveValueCache, key: &[u8]) -> CacheEpoch {
        values.get(key).expect_err("a cache miss")
    }

    #[test]
    fn value_read_before_or_during_write_is_not_cached() {
        let values = LiveValueCache::default();
        let before = expect_miss(&values, b"k");
        let during = values.invalidate_during([&b"k"[..]].into_iter(), || {
            values.insert(b"k".to_vec(), &version(1, "old"), before);
            expect_miss(&values, b"k")
        });
        for outdated in [before, during] {
            values.insert(b"k".to_vec(), &version(1, "old"), outdated);
        }
        let after = expect_miss(&values, b"k");
        values.insert(b"k".to_vec(), &version(2, "new"), after);
        assert_eq!(values.get(b"k").map(|version| version.number).ok(), Some(2));
        values.invalidate_during([&b"k"[..]].into_iter(), || expect_miss(&values, b"k"));
        expect_miss(&values, b"k");
        assert_eq!(values.0.read().bytes, 0);
    }

    #[test]
    fn memory_is_bounded() {
        let values = LiveValueCache::default();
        let large = version(1, &"x".repeat(MAX_VALUE_BYTES));
        for number in 0..10_000_u32 {
            let key = number.to_be_bytes();
            values.insert(key.to_vec(), &large, expect_miss(&values, &key));
            assert!(values.0.read().bytes <= MAX_CACHE_BYTES + 2 * (MAX_VALUE_BYTES + VERSION_OVERHEAD_BYTES));
        }
        let too_large = version(1, &"x".repeat(MAX_VALUE_BYTES + 1));
        values.insert(b"k".to_vec(), &too_large, expect_miss(&values, b"k"));
        expect_miss(&values, b"k");
    }
}
