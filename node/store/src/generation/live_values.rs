//! Live values that readers have asked for lately, decoded: they ask for the same few again and again.

use std::collections::HashMap;
use std::sync::Arc;

use confman_core::entry::Version;
use parking_lot::RwLock;

/// Most bytes that are kept; then all are forgotten.
const MOST_BYTES: usize = 16 << 20;
/// Larger values are always read from the database.
const MOST_VALUE_BYTES: usize = 16 << 10;
/// Memory that a version takes beside its value.
const VERSION_BYTES: usize = 512;

/// The versions by the key of their row in the database.
#[derive(Default)]
pub(crate) struct LiveValues(RwLock<Known>);

#[derive(Default)]
struct Known {
    versions: HashMap<Vec<u8>, Arc<Version>>,
    bytes: usize,
    /// How many changes of the database have begun and ended; odd during one.
    changes: u64,
}

/// When a value was not known. What is then read from the database may be outdated by the time it is remembered.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Moment(u64);

impl Moment {
    fn is_during_a_change(self) -> bool {
        self.0 % 2 == 1
    }
}

impl LiveValues {
    /// The version whose row has this key, or when it was not known.
    pub(crate) fn get(&self, key: &[u8]) -> Result<Arc<Version>, Moment> {
        let known = self.0.read();
        known.versions.get(key).cloned().ok_or(Moment(known.changes))
    }

    /// Remembers what was read from the database after `moment`, unless something has changed there since.
    pub(crate) fn remember(&self, key: Vec<u8>, version: &Arc<Version>, moment: Moment) {
        let memory = memory_of(version);
        if memory > VERSION_BYTES + MOST_VALUE_BYTES {
            return;
        }
        let mut known = self.0.write();
        if moment != Moment(known.changes) || moment.is_during_a_change() {
            return;
        }
        if known.bytes > MOST_BYTES {
            known.versions = HashMap::new();
            known.bytes = 0;
        }
        if known.versions.insert(key, Arc::clone(version)).is_none() {
            known.bytes += memory;
        }
    }

    /// Forgets the rows with these keys, and changes them in the database by `write`. What is read meanwhile may be the old value or
    /// the new one, and is not remembered.
    pub(crate) fn change<'k, T>(&self, keys: impl Iterator<Item = &'k [u8]>, write: impl FnOnce() -> T) -> T {
        {
            let mut known = self.0.write();
            known.changes += 1;
            for key in keys {
                if let Some(version) = known.versions.remove(key) {
                    known.bytes -= memory_of(&version);
                }
            }
        }
        let written = write();
        self.0.write().changes += 1;
        written
    }
}

/// Memory that a version takes, roughly.
fn memory_of(version: &Version) -> usize {
    let value = version.value.as_ref().map_or(0, |value| value.canonical_bytes().len());
    VERSION_BYTES + value
}

#[cfg(test)]
mod tests {
    use confman_store_samples as samples;

    use super::*;

    fn version(number: u64, value: &str) -> Arc<Version> {
        Arc::new(samples::version("/a", "key", number, value))
    }

    fn moment(values: &LiveValues, key: &[u8]) -> Moment {
        values.get(key).expect_err("it is not known")
    }

    #[test]
    fn what_was_read_before_a_change_or_during_it_is_not_remembered() {
        let values = LiveValues::default();
        let before = moment(&values, b"k");
        let during = values.change([&b"k"[..]].into_iter(), || {
            values.remember(b"k".to_vec(), &version(1, "old"), before);
            moment(&values, b"k")
        });
        for outdated in [before, during] {
            values.remember(b"k".to_vec(), &version(1, "old"), outdated);
        }
        let after = moment(&values, b"k");
        values.remember(b"k".to_vec(), &version(2, "new"), after);
        assert_eq!(values.get(b"k").map(|version| version.number).ok(), Some(2));
        values.change([&b"k"[..]].into_iter(), || moment(&values, b"k"));
        moment(&values, b"k");
        assert_eq!(values.0.read().bytes, 0);
    }

    #[test]
    fn memory_is_bounded() {
        let values = LiveValues::default();
        let large = version(1, &"x".repeat(MOST_VALUE_BYTES));
        for number in 0..10_000_u32 {
            let key = number.to_be_bytes();
            values.remember(key.to_vec(), &large, moment(&values, &key));
            assert!(values.0.read().bytes <= MOST_BYTES + 2 * (MOST_VALUE_BYTES + VERSION_BYTES));
        }
        let too_large = version(1, &"x".repeat(MOST_VALUE_BYTES + 1));
        values.remember(b"k".to_vec(), &too_large, moment(&values, b"k"));
        moment(&values, b"k");
    }
}
