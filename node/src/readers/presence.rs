//! Tells a pod that has just started from one that this node knows, whatever token or protocol it reads with.
//!
//! `http/served/first_read.rs` uses this to delay a new pod's first read while a rollout is about to select a pod.
//! Otherwise an application that reads only at startup could never be the canary. A known pod does not wait.

use std::hash::BuildHasher as _;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::principal::Principal;
use parking_lot::Mutex;
use quick_cache::DefaultHashBuilder;
use quick_cache::sync::Cache;

/// How long a silent pod stays known. After that, its address may belong to a new pod.
const KNOWN_FOR: Duration = Duration::from_mins(3);
/// How long a new pod's first read may wait.
const FIRST_READ_WAIT: Duration = Duration::from_secs(8);

/// What this node knows of one pod in one namespace.
#[derive(Default)]
pub(crate) struct Presence {
    last_read: AtomicI64,
    wait_ends: Mutex<Option<Instant>>,
}

impl Presence {
    pub(super) fn record_read(&self, now: Timestamp) {
        self.last_read.store(now.as_millis(), Ordering::Relaxed);
    }

    pub(crate) fn is_known(&self, now: Timestamp) -> bool {
        let silence = now.as_millis().abs_diff(self.last_read.load(Ordering::Relaxed));
        Duration::from_millis(silence) < KNOWN_FOR
    }

    /// Returns when the pod's wait ends, or `None` if it has had its wait. Concurrent reads and retries share one.
    pub(crate) fn begin_wait(&self, now: Instant) -> Option<Instant> {
        let mut wait_ends = self.wait_ends.lock();
        if wait_ends.is_none_or(|end| now >= end + KNOWN_FOR) {
            *wait_ends = Some(now + FIRST_READ_WAIT);
        }
        wait_ends.filter(|end| now < *end)
    }
}

pub(crate) struct Presences {
    pods: Cache<u64, Arc<Presence>>,
    hasher: DefaultHashBuilder,
}

impl Presences {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            pods: Cache::new(capacity),
            hasher: DefaultHashBuilder::default(),
        }
    }

    pub(crate) fn of(
        &self,
        namespace: &NamespacePath,
        principal: &Principal,
        pod_uid: Option<&str>,
        address: IpAddr,
    ) -> Arc<Presence> {
        let key = self.hasher.hash_one((namespace, principal, pod_uid, address));
        let found = self.pods.get_or_insert_with(&key, || Ok::<_, ()>(Arc::default()));
        found.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_waits_once_until_its_address_may_be_reused() {
        let presence = Presence::default();
        let start = Instant::now();
        let end = start + FIRST_READ_WAIT;
        assert_eq!(presence.begin_wait(start), Some(end));
        assert_eq!(presence.begin_wait(start + Duration::from_secs(1)), Some(end));
        assert_eq!(presence.begin_wait(end), None);
        assert!(presence.begin_wait(end + KNOWN_FOR).is_some());

        presence.record_read(Timestamp::from_millis(1_000_000));
        assert!(presence.is_known(Timestamp::from_millis(1_179_999)));
        assert!(!presence.is_known(Timestamp::from_millis(1_180_000)));
    }
}
