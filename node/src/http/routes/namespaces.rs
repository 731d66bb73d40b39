//! Config namespaces: read by viewers, written by admins; what loosens one becomes a publish request.

mod part;

use axum::body::Body;
use confman_api::namespaces::{CreateNamespaceBody, NamespaceView, NamespaceWrittenView};
use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::Consistency;
use confman_api::target;
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{NamespaceSettings, SchemaReference};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{Command, DeleteNamespace, PutNamespace};
use confman_core::schema_text::load_referenced;
use confman_core::state::StateView as _;
use http::header::LOCATION;
use http::{HeaderValue, Response, StatusCode};

use self::part::Part;
use super::schemas;
use super::write::{self, Accepted, Incoming};
use crate::auth::access::{Namespaces, lineage, may};
use crate::http::App;
use crate::http::extract::call::{Call, not_found, storage_problem};
use crate::http::extract::{body, cursor};
use crate::http::response::{listing, negotiate, reply};
use crate::time::now;

const PREFIX: &str = "/api/v1/namespaces";

/// Namespace and part that a path names. `/api/v1/namespaces/:settings` is the root as a whole.
fn named(call: &Call) -> Result<(NamespacePath, Part), Problem> {
    let behind = target::strip_route_prefix(call.path(), PREFIX);
    let (path, part) = match behind.rsplit_once(':') {
        Some((path, part)) => (path, Part::parse(part)?),
        None => (behind, Part::Whole),
    };
    Ok((target::namespace(path)?, part))
}

/// The namespaces that the caller may read, by path.
pub async fn list(app: &App, call: &Call) -> Result<Response<Body>, Problem> {
    let limit = call.page_limit()?;
    let after = cursor::decode(call)?;
    let actor = call.actor()?;
    let seen = app.fresh_for(call, |_| true).await?;
    let namespaces = app.reader.state().namespaces();
    let is_later = |path: &&NamespacePath| after.as_deref().is_none_or(|after| path.as_str() > after);
    let mut readable = namespaces
        .keys()
        .filter(is_later)
        .filter(|path| may(&namespaces, actor, Action::ReadPublished, path));
    let page: Vec<_> = readable.by_ref().take(limit).collect();
    let more = readable.next().is_some();
    let next = page
        .last()
        .filter(|_| more)
        .map(|last| cursor::encode(call, last.as_str()));
    let cluster = app.reader.state().cluster();
    let items: Vec<_> = page
        .into_iter()
        .filter_map(|path| namespaces.get(path))
        .map(|namespace| {
            NamespaceView::with_effective_settings(namespace, &lineage(&namespaces, &namespace.path), now())
        })
        .map(|view| view.in_cluster(cluster.as_deref()))
        .collect();
    listing::as_of(
        call.headers(),
        seen,
        confman_api::listing::Page::new(items, limit, next),
    )
    .await
}

/// One namespace, or a part of it.
pub async fn read(app: &App, call: &Call) -> Result<Response<Body>, Problem> {
    let (path, part) = named(call)?;
    let actor = call.actor()?;
    let check = |namespaces: &Namespaces| write::check(namespaces, actor, (part.reading(), &path));
    let seen = app.fresh_for(call, |namespaces| check(namespaces).is_ok()).await?;
    let namespaces = app.reader.state().namespaces();
    check(&namespaces)?;
    let namespace = namespaces.get(&path).ok_or_else(not_found)?;
    let mut response = part::show(app, part, namespace)?;
    schemas::mark(&mut response, namespace.revision);
    reply::mark_seen(&mut response, seen);
    Ok(response)
}

/// Creates a namespace that the body names.
pub async fn create(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let bytes = body::read(call, body).await?;
    let CreateNamespaceBody { path, settings } = body::peek_request(call, &bytes)?;
    let incoming = write::begin(app, call, Body::from(bytes), Action::Govern, &path).await?;
    let accepted = put(app, incoming, &path, settings, Some(0)).await?;
    let location = HeaderValue::try_from(format!("{PREFIX}{path}"));
    let mut response = written(app, accepted, StatusCode::CREATED).await?;
    if let Ok(location) = location {
        response.headers_mut().insert(LOCATION, location);
    }
    Ok(response)
}

