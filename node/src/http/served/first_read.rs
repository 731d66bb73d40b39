//! Delays the first read of a new pod while a rollout's stage is waiting to select a pod that has yet to start.
//!
//! An application that reads only at start-up may do so before the operator has seen its pod. Without this wait, it
//! would always start with the last good values, and could never be a canary.
//!
//! A pod waits for a few seconds at most, and only once, so a handler that starts again after the wait does not loop.

use std::time::Instant;

use confman_api::problem::Problem;
use confman_core::ids::NamespacePath;
use http::header::IF_NONE_MATCH;
use tokio::time::timeout_at;

use super::first_values;
use super::view::{Application, Served};
use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::time::now;

/// Waits until the stage selects the caller, the stage needs no more pods, or the time is up. `served` is the caller's
/// current view of `namespace`. Returns `true` after a wait. The handler must then start again, since roles and values
/// may have changed. Fails if the view still awaits its first values.
pub(super) async fn wait(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    served: &Served,
) -> Result<bool, Problem> {
    first_values::require(app, ctx, namespace)?;
    match served.awaiting_rollout() {
        // Boxed, so that other reads keep a small future.
        Some(owner) => Box::pin(wait_if_new(app, ctx, namespace, owner)).await,
        None => Ok(false),
    }
}

/// Waits if the caller is an application that has not read `namespace` recently. `owner` is the namespace that has the
/// rollout: `namespace` itself, or an ancestor.
async fn wait_if_new(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    owner: &NamespacePath,
) -> Result<bool, Problem> {
    // No rollout applies to a person, or to a caller who asks for the live view.
    let Some(application) = Application::of_request(app, ctx) else {
        return Ok(false);
    };
    // Clients also try namespaces that do not exist, which have nothing to wait for.
    let is_missing = app.reader.state().namespace(namespace).is_none();
    // A pod that has read before, here or on another node, has started already. Its presence is what this node
    // remembers of its reads.
    if is_missing || has_read_before(ctx) || application.presence(app, namespace).is_known(now()) {
        return Ok(false);
    }
    // The wait is counted per rollout, so that a pod which reads several namespaces under it waits once. `None` means
    // that it has had its wait.
    let Some(deadline) = application.presence(app, owner).begin_wait(Instant::now()) else {
        return Ok(false);
    };
    // If too many requests are waiting, the pod starts with the last good values rather than with an error.
    let Ok(_waiting) = ctx.begin_waiting() else {
        return Ok(false);
    };
    let decision = timeout_at(deadline.into(), wait_for_decision(app, &application, namespace));
    let ended = ctx
        .without_slot(async { Ok(app.stopping.run_until_cancelled(decision).await) })
        .await?;
    // `None` is a shutdown of the node, and `Ok(false)` a closed store: the handler then responds at once. After a
    // decision or a timeout, it starts again.
    let is_stopping = matches!(ended, None | Some(Ok(false)));
    Ok(!is_stopping)
}

/// Whether the request refers to an earlier response, which may have come from another node.
fn has_read_before(ctx: &RequestContext) -> bool {
    ctx.parameter("index").is_some_and(|index| !matches!(index, "" | "0"))
        || ["cursor", "after", "After"]
            .into_iter()
            .any(|name| ctx.parameter(name).is_some())
        || ctx.headers().contains_key(IF_NONE_MATCH)
}

/// Waits until the stage selects `application` or needs no more pods. Returns `false` if the store closes first. This
/// checks after every log entry, because no audit event says that a stage needs no more pods.
async fn wait_for_decision(app: &App, application: &Application, namespace: &NamespacePath) -> bool {
    let state = app.reader.state();
    let mut applied = state.watch_applied_position();
    loop {
        let served = Served::for_reader(&state.namespaces(), Some(application), namespace);
        if served.awaiting_rollout().is_none() {
            return true;
        }
        if applied.changed().await.is_err() {
            return false;
        }
    }
}
