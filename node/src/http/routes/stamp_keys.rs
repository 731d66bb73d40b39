//! Lets root admins list the admission service's stamp keys, and add one when no trusted key is left to vouch for it. A
//! second root admin must approve an added key.

use axum::body::Body;
use confman_api::cluster::StampKeysView;
use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::cluster::StampKey;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Outcome;
use confman_core::proposal::{AddStampKey, Command};
use http::{Response, StatusCode};

use super::write;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, storage_problem};
use crate::http::response::listing;

pub(crate) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let read_point = write::authorize_read(app, ctx, Action::Govern, &NamespacePath::root()).await?;
    let keys = app.reader.state().read(|view| view.list_stamp_keys());
    let keys = keys.map_err(|error| storage_problem(&error))?;
    listing::respond(ctx.headers(), read_point, StampKeysView { items: keys }).await
}

/// Returns 200 if the same key is already registered, or 202 with a request that another root admin must approve.
pub(crate) async fn add(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let incoming = write::begin(app, ctx, body, Action::Govern, &NamespacePath::root()).await?;
    body::expect_json(ctx.headers())?;
    let key: StampKey = body::parse_json(&incoming.bytes)?;
    let command = Command::AddStampKey(AddStampKey {
        actor: incoming.actor.clone(),
        key: key.clone(),
    });
    let result = write::propose(app, incoming, command).await?;
    if let Outcome::StampKeyRegistered { .. } = result.outcome {
        return write::json_response(StatusCode::OK, &key, result.index);
    }
    write::pending_response(result)
}
