//! The parameters `dryRun` and `digest` of the actions that change what applications get.
//!
//! An action that comes with the digest of a dry run gets a second dry run, and is proposed only if that has the same one.

use axum::body::Body;
use confman_api::dry_run::DryRunView;
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::apply::Transition;
use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_core::proposal::Command;
use confman_core::warning::Warning;
use confman_views::dry_run::describe;
use http::Response;

use super::write::IncomingWrite;
use crate::auth::access::is_allowed;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found, storage_problem};
use crate::http::response::reply;
use crate::http::{App, run_blocking};
use crate::validate::{Gate, ValidationError};

/// Returns whether the request is a dry run, or has the digest of one.
pub(super) fn is_involved(ctx: &RequestContext) -> Result<bool, Problem> {
    Ok(ctx.bool_parameter("dryRun")? || ctx.parameter("digest").is_some())
}

/// Returns the digest of the dry run that the caller has seen, if the request has one.
pub(super) fn expected_digest(ctx: &RequestContext) -> Result<Option<Digest>, Problem> {
    let parsed = ctx.parameter("digest").map(Digest::parse).transpose();
    parsed.map_err(|_| bad_parameter("digest", "must be the digest of a dry run"))
}

/// Returns the response if the request is a dry run of `command`, which acts in `namespace`. Otherwise the caller goes on
/// to propose it. Either fails if the `digest` parameter does not match.
pub(super) async fn intercept(
    app: &App,
    ctx: &RequestContext,
    incoming: &IncomingWrite,
    namespace: &NamespacePath,
    command: &Command,
    warnings: &[Warning],
) -> Result<Option<Response<Body>>, Problem> {
    if !is_involved(ctx)? {
        return Ok(None);
    }
    let is_dry_run = ctx.bool_parameter("dryRun")?;
    let expected = expected_digest(ctx)?;

    app.read_barrier().await?;
    // The first try has changed the state itself, and the retry only fetches its result.
    if !is_dry_run && incoming.is_retry(app)? {
        return Ok(None);
    }

    // Boxed, so that a write without a dry run keeps a small future.
    let mut view = Box::pin(run(app, ctx, namespace, command)).await?;
    if expected.is_some_and(|digest| digest != view.digest) {
        let detail = format!("{namespace} has changed since the dry run, so nothing was done; look at a new dry run");
        return Err(Problem::new(ProblemType::PreconditionFailed, detail).field("digest"));
    }
    view.warnings = warnings.to_vec();
    is_dry_run.then(|| reply::json(&view)).transpose()
}

async fn run(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    command: &Command,
) -> Result<DryRunView, Problem> {
    let (caller, path, mut command) = (ctx.authenticated()?.clone(), namespace.clone(), command.clone());
    if !is_allowed(&app.reader.state().namespaces(), &caller, Action::ReadPublished, &path) {
        return Err(not_found());
    }
    let is_login = ctx.has_kubernetes_login();
    let (validator, state) = (app.validator.clone(), app.reader.state().clone());
    let result = run_blocking(move || -> Result<DryRunView, ValidationError> {
        validator.prepare(&mut command)?;
        state.read(|view| -> Result<DryRunView, ValidationError> {
            let Transition { result, changes } = validator.dry_run_with_rows(view, command, is_login)?;
            let outcome = result.map_err(ValidationError::Refused)?;
            let gate = Gate::new(view, &validator);
            Ok(describe(&gate, &caller, &path, &outcome, &changes)?)
        })
    });
    result.await?.map_err(|error| match error {
        ValidationError::Refused(rejection) => Problem::from_rejection(rejection),
        ValidationError::State(_) | ValidationError::Secret(_) | ValidationError::TakesLong => storage_problem(&error),
    })
}
