//! In-memory state per Kubernetes object, keyed by UID. Entries are removed when their object is deleted, and are lost
//! on restart.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use parking_lot::Mutex;

/// A thread-safe map from an object's UID to its in-memory state. Clones share the entries.
pub(crate) struct UidMap<T>(Arc<Mutex<HashMap<String, T>>>);

impl<T> Clone for UidMap<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Default for UidMap<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<T> UidMap<T> {
    pub(crate) fn with_entries<R>(&self, action: impl FnOnce(&mut HashMap<String, T>) -> R) -> R {
        action(&mut self.0.lock())
    }

    pub(crate) fn get_with<R>(&self, uid: &str, read: impl FnOnce(&T) -> R) -> Option<R> {
        self.with_entries(|all| all.get(uid).map(read))
    }

    /// Sets the entry of `uid`, and returns the previous one.
    pub(crate) fn set(&self, uid: &str, value: T) -> Option<T> {
        self.with_entries(|all| all.insert(uid.to_owned(), value))
    }

    /// Runs `change` on the entry of `uid`, inserting the default value first if there is none.
    pub(crate) fn update<R>(&self, uid: &str, change: impl FnOnce(&mut T) -> R) -> R
    where
        T: Default,
    {
        self.with_entries(|all| change(all.entry(uid.to_owned()).or_default()))
    }
}

/// Removes the entries of deleted objects from a `UidMap`, whatever its value type.
pub(crate) trait Forget {
    fn forget(&self, uid: &str);

    /// Removes every entry whose UID is not in `live_uids`.
    fn keep(&self, live_uids: &HashSet<String>);
}

impl<T> Forget for UidMap<T> {
    fn forget(&self, uid: &str) {
        self.with_entries(|all| all.remove(uid));
    }

    fn keep(&self, live_uids: &HashSet<String>) {
        self.with_entries(|all| all.retain(|uid, _| live_uids.contains(uid)));
    }
}
