//! The schemas that hold in each namespace, compiled. Reads and writes are many and governance changes seldom, so they are
//! looked up once for each state of governance.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::ids::NamespacePath;
use confman_core::namespace::{iter_lineage, schema_lineage};
use confman_schema::SchemaSet;
use confman_store::{NamespaceMap, SnapshotView};

use super::{Judge, JudgeError};
use crate::auth::access::lineage;

/// Most namespaces whose schemas are kept; then all are forgotten.
const MOST_NAMESPACES: usize = 1_024;

/// What holds in one namespace.
pub(super) struct InForce {
    pub(super) holding: SchemaSet,
    /// Revision of each namespace that a schema is from.
    pub(super) revisions: BTreeMap<NamespacePath, u64>,
    deprecates: bool,
}

/// What was looked up.
#[derive(Default)]
pub(super) struct Known {
    as_of: Arc<NamespaceMap>,
    by_namespace: BTreeMap<NamespacePath, Arc<InForce>>,
}

impl Judge {
    /// The schemas of `namespace`, which must exist, if they deprecate some key; else none.
    ///
    /// # Errors
    /// A schema cannot be read.
    pub fn deprecating(&self, namespace: &NamespacePath) -> Result<SchemaSet, JudgeError> {
        let in_force = match self.known(&self.state.namespaces(), namespace) {
            Some(known) => known,
            None => self.state.read(|view| self.look_up(view, namespace))?,
        };
        Ok(if in_force.deprecates {
            in_force.holding.clone()
        } else {
            SchemaSet::default()
        })
    }

    /// What holds in `namespace`.
    pub(super) fn in_force(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
    ) -> Result<Arc<InForce>, JudgeError> {
        match self.known(view.namespaces(), namespace) {
            Some(known) => Ok(known),
            None => self.look_up(view, namespace),
        }
    }

    fn known(&self, as_of: &Arc<NamespaceMap>, namespace: &NamespacePath) -> Option<Arc<InForce>> {
        let known = self.known.read();
        let is_current = Arc::ptr_eq(&known.as_of, as_of);
        is_current.then(|| known.by_namespace.get(namespace).cloned()).flatten()
    }

    fn look_up(&self, view: &SnapshotView<'_>, namespace: &NamespacePath) -> Result<Arc<InForce>, JudgeError> {
        let lineage = lineage(view.namespaces(), namespace);
        let namespaces: Vec<_> = schema_lineage(iter_lineage(&lineage)).collect();
        let holding = self.holding(view, &namespaces)?;
        let revisions = namespaces.iter().map(|from| (from.path.clone(), from.revision));
        let found = Arc::new(InForce {
            revisions: revisions.collect(),
            deprecates: holding.has_deprecated_keys(),
            holding,
        });
        let mut known = self.known.write();
        if !Arc::ptr_eq(&known.as_of, view.namespaces()) || known.by_namespace.len() >= MOST_NAMESPACES {
            *known = Known {
                as_of: Arc::clone(view.namespaces()),
                by_namespace: BTreeMap::new(),
            };
        }
        known.by_namespace.insert(namespace.clone(), Arc::clone(&found));
        Ok(found)
    }
}
