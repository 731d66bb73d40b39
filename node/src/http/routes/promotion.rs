//! Serves the two steps that prepare a promotion. Nothing is stored.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::promotion::{PromotionPlanBody, PromotionSourceBody};
use confman_core::access::Action;
use confman_views::promotion::{plan, source};
use http::Response;

use super::write::authorize_read;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, not_found};
use crate::http::response::reply;

pub(crate) async fn read_source(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let query: PromotionSourceBody = body::read_request(ctx, body).await?;
    authorize_read(app, ctx, Action::ReadPublished, &query.namespace).await?;
    app.read_barrier().await?;
    let caller = ctx.authenticated()?.clone();
    let found = app
        .read_values(move |gate| source::read(gate, &caller, &query))
        .await??;
    let mut response = reply::json(&found)?;
    reply::set_no_store(&mut response);
    Ok(response)
}

pub(crate) async fn read_plan(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let query: PromotionPlanBody = body::read_request(ctx, body).await?;
    let target = query.namespace;
    authorize_read(app, ctx, Action::ReadDrafts, &target).await?;
    app.read_barrier().await?;
    if app.reader.state().namespace(&target).is_none() {
        return Err(not_found());
    }
    let edits = plan::parse_edits(query.edits)?;
    let planned = app
        .read_values(move |gate| plan::plan_edits(gate, &target, edits))
        .await?;
    let mut response = reply::json(&planned)?;
    reply::set_no_store(&mut response);
    Ok(response)
}
