//! Lets two root admins set the log's time back after a wrong clock has moved it ahead.

use axum::body::Body;
use confman_api::cluster::{TimeResetBody, TimeResetView};
use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, ResetTime};
use http::{Response, StatusCode};

use super::write;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;

pub(crate) async fn reset(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let incoming = write::begin(app, ctx, body, Action::Govern, &NamespacePath::root()).await?;
    body::expect_json(ctx.headers())?;
    let TimeResetBody { time } = body::parse_json(&incoming.bytes)?;
    let actor = incoming.actor.clone();
    let result = write::propose(app, incoming, Command::ResetTime(ResetTime { actor, time })).await?;
    let done = matches!(result.outcome, Outcome::TimeReset { is_done: true });
    write::json_response(StatusCode::OK, &TimeResetView { done }, result.index)
}
