//! Lists, reads, stores and deletes schemas. Each revision is immutable, and has no effect until a namespace binds it.

use std::collections::BTreeSet;

use axum::body::Body;
use confman_api::listing::Page;
use confman_api::problem::{Problem, ProblemType};
use confman_api::schema::{SchemaItem, SchemaView, SchemaWrittenView};
use confman_api::target;
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::namespace::SchemaReference;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, DeleteSchema, PutSchema};
use confman_core::schema_access::{applied_revisions, latest_schema, schema_owner};
use confman_core::schema_text::canonical_text;
use confman_core::state::{StateView as _, StoredSchema};
use confman_store::{ReadError, SnapshotView};
use http::{Response, StatusCode};

use super::write::{self, IncomingWrite};
use crate::auth::access::{Namespaces, is_allowed};
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::subtree::{Subtrees, readable_bindings};
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found, storage_problem};
use crate::http::extract::{body, cursor};
use crate::http::response::{listing, negotiate, reply};

const PREFIX: &str = "/api/v1/schemas";

/// The stored schemas as one caller sees them.
struct VisibleSchemas<'a, 'v> {
    view: &'a SnapshotView<'v>,
    caller: &'a AuthenticatedCaller,
    /// The revisions that apply to the caller's namespaces. Loaded only when a role is not enough.
    applied: Option<BTreeSet<SchemaReference>>,
}

impl<'a, 'v> VisibleSchemas<'a, 'v> {
    fn new(view: &'a SnapshotView<'v>, caller: &'a AuthenticatedCaller) -> Self {
        Self {
            view,
            caller,
            applied: None,
        }
    }

    /// Returns `revision`, or by default the latest one that the caller may read.
    fn get(&mut self, path: &NamespacePath, revision: Option<u64>) -> Result<Option<StoredSchema>, ReadError> {
        let stored = match revision {
            Some(revision) => self.view.schema(&SchemaReference {
                path: path.clone(),
                revision,
            })?,
            None => latest_schema(self.view, path)?,
        };
        if stored.as_ref().is_none_or(|stored| self.is_viewer(stored.owner())) {
            return Ok(stored);
        }
        let view = self.view;
        for reference in self.applied()?.iter().rev() {
            if reference.path == *path && revision.is_none_or(|wanted| wanted == reference.revision) {
                return view.schema(reference);
            }
        }
        Ok(None)
    }

    fn applied(&mut self) -> Result<&BTreeSet<SchemaReference>, ReadError> {
        let applied = match self.applied.take() {
            Some(known) => known,
            None => applied_revisions(self.view, &readable_bindings(self.view, self.caller))?,
        };
        Ok(self.applied.insert(applied))
    }

    /// Returns the first `limit` schemas whose path sorts after `after`.
    fn list(&mut self, after: &str, limit: usize) -> Result<Vec<SchemaItem>, ReadError> {
        let subtrees = Subtrees::allowing(self.view, self.caller, Action::ReadPublished);
        let mut revisions = Vec::new();
        for root in subtrees.roots() {
            revisions.extend(self.view.schemas_in_subtree(root));
        }
        if !subtrees.ancestors().is_empty() {
            revisions.extend(self.applied()?.iter().cloned());
        }
        revisions.retain(|reference| reference.path.as_str() > after);
        revisions.sort();
        revisions.dedup_by(|later, earlier| later.path == earlier.path);

        let mut items = Vec::new();
        for reference in revisions {
            if items.len() == limit {
                break;
            }
            if let Some(stored) = self.get(&reference.path, None)? {
                items.push(SchemaItem {
                    path: reference.path,
                    revision: stored.reference.revision,
                    namespace: stored.owner().clone(),
                });
            }
        }
        Ok(items)
    }

    fn is_viewer(&self, path: &NamespacePath) -> bool {
        is_allowed(self.view.namespaces(), self.caller, Action::ReadPublished, path)
    }
}

