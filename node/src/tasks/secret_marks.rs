//! Finds out which keys the schemas mark as secret, at the start and after each change of a schema, so that reads do not
//! have to compile the schemas of other teams.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use confman_core::causes::with_causes;
use confman_core::ids::NamespacePath;
use tokio_util::sync::CancellationToken;

use crate::validate::Validator;

/// Under a stream of writes, the task wakes no more often than this.
const PAUSE: Duration = Duration::from_millis(100);

/// Sets `has_preloaded` after the first pass, even if a schema cannot be read: reads then hide the values concerned.
pub(crate) async fn run(validator: Validator, has_preloaded: Arc<AtomicBool>, stop: CancellationToken) {
    let mut applied = validator.state.watch_applied_position();
    let work = async {
        preload(&validator, validator.state.namespaces().keys().cloned().collect()).await;
        has_preloaded.store(true, Ordering::Relaxed);

        // The marks of the root's descendants are those of nearly all schemas.
        let root = NamespacePath::root();
        while applied.changed().await.is_ok() {
            let cached = validator
                .state
                .read(|view| validator.cached_secrecy_revision(view, &root));
            if cached.is_none() {
                preload(&validator, vec![root.clone()]).await;
            }
            tokio::time::sleep(PAUSE).await;
        }
    };
    stop.run_until_cancelled(work).await;
}

async fn preload(validator: &Validator, owners: Vec<NamespacePath>) {
    let validator = validator.clone();
    let load = move || {
        let load_owner = |owner| validator.state.read(|view| validator.preload_marks(view, owner));
        owners.iter().try_for_each(load_owner)
    };
    // The task fails only if the node is stopping.
    if let Ok(Err(error)) = tokio::task::spawn_blocking(load).await {
        tracing::debug!(error = with_causes(&error), "the marks of secrets were not preloaded");
    }
}
