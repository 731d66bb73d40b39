//! Lets editors read, list, write and delete drafts.

mod list;

use axum::body::Body;
use confman_api::draft::{DraftView, DraftWrittenView};
use confman_api::problem::Problem;
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::entry::Draft;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, DeleteDraft, PutDraft};
use confman_core::schema::Violation;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use http::{Response, StatusCode};

use super::write;
use crate::auth::access::Namespaces;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{
    RequestContext, bad_parameter, not_found, reject_namespace_parameters, storage_problem,
};
use crate::http::extract::path_target::{PathTarget, ResolvedTarget};
use crate::http::response::{negotiate, reply};
use crate::raft::read::ReadPoint;
use crate::validate::{Gate, ValidationError};

const PREFIX: &str = "/api/v1/drafts";

/// Returns a key's draft or lists a namespace's drafts, depending on the path.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let target = PathTarget::parse(target::strip_route_prefix(ctx.path(), PREFIX))?;
    // Secrets in drafts are masked whether or not the caller asks.
    ctx.masks_secrets()?;
    let actor = ctx.authenticated()?;
    let may_read = |namespaces: &Namespaces| target.resolve(namespaces, actor, Action::ReadDrafts).is_some();
    let read_point = app.wait_for_consistency(ctx, may_read).await?;
    match target.resolve(&app.reader.state().namespaces(), actor, Action::ReadDrafts) {
        Some(ResolvedTarget::Namespace(namespace)) => list::list(app, ctx, &namespace, read_point).await,
        Some(ResolvedTarget::Key(key)) => read_draft(app, ctx, key, read_point).await,
        None => Err(not_found()),
    }
}

async fn read_draft(
    app: &App,
    ctx: &RequestContext,
    target @ KeyTarget { namespace, key }: &KeyTarget,
    read_point: ReadPoint,
) -> Result<Response<Body>, Problem> {
    let draft = app.reader.state().read(|view| view.draft(namespace, key));
    let draft = draft.map_err(|error| storage_problem(&error))?.ok_or_else(not_found)?;
    reject_namespace_parameters(ctx, &["limit", "cursor"])?;
    let digest = draft.digest();
    let violations = find_violations(app, target, draft.new_value()).await?;
    let masked = app.read_values(move |gate| Ok(draft_view(gate, draft)));
    let view_with_violations = DraftView {
        violations,
        ..masked.await?
    };
    let mut response = reply::json(&view_with_violations)?;
    reply::set_etag(&mut response, negotiate::format_etag(&digest));
    reply::set_freshness_headers(&mut response, read_point);
    Ok(response)
}

/// Converts a draft to its API form, masking it if the key or its live value is secret, or that cannot be read.
fn draft_view(gate: &Gate<'_, '_>, draft: Draft) -> DraftView {
    let is_secret = gate.is_secret_key(&draft.namespace, &draft.key);
    let live = gate.view.get_live_version(&draft.namespace, &draft.key);
    let was_secret = live.map_or(true, |live| live.is_some_and(|live| live.is_secret()));
    DraftView::from_draft(draft, is_secret || was_secret)
}

/// Returns the schema violations that publishing `value` would cause now, or `None` for a deletion and if checking is
/// too expensive.
async fn find_violations(
    app: &App,
    target: &KeyTarget,
    value: Option<&ConfigValue>,
) -> Result<Option<Vec<Violation>>, Problem> {
    let Some(value) = value else { return Ok(None) };
    let (validator, value) = (app.validator.quick(), value.clone());
    let KeyTarget { namespace, key } = target.clone();
    let validate = move || validator.preview_violations(&namespace, &key, &value);
    match crate::http::run_blocking(validate).await? {
        Ok(violations) => Ok(Some(violations)),
        Err(ValidationError::Refused(_) | ValidationError::TakesLong) => Ok(None),
        Err(error @ (ValidationError::State(_) | ValidationError::Secret(_))) => Err(storage_problem(&error)),
    }
}

/// Writes a key's draft. A draft may violate the schema: the response lists the violations, and the draft cannot be
/// submitted until they are fixed.
pub async fn write(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let target = target::parse_key(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let expected = negotiate::parse_precondition(ctx.headers())?;
    let is_deletion = ctx.bool_parameter("deleted")?;
    let expected_version = ctx.parameter("expectedVersion").map(str::parse::<u64>).transpose();
    let expected_version =
        expected_version.map_err(|_| bad_parameter("expectedVersion", "must be a version number, or 0"))?;

    let incoming = write::begin(app, ctx, body, Action::EditDraft, &target.namespace).await?;
    let value = if !is_deletion {
        body::parse_value(ctx, &incoming.bytes)?
    } else if incoming.bytes.is_empty() {
        ConfigValue::from_json_text("null").map_err(|error| Problem::from_value_error(&error))?
    } else {
        return Err(bad_parameter("deleted", "needs an empty body"));
    };
    let violations = find_violations(app, &target, (!is_deletion).then_some(&value)).await?;

    let KeyTarget { namespace, key } = target;
    let command = Command::PutDraft(PutDraft {
        actor: incoming.actor.clone(),
        namespace: namespace.clone(),
        key: key.clone(),
        value,
        is_deletion,
        expected_version,
        expected,
        verdict: None,
    });
    let result = write::propose(app, incoming, command).await?;
    let Outcome::DraftWritten { digest, revision } = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };

    let view = DraftWrittenView {
        namespace,
        key,
        digest,
        revision,
        violations,
    };
    let mut response = write::json_response(StatusCode::OK, &view, result.index)?;
    reply::set_etag(&mut response, negotiate::format_etag(&digest));
    Ok(response)
}

pub async fn delete(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let KeyTarget { namespace, key } = target::parse_key(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let expected = negotiate::parse_precondition(ctx.headers())?;
    let incoming = write::begin(app, ctx, body, Action::EditDraft, &namespace).await?;
    let command = Command::DeleteDraft(DeleteDraft {
        actor: incoming.actor.clone(),
        namespace,
        key,
        expected,
    });
    let result = write::propose(app, incoming, command).await?;
    let Outcome::DraftDeleted = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    Ok(write::empty_response(result.index))
}
