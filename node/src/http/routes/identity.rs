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
use crate::http::extract::released_client::is_released_client;
use crate::http::response::reply;

pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let read_point = write::authorize_read(app, ctx, Action::Govern, &NamespacePath::root()).await?;
    let cluster = app.reader.state().cluster().ok_or_else(not_found)?;
    let mut identity = cluster.identity.clone();
    if is_released_client(ctx.headers()) {
        copy_new_fields(&Identity::default(), &mut identity);
    }
    reply::json_with_freshness(read_point, &identity)
}

/// Returns 200 if the settings are already in effect, or 202 with the request that awaits approval.
pub async fn write(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let incoming = write::begin(app, ctx, body, Action::Govern, &NamespacePath::root()).await?;
    body::expect_json(ctx.headers())?;
    let identity: Identity = body::parse_json(&incoming.bytes)?;
    let mut desired = identity.clone();
    if is_released_client(ctx.headers()) {
        app.read_barrier().await?;
        let cluster = app.reader.state().cluster().ok_or_else(not_found)?;
        copy_new_fields(&cluster.identity, &mut desired);
    }
    let command = Command::SetIdentity(SetIdentity {
        actor: incoming.actor.clone(),
        identity: desired,
    });
    let result = write::propose(app, incoming, command).await?;
    if let Outcome::IdentitySet = result.outcome {
        return write::json_response(StatusCode::OK, &identity, result.index);
    }
    write::pending_response(result)
}

/// Replaces the fields of forges that the typed clients of releases up to 0.3 reject, and would erase when they write.
fn copy_new_fields(from: &Identity, to: &mut Identity) {
    for forge in &mut to.forges {
        let known = from.forges.iter().find(|it| it.name == forge.name);
        forge.bots = known.map(|it| it.bots.clone()).unwrap_or_default();
        forge.teams = known.map(|it| it.teams.clone()).unwrap_or_default();
    }
}
