//! Issues, lists and revokes replicated API keys. A key is managed by the admins of the namespace that it is scoped to.

use axum::body::Body;
use confman_api::api_keys::{ApiKeyView, IssueKeyBody, KeyIssuedView};
use confman_api::listing::Page;
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::api_key::ApiKeyRecord;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, IssueApiKey, RevokeApiKey};
use confman_core::state::StateView as _;
use confman_store::SnapshotView;
use http::header::{CACHE_CONTROL, LOCATION};
use http::{HeaderValue, Response, StatusCode};

use super::write;
use crate::auth::access::is_allowed;
use crate::auth::api_keys::{api_key_digest, generate};
use crate::auth::subtree::Subtrees;
use crate::http::App;
use crate::http::extract::context::{RequestContext, not_found, storage_problem};
use crate::http::extract::{body, cursor};
use crate::http::response::{listing, reply};
use crate::time::now;

const PREFIX: &str = "/api/v1/keys/";

/// Returns the namespace whose admins manage this key.
fn scope_namespace(record: &ApiKeyRecord) -> NamespacePath {
    record.scope.namespace.clone().unwrap_or_else(NamespacePath::root)
}

/// Issues a key and returns its text, which is never shown again. The text is not stored, so the response cannot be
/// replayed: a retry with the same idempotency key fails because the name is taken.
pub async fn issue(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let bytes = body::read(ctx, body).await?;
    let request_body: IssueKeyBody = body::decode_request(ctx, &bytes)?;
    let (text, record) = generate_key(ctx, request_body)?;
    let incoming = write::begin_with_bytes(app, ctx, bytes, Action::Govern, &scope_namespace(&record)).await?;
    if app.authenticator.has_file_key(&record.name) {
        let detail = format!("a key named {} is loaded from a file; choose another name", record.name);
        return Err(Problem::new(ProblemType::Conflict, detail).field("name"));
    }
    let view = KeyIssuedView {
        name: record.name.clone(),
        key: text,
        principal: record.principal(),
        expires_at: record.expires_at,
    };
    let command = Command::IssueApiKey(IssueApiKey {
        actor: incoming.actor.clone(),
        key: record,
    });
    let result = write::propose(app, incoming.without_idempotency(), command).await?;
    let Outcome::ApiKeyIssued { name } = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    let mut response = write::json_response(StatusCode::CREATED, &view, result.index)?;
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if let Ok(location) = HeaderValue::try_from(format!("{PREFIX}{name}")) {
        headers.insert(LOCATION, location);
    }
    Ok(response)
}

/// Generates a key's text and its stored record. The state machine overwrites the creator and creation time.
fn generate_key(ctx: &RequestContext, request_body: IssueKeyBody) -> Result<(String, ApiKeyRecord), Problem> {
    let IssueKeyBody {
        name,
        environment,
        scope,
        expires_at,
    } = request_body;
    let text = generate(&environment).map_err(|error| {
        tracing::error!(%error, "no randomness for an API key");
        Problem::new(ProblemType::Internal, "the node has no randomness; its log says why")
    })?;
    let record = ApiKeyRecord {
        hash: api_key_digest(&text),
        name,
        environment,
        scope,
        created_by: ctx.authenticated()?.person.principal.clone(),
        created_at: now(),
        expires_at,
        revoked_at: None,
    };
    Ok((text, record))
}

/// Lists the keys that the caller administers, by name, including expired and revoked ones.
pub async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let limit = ctx.page_limit()?;
    let after = cursor::decode(ctx)?;
    let caller = ctx.authenticated()?;
    let governs_any = || app.allows_anywhere(caller, Action::Govern, &NamespacePath::root());
    let read_point = app.wait_for_consistency(ctx, |_| governs_any()).await?;
    if !governs_any() {
        return Err(not_found());
    }
    let caller = caller.clone();
    let list_governed = move |view: &SnapshotView<'_>| {
        let governs =
            |record: &ApiKeyRecord| is_allowed(view.namespaces(), &caller, Action::Govern, &scope_namespace(record));
        let subtrees = Subtrees::allowing(view, &caller, Action::Govern);
        view.list_api_keys_in_subtrees(subtrees.roots(), after.as_deref(), limit, governs)
    };
    let page = app.read_blocking(list_governed).await?;
    let items = page
        .items
        .iter()
        .map(|record| ApiKeyView::from_record(record, app.authenticator.last_used(&record.name)));
    let next = page.next.map(|last| cursor::encode(ctx, &last));
    listing::respond(ctx.headers(), read_point, Page::new(items.collect(), limit, next)).await
}

pub(crate) async fn revoke(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let name = ctx.path().strip_prefix(PREFIX).unwrap_or("");
    let record = find_key(app, name).await?;
    let incoming = write::begin(app, ctx, body, Action::Govern, &scope_namespace(&record)).await?;
    let command = Command::RevokeApiKey(RevokeApiKey {
        actor: incoming.actor.clone(),
        name: record.name,
    });
    let result = write::propose(app, incoming, command).await?;
    let Outcome::ApiKeyRevoked { .. } = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    Ok(write::empty_response(result.index))
}

async fn find_key(app: &App, name: &str) -> Result<ApiKeyRecord, Problem> {
    let lookup = || {
        let found = app.reader.state().read(|view| view.api_key(name));
        found.map_err(|error| storage_problem(&error))
    };
    if let Some(record) = lookup()? {
        return Ok(record);
    }
    // The key may have been issued by an entry that this node has not applied yet.
    app.read_barrier().await?;
    lookup()?.ok_or_else(not_found)
}
