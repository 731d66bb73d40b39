//! Handlers for published values: read one, list a namespace, or write directly where no approval is required.
//!
//! These routes serve a namespace's own values; `effective` adds the inherited ones.

pub mod delete;
mod list;
pub mod meta;

use std::sync::Arc;

use axum::body::Body;
use confman_api::config;
use confman_api::problem::Problem;
use confman_api::reading::Representation;
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::proposal::{Command, PutEntry};
use confman_core::value::ConfigValue;
use http::{HeaderValue, Response, StatusCode};

use super::write;
use crate::auth::access::Namespaces;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{
    RequestContext, bad_parameter, not_found, reject_namespace_parameters, storage_problem,
};
use crate::http::extract::path_target::{PathTarget, ResolvedTarget};
use crate::http::nested_keys;
use crate::http::response::{negotiate, reply};
use crate::http::served::{Answer, Entrance, Fetched, ValueRead, Wanted};
use crate::readers::ReadScope;

const PREFIX: &str = "/api/v1/config";

/// The namespace or single key whose changes a long poll waits for.
pub(super) struct PollTarget {
    pub(super) namespace: NamespacePath,
    /// The key to wait for, or `None` to wait for any key in the namespace.
    pub(super) key: Option<ConfigKey>,
}

/// Resolves the request's path against the current state. Returns `None` if it names nothing that the caller may read.
pub(super) fn resolve_poll_target(app: &App, ctx: &RequestContext) -> Result<Option<PollTarget>, Problem> {
    let target = PathTarget::parse(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let namespaces = app.reader.state().namespaces();
    let resolved = target.resolve(&namespaces, ctx.authenticated()?, Action::ReadPublished);
    Ok(resolved.map(|resolved| PollTarget {
        namespace: resolved.namespace().clone(),
        key: match resolved {
            ResolvedTarget::Namespace(_) => None,
            ResolvedTarget::Key(target) => Some(target.key.clone()),
        },
    }))
}

/// Returns a key's value or lists a namespace, depending on the path. Anything that the caller may not read is a 404.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Option<Response<Body>>, Problem> {
    // Reject malformed paths before waiting for consistency.
    let path = target::strip_route_prefix(ctx.path(), PREFIX);
    let (target, wants_meta) = match target::parse_suffixed_key(path, meta::SUFFIX) {
        Ok(Some(key)) => (PathTarget::from_key(key), true),
        // `/:meta` would address the root namespace, but only keys have metadata.
        Err(_) if path == "/:meta" => return Err(not_found()),
        Ok(None) => (PathTarget::parse(path)?, false),
        Err(problem) => return Err(problem),
    };

    let actor = ctx.authenticated()?;
    let may_read = |namespaces: &Namespaces| target.resolve(namespaces, actor, Action::ReadPublished).is_some();
    let read_point = app.wait_for_consistency(ctx, may_read).await?;

    let namespaces = app.reader.state().namespaces();
    match target.resolve(&namespaces, actor, Action::ReadPublished) {
        Some(ResolvedTarget::Namespace(ref namespace)) => {
            let entrance = Entrance::new(app, ctx, read_point, ReadScope::Own, namespace, Wanted::Current);
            entrance.serve(move |read| list::list(app, ctx, namespace, read)).await
        }
        Some(ResolvedTarget::Key(key)) if wants_meta => meta::read(app, key).map(Some),
        Some(ResolvedTarget::Key(key)) => {
            let wanted = ctx.parameter("version").map_or(Wanted::Current, |_| Wanted::Numbered);
            let entrance = Entrance::new(app, ctx, read_point, ReadScope::Own, &key.namespace, wanted);
            entrance.serve(move |read| read_value(app, ctx, key, read)).await
        }
        None => Err(not_found()),
    }
}

