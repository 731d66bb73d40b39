//! Caches the compiled schemas that apply to each namespace. Governance changes far less often than values are read and
//! written, so the cache is only rebuilt when the namespaces change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use confman_core::ids::NamespacePath;
use confman_core::namespace::{iter_lineage, schema_lineage};
use confman_core::snapshot::{NamespaceMap, Snapshot, lineage};
use confman_schema::SchemaSet;

use super::{ValidationError, Validator};

/// The cache is cleared when it reaches this size.
const MAX_CACHED_NAMESPACES: usize = 1_024;

/// The compiled schemas that apply to one namespace.
pub struct ActiveSchemas {
    pub schema_set: SchemaSet,
    /// The revision of each namespace that contributes a schema.
    pub(super) revisions: BTreeMap<NamespacePath, u64>,
    has_deprecations: bool,
}

impl ActiveSchemas {
    /// Returns the schemas if they deprecate any key; otherwise an empty set.
    pub fn deprecation_schemas(&self) -> SchemaSet {
        if self.has_deprecations {
            self.schema_set.clone()
        } else {
            SchemaSet::default()
        }
    }
}

/// The `ActiveSchemas` of each namespace, valid only for the namespace map `as_of`.
#[derive(Default)]
pub(super) struct ActiveSchemaCache {
    /// Identifies the map without keeping outdated namespaces in memory.
    as_of: Weak<NamespaceMap>,
    by_namespace: BTreeMap<NamespacePath, Arc<ActiveSchemas>>,
    /// The schemas that `by_namespace` keeps alive, even if the schema cache has evicted them, and their size.
    counted: BTreeSet<usize>,
    bytes: usize,
    max_bytes: usize,
}

impl ActiveSchemaCache {
    pub(super) fn new(max_bytes: usize) -> Self {
        Self {
            max_bytes,
            ..Self::default()
        }
    }
}

impl Validator {
    pub(super) fn clear_active_schemas(&self) {
        let cache = &mut *self.active_schemas.write();
        *cache = ActiveSchemaCache::new(cache.max_bytes);
    }

    pub fn active_schemas<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
    ) -> Result<Arc<ActiveSchemas>, ValidationError<V::Error>> {
        match self.cached_schemas(view.namespaces(), namespace) {
            Some(cached) => Ok(cached),
            None => self.load_schemas(view, namespace),
        }
    }

    pub fn cached_schemas(&self, as_of: &Arc<NamespaceMap>, namespace: &NamespacePath) -> Option<Arc<ActiveSchemas>> {
        let cache = self.active_schemas.read();
        let is_current = cache.as_of.as_ptr() == Arc::as_ptr(as_of);
        is_current.then(|| cache.by_namespace.get(namespace).cloned()).flatten()
    }

    fn load_schemas<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
    ) -> Result<Arc<ActiveSchemas>, ValidationError<V::Error>> {
        let lineage = lineage(view.namespaces(), namespace);
        let schema_set = self.compile_schema_set(view, &lineage)?;
        let revisions = schema_lineage(iter_lineage(&lineage)).map(|from| (from.path.clone(), from.revision));
        let found = Arc::new(ActiveSchemas {
            revisions: revisions.collect(),
            has_deprecations: schema_set.has_deprecated_keys(),
            schema_set,
        });
        let cache = &mut *self.active_schemas.write();
        let is_full = cache.by_namespace.len() >= MAX_CACHED_NAMESPACES || cache.bytes > cache.max_bytes;
        if cache.as_of.as_ptr() != Arc::as_ptr(view.namespaces()) || is_full {
            *cache = ActiveSchemaCache {
                as_of: Arc::downgrade(view.namespaces()),
                ..ActiveSchemaCache::new(cache.max_bytes)
            };
        }
        cache.bytes += found.schema_set.uncounted_bytes(&mut cache.counted);
        cache.by_namespace.insert(namespace.clone(), Arc::clone(&found));
        Ok(found)
    }
}
