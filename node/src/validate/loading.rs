//! Loads schemas for handlers, from the caches if possible. Async workers leave compiling to a blocking thread.

use std::sync::Arc;

use confman_core::ids::NamespacePath;
use confman_core::state::StateView as _;
use confman_schema::SchemaSet;
use confman_store::SnapshotView;
use confman_validate::{ActiveSchemas, MarkedKeys};

use super::{ValidationError, Validator};

impl Validator {
    /// Returns the schemas of `namespace`, which must exist, if they deprecate any key; otherwise an empty set.
    ///
    /// # Errors
    /// Fails if a schema cannot be read.
    pub fn deprecation_schemas(&self, namespace: &NamespacePath) -> Result<SchemaSet, ValidationError> {
        let active = match self.cached_schemas(&self.state.namespaces(), namespace) {
            Some(cached) => cached,
            None => self.state.read(|view| self.active_schemas(view, namespace))?,
        };
        Ok(active.deprecation_schemas())
    }

    /// Like `active_schemas`, for async workers. Compiling can wait for other schemas, so it moves to a
    /// blocking thread.
    pub(crate) async fn active_schemas_async(
        &self,
        namespace: &NamespacePath,
    ) -> Result<Arc<ActiveSchemas>, ValidationError> {
        if let Some(cached) = self.cached_schemas(&self.state.namespaces(), namespace) {
            return Ok(cached);
        }
        match self.state.read(|view| self.inline().active_schemas(view, namespace)) {
            Err(ValidationError::TakesLong) => {}
            loaded => return loaded,
        }
        self.load_on_blocking_thread(namespace, |validator, view, path| validator.active_schemas(view, path))
            .await
    }

    /// Runs `load`, which may compile schemas, for `namespace` on a new snapshot.
    async fn load_on_blocking_thread<T: Send + 'static>(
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

    /// Like `Gate::marked_keys`, for async workers.
    pub(crate) async fn marked_keys(&self, owner: &NamespacePath) -> MarkedKeys {
        let loaded = match self.cached_secret_schemas(&self.state.namespaces(), owner) {
            Some(cached) => Ok(cached),
            None => Box::pin(self.load_secret_schemas_async(owner)).await,
        };
        MarkedKeys::or_all(loaded)
    }

    /// Runs `secret_schemas` on a blocking thread.
    async fn load_secret_schemas_async(&self, owner: &NamespacePath) -> Result<Arc<SchemaSet>, ValidationError> {
        let _loading = if self.state.read(|view| view.namespaces_below(owner))?.is_empty() {
            None
        } else {
            Some(self.loading_secret_schemas.lock().await)
        };
        if let Some(cached) = self.cached_secret_schemas(&self.state.namespaces(), owner) {
            return Ok(cached);
        }
        self.load_on_blocking_thread(owner, |validator, view, path| validator.secret_schemas(view, path))
            .await
    }
}
