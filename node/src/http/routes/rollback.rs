//! Goes back to an earlier version of a key.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::publish_request::{NamedRollbackBody, RollbackBody};
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, RollBackEntry};
use confman_core::publish_request::PublishRequest;
use http::{Response, StatusCode};

use super::publish_requests::written;
use super::write::{self, Incoming};
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::call::Call;

const PREFIX: &str = "/api/v1/rollback";

/// The key is in the path.
pub async fn roll_back(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let target = target::key(target::strip_route_prefix(call.path(), PREFIX))?;
    let incoming = write::begin(app, call, body, Action::Rollback, &target.namespace).await?;
    body::expect_json(call.headers())?;
    let asked: RollbackBody = body::parse_request(&incoming.bytes)?;
    propose(app, call, incoming, target, asked).await
}

/// The key is in the body.
pub async fn roll_back_named(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let bytes = body::read(call, body).await?;
    let NamedRollbackBody {
        namespace,
        key,
        to_version,
        comment,
    } = body::peek_request(call, &bytes)?;
    let incoming = write::begin(app, call, Body::from(bytes), Action::Rollback, &namespace).await?;
    let asked = RollbackBody { to_version, comment };
    propose(app, call, incoming, KeyTarget { namespace, key }, asked).await
}

/// 200 with the new version, or 202 with the request that waits for others.
async fn propose(
    app: &App,
    call: &Call,
    incoming: Incoming,
    target: KeyTarget,
    asked: RollbackBody,
) -> Result<Response<Body>, Problem> {
    let earlier = || {
        let version = app
            .reader
            .state()
            .version(&target.namespace, &target.key, asked.to_version)?;
        Ok(version.and_then(|version| version.value))
    };
    let warnings = write::warnings(app, call, &target, earlier).await?;
    let command = Command::RollBackEntry(RollBackEntry {
        actor: incoming.actor.clone(),
        namespace: target.namespace.clone(),
        key: target.key.clone(),
        to_version: asked.to_version,
        comment: asked.comment,
        verdict: None,
    });
    let accepted = write::propose(app, incoming, command).await?;
    if let Outcome::Request(request) = &accepted.outcome {
        let view = written(app, call, PublishRequest::clone(request), accepted.index).await?;
        return write::answer(StatusCode::ACCEPTED, &view, accepted.index);
    }
    let mut view = write::written(target, &accepted.outcome)?;
    view.warnings = warnings;
    write::answer(StatusCode::OK, &view, accepted.index)
}
