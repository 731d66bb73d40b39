//! Caches the compiled schemas that apply to each namespace. Governance changes far less often than values are read and
//! written, so the cache is only rebuilt when the namespaces change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::ids::NamespacePath;
use confman_core::namespace::{iter_lineage, schema_lineage};
use confman_schema::SchemaSet;
use confman_store::{NamespaceMap, SnapshotView};

use super::{ValidationError, Validator};
use crate::auth::access::lineage;

/// The cache is cleared when it reaches this size.
const MAX_CACHED_NAMESPACES: usize = 1_024;

/// The compiled schemas that apply to one namespace.
pub(crate) struct ActiveSchemas {
    pub(crate) schema_set: SchemaSet,
    /// The revision of each namespace that contributes a schema.
    pub(super) revisions: BTreeMap<NamespacePath, u64>,
    has_deprecations: bool,
}

impl ActiveSchemas {
    /// Returns the schemas if they deprecate any key; otherwise an empty set.
    pub(crate) fn deprecation_schemas(&self) -> SchemaSet {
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
    as_of: Arc<NamespaceMap>,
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
    /// Returns the schemas of `namespace`, which must exist, if they deprecate any key; otherwise an empty set.
    ///
    /// # Errors
    /// Fails if a schema cannot be read.
    pub fn deprecation_schemas(&self, namespace: &NamespacePath) -> Result<SchemaSet, ValidationError> {
        let active = match self.cached_schemas(&self.state.namespaces(), namespace) {
            Some(cached) => cached,
            None => self.state.read(|view| self.load_schemas(view, namespace))?,
        };
        Ok(active.deprecation_schemas())
    }

    /// Like [`Self::active_schemas`], for async workers. Compiling can wait for other schemas, so it moves to a
    /// blocking thread.
    pub(crate) async fn active_schemas_async(
        &self,
        namespace: &NamespacePath,
    ) -> Result<Arc<ActiveSchemas>, ValidationError> {
        if let Some(cached) = self.cached_schemas(&self.state.namespaces(), namespace) {
            return Ok(cached);
        }
        match self.state.read(|view| self.inline().load_schemas(view, namespace)) {
            Err(ValidationError::TakesLong) => {}
            loaded => return loaded,
        }
        self.load_on_blocking_thread(namespace, Self::active_schemas).await
    }

    /// Runs `load`, which may compile schemas, for `namespace` on a new snapshot.
    pub(super) async fn load_on_blocking_thread<T: Send + 'static>(
        &self,
        namespace: &NamespacePath,
        load: fn(&Self, &SnapshotView<'_>, &NamespacePath) -> Result<T, ValidationError>,
    ) -> Result<T, ValidationError> {
        let (validator, namespace) = (self.clone(), namespace.clone());
        let load = move || validator.state.read(|view| load(&validator, view, &namespace));
        // The task fails only if it panics or the node is stopping.
        let loaded = tokio::task::spawn_blocking(load).await;
        loaded.map_err(|_| ValidationError::TakesLong)?
    }

    pub(super) fn active_schemas(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
    ) -> Result<Arc<ActiveSchemas>, ValidationError> {
        match self.cached_schemas(view.namespaces(), namespace) {
            Some(cached) => Ok(cached),
            None => self.load_schemas(view, namespace),
        }
    }

    pub(super) fn cached_schemas(
        &self,
        as_of: &Arc<NamespaceMap>,
        namespace: &NamespacePath,
    ) -> Option<Arc<ActiveSchemas>> {
        let cache = self.active_schemas.read();
        let is_current = Arc::ptr_eq(&cache.as_of, as_of);
        is_current.then(|| cache.by_namespace.get(namespace).cloned()).flatten()
    }

    fn load_schemas(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
    ) -> Result<Arc<ActiveSchemas>, ValidationError> {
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
        if !Arc::ptr_eq(&cache.as_of, view.namespaces()) || is_full {
            *cache = ActiveSchemaCache {
                as_of: Arc::clone(view.namespaces()),
                ..ActiveSchemaCache::new(cache.max_bytes)
            };
        }
        cache.bytes += found.schema_set.uncounted_bytes(&mut cache.counted);
        cache.by_namespace.insert(namespace.clone(), Arc::clone(&found));
        Ok(found)
    }
}
