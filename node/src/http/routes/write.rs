//! The steps that the public API's write handlers share; the start of the write path.
//!
//! 1. `begin` authorizes the caller against local state, and reads the body and idempotency key.
//! 2. The handler builds a `Command`.
//! 3. `propose` passes it to the `Proposer`, and waits until it is applied or rejected.
//! 4. The `*_response` functions return the outcome with its log index.

use axum::body::Body;
use bytes::Bytes;
use confman_api::config::WrittenView;
use confman_api::namespaces::PendingView;
use confman_api::problem::{Problem, ProblemType};
use confman_api::target::KeyTarget;
use confman_core::access::Action;
use confman_core::effect::Edit;
use confman_core::idempotency::{Idempotency, IdempotencyKey, IdempotencyRecord, body_digest, fingerprint, key_digest};
use confman_core::ids::NamespacePath;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Actor;
use confman_core::proposal::Command;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;
use http::header::{CONTENT_TYPE, IF_MATCH};
use http::{HeaderName, HeaderValue, Response, StatusCode};
use serde::Serialize;

use crate::auth::access::{Namespaces, is_allowed};
use crate::auth::caller::AuthenticatedCaller;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, not_found, propose_problem, storage_problem};
use crate::http::response::reply;
use crate::raft::propose::WriteOrigin;
use crate::raft::read::ReadPoint;
use crate::time::now;

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// A write request that passed the local authorization check, with its body read.
#[derive(Clone)]
pub struct IncomingWrite {
    pub actor: Actor,
    /// The size-limited body, converted to UTF-8 if it is text.
    pub bytes: Bytes,
    origin: WriteOrigin,
}

impl IncomingWrite {
    /// Drops the idempotency key, so that the result is not stored and a retry counts as a new request.
    #[must_use]
    pub(crate) fn without_idempotency(mut self) -> Self {
        self.origin.idempotency = None;
        self
    }

    /// Returns whether an earlier write with the same idempotency key has a stored result, which this one gets too.
    pub(super) fn is_retry(&self, app: &App) -> Result<bool, Problem> {
        let Some(idempotency) = &self.origin.idempotency else {
            return Ok(false);
        };
        let record = app.reader.state().read(|view| view.idempotency(idempotency.key));
        let record = record.map_err(|error| storage_problem(&error))?;
        Ok(record.is_some_and(|record| now() <= record.ends_at))
    }
}

/// The result of a write that the state machine accepted.
pub struct AcceptedWrite {
    pub outcome: Outcome,
    /// The log index of the command's entry.
    pub index: u64,
}

/// Checks that the caller may perform `action` in `namespace`, then reads the body and idempotency key.
///
/// This check uses local state and rejects early; the state machine authorizes the command again when it is applied.
pub async fn begin(
    app: &App,
    ctx: &RequestContext,
    body: Body,
    action: Action,
    namespace: &NamespacePath,
) -> Result<IncomingWrite, Problem> {
    let caller = ctx.authenticated()?;
    let check = |namespaces: &Namespaces| authorize(namespaces, caller, action, namespace);
    begin_if(app, ctx, body, check).await
}

/// Like [`begin`], with `check` in place of a role in one namespace.
pub(super) async fn begin_if(
    app: &App,
    ctx: &RequestContext,
    body: Body,
    check: impl Fn(&Namespaces) -> Result<(), Problem>,
) -> Result<IncomingWrite, Problem> {
    let replay = check_access(app, ctx, check).await?;
    accept_body(ctx, body::read(ctx, body).await?, replay)
}

/// Like [`begin`], for a handler that had to read the body first because it names the namespace.
pub(super) async fn begin_with_bytes(
    app: &App,
    ctx: &RequestContext,
    bytes: Bytes,
    action: Action,
    namespace: &NamespacePath,
) -> Result<IncomingWrite, Problem> {
    let caller = ctx.authenticated()?;
    let check = |namespaces: &Namespaces| authorize(namespaces, caller, action, namespace);
    accept_body(ctx, bytes, check_access(app, ctx, check).await?)
}