/// Lists the stored schemas that the caller may read, ordered by path.
pub(crate) async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let limit = ctx.page_limit()?;
    let after = cursor::decode(ctx)?.unwrap_or_default();
    let caller = ctx.authenticated()?.clone();
    let read_point = app.wait_for_consistency(ctx, |_| true).await?;
    let items = app.read_blocking(move |view| VisibleSchemas::new(view, &caller).list(&after, limit + 1));
    let mut items = items.await?;
    let has_more = items.len() > limit;
    items.truncate(limit);
    let last = items.last().filter(|_| has_more);
    let next = last.map(|last| cursor::encode(ctx, last.path.as_str()));
    listing::respond(ctx.headers(), read_point, Page::new(items, limit, next)).await
}

/// Returns a stored schema at the revision in the `revision` parameter, or at the latest one that the caller may read.
pub(crate) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let revision = match ctx.parameter("revision").map(str::parse::<u64>) {
        None => None,
        Some(Ok(revision)) => Some(revision),
        Some(Err(_)) => return Err(bad_parameter("revision", "must be a number")),
    };
    let actor = ctx.authenticated()?;
    let has_role = |namespaces: &Namespaces| {
        load_owner(app, &path).is_ok_and(|owner| is_allowed(namespaces, actor, Action::ReadPublished, &owner))
    };
    let read_point = app.wait_for_consistency(ctx, has_role).await?;
    let caller = actor.clone();
    let wanted = path.clone();
    let stored = app.read_blocking(move |view| VisibleSchemas::new(view, &caller).get(&wanted, revision));
    let Some(stored) = stored.await? else {
        // A caller without a role is refused in the same way as on other routes.
        write::authorize(
            &app.reader.state().namespaces(),
            actor,
            Action::ReadPublished,
            &load_owner(app, &path)?,
        )?;
        return Err(not_found());
    };
    let revision = stored.reference.revision;
    let corrupt = || Problem::new(ProblemType::Internal, "the stored schema cannot be shown");
    let mut response = reply::json(&SchemaView::from_stored(stored).ok_or_else(corrupt)?)?;
    set_revision_etag(&mut response, revision);
    reply::set_freshness_headers(&mut response, read_point);
    Ok(response)
}

/// Stores a new revision. Storing the same text again returns the same revision.
pub(crate) async fn write(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let expected_revision = negotiate::expected_revision(ctx.headers())?;
    let incoming = begin_as_owner(app, ctx, body, &path).await?;
    body::expect_json(ctx.headers())?;
    let text = std::str::from_utf8(&incoming.bytes)
        .map_err(|_| Problem::new(ProblemType::InvalidBody, "the body is not UTF-8").field("body"))?;
    let text = canonical_text(text).map_err(|error| Problem::from_value_error(&error).field("schema"))?;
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

pub(crate) async fn delete(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let expected_revision = negotiate::expected_revision(ctx.headers())?;
    let incoming = begin_as_owner(app, ctx, body, &path).await?;
    let command = Command::DeleteSchema(DeleteSchema {
        actor: incoming.actor.clone(),
        path,
        expected_revision,
    });
    let result = write::propose(app, incoming, command).await?;
    Ok(write::empty_response(result.index))
}

async fn begin_as_owner(
    app: &App,
    ctx: &RequestContext,
    body: Body,
    path: &NamespacePath,
) -> Result<IncomingWrite, Problem> {
    let caller = ctx.authenticated()?;
    let check = |namespaces: &Namespaces| write::authorize(namespaces, caller, Action::Govern, &load_owner(app, path)?);
    write::begin_if(app, ctx, body, check).await
}

fn load_owner(app: &App, path: &NamespacePath) -> Result<NamespacePath, Problem> {
    let owner = app.reader.state().read(|view| schema_owner(view, path));
    owner.map_err(|error| storage_problem(&error))
}

pub(crate) fn set_revision_etag(response: &mut Response<Body>, revision: u64) {
    reply::set_etag(response, format!("\"{revision}\""));
}
