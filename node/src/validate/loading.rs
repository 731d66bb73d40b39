//! Loads schemas for handlers, from the caches if possible. Async workers leave compiling to a blocking thread.
//!
//! It also loads which keys the schemas mark as secret. A descendant's schema marks the keys that it inherits too, so
//! loading them can compile many schemas. If that fails, every key counts as secret.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use confman_core::ids::NamespacePath;
use confman_store::SnapshotView;
use confman_validate::{ActiveSchemas, MarkedKeys};

use super::{ValidationError, Validator};

/// Counts down, so that its numbers never meet the real secrecy revisions, which count up.
static NEXT_UNKNOWN_REVISION: AtomicU64 = AtomicU64::new(u64::MAX);

impl Validator {
    /// Like `active_schemas`, for async workers. Compiling can wait for other schemas, so it moves to a
    /// blocking thread.
    pub(crate) async fn active_schemas_async(
        &self,
        namespace: &NamespacePath,
    ) -> Result<Arc<ActiveSchemas>, ValidationError> {
        if let Some(cached) = self.cached_schemas(&self.state.namespaces(), namespace) {
            return Ok(cached);
        }
        // The schemas may be compiled already, and only their set missing from the cache. The `inline` validator then
        // builds it on this thread, and otherwise fails with `TakesLong`.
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

    /// Returns the keys of `owner` that are marked as secret, or all keys if that cannot be found out.
    pub(crate) async fn marked_keys(&self, owner: &NamespacePath) -> MarkedKeys {
        if let Some(cached) = self.state.read(|view| self.cached_marked_keys(view, owner)) {
            return cached;
        }
        let loading = self.load_marks(owner, |validator, view, path| validator.marked_keys_in(view, path));
        MarkedKeys::loaded_or_all(Box::pin(loading).await)
    }

    /// Returns a number that grows when a descendant's schema changes which keys in the view of `namespace` are secret.
    /// It is part of the cache key of rendered views.
    ///
    /// If it is not known which keys are secret, the number is higher than any revision and is never returned again, so
    /// that no cached view is served.
    pub(crate) async fn secrecy_revision_async(&self, namespace: &NamespacePath) -> u64 {
        if let Some(cached) = self.state.read(|view| self.cached_secrecy_revision(view, namespace)) {
            return cached;
        }
        let loading = self.load_marks(namespace, |validator, view, path| {
            validator.secrecy_revision(view, path)
        });
        let loaded = Box::pin(loading).await;
        loaded.unwrap_or_else(|_| NEXT_UNKNOWN_REVISION.fetch_sub(1, Ordering::Relaxed))
    }

    /// Like `load_on_blocking_thread`, but only a few calls run at once, since many readers may miss the same marks.
    async fn load_marks<T: Send + 'static>(
        &self,
        namespace: &NamespacePath,
        load: fn(&Self, &SnapshotView<'_>, &NamespacePath) -> Result<T, ValidationError>,
    ) -> Result<T, ValidationError> {
        let _permit = self.loading_marks.acquire().await;
        self.load_on_blocking_thread(namespace, load).await
    }
}
