//! Reads and writes config namespaces. Viewers read and admins write; a change that loosens governance becomes a
//! publish request.
//!
//! A subresource is one part of the settings, addressed by a suffix as in `/api/v1/namespaces/shop:roles`. Writing one
//! replaces that part in the stored settings, and proposes them as a whole. A namespace's revision is its `ETag`.

mod dry_run;
mod obstacles;
mod subresource;

use std::sync::Arc;

use axum::body::Body;
use confman_api::listing::Page;
use confman_api::namespaces::{CreateNamespaceBody, NamespaceView, NamespaceWrittenView};
use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::Consistency;
use confman_api::subtree::SubtreeView;
use confman_api::target;
use confman_core::access::Action;
use confman_core::apply::plan_recursive_deletion;
use confman_core::cluster::ClusterRecord;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{ConfigNamespace, NamespaceSettings, SchemaReference};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{Command, DeleteNamespace, PutNamespace};
use confman_core::schema_text::load_referenced;
use confman_core::state::{StateView as _, StoredSchema};
use confman_core::warning::Warning;
use confman_views::namespace_warnings;
use http::header::LOCATION;
use http::{HeaderValue, Response, StatusCode};

use self::subresource::Subresource;
use super::schemas;
use super::write::{self, AcceptedWrite, IncomingWrite};
use crate::auth::access::{Namespaces, is_allowed, lineage};
use crate::auth::subtree::readable_bindings;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found, storage_problem};
use crate::http::extract::{body, cursor};
use crate::http::response::{listing, negotiate, reply};
use crate::time::now;

const PREFIX: &str = "/api/v1/namespaces";

/// Parses the path into a namespace and a subresource. The root namespace is addressed as
/// `/api/v1/namespaces/:settings`.
fn parse_path(ctx: &RequestContext) -> Result<(NamespacePath, Subresource), Problem> {
    let rest = target::strip_route_prefix(ctx.path(), PREFIX);
    let (path, subresource) = match rest.rsplit_once(':') {
        Some((path, subresource)) => (path, Subresource::parse(subresource)?),
        None => (rest, Subresource::Whole),
    };
    Ok((target::parse_namespace(path)?, subresource))
}

/// Lists the namespaces that the caller may read, all or those of one subtree, ordered by path.
pub async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let limit = ctx.page_limit()?;
    let after = cursor::decode(ctx)?;
    let top = NamespacePath::parse(ctx.parameter("namespace").unwrap_or("/"));
    let top = top.map_err(|_| bad_parameter("namespace", "must be a path, such as /shop"))?;
    let actor = ctx.authenticated()?;
    // Any caller may list, and gets only the namespaces that they may read.
    let read_point = app.wait_for_consistency(ctx, |_| true).await?;
    let (namespaces, subtrees) = app.readable_subtrees(actor);
    let is_later = |path: &&NamespacePath| after.as_deref().is_none_or(|after| path.as_str() > after);
    let mut readable = subtrees
        .namespaces(&namespaces)
        .map(|namespace| &namespace.path)
        .filter(is_later)
        .filter(|path| **path == top || path.is_below(&top))
        .filter(|path| is_allowed(&namespaces, actor, Action::ReadPublished, path));
    let page: Vec<_> = readable.by_ref().take(limit).collect();
    let last = page.last().filter(|_| readable.next().is_some());
    let next = last.map(|last| cursor::encode(ctx, last.as_str()));
    let cluster = app.reader.state().cluster();
    let items: Vec<_> = page
        .into_iter()
        .filter_map(|path| namespaces.get(path))
        .map(|namespace| namespace_view(&namespaces, namespace, cluster.as_deref()))
        .collect();
    listing::respond(ctx.headers(), read_point, Page::new(items, limit, next)).await
}

fn namespace_view(
    namespaces: &Namespaces,
    namespace: &ConfigNamespace,
    cluster: Option<&ClusterRecord>,
) -> NamespaceView {
    let lineage = lineage(namespaces, &namespace.path);
    let mut view =
        NamespaceView::with_effective_settings(namespace, &lineage, now()).with_cluster_defaults(&lineage, cluster);
    if let Some((effective, cluster)) = view.effective.as_mut().zip(cluster) {
        effective.warnings = namespace_warnings::unmeetable_rules(&lineage, cluster);
    }
    view
}

pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let (path, subresource) = parse_path(ctx)?;
    let actor = ctx.authenticated()?;
    let check = |namespaces: &Namespaces| {
        let is_viewer = |viewed: &NamespacePath| is_allowed(namespaces, actor, Action::ReadPublished, viewed);
        // A schema also applies to the namespaces that inherit from this one. Their viewers may therefore read
        // `:schema` without a role here.
        if subresource == Subresource::Schema
            && !is_viewer(&path)
            && app
                .reader
                .state()
                .read(|view| readable_bindings(view, actor))
                .contains(&path)
        {
            return Ok(());
        }
        write::authorize(namespaces, actor, subresource.read_action(), &path)
    };
    let read_point = app
        .wait_for_consistency(ctx, |namespaces| check(namespaces).is_ok())
        .await?;
    let namespaces = app.reader.state().namespaces();
    check(&namespaces)?;
    let namespace = namespaces.get(&path).ok_or_else(not_found)?;
    // Only the response with all settings has warnings. These need stored rows, so they are found on a blocking thread.
    let stored_warnings = if subresource == Subresource::Whole {
        let caller = actor.clone();
        let validator = app.validator.clone();
        let namespace = Arc::clone(namespace);
        app.read_blocking(move |view| namespace_warnings::on_read(view, &validator, &caller, &namespace))
            .await?
    } else {
        Vec::new()
    };
    let mut response = subresource::read(app, ctx, subresource, namespace, stored_warnings)?;
    schemas::set_revision_etag(&mut response, namespace.revision);
    reply::set_freshness_headers(&mut response, read_point);
    Ok(response)
}

pub async fn create(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let bytes = body::read(ctx, body).await?;
    let CreateNamespaceBody { path, settings } = body::decode_request(ctx, &bytes)?;
    let incoming = write::begin_with_bytes(app, ctx, bytes, Action::Govern, &path).await?;
    // Expecting revision 0 makes the write fail if the namespace exists.
    let result = propose_put_namespace(app, incoming, &path, settings, Some(0)).await?;
    let location = HeaderValue::try_from(format!("{PREFIX}{path}"));
    let mut response = respond_to_write(app, ctx, &path, result, StatusCode::CREATED, Vec::new()).await?;
    if let Ok(location) = location {
        response.headers_mut().insert(LOCATION, location);
    }
    Ok(response)
}

/// Creates or replaces a namespace, or replaces one of its subresources.
///
/// With `dryRun=true`, it stores nothing and reports the consequences.
pub async fn write(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let (path, subresource) = parse_path(ctx)?;
    let expected = negotiate::expected_revision(ctx.headers())?;
    let dry_run = ctx.bool_parameter("dryRun")?;

    let incoming = write::begin(app, ctx, body, Action::Govern, &path).await?;
    body::expect_json(ctx.headers())?;

    let (settings, expected) = match subresource {
        Subresource::Whole => {
            let mut settings = subresource::parse_settings(&incoming.bytes)?;
            if let Some(current) = app.reader.state().namespace(&path) {
                settings.keep_rollout_text(&current.settings);
            }
            (settings, expected)
        }
        Subresource::Roles
        | Subresource::Schema
        | Subresource::Workflow
        | Subresource::Freeze
        | Subresource::Webhooks => {
            // Catch up first, so that the other settings keep their latest values.
            app.read_barrier().await?;
            let current = app.reader.state().namespace(&path).ok_or_else(not_found)?;
            let settings = subresource::replace(subresource, &current.settings, &incoming.bytes)?;
            // Fail if the other settings change before this write is applied.
            (settings, Some(expected.unwrap_or(current.revision)))
        }
    };

    // Warn of the approved standby changes that these settings would return to review or forbid. That compares the new
    // settings with the stored ones, so it must come before the write.
    let disarmed = disarmed_standby_changes(app, ctx, &path, &settings).await?;
    if dry_run {
        check_may_read_schema(app, ctx, &path, &settings)?;
        if subresource == Subresource::Schema {
            return subresource::dry_run_schema(app, &path, &settings, disarmed).await;
        }
        let put = put_command(&incoming, &path, settings, expected);
        return Box::pin(dry_run::respond(app, ctx, put, disarmed)).await;
    }

    let result = propose_put_namespace(app, incoming, &path, settings, expected).await?;
    respond_to_write(app, ctx, &path, result, StatusCode::OK, disarmed).await
}

/// The keywords that do not apply in `path` under the schema of `settings`.
pub(super) async fn binding_warnings(
    app: &App,
    path: &NamespacePath,
    settings: &NamespaceSettings,
) -> Result<Vec<Warning>, Problem> {
    let validator = app.validator.clone();
    let path = path.clone();
    let schema = settings.governance.schema.clone();
    app.read_blocking(move |view| validator.binding_warnings(view, &path, schema.as_ref()))
        .await
}

async fn disarmed_standby_changes(
    app: &App,
    ctx: &RequestContext,
    path: &NamespacePath,
    settings: &NamespaceSettings,
) -> Result<Vec<Warning>, Problem> {
    let (caller, path, settings) = (ctx.authenticated()?.clone(), path.clone(), Box::new(settings.clone()));
    let validator = app.validator.clone();
    app.read_blocking(move |view| {
        namespace_warnings::disarmed_standby_changes(view, &validator, &caller, &path, &settings)
    })
    .await
}

