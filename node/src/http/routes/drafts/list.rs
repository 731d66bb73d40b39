//! Lists the drafts of a namespace.

use axum::body::Body;
use confman_api::listing::Page;
use confman_api::problem::Problem;
use confman_core::ids::NamespacePath;
use http::Response;

use super::draft_view;
use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::http::extract::cursor;
use crate::http::response::listing;
use crate::raft::read::ReadPoint;

/// Responds with one page of the drafts in `namespace`. The caller must already be authorized.
pub(super) async fn list(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    read_point: ReadPoint,
) -> Result<Response<Body>, Problem> {
    let limit = ctx.page_limit()?;
    let after = cursor::decode_key(ctx)?;
    let namespace = namespace.clone();
    let page = app
        .read_blocking(move |view| view.list_drafts(&namespace, after.as_ref(), limit))
        .await?;
    let next_cursor = page.next.map(|key| cursor::encode(ctx, key.as_str()));
    let items = page.items.into_iter().map(|draft| draft_view(app, draft));
    let page = Page::new(items.collect::<Result<Vec<_>, _>>()?, limit, next_cursor);
    listing::respond(ctx.headers(), read_point, page).await
}