/// Creates or replaces a namespace, or a part of it.
pub async fn write(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let (path, part) = named(call)?;
    let expected = negotiate::expected_revision(call.headers())?;
    let dry_run = call.flag("dryRun")?;
    let incoming = write::begin(app, call, body, Action::Govern, &path).await?;
    body::expect_json(call.headers())?;
    let (settings, expected) = match part {
        Part::Whole => (body::parse_json(&incoming.bytes)?, expected),
        Part::Roles | Part::Schema | Part::Workflow | Part::Freeze | Part::Webhooks => {
            // The other parts stay as they are now, also where this node is behind.
            app.caught_up().await?;
            let present = app.reader.state().namespace(&path).ok_or_else(not_found)?;
            let settings = part::over(part, &present.settings, &incoming.bytes)?;
            // They must not have moved until this is written.
            (settings, Some(expected.unwrap_or(present.revision)))
        }
    };
    if dry_run {
        if part != Part::Schema {
            let detail = "only a schema supports a dry run: PUT …:schema?dryRun=true";
            return Err(Problem::new(ProblemType::InvalidParameter, detail).field("dryRun"));
        }
        check_may_read_schema(app, call, &path, &settings)?;
        return part::report(app, &path, &settings).await;
    }
    let accepted = put(app, incoming, &path, settings, expected).await?;
    written(app, accepted, StatusCode::OK).await
}

/// A schema that the caller may not read is not there. The rules say the same where it is bound.
fn check_may_read_schema(
    app: &App,
    call: &Call,
    path: &NamespacePath,
    settings: &NamespaceSettings,
) -> Result<(), Problem> {
    let namespaces = app.reader.state().namespaces();
    let before = namespaces.get(path).map(|present| &present.settings.governance);
    let actor = call.actor()?;
    let may_read = |reference: &SchemaReference| may(&namespaces, actor, Action::ReadPublished, &reference.path);
    let read = |reference: &SchemaReference| -> Result<Option<String>, Problem> {
        let stored = app.reader.state().read(|view| view.schema(reference));
        let stored = stored.map_err(|error| storage_problem(&error))?;
        Ok(stored.filter(|_| may_read(reference)).map(|stored| stored.text))
    };
    if let Some(text) = settings.governance.newly_inlined(before) {
        load_referenced(text, read)?.map_err(Problem::from_rejection)?;
    }
    let Some(reference) = settings.governance.newly_bound(before) else {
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

async fn put(
    app: &App,
    incoming: Incoming,
    path: &NamespacePath,
    settings: NamespaceSettings,
    expected_revision: Option<u64>,
) -> Result<Accepted, Problem> {
    let command = Command::PutNamespace(PutNamespace {
        actor: incoming.actor.clone(),
        path: path.clone(),
        settings,
        expected_revision,
    });
    write::propose(app, incoming, command).await
}

/// `status` with the new revision, or 202 with the request that waits for others.
async fn written(app: &App, accepted: Accepted, status: StatusCode) -> Result<Response<Body>, Problem> {
    let Outcome::NamespaceDeclared { path, revision } = accepted.outcome else {
        return write::pending(accepted);
    };
    // The write has happened, so a node that lags answers all the same, from what it has.
    let _ = app.reader.prepare(Consistency::AtLeast(accepted.index)).await;
    let (judge, written) = (app.judge.clone(), path.clone());
    let warnings = app.list(move |view| {
        let namespace = view.namespace(&written)?;
        let schema = namespace.as_ref().and_then(|it| it.settings.governance.schema.as_ref());
        Ok(judge.plain_secret_warnings(view, &written, schema).unwrap_or_default())
    });
    let view = NamespaceWrittenView {
        path,
        revision,
        warnings: warnings.await?,
    };
    let mut response = write::answer(status, &view, accepted.index)?;
    schemas::mark(&mut response, revision);
    Ok(response)
}

/// Deletes an empty namespace.
pub async fn delete(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let (path, part) = named(call)?;
    if part != Part::Whole {
        let detail = "a part of a namespace is not deleted, it is replaced";
        return Err(Problem::new(ProblemType::InvalidPath, detail)
            .field("path")
            .limit("a path without a part"));
    }
    let expected_revision = negotiate::expected_revision(call.headers())?;
    let incoming = write::begin(app, call, body, Action::DeleteNamespace, &path).await?;
    let command = Command::DeleteNamespace(DeleteNamespace {
        actor: incoming.actor.clone(),
        path,
        expected_revision,
    });
    let accepted = write::propose(app, incoming, command).await?;
    let Outcome::NamespaceDeleted { .. } = accepted.outcome else {
        return Err(reply::unexpected(&accepted.outcome));
    };
    Ok(write::empty(accepted.index))
}
