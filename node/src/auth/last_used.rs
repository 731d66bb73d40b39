//! Tracks when each API key was last used on this node. Kept in memory and not replicated.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};

use confman_api::limits;
use confman_core::ids::Timestamp;
use parking_lot::RwLock;

/// Time of last use by key name, for at most [`limits::API_KEYS`] keys.
#[derive(Default)]
pub(crate) struct LastUsed {
    times: RwLock<BTreeMap<String, AtomicI64>>,
}

impl LastUsed {
    pub(crate) fn record(&self, name: &str, now: Timestamp) {
        if let Some(time) = self.times.read().get(name) {
            time.fetch_max(now.as_millis(), Ordering::Relaxed);
            return;
        }
        let mut times = self.times.write();
        if times.len() < limits::API_KEYS.value {
            times.insert(name.to_owned(), AtomicI64::new(now.as_millis()));
        }
    }

    /// Returns when the named key was last used on this node, or `None` if no use is recorded since the node started.
    pub(crate) fn get(&self, name: &str) -> Option<Timestamp> {
        let millis = self.times.read().get(name)?.load(Ordering::Relaxed);
        Some(Timestamp::from_millis(millis))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_use_wins_and_memory_is_bounded() {
        let used = LastUsed::default();
        assert_eq!(used.get("reader"), None);
        used.record("reader", Timestamp::from_millis(20));
        used.record("reader", Timestamp::from_millis(10));
        assert_eq!(used.get("reader"), Some(Timestamp::from_millis(20)));
        for count in 0..2 * limits::API_KEYS.value {
            used.record(&format!("key-{count}"), Timestamp::from_millis(1));
        }
        assert!(used.times.read().len() <= limits::API_KEYS.value);
    }
}
