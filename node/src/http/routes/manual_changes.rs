//! Records the operator's report of a pause or hand edit of a `ConfigMap`.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_core::proposal::Command;
use http::Response;

use super::internal;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;

pub(in crate::http) async fn record(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command = Command::RecordManualChange(body::read_json(ctx, body).await?);
    internal::propose(app, command, origin).await
}