/// A possible retry of an accepted write by a caller who is no longer authorized, perhaps because that write removed
/// their role. If the request is identical, it is let through, and the state machine only returns the stored result.
struct PossibleRetry {
    record: IdempotencyRecord,
    /// The error to return if the request differs from the stored write.
    rejection: Problem,
}

/// Runs the checks that need no body. Returns a `PossibleRetry` if the caller is not authorized but may be repeating a
/// write.
async fn check_access(
    app: &App,
    ctx: &RequestContext,
    check: impl Fn(&Namespaces) -> Result<(), Problem>,
) -> Result<Option<PossibleRetry>, Problem> {
    let caller = ctx.authenticated()?;
    let check = || check(&app.reader.state().namespaces());
    if check().is_err() {
        // The role may have been granted by an entry that this node has not applied yet.
        app.read_barrier().await?;
        if let Err(rejection) = check() {
            let Ok(Some(provisional)) = parse_idempotency(ctx, &caller.login, &[]) else {
                return Err(rejection);
            };
            let record = app.reader.state().read(|view| view.idempotency(provisional.key));
            return match record.map_err(|error| storage_problem(&error))? {
                Some(record) => Ok(Some(PossibleRetry { record, rejection })),
                None => Err(rejection),
            };
        }
    }
    if ctx.headers().contains_key(IF_MATCH) && !ctx.route.is_conditional() {
        let detail = "this route has nothing that If-Match could be compared with; nothing was done";
        return Err(Problem::new(ProblemType::InvalidParameter, detail).field("If-Match"));
    }
    Ok(None)
}

/// Fingerprints and decodes the body. Rejects a `replay` if the request differs from the stored write or its record has
/// expired.
fn accept_body(ctx: &RequestContext, bytes: Bytes, replay: Option<PossibleRetry>) -> Result<IncomingWrite, Problem> {
    let (actor, mut origin) = (ctx.actor_with_address()?, ctx.write_origin()?);
    origin.idempotency = parse_idempotency(ctx, &actor, &bytes)?;
    let bytes = body::to_utf8(ctx.headers(), bytes)?;
    if let Some(PossibleRetry { record, rejection }) = replay {
        let is_same = origin
            .idempotency
            .is_some_and(|idempotency| idempotency.fingerprint == record.fingerprint);
        if !is_same || now() > record.ends_at {
            return Err(rejection);
        }
    }
    Ok(IncomingWrite { actor, bytes, origin })
}

/// Waits for the requested read consistency, then authorizes `action` against that state.
pub(crate) async fn authorize_read(
    app: &App,
    ctx: &RequestContext,
    action: Action,
    namespace: &NamespacePath,
) -> Result<ReadPoint, Problem> {
    let caller = ctx.authenticated()?;
    let check = |namespaces: &Namespaces| authorize(namespaces, caller, action, namespace);
    let read_point = app
        .wait_for_consistency(ctx, |namespaces| check(namespaces).is_ok())
        .await?;
    check(&app.reader.state().namespaces())?;
    Ok(read_point)
}

/// Checks that the caller's roles and credential scope allow `action` in `namespace`. Returns 404 rather than 403 if
/// they may not even read it.
pub(crate) fn authorize(
    namespaces: &Namespaces,
    caller: &AuthenticatedCaller,
    action: Action,
    namespace: &NamespacePath,
) -> Result<(), Problem> {
    if !is_allowed(namespaces, caller, Action::ReadPublished, namespace) {
        return Err(not_found());
    }
    if is_allowed(namespaces, caller, action, namespace) {
        return Ok(());
    }
    Err(Problem::from_rejection(Rejection::Forbidden {
        principal: caller.person.principal.clone(),
        action,
        namespace: namespace.clone(),
    }))
}

