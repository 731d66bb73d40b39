//! Caches the compiled schemas that apply to each namespace. Governance changes far less often than values are read and
//! written, so an entry lasts until a namespace of its own lineage changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::ids::NamespacePath;
use confman_core::namespace::{iter_lineage, schema_lineage};
use confman_core::snapshot::{NamespaceMap, Snapshot, iter_ancestry, lineage};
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
    /// The revisions of the namespace and all its ancestors, nearest first.
    lineage_revisions: Vec<u64>,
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

/// The `ActiveSchemas` of each namespace.
#[derive(Default)]
pub(super) struct ActiveSchemaCache {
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
        let cached = cache.by_namespace.get(namespace)?;
        let current = iter_ancestry(as_of, namespace).map(|it| &it.revision);
        current.eq(&cached.lineage_revisions).then(|| Arc::clone(cached))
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
            lineage_revisions: lineage.iter().map(|it| it.revision).collect(),
            schema_set,
        });
        let cache = &mut *self.active_schemas.write();
        let is_full = cache.by_namespace.len() >= MAX_CACHED_NAMESPACES || cache.bytes > cache.max_bytes;
        if is_full {
            *cache = ActiveSchemaCache::new(cache.max_bytes);
        }
        cache.bytes += found.schema_set.uncounted_bytes(&mut cache.counted);
        cache.by_namespace.insert(namespace.clone(), Arc::clone(&found));
        Ok(found)
    }
}
