//! Coordinates the new `ConfigNamespace`s that share one copy of a cluster's CAs. They take turns at writing it,
//! because concurrent updates conflict, and then share one check of it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_crds::ConfigNamespace;
use kube::ResourceExt as _;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use crate::names::ClusterNames;

/// A check is shared only briefly, because the copy may be edited.
const MAX_AGE: Duration = Duration::from_secs(2);

/// The Kubernetes namespace of a copy, and the cluster whose CAs it holds.
type Key = (String, ClusterNames);
type Entry = Arc<tokio::sync::Mutex<Option<CheckedCopy>>>;

/// Clones share state.
#[derive(Clone, Default)]
pub(crate) struct CaCopies {
    entries: Arc<Mutex<BTreeMap<Key, Entry>>>,
}

/// A copy that was up to date.
pub(crate) struct CheckedCopy {
    pub name: String,
    pub ca_digest: String,
    pub checked_at: Instant,
}

impl CheckedCopy {
    /// Whether the copy had the CAs with this digest a moment ago.
    pub(crate) fn is_current(&self, ca_digest: &str) -> bool {
        self.ca_digest == ca_digest && self.is_recent()
    }

    fn is_recent(&self) -> bool {
        self.checked_at.elapsed() < MAX_AGE
    }
}

impl CaCopies {
    /// Waits for the turn of `object` at its copy.
    pub(crate) async fn lock(&self, object: &ConfigNamespace) -> OwnedMutexGuard<Option<CheckedCopy>> {
        self.entry(object).lock_owned().await
    }

    fn entry(&self, object: &ConfigNamespace) -> Entry {
        let key = (
            object.namespace().unwrap_or_default(),
            ClusterNames::referred_to_by(object),
        );
        let mut entries = self.entries.lock();
        entries.retain(|_, entry| Arc::strong_count(entry) > 1 || has_recent_check(entry));
        Arc::clone(entries.entry(key).or_default())
    }
}

fn has_recent_check(entry: &Entry) -> bool {
    entry
        .try_lock()
        .is_ok_and(|copy| copy.as_ref().is_some_and(CheckedCopy::is_recent))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use serde_json::json;

    use super::*;

    fn object(namespace: &str, cluster: &str) -> ConfigNamespace {
        let object = json!({"metadata": {"name": "a", "namespace": namespace},
            "spec": {"clusterRef": {"name": cluster, "namespace": "config"}, "path": "/a"}});
        serde_json::from_value(object).expect("a namespace")
    }

    #[test]
    fn only_objects_of_one_copy_take_turns() {
        let copies = CaCopies::default();
        let try_lock = |namespace, cluster| copies.lock(&object(namespace, cluster)).now_or_never();
        let turn = try_lock("team", "demo").expect("it is free");
        assert!(try_lock("other", "demo").is_some());
        assert!(try_lock("team", "other").is_some());
        assert!(try_lock("team", "demo").is_none());
        drop(turn);
        assert!(try_lock("team", "demo").is_some());
        assert_eq!(copies.entries.lock().len(), 1);
    }

    #[tokio::test]
    async fn check_is_shared_until_it_is_old_or_the_ca_changes() {
        let copies = CaCopies::default();
        let object = object("team", "demo");
        *copies.lock(&object).await = Some(CheckedCopy {
            name: "ca".to_owned(),
            ca_digest: "first".to_owned(),
            // A time ahead keeps the check recent on a slow machine.
            checked_at: Instant::now() + Duration::from_hours(1),
        });
        let mut copy = copies.lock(&object).await.take().expect("it is remembered");
        assert!(copy.is_current("first"));
        assert!(!copy.is_current("second"));
        copy.checked_at = Instant::now().checked_sub(MAX_AGE).expect("an earlier time");
        assert!(!copy.is_current("first"));
    }
}
