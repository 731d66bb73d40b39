//! Adds and lists the comments on a publish request.

use axum::body::Body;
use confman_api::comment::{CommentBody, CommentView};
use confman_api::listing::Page;
use confman_api::problem::Problem;
use confman_core::outcome::Outcome;
use confman_core::proposal::{AddComment, Command};
use confman_core::state::StateView as _;
use http::{Response, StatusCode};

use super::publish_requests::{begin_write, check_comment_length, find_for_read, revisions};
use super::write;
use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::http::extract::{body, cursor};
use crate::http::response::{listing, reply};

pub(crate) async fn add(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let (request, incoming) = begin_write(app, ctx, body).await?;
    body::expect_json(ctx.headers())?;
    let CommentBody { comment, key } = body::parse_request(&incoming.bytes)?;
    check_comment_length(&comment)?;
    let command = Command::AddComment(AddComment {
        actor: incoming.actor.clone(),
        request_id: request.id.clone(),
        key,
        text: comment,
    });
    let result = write::propose(app, incoming, command).await?;
    let Outcome::CommentAdded(comment) = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    write::json_response(StatusCode::CREATED, &CommentView::from(*comment), result.index)
}

pub(crate) async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let limit = ctx.page_limit()?;
    let skipped = cursor::decode(ctx)?.map_or(Ok(0), |text| text.parse::<usize>());
    let skipped = skipped.map_err(|_| cursor::invalid_cursor())?;
    let (request, read_point) = find_for_read(app, ctx).await?;
    let (has_all_revisions, caller) = (ctx.bool_parameter("allRevisions")?, ctx.authenticated()?.clone());
    let read = app.read_blocking(move |view| {
        let ids = if has_all_revisions {
            let chain = revisions::load_chain(view, &caller, &request)?;
            chain.into_iter().map(|revision| revision.id).collect()
        } else {
            vec![request.id]
        };
        let (mut page, mut total) = (Vec::new(), 0_usize);
        for id in ids {
            let comments = view.comments(&id)?;
            let (start, room) = (skipped.saturating_sub(total), limit - page.len());
            total += comments.len();
            page.extend(comments.into_iter().skip(start).take(room));
        }
        Ok((page, total))
    });
    let (comments, total) = read.await?;
    let end = skipped.saturating_add(limit);
    let next_cursor = (end < total).then(|| cursor::encode(ctx, &end.to_string()));
    let items = comments.into_iter().map(CommentView::from);
    listing::respond(
        ctx.headers(),
        read_point,
        Page::new(items.collect(), limit, next_cursor),
    )
    .await
}
