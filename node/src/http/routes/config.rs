//! Published values: read one, list a namespace, and write directly where no approval is required.

pub mod delete;
mod list;
pub mod meta;

use std::sync::Arc;

use axum::body::Body;
use confman_api::config;
use confman_api::history::is_hidden;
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
use crate::http::extract::call::{Call, bad_parameter, not_found, refuse_parameters, storage_problem};
use crate::http::extract::named::{Named, Target};
use crate::http::response::{negotiate, reply};
use crate::raft::read::Seen;

const PREFIX: &str = "/api/v1/config";

/// What a read waits for a change of: the keys of a namespace, or one of them.
pub(super) struct Subject {
    /// The namespace.
    pub(super) namespace: NamespacePath,
    /// The key.
    pub(super) key: Option<ConfigKey>,
}

/// What the path of `call` names for its caller, now; none if nothing that they may read.
pub(super) fn subject(app: &App, call: &Call) -> Result<Option<Subject>, Problem> {
    let target = Target::parse(target::strip_route_prefix(call.path(), PREFIX))?;
    let namespaces = app.reader.state().namespaces();
    let named = target.resolve(&namespaces, call.actor()?, Action::ReadPublished);
    Ok(named.map(|named| match named {
        Named::Namespace(namespace) => Subject {
            namespace: namespace.clone(),
            key: None,
        },
        Named::Key(KeyTarget { namespace, key }) => Subject {
            namespace: namespace.clone(),
            key: Some(key.clone()),
        },
    }))
}

/// A key's value, or a namespace's keys: whichever the path names. What may not be read does not exist.
pub async fn read(app: &App, call: &Call) -> Result<Response<Body>, Problem> {
    // Malformed paths are refused before anything waits.
    let path = target::strip_route_prefix(call.path(), PREFIX);
    let (target, wants_meta) = match target::suffixed_key(path, meta::SUFFIX) {
        Ok(Some(key)) => (Target::of_key(key), true),
        // The root namespace has no metadata, like every other.
        Err(_) if path == "/:meta" => return Err(not_found()),
        Ok(None) => (Target::parse(path)?, false),
        Err(problem) => return Err(problem),
    };
    let actor = call.actor()?;
    let may_read = |namespaces: &Namespaces| target.resolve(namespaces, actor, Action::ReadPublished).is_some();
    let seen = app.fresh_for(call, may_read).await?;
    let namespaces = app.reader.state().namespaces();
    match target.resolve(&namespaces, actor, Action::ReadPublished) {
        Some(Named::Namespace(namespace)) => list::list(app, call, namespace, seen).await,
        Some(Named::Key(key)) if wants_meta => meta::read(app, key),
        Some(Named::Key(key)) => value(app, call, key, seen),
        None => Err(not_found()),
    }
}

/// The value of a key in a namespace that the caller may read.
fn value(app: &App, call: &Call, target: &KeyTarget, seen: Seen) -> Result<Response<Body>, Problem> {
    let of_namespaces = ["prefix", "recursive", "values", "limit", "cursor"];
    refuse_parameters(call, &of_namespaces, "is for namespaces; the path does not name one")?;
    let number = version_parameter(call)?;
    let representation = negotiate::representation(call.headers())?;
    let state = app.reader.state();
    let found = match number {
        None => state.live(&target.namespace, &target.key),
        Some(number) => {
            let version = state.version(&target.namespace, &target.key, number);
            version.map(|version| version.map(Arc::new))
        }
    };
    let found = found.map_err(|error| storage_problem(&error))?;
    let Some((digest, version)) = found.and_then(|version| Some((version.digest?, version))) else {
        return Ok(missing(call, seen));
    };
    let is_secret = is_hidden(&version);
    let version = app.open(version)?;
    let mut response = if negotiate::is_known(call.headers(), &digest) {
        reply::not_modified()
    } else {
        let value = version.value.as_ref().ok_or_else(not_found)?;
        represent(value, representation, || document(&version))?
    };
    reply::mark_value(&mut response, version.number, &digest);
    if let Some(since) = app.rotation.due_since(&version) {
        reply::mark_rotation_due(&mut response, since);
    }
    if let Some(advice) = app
        .deprecating(&target.namespace)
        .key_rules(target.key.as_str())
        .deprecated
    {
        reply::mark_deprecated(&mut response, &advice);
    }
    if is_secret {
        reply::mark_secret(&mut response);
    }
    reply::mark_seen(&mut response, seen);
    Ok(response)
}

fn version_parameter(call: &Call) -> Result<Option<u64>, Problem> {
    match call.parameter("version").map(str::parse) {
        None => Ok(None),
        Some(Ok(number)) => Ok(Some(number)),
        Some(Err(_)) => Err(bad_parameter("version", "must be a number")),
    }
}

/// The answer with a value: its metadata are in `document`, as JSON.
pub(super) fn represent(
    value: &ConfigValue,
    representation: Representation,
    document: impl FnOnce() -> Vec<u8>,
) -> Result<Response<Body>, Problem> {
    negotiate::refuse_unsuited(representation, value.value_type())?;
    let body = match representation {
        Representation::Json => document(),
        Representation::Yaml => reply::to_yaml(&document())?,
        Representation::Text | Representation::Octets => value.canonical_bytes().to_vec(),
    };
    let content_type = HeaderValue::from_static(representation.media_type());
    Ok(reply::with_body(StatusCode::OK, content_type, body))
}

/// Value and metadata as JSON.
fn document(version: &Version) -> Vec<u8> {
    let mut body = Vec::new();
    config::render(version, &mut body);
    body
}

/// Says that there is no such key, and as of when: whoever waits for it goes on from there.
fn missing(call: &Call, seen: Seen) -> Response<Body> {
    let mut problem = not_found();
    problem.instance = Some(call.path().to_owned());
    problem.trace_id = Some(call.trace.id().to_owned());
    let mut response = reply::problem(&problem);
    reply::mark_seen(&mut response, seen);
    response
}

/// Writes a key directly. The rules decide in the log; what they would refuse for want of a role is not even proposed.
pub async fn write(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let target = target::key(target::strip_route_prefix(call.path(), PREFIX))?;
    let expected = negotiate::precondition(call.headers())?;
    let incoming = write::begin(app, call, body, Action::Publish, &target.namespace).await?;
    let value = body::parse_value(call, &incoming.bytes)?;
    let warnings = write::warnings(app, call, &target, || Ok(Some(value.clone()))).await?;
    let command = Command::PutEntry(PutEntry {
        actor: incoming.actor.clone(),
        namespace: target.namespace.clone(),
        key: target.key.clone(),
        value,
        expected,
        verdict: None,
    });
    let accepted = write::propose(app, incoming, command).await?;
    let mut view = write::written(target, &accepted.outcome)?;
    view.warnings = warnings;
    let mut response = write::answer(StatusCode::OK, &view, accepted.index)?;
    if let Some(digest) = &view.digest {
        reply::mark_value(&mut response, view.version, digest);
    }
    Ok(response)
}
