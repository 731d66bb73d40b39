//! Serves `/api/v1/merge`, which merges an edit of an earlier version of a key. Nothing is stored.

use axum::body::Body;
use confman_api::merge::MergeBody;
use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::value::ConfigValue;
use confman_views::merge::edit::merge_view;
use http::Response;

use super::write::authorize_read;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;
use crate::http::response::reply;

pub(crate) async fn merge(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let edit: MergeBody = body::read_request(ctx, body).await?;
    authorize_read(app, ctx, Action::ReadDrafts, &edit.namespace).await?;
    let value = edit.value.as_ref().map(|json| ConfigValue::from_json_text(json.get()));
    let value = value
        .transpose()
        .map_err(|error| Problem::from_value_error(&error).field("value"))?;
    // The caller may have learnt of the later version from another node.
    app.read_barrier().await?;
    let view = app
        .read_values(move |gate| merge_view(gate, &edit, value.as_ref()))
        .await?;
    let mut response = reply::json(&view)?;
    reply::set_no_store(&mut response);
    Ok(response)
}