/// Hashes the `Idempotency-Key` header, if present, and fingerprints the request that it identifies.
fn parse_idempotency(ctx: &RequestContext, actor: &Actor, bytes: &[u8]) -> Result<Option<Idempotency>, Problem> {
    let mut values = ctx.headers().get_all(IDEMPOTENCY_KEY).iter();
    let Some(value) = values.next() else {
        return Ok(None);
    };
    if values.next().is_some() {
        let detail = "the header Idempotency-Key is given more than once";
        return Err(Problem::new(ProblemType::InvalidParameter, detail).field("Idempotency-Key"));
    }
    let key = IdempotencyKey::parse_header(value.to_str().unwrap_or("")).map_err(|error| {
        Problem::new(ProblemType::InvalidParameter, error.to_string())
            .field("Idempotency-Key")
            .limit(format!("1 to {} visible ASCII characters", IdempotencyKey::MAX_BYTES))
    })?;
    let media_type = ctx.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let body = body_digest(media_type.unwrap_or(""), bytes);
    let (method, path) = (ctx.route.method.name(), ctx.path_and_query());
    Ok(Some(Idempotency {
        key: key_digest(&actor.principal, &key),
        fingerprint: fingerprint(&key, (method, &path), body, &actor.principal),
    }))
}

/// Proposes `command` and waits until it is applied. A rejection or proposal failure becomes an HTTP problem.
pub async fn propose(app: &App, incoming: IncomingWrite, command: Command) -> Result<AcceptedWrite, Problem> {
    let permitted = incoming.origin.credential.check_permits(&app.authenticator, &command);
    permitted.map_err(|error| Problem::new(ProblemType::Forbidden, error.to_string()))?;
    let result = app.proposer.propose(command, incoming.origin).await;
    let result = result.map_err(|error| propose_problem(&error))?;
    Ok(AcceptedWrite {
        outcome: result.verdict.map_err(Problem::from_rejection)?,
        index: result.position.index,
    })
}

/// Builds the 202 response for a governance change that awaits approval.
pub(crate) fn pending_response(result: AcceptedWrite) -> Result<Response<Body>, Problem> {
    pending_response_with(result, Vec::new())
}

pub(super) fn pending_response_with(result: AcceptedWrite, warnings: Vec<Warning>) -> Result<Response<Body>, Problem> {
    let Outcome::GovernancePending { path, request_id } = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    let view = PendingView {
        namespace: path,
        request_id,
        warnings,
    };
    json_response(StatusCode::ACCEPTED, &view, result.index)
}

/// Computes warnings about how a direct write of `target` affects clients and descendants. Call it before the write.
pub(super) async fn compute_warnings(
    app: &App,
    ctx: &RequestContext,
    target: &KeyTarget,
    value: Option<&ConfigValue>,
) -> Result<Vec<Warning>, Problem> {
    let is_possible = app
        .validator
        .may_warn_about_write(&target.namespace, &target.key, value);
    if !is_possible.map_err(|error| storage_problem(&error))? {
        return Ok(Vec::new());
    }
    let value = value.cloned();
    let (validator, target, caller) = (app.validator.clone(), target.clone(), ctx.authenticated()?.clone());
    app.read_blocking(move |view| {
        let may_read = |path: &NamespacePath| is_allowed(view.namespaces(), &caller, Action::ReadPublished, path);
        let edit = Edit::single_value(&target.key, value.as_ref());
        // Ignore validation errors here; the write itself reports them.
        Ok(validator
            .write_warnings(view, &target.namespace, &edit, &may_read)
            .unwrap_or_default())
    })
    .await
}

pub(crate) fn written_view(target: KeyTarget, outcome: &Outcome) -> Result<WrittenView, Problem> {
    let KeyTarget { namespace, key } = target;
    let Outcome::EntryWritten {
        version,
        digest,
        position,
    } = outcome
    else {
        return Err(reply::unexpected_outcome(outcome));
    };
    Ok(WrittenView {
        namespace,
        key,
        version: *version,
        digest: *digest,
        position: *position,
        warnings: Vec::new(),
    })
}

/// Builds a JSON response with the write's log index in `Confman-Index`.
pub(crate) fn json_response(status: StatusCode, body: &impl Serialize, index: u64) -> Result<Response<Body>, Problem> {
    let mut response = reply::json(body)?;
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(reply::INDEX_HEADER, HeaderValue::from(index));
    Ok(response)
}

/// Builds a 204 response with the write's log index in `Confman-Index`.
pub(crate) fn empty_response(index: u64) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    response
        .headers_mut()
        .insert(reply::INDEX_HEADER, HeaderValue::from(index));
    response
}
