//! Serves the routes for deploys. A deploy is an edit of an adopted `ConfigMap`, such as by `helm upgrade`, that the
//! operator publishes without review.
//!
//! The admission webhook calls `admit` to learn whether the nodes would accept the edit, and `find_secrets` to learn
//! which keys are secret. It has no login, and signs these requests with a stamp key. The operator then calls
//! `publish`, follows the rollout with `read`, and takes a deploy back with `withdraw`. To rehearse a deploy is to
//! validate and apply its command as a dry run, which writes nothing.

mod files;
mod stamp;
mod verdict;

use axum::body::Body;
use confman_api::deploy::{DeployProgress, DeployRequest, DeployVerdict, DeployWithdrawal, SecretCheck};
use confman_api::problem::Problem;
use confman_core::deploy::DeployRecord;
use confman_core::outcome::Rejection;
use confman_core::proposal::{Command, WithdrawDeploy};
use confman_core::warning::Warning;
use confman_store::SnapshotView;
use confman_validate::{Gate, standby_warnings_for_deploy};
use http::Response;

use self::files::Plan;
use self::verdict::to_verdict;
use super::internal;
use super::projection::namespace_parameter;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, propose_problem, storage_problem};
use crate::http::response::reply;
use crate::validate::{ValidationError, Validator};

pub(in crate::http) async fn admit(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    // The route takes no login, so the body is read only once the stamp has been verified.
    let statement = stamp::verify(app, ctx)?;
    let request: DeployRequest = body::read_json(ctx, body).await?;
    stamp::check_is_for(&statement, &request)?;
    reply::json(&check(app, request).await?)
}

/// Tells admission which keys of an object are secrets.
pub(in crate::http) async fn find_secrets(
    app: &App,
    ctx: &RequestContext,
    body: Body,
) -> Result<Response<Body>, Problem> {
    let statement = stamp::verify(app, ctx)?;
    let check: SecretCheck = body::read_json(ctx, body).await?;
    stamp::check_is_for(&statement, &check)?;

    app.read_barrier().await?;
    let (validator, namespace) = (app.validator.clone(), check.namespace.clone());
    let found = app.read_blocking(move |view| Ok(validator.find_secret_keys(view, &check.namespace, &check.keys)));
    match found.await? {
        Ok(keys) => reply::json(&SecretCheck { namespace, keys }),
        Err(error) => Err(Problem::from_rejection(into_rejection(error)?)),
    }
}

/// Tells whether the rules allow a deploy. It ignores `Plan::obstacle`, which only makes a deploy wait. Fails without a
/// quorum.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the other rejections mean the same as in a publish"
)]
pub(crate) async fn check(app: &App, request: DeployRequest) -> Result<DeployVerdict, Problem> {
    app.read_barrier().await?;
    let validator = app.validator.clone();
    let checked = app.read_blocking(move |view| Ok(dry_run(&validator, view, &request)));
    match checked.await? {
        Ok(warnings) => Ok(verdict::accepted(&warnings)),
        Err(error) => match into_rejection(error)? {
            // An outdated validation says nothing about the deploy, so it is an error rather than a verdict.
            outdated @ Rejection::VerdictOutdated => Err(Problem::from_rejection(outdated)),
            // A dry run ignores the obstacles that only make a deploy wait. So this refusal comes from a rule, which
            // holds until an earlier change has finished.
            Rejection::RolloutRefused { detail } => Ok(verdict::refused(detail)),
            rejection => Ok(to_verdict(&rejection)),
        },
    }
}

/// Publishes a deploy, and responds with the verdict.
///
/// It is rehearsed first, because the operator retries, and a rejected command would put its files into the log each
/// time.
pub(in crate::http) async fn publish(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let request: DeployRequest = body::read_json(ctx, body).await?;
    app.read_barrier().await?;
    let validator = app.validator.clone();
    let prepared = app.read_blocking(move |view| Ok(prepare(&validator, view, &request)));
    let rejection = match prepared.await? {
        Ok(Some(command)) => {
            let result = app.proposer.propose(*command, origin).await;
            result.map_err(|error| propose_problem(&error))?.verdict.err()
        }
        Ok(None) => None,
        Err(error) => Some(into_rejection(error)?),
    };
    reply::json(&rejection.as_ref().map_or(DeployVerdict::Accepted, to_verdict))
}

pub(in crate::http) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let namespace = namespace_parameter(ctx)?;
    let id = ctx.parameter("id").unwrap_or_default().to_owned();
    let applied = app.read_barrier().await?.index;
    let progress = app.read_blocking(move |view| match DeployRecord::find(view, &namespace, &id)? {
        // The stored record can be newer than the rollouts in memory, which would not list the deploy yet.
        Some(deploy) if deploy.index > applied => Ok(DeployProgress::RollingOut),
        Some(deploy) => deploy.progress(view),
        None => Ok(DeployProgress::Unknown),
    });
    reply::json(&progress.await?)
}

pub(in crate::http) async fn withdraw(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let DeployWithdrawal { namespace, id, cause } = body::read_json(ctx, body).await?;
    let command = WithdrawDeploy {
        namespace,
        id,
        cause,
        verdict: None,
        batch: None,
    };
    internal::propose(app, Command::WithdrawDeploy(command), origin).await
}

/// Returns the command to propose, or `None` if the deploy was accepted earlier.
fn prepare(
    validator: &Validator,
    view: &SnapshotView<'_>,
    request: &DeployRequest,
) -> Result<Option<Box<Command>>, ValidationError> {
    if DeployRecord::find(view, &request.namespace, &request.id)?.is_some() {
        return Ok(None);
    }
    let plan = Plan::new(validator, view, request)?;
    if let Some(obstacle) = plan.obstacle {
        return Err(ValidationError::Refused(obstacle));
    }
    rehearse(validator, view, plan).map(Some)
}

/// Rehearses a deploy for admission, without regard to `Plan::obstacle`, and returns its warnings about standby
/// changes.
fn dry_run(
    validator: &Validator,
    view: &SnapshotView<'_>,
    request: &DeployRequest,
) -> Result<Vec<Warning>, ValidationError> {
    let plan = Plan::new(validator, view, request)?;
    let warnings = standby_warnings_for_deploy(&Gate::new(view, validator), &plan.command)?;
    rehearse(validator, view, plan)?;
    Ok(warnings)
}

/// Validates the command and evaluates it in the state machine, without storing anything. Returns the validated
/// command.
fn rehearse(validator: &Validator, view: &SnapshotView<'_>, plan: Plan) -> Result<Box<Command>, ValidationError> {
    let mut command = Command::PublishDeploy(plan.command);
    validator.check_cluster_version(&command)?;
    validator.prepare_in(view, &mut command)?;
    validator.dry_run(view, command.clone())??;
    Ok(Box::new(command))
}

/// Separates a refusal of the deploy from a failure of this node, which becomes a 500.
fn into_rejection(error: ValidationError) -> Result<Rejection, Problem> {
    match error {
        ValidationError::Refused(rejection) => Ok(rejection),
        fault @ (ValidationError::State(_) | ValidationError::Secret(_) | ValidationError::TakesLong) => {
            Err(storage_problem(&fault))
        }
    }
}
