//! Requests an erasure, lists the copies that it would remove, or finds the places that contain a text.
//!
//! An erasure removes something that should not have been stored, such as a password, from the history of a subtree.
//! Its targets say what to remove. A copy is a stored row that has it, such as a version, request, draft or audit
//! event. If an admin knows only the text, `search` finds the places that contain it, and returns them as targets.
//!
//! Nothing is erased here. `erase` opens a request, and the leader rewrites the rows once that is approved.

use axum::body::Body;
use confman_api::erasure::{BEYOND_REACH, CopyView, ErasureBody, ErasureSearchBody, ErasureSearchView, ErasureView};
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, RequestErasure};
use confman_core::sweep::{Erasure, Row, Table, TextSearch, Usage};
use confman_store::SnapshotView;
use http::{Response, StatusCode};

use super::{tables, write};
use crate::auth::access::is_allowed;
use crate::auth::caller::AuthenticatedCaller;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;
use crate::http::response::reply;
use crate::validate::{Gate, ValidationError, Validator};

const MAX_LISTED_COPIES: usize = 1_000;

/// Opens the request for an erasure. With `dryRun=true`, it instead lists the copies that the erasure would find.
pub(crate) async fn erase(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let caller = ctx.authenticated()?;
    let is_dry_run = ctx.bool_parameter("dryRun")?;
    body::expect_json(ctx.headers())?;
    let bytes = body::read(ctx, body).await?;
    let ErasureBody { namespace, targets } = body::parse_request(&bytes)?;
    let incoming = write::begin_with_bytes(app, ctx, bytes, Action::Govern, &namespace).await?;
    let command = Command::RequestErasure(RequestErasure {
        actor: incoming.actor.clone(),
        namespace: namespace.clone(),
        targets,
    });
    let mut view = ErasureView {
        request_id: None,
        copies: Vec::new(),
        truncated: false,
        beyond_reach: BEYOND_REACH.map(str::to_owned).to_vec(),
    };
    if is_dry_run {
        let erasure = plan(app, command).await?;
        let search = Search {
            scope: namespace,
            caller: caller.clone(),
            view,
            erasure,
        };
        // `fold` reads these tables page by page, and passes each page to `find_copies`.
        let search = tables::fold(app, &search.erasure.tables(), search, find_copies).await?;
        return reply::json(&search.view);
    }
    let result = write::propose(app, incoming, command).await?;
    let Outcome::GovernancePending { request_id, .. } = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    view.request_id = Some(request_id);
    write::json_response(StatusCode::ACCEPTED, &view, result.index)
}

/// Evaluates `command` in the state machine without storing anything, and returns what it would erase.
async fn plan(app: &App, command: Command) -> Result<Erasure, Problem> {
    app.read_barrier().await?;
    let validator = app.validator.clone();
    validator
        .check_cluster_version(&command)
        .map_err(Problem::from_rejection)?;
    let outcome = app.read_blocking(move |view| validator.dry_run(view, command)).await?;
    let outcome = outcome.map_err(Problem::from_rejection)?;
    let Outcome::ErasurePlanned(erasure) = outcome else {
        return Err(reply::unexpected_outcome(&outcome));
    };
    Ok(*erasure)
}

struct Search {
    erasure: Erasure,
    scope: NamespacePath,
    caller: AuthenticatedCaller,
    view: ErasureView,
}

/// Adds the copies among `rows` to the response, except those in namespaces that the caller may not read.
fn find_copies(state: &SnapshotView<'_>, rows: Vec<Row>, search: &mut Search) -> Result<(), ValidationError> {
    // `usage` tells which values are still in use. Those are not erased, and `kept` says why.
    let mut usage = Usage::new(state);
    for mut row in rows {
        // This changes only the row in memory, so the text that would replace the erased one can be empty.
        let found = search.erasure.erase(&mut usage, &search.scope, &mut row, "")?;
        let may_read = |it: &NamespacePath| is_allowed(state.namespaces(), &search.caller, Action::ReadPublished, it);
        let Some(namespace) = found.namespace.filter(may_read) else {
            continue;
        };
        if search.view.copies.len() == MAX_LISTED_COPIES {
            search.view.truncated = true;
            break;
        }
        search.view.copies.push(CopyView {
            namespace,
            place: describe(&row),
            request: if let Row::Request(request) = &row {
                Some(request.id.clone())
            } else {
                None
            },
            kept: found.kept,
        });
    }
    Ok(())
}

/// Answers from this node's state. Nothing is proposed, so the text reaches neither the log nor another member.
pub(crate) async fn search(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let caller = ctx.authenticated()?;
    body::expect_json(ctx.headers())?;
    let bytes = body::read(ctx, body).await?;
    let ErasureSearchBody { namespace, text } = body::parse_request(&bytes)?;
    app.read_barrier().await?;
    // This only checks that the caller is an admin of the namespace.
    write::begin_with_bytes(app, ctx, bytes, Action::Govern, &namespace).await?;
    let Some(text) = TextSearch::new(text) else {
        let (shortest, longest) = TextSearch::LENGTH.into_inner();
        let detail = format!("the text must have {shortest} to {longest} bytes; give a distinctive part of the secret");
        return Err(Problem::new(ProblemType::InvalidBody, detail).field("text"));
    };
    let search = PlaceSearch {
        text,
        scope: namespace,
        caller: caller.clone(),
        validator: app.validator.clone(),
        view: ErasureSearchView::default(),
    };
    reply::json(&tables::fold(app, &Table::ALL, search, find_places).await?.view)
}

struct PlaceSearch {
    text: TextSearch,
    scope: NamespacePath,
    caller: AuthenticatedCaller,
    validator: Validator,
    view: ErasureSearchView,
}

fn find_places(state: &SnapshotView<'_>, rows: Vec<Row>, search: &mut PlaceSearch) -> Result<(), ValidationError> {
    let gate = Gate::new(state, &search.validator);
    for row in rows {
        if search.view.truncated {
            break;
        }
        let action = if matches!(row, Row::Draft(_)) {
            Action::ReadDrafts
        } else {
            Action::ReadPublished
        };
        let may_read = |path: &NamespacePath| is_allowed(state.namespaces(), &search.caller, action, path);
        let Some(namespace) = row.namespace_within(state, &search.scope)?.filter(may_read) else {
            continue;
        };
        let places = search
            .text
            .find(state, row, |key| gate.is_secret_key(&namespace, key))?;
        search.view.targets.extend(places);
        search.view.truncated = search.view.targets.len() > Erasure::MAX_PLACES;
        search.view.targets.truncate(Erasure::MAX_PLACES);
    }
    Ok(())
}

fn describe(row: &Row) -> String {
    match row {
        Row::Version(it) => format!("version {} of {}", it.number, it.key),
        Row::Request(it) => format!("request {}", it.id),
        Row::Draft(it) => format!("the draft of {}", it.key),
        Row::Comment(it) => format!("comment {} on request {}", it.number, it.request_id),
        Row::Event(it) => format!("audit event {}", it.id),
        Row::Settings(_) => format!("the settings in {}", row.id()),
        Row::Namespace(_) => "the state of the rollout".to_owned(),
        Row::Idempotency(it) => format!("the response to write {}, kept for retries", it.position.index),
    }
}
