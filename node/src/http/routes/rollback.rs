//! Rolls a key back to an earlier version.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::publish_request::{NamedRollbackBody, RollbackBody};
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, RollBackEntry};
use confman_core::publish_request::PublishRequest;
use http::{Response, StatusCode};

use super::dry_run;
use super::publish_requests::unreviewed::{view_after_submission, warnings_before_write};
use super::write::{self, IncomingWrite};
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, storage_problem};

const PREFIX: &str = "/api/v1/rollback";

/// Rolls back the key named in the path.
pub async fn roll_back(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let target = target::parse_key(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let incoming = write::begin(app, ctx, body, Action::Rollback, &target.namespace).await?;
    body::expect_json(ctx.headers())?;
    let rollback: RollbackBody = body::parse_request(&incoming.bytes)?;
    propose(app, ctx, incoming, target, rollback).await
}

/// Rolls back the key named in the body.
pub(crate) async fn roll_back_from_body(
    app: &App,
    ctx: &RequestContext,
    body: Body,
) -> Result<Response<Body>, Problem> {
    let bytes = body::read(ctx, body).await?;
    let NamedRollbackBody {
        namespace,
        key,
        to_version,
        comment,
    } = body::decode_request(ctx, &bytes)?;
    let incoming = write::begin_with_bytes(app, ctx, bytes, Action::Rollback, &namespace).await?;
    let rollback = RollbackBody { to_version, comment };
    propose(app, ctx, incoming, KeyTarget { namespace, key }, rollback).await
}

/// Proposes the rollback. Returns 200 with the new version, or 202 with a request that awaits approval.
async fn propose(
    app: &App,
    ctx: &RequestContext,
    incoming: IncomingWrite,
    target: KeyTarget,
    rollback: RollbackBody,
) -> Result<Response<Body>, Problem> {
    let version = app
        .reader
        .state()
        .get_version(&target.namespace, &target.key, rollback.to_version);
    let value = version
        .map_err(|error| storage_problem(&error))?
        .and_then(|version| version.value);
    let warnings = write::compute_warnings(app, ctx, &target, value.as_ref()).await?;
    let command = Command::RollBackEntry(RollBackEntry {
        actor: incoming.actor.clone(),
        namespace: target.namespace.clone(),
        key: target.key.clone(),
        to_version: rollback.to_version,
        comment: rollback.comment,
        verdict: None,
    });
    if let Some(response) = dry_run::intercept(app, ctx, &incoming, &target.namespace, &command, &warnings).await? {
        return Ok(response);
    }
    let request_warnings = warnings_before_write(app, Some(ctx.authenticated()?), &command).await;
    let result = write::propose(app, incoming, command).await?;
    if let Outcome::Request(request) = &result.outcome {
        let view =
            view_after_submission(app, ctx, PublishRequest::clone(request), result.index, request_warnings).await?;
        return write::json_response(StatusCode::ACCEPTED, &view, result.index);
    }
    let mut view = write::written_view(target, &result.outcome)?;
    view.warnings = warnings;
    write::json_response(StatusCode::OK, &view, result.index)
}
