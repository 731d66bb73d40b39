//! What the operator remembers of single objects, by UID. Nothing of it outlives its object, and a restart forgets all of it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use parking_lot::Mutex;

/// One `T` an object. Cheap to clone; all clones remember the same.
pub struct UidMap<T>(Arc<Mutex<HashMap<String, T>>>);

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
    /// Works with all that is remembered, while nobody else does.
    pub fn with<R>(&self, action: impl FnOnce(&mut HashMap<String, T>) -> R) -> R {
        action(&mut self.0.lock())
    }

    /// What `look` says of the object `uid`; none where nothing is remembered.
    pub fn get_with<R>(&self, uid: &str, read: impl FnOnce(&T) -> R) -> Option<R> {
        self.with(|all| all.get(uid).map(read))
    }

    /// Remembers `what` of the object `uid`, and gives what was remembered before.
    pub fn set(&self, uid: &str, value: T) -> Option<T> {
        self.with(|all| all.insert(uid.to_owned(), value))
    }

    /// Changes what is remembered of the object `uid`, beginning with nothing.
    pub fn change<R>(&self, uid: &str, change: impl FnOnce(&mut T) -> R) -> R
    where
        T: Default,
    {
        self.with(|all| change(all.entry(uid.to_owned()).or_default()))
    }
}

/// Whatever is remembered, it can be forgotten.
pub trait Forget {
    /// Forgets the object `uid`.
    fn forget(&self, uid: &str);

    /// Forgets every object but those that are `there`.
    fn keep(&self, live_uids: &HashSet<String>);
}

impl<T> Forget for UidMap<T> {
    fn forget(&self, uid: &str) {
        self.with(|all| all.remove(uid));
    }

    fn keep(&self, live_uids: &HashSet<String>) {
        self.with(|all| all.retain(|uid, _| live_uids.contains(uid)));
    }
}
