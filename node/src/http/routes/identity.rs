//! Lets root admins read and change the cluster's identity settings, which define how users authenticate. A change
//! becomes a publish request that another root admin must approve.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::identity::Identity;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, SetIdentity};
use http::{Response, StatusCode};

use super::write;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, not_found};
use crate::http::response::reply;

pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let read_point = write::authorize_read(app, ctx, Action::Govern, &NamespacePath::root()).await?;
    let cluster = app.reader.state().cluster().ok_or_else(not_found)?;
    reply::json_with_freshness(read_point, &cluster.identity)
}

/// Returns 200 if the settings are already in effect, or 202 with the request that awaits approval.
pub async fn write(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let incoming = write::begin(app, ctx, body, Action::Govern, &NamespacePath::root()).await?;
    body::expect_json(ctx.headers())?;
    let identity: Identity = body::parse_json(&incoming.bytes)?;
    let command = Command::SetIdentity(SetIdentity {
        actor: incoming.actor.clone(),
        identity: identity.clone(),
    });
    let result = write::propose(app, incoming, command).await?;
    if let Outcome::IdentitySet = result.outcome {
        return write::json_response(StatusCode::OK, &identity, result.index);
    }
    write::pending_response(result)
}
