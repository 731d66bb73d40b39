//! The map of all namespaces that readers share, and how a batch replaces it without copying it.
//!
//! The map before the last change is kept. Once no reader holds it, it catches up and becomes the next map.
//!
//! Temporary roles in the map end by this node's clock, so reads need neither a log entry nor a quorum to refuse them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::namespace::{ConfigNamespace, RoleClock};
use confman_core::schema_changes::SchemaChanges;
use confman_core::snapshot::NamespaceMap;
use parking_lot::Mutex;

const NODE_CLOCK: RoleClock = RoleClock::Node(now);

fn now() -> Timestamp {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_millis(i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX))
}

/// The namespaces that a batch has changed; `None` marks a deleted one.
pub(crate) type ChangedNamespaces = BTreeMap<NamespacePath, Option<Arc<ConfigNamespace>>>;

/// One state of all namespaces. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Namespaces {
    pub(crate) map: Arc<NamespaceMap>,
    pub(crate) schema_changes: Arc<SchemaChanges>,
    previous: Arc<Mutex<Option<Previous>>>,
}

/// The map before the last batch that has changed a namespace, and the changes of that batch.
type Previous = (Arc<NamespaceMap>, ChangedNamespaces);

impl Namespaces {
    /// `map` is that of the state at the log `index`.
    pub(crate) fn new(map: NamespaceMap, index: u64) -> Self {
        let for_readers = map.into_iter().map(|(path, it)| (path, it.judged_by(NODE_CLOCK)));
        Self {
            map: Arc::new(for_readers.collect()),
            schema_changes: Arc::new(SchemaChanges::after(index)),
            previous: Arc::default(),
        }
    }

    /// Returns the state after the batch that has made `changes`, and that ends at the log `index`.
    pub(crate) fn after(&self, changes: ChangedNamespaces, index: u64) -> Self {
        if changes.is_empty() {
            return self.clone();
        }
        let mut schema_changes = Arc::clone(&self.schema_changes);
        for (path, new) in &changes {
            if SchemaChanges::is_change(self.map.get(path).map(AsRef::as_ref), new.as_deref()) {
                Arc::make_mut(&mut schema_changes).push(index, path.clone());
            }
        }

        let mut map = self.reuse_previous().unwrap_or_else(|| (*self.map).clone());
        apply(&mut map, changes.clone());
        Self {
            map: Arc::new(map),
            schema_changes,
            previous: Arc::new(Mutex::new(Some((Arc::clone(&self.map), changes)))),
        }
    }

    /// Returns a map that equals the present one, unless a reader still holds the previous one.
    fn reuse_previous(&self) -> Option<NamespaceMap> {
        let (previous, changes) = self.previous.lock().take()?;
        let mut map = Arc::into_inner(previous)?;
        apply(&mut map, changes);
        Some(map)
    }
}

fn apply(map: &mut NamespaceMap, changes: ChangedNamespaces) {
    for (path, namespace) in changes {
        match namespace {
            Some(namespace) => map.insert(path, namespace.judged_by(NODE_CLOCK)),
            None => map.remove(&path),
        };
    }
}
