//! Applies a change of settings to a snapshot, and reports what it would do. Schemas have a dry run of their own.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_core::apply::Transition;
use confman_core::outcome::Rejection;
use confman_core::proposal::{Command, PutNamespace};
use confman_core::state::Change;
use confman_core::warning::Warning;
use confman_views::dry_run::settings;
use http::Response;

use crate::http::extract::context::{RequestContext, storage_problem};
use crate::http::response::reply;
use crate::http::{App, run_blocking};
use crate::time::now;
use crate::validate::{ValidationError, Validator};

pub(super) async fn respond(
    app: &App,
    ctx: &RequestContext,
    put: PutNamespace,
    warnings: Vec<Warning>,
) -> Result<Response<Body>, Problem> {
    app.read_barrier().await?;
    let (validator, command) = (app.validator.clone(), Box::new(Command::PutNamespace(put.clone())));
    let changes = match run_blocking(move || rehearse(&validator, *command)).await? {
        Ok(changes) => changes,
        // The settings can still be tried before they are put into the manifest.
        Err(ValidationError::Refused(Rejection::ManagedByKubernetes { .. })) => Vec::new(),
        Err(ValidationError::Refused(rejection)) => return Err(Problem::from_rejection(rejection)),
        Err(error @ (ValidationError::State(_) | ValidationError::Secret(_) | ValidationError::TakesLong)) => {
            return Err(storage_problem(&error));
        }
    };

    let state = app.reader.state();
    let (namespaces, cluster) = (state.namespaces(), state.cluster());
    let caller = &ctx.authenticated()?.person;
    let report = settings::report(&namespaces, cluster.as_deref(), caller, &put, &changes, warnings, now());
    reply::json(&report)
}

/// Returns the rows that `command` would write as the next log entry.
fn rehearse(validator: &Validator, mut command: Command) -> Result<Vec<Change>, ValidationError> {
    validator.prepare(&mut command)?;
    let Transition { result, changes } = validator.state.read(|view| validator.transition(view, command))?;
    result.map(|_| changes).map_err(ValidationError::Refused)
}