/// Responds with a key's live value, or with the version in the `version` parameter.
async fn read_value(
    app: &App,
    ctx: &RequestContext,
    target: &KeyTarget,
    read: ValueRead<'_>,
) -> Result<Answer, Problem> {
    let number = version_parameter(ctx)?;
    let representation = negotiate::select_representation(ctx.headers())?;

    let (state, served) = (app.reader.state(), read.served());
    let found = match number {
        // A rollout applies to the caller, who may therefore get an earlier version than the live one.
        None if served.is_staged() => served.staged_version(state, &target.namespace, &target.key),
        None => state.get_live_version(&target.namespace, &target.key),
        Some(number) => {
            let version = state.get_version(&target.namespace, &target.key, number);
            version.map(|version| version.map(Arc::new))
        }
    };
    let found = found.map_err(|error| storage_problem(&error))?;
    // A version without a digest is a deletion, and counts as not found.
    let found = found.and_then(|version| Some((version.digest?, version)));

    let mut is_secret = false;
    if let Some((_, version)) = &found {
        reject_namespace_parameters(ctx, &["prefix", "recursive", "values", "failures", "limit", "cursor"])?;
        is_secret = app.validator.marked_keys(&target.namespace).await.is_secret(version);
    }
    // An erased version counts as a secret, but has nothing left to hide.
    let reveals_secret = is_secret && found.as_ref().is_some_and(|(_, version)| !version.is_erased());
    let guarded = read.guard_secrets(reveals_secret.then_some(&target.namespace))?;
    // A read by version number says nothing about the caller's current values. `attempt` is above 0 if a stage has
    // selected the caller, and a canary that finds its key deleted has fetched the change too.
    let recorded = guarded.record(if number.is_none() && (found.is_some() || served.attempt > 0) {
        Fetched::UpTo(read.point().index)
    } else {
        Fetched::NotAsReader
    });

    let Some((digest, version)) = found else {
        return Ok(recorded.answer(missing_key_response(app, ctx)));
    };

    let version = guarded.decrypt(version)?;
    let mut response = if negotiate::is_not_modified(ctx.headers(), &digest) {
        reply::not_modified()
    } else {
        let value = version.value.as_ref().ok_or_else(not_found)?;
        value_response(value, representation, || json_document(&version))?
    };

    reply::set_value_headers(&mut response, version.number, &digest);
    if let Some(since) = app.rotation.due_since(&version) {
        reply::set_rotation_due(&mut response, since);
    }
    let schemas = app.deprecation_schemas(&target.namespace).await;
    if let Some(advice) = schemas.key_rules(target.key.as_str()).deprecated {
        reply::set_deprecated(&mut response, &advice);
    }
    if is_secret {
        reply::set_has_secret(&mut response);
    }
    Ok(recorded.answer(response))
}

fn version_parameter(ctx: &RequestContext) -> Result<Option<u64>, Problem> {
    match ctx.parameter("version").map(str::parse) {
        None => Ok(None),
        Some(Ok(number)) => Ok(Some(number)),
        Some(Err(_)) => Err(bad_parameter("version", "must be a number")),
    }
}

/// Responds with `value` in the given format. JSON and YAML responses are built from `document`, which returns the
/// value and its metadata as JSON.
pub(super) fn value_response(
    value: &ConfigValue,
    representation: Representation,
    document: impl FnOnce() -> Vec<u8>,
) -> Result<Response<Body>, Problem> {
    negotiate::check_representable(representation, value.value_type())?;
    let body = match representation {
        Representation::Json => document(),
        Representation::Yaml => reply::to_yaml(&document())?,
        Representation::Text | Representation::Octets => value.canonical_bytes().to_vec(),
    };
    let content_type = HeaderValue::from_static(representation.media_type());
    Ok(reply::with_body(StatusCode::OK, content_type, body))
}

fn json_document(version: &Version) -> Vec<u8> {
    let mut body = Vec::new();
    config::write_value_view(version, &mut body);
    body
}

/// Builds the 404 as a response, so that it gets the freshness headers and a client can long-poll from that index.
fn missing_key_response(app: &App, ctx: &RequestContext) -> Response<Body> {
    let mut problem = nested_keys::explain(app, ctx, not_found());
    problem.instance = Some(ctx.path().to_owned());
    problem.trace_id = Some(ctx.trace.id().to_owned());
    reply::problem(&problem)
}

/// Publishes a value without review. Only the caller's role is checked here; the state machine checks the other rules.
pub async fn write(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let target = target::parse_key(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let expected = negotiate::parse_precondition(ctx.headers())?;
    let incoming = write::begin(app, ctx, body, Action::Publish, &target.namespace).await?;
    let value = body::parse_value(ctx, &incoming.bytes)?;
    let warnings = write::compute_warnings(app, ctx, &target, Some(&value)).await?;
    let command = Command::PutEntry(PutEntry {
        actor: incoming.actor.clone(),
        namespace: target.namespace.clone(),
        key: target.key.clone(),
        value,
        expected,
        // The leader validates the value, and fills this in.
        verdict: None,
    });
    let result = write::propose(app, incoming, command).await?;
    let mut view = write::written_view(target, &result.outcome)?;
    view.warnings = warnings;
    let mut response = write::json_response(StatusCode::OK, &view, result.index)?;
    if let Some(digest) = &view.digest {
        reply::set_value_headers(&mut response, view.version, digest);
    }
    Ok(response)
}