/// Reports a referenced schema that the caller may not read as missing, as the state machine does for a real write.
///
/// A dry run skips the state machine, and its violations could otherwise reveal another team's schema. Only a newly
/// written or newly bound schema is checked, with the stored schemas that it references.
fn check_may_read_schema(
    app: &App,
    ctx: &RequestContext,
    path: &NamespacePath,
    settings: &NamespaceSettings,
) -> Result<(), Problem> {
    let namespaces = app.reader.state().namespaces();
    let before = namespaces.get(path).map(|present| &present.settings.governance);
    let actor = ctx.authenticated()?;
    let may_read = |stored: &StoredSchema| is_allowed(&namespaces, actor, Action::ReadPublished, stored.owner());
    let read = |reference: &SchemaReference| -> Result<Option<String>, Problem> {
        let stored = app.reader.state().read(|view| view.schema(reference));
        let stored = stored.map_err(|error| storage_problem(&error))?;
        Ok(stored.filter(may_read).map(|stored| stored.text))
    };
    if let Some(text) = settings.governance.new_inline_schema(before) {
        load_referenced(text, read)?.map_err(Problem::from_rejection)?;
    }
    let Some(reference) = settings.governance.newly_bound_schema(before) else {
        return Ok(());
    };
    let Some(text) = read(reference)? else {
        return Err(Problem::from_rejection(Rejection::SchemaNotFound {
            path: reference.path.clone(),
            revision: reference.revision,
        }));
    };
    load_referenced(&text, read)?.map(drop).map_err(Problem::from_rejection)
}

fn put_command(
    incoming: &IncomingWrite,
    path: &NamespacePath,
    mut settings: NamespaceSettings,
    expected_revision: Option<u64>,
) -> PutNamespace {
    // The key patterns of approver rules may be written with slashes, but must enter the log as keys are stored.
    settings.governance.review_rules.normalize_patterns();
    PutNamespace {
        actor: incoming.actor.clone(),
        path: path.clone(),
        settings,
        expected_revision,
    }
}

async fn propose_put_namespace(
    app: &App,
    incoming: IncomingWrite,
    path: &NamespacePath,
    settings: NamespaceSettings,
    expected_revision: Option<u64>,
) -> Result<AcceptedWrite, Problem> {
    let command = Command::PutNamespace(put_command(&incoming, path, settings, expected_revision));
    write::propose(app, incoming, command).await
}

/// Responds with `status` and the new revision, or with 202 if the change awaits approval.
async fn respond_to_write(
    app: &App,
    ctx: &RequestContext,
    path: &NamespacePath,
    result: AcceptedWrite,
    status: StatusCode,
    mut warnings: Vec<Warning>,
) -> Result<Response<Body>, Problem> {
    // The write has succeeded, so ignore a failure to catch up and compute the warnings from the local state.
    let _ = app.reader.wait_for(Consistency::AtLeast(result.index)).await;
    let (validator, caller) = (app.validator.clone(), ctx.authenticated()?.clone());
    let (written, index) = (path.clone(), result.index);
    let later =
        app.read_blocking(move |view| namespace_warnings::after_write(view, &validator, &caller, &written, index));
    warnings.extend(later.await?);
    let Outcome::NamespaceDeclared { path, revision } = result.outcome else {
        return write::pending_response_with(result, warnings);
    };
    let view = NamespaceWrittenView {
        path,
        revision,
        warnings,
    };
    let mut response = write::json_response(status, &view, result.index)?;
    schemas::set_revision_etag(&mut response, revision);
    Ok(response)
}

/// Responds with what a recursive deletion would end. Only an admin of all of it gets that far.
async fn plan_deletion(app: &App, ctx: &RequestContext, path: NamespacePath) -> Result<Response<Body>, Problem> {
    let admin = ctx.authenticated()?.person.clone();
    app.read_barrier().await?;
    let planned = app.read_blocking(move |view| plan_recursive_deletion(view, now(), &admin, &path));
    let subtree = planned.await?.map_err(Problem::from_rejection)?;
    reply::json(&SubtreeView::new(&subtree, |_| true))
}

pub async fn delete(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let (path, subresource) = parse_path(ctx)?;
    if subresource != Subresource::Whole {
        let detail = "a part of a namespace is not deleted, it is replaced";
        return Err(Problem::new(ProblemType::InvalidPath, detail)
            .field("path")
            .limit("a path without a part"));
    }
    let expected_revision = negotiate::expected_revision(ctx.headers())?;
    let (is_recursive, dry_run) = (ctx.bool_parameter("recursive")?, ctx.bool_parameter("dryRun")?);
    let subtree_digest = super::dry_run::expected_digest(ctx)?;
    if !is_recursive && (dry_run || subtree_digest.is_some()) {
        return Err(bad_parameter("recursive", "must be true for dryRun and digest"));
    }

    let incoming = write::begin(app, ctx, body, Action::DeleteNamespace, &path).await?;
    if dry_run {
        return Box::pin(plan_deletion(app, ctx, path)).await;
    }
    let command = Command::DeleteNamespace(DeleteNamespace {
        actor: incoming.actor.clone(),
        path,
        expected_revision,
        is_recursive,
        subtree_digest,
    });
    let result = match write::propose(app, incoming, command).await {
        Ok(result) => result,
        Err(refusal) if is_recursive => return Err(refusal),
        Err(refusal) => return Err(Box::pin(obstacles::explain(app, ctx, refusal)).await),
    };
    let Outcome::NamespaceDeleted { .. } = result.outcome else {
        return write::pending_response(result);
    };
    Ok(write::empty_response(result.index))
}
