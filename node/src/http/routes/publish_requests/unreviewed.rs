//! Answers a submission that may be published at once. Warnings compare a request with the values that it replaces, so
//! they are computed before the write.

use confman_api::problem::Problem;
use confman_api::publish_request::PublishRequestView;
use confman_core::ids::RequestId;
use confman_core::namespace::{effective_workflow, iter_lineage};
use confman_core::outcome::Outcome;
use confman_core::proposal::Command;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::warning::Warning;

use super::decide::superseded_problem;
use super::{view_after_write, view_with_review};
use crate::auth::access::lineage;
use crate::auth::caller::AuthenticatedCaller;
use crate::http::extract::context::RequestContext;
use crate::http::{App, run_blocking};

/// Returns the warnings about the unreviewed request that `command` would open, if any. Without a `caller`, they are for
/// the operator.
pub(in crate::http::routes) async fn warnings_before_write(
    app: &App,
    caller: Option<&AuthenticatedCaller>,
    command: &Command,
) -> Vec<Warning> {
    let needs_no_approvers = app.validator.namespace_of(command).is_some_and(|path| {
        let lineage = lineage(&app.reader.state().namespaces(), &path);
        effective_workflow(iter_lineage(&lineage)).min_approvers == 0
    });
    if !needs_no_approvers {
        return Vec::new();
    }
    // Boxed, so that the common case keeps a small future.
    Box::pin(rehearse(app, caller, command.clone()))
        .await
        .unwrap_or_default()
}

/// Ignores every failure, since the write itself reports it.
async fn rehearse(app: &App, caller: Option<&AuthenticatedCaller>, mut command: Command) -> Option<Vec<Warning>> {
    app.read_barrier().await.ok()?;
    let (validator, state) = (app.validator.clone(), app.reader.state().clone());
    let outcome = run_blocking(move || {
        validator.prepare(&mut command).ok()?;
        state.read(|view| validator.dry_run(view, command)).ok()?.ok()
    });
    let Outcome::Request(mut request) = outcome.await.ok()?? else {
        return None;
    };
    if !request.is_unreviewed() {
        return None;
    }
    // A real request at the next log index could get the generated ID.
    request.id = RequestId::parse("dry-run").ok()?;
    Some(view_with_review(app, *request, caller).await.ok()?.warnings)
}

/// Like [`view_after_write`], for a new request. `warnings` come from [`warnings_before_write`].
pub(in crate::http::routes) async fn view_after_submission(
    app: &App,
    ctx: &RequestContext,
    request: PublishRequest,
    index: u64,
    warnings: Vec<Warning>,
) -> Result<PublishRequestView, Problem> {
    if request.state == RequestState::Superseded && request.is_unreviewed() {
        return Err(superseded_problem(&request));
    }
    let mut view = view_after_write(app, ctx, request, index).await?;
    if view.state == RequestState::Published {
        view.warnings = warnings;
    }
    Ok(view)
}
