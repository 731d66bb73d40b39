//! Reads and stores schemas. Each revision is immutable, and has no effect until a namespace binds it.

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use confman_api::schema::{SchemaView, SchemaWrittenView};
use confman_api::target;
use confman_core::access::Action;
use confman_core::namespace::SchemaReference;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, PutSchema};
use confman_core::schema_text::canonical_text;
use confman_core::state::StateView as _;
use http::{Response, StatusCode};

use super::write;
use crate::auth::access::{Namespaces, is_allowed};
pub use crate::compat::http_routes_schemas::*;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found, storage_problem};
use crate::http::response::{negotiate, reply};

const PREFIX: &str = "/api/v1/schemas";

/// Returns a stored schema at the revision in the `revision` parameter, or at its latest revision.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let revision = match ctx.parameter("revision").map(str::parse::<u64>) {
        None => None,
        Some(Ok(revision)) => Some(revision),
        Some(Err(_)) => return Err(bad_parameter("revision", "must be a number")),
    };
    let actor = ctx.authenticated()?;
    let may_read = |namespaces: &Namespaces| is_allowed(namespaces, actor, Action::ReadPublished, &path);
    let read_point = app.wait_for_consistency(ctx, may_read).await?;
    if !may_read(&app.reader.state().namespaces()) {
        return Err(not_found());
    }
    let stored = app.reader.state().read(|view| {
        let last = view.last_schema_revision(&path)?;
        view.schema(&SchemaReference {
            path: path.clone(),
            revision: revision.unwrap_or(last),
        })
    });
    let stored = stored.map_err(|error| storage_problem(&error))?.ok_or_else(not_found)?;
    let revision = stored.reference.revision;
    let corrupt = || Problem::new(ProblemType::Internal, "the stored schema cannot be shown");
    let mut response = reply::json(&SchemaView::from_stored(stored).ok_or_else(corrupt)?)?;
    set_revision_etag(&mut response, revision);
    reply::set_freshness_headers(&mut response, read_point);
    Ok(response)
}

/// Stores a new revision. Storing the same text again returns the same revision.
pub async fn write(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let expected_revision = negotiate::expected_revision(ctx.headers())?;
    let incoming = write::begin(app, ctx, body, Action::Govern, &path).await?;
    body::expect_json(ctx.headers())?;
    let text = std::str::from_utf8(&incoming.bytes)
        .map_err(|_| Problem::new(ProblemType::InvalidBody, "the body is not UTF-8").field("body"))?;
    let text = canonical_text(text).map_err(|error| body::invalid_value_problem(&error).field("schema"))?;
    let command = Command::PutSchema(PutSchema {
        actor: incoming.actor.clone(),
        path,
        text,
        expected_revision,
    });
    let result = write::propose(app, incoming, command).await?;
    let Outcome::SchemaStored { path, revision } = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    let mut response = write::json_response(StatusCode::OK, &SchemaWrittenView { path, revision }, result.index)?;
    set_revision_etag(&mut response, revision);
    Ok(response)
}

pub fn set_revision_etag(response: &mut Response<Body>, revision: u64) {
    reply::set_etag(response, format!("\"{revision}\""));
}
