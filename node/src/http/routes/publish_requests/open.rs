//! Submits a publish request for one key or a change set, or validates it in a dry run.

use std::collections::BTreeSet;

use axum::body::Body;
use confman_api::change_set::{ChangeSetBody, KeyChangeBody};
use confman_api::limits;
use confman_api::merge::ConflictedFile;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::OpenRequestBody;
use confman_core::access::Action;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, OpenRequest};
use confman_core::publish_request::{KeyChange, Operation, PublishRequest, RequestSpec};
use confman_core::state::StateView as _;
use confman_core::value::{ConfigValue, ValueError};
use confman_views::restore::{self, RestorePlan};
use confman_views::revert;
use http::header::LOCATION;
use http::{HeaderValue, Response, StatusCode};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::super::dry_run::intercept;
use super::super::write;
use super::unreviewed::{view_after_submission, warnings_before_write};
use super::{PREFIX, view_with_review};
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, bad_parameter, storage_problem};
use crate::http::response::reply;
use crate::http::{App, run_blocking};
use crate::validate::ValidationError;

/// Opens a publish request. Its changes are given directly, or computed from `reverts` or `restoreTo`.
pub(crate) async fn open(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let is_dry_run = ctx.bool_parameter("dryRun")?;
    let wants_readers = ctx.bool_parameter("readers")?;
    if wants_readers && !is_dry_run {
        return Err(bad_parameter("dryRun", "must be true for readers"));
    }
    // The namespace is in the body, so the body must be read before the caller can be authorized.
    let bytes = body::read(ctx, body).await?;
    body::expect_json(ctx.headers())?;
    let (submission, is_change_set) = parse_body(&body::to_utf8(ctx.headers(), bytes.clone())?)?;
    let options = submission.options();
    let incoming = write::begin_with_bytes(app, ctx, bytes, Action::Submit, &submission.namespace).await?;

    if (submission.reverts.is_none() || submission.changes.is_some()) && !submission.resolved.is_empty() {
        return Err(invalid_changes("give resolved only together with reverts, and without changes").field("resolved"));
    }

    let mut expected_revision = submission.expected_revision;
    let changes = match (submission.changes, &submission.reverts, submission.restore_to) {
        (Some(changes), reverts, None) => {
            if let Some(id) = reverts {
                Box::pin(load_reverted(app, ctx, &submission.namespace, id)).await?;
            }
            resolve_changes(app, &submission.namespace, changes, is_change_set).await?
        }
        (None, Some(id), None) => {
            check_key_count(submission.resolved.len())?;
            changes_to_revert(app, ctx, &submission.namespace, id, submission.resolved).await?
        }
        (None, None, Some(time)) => {
            let restore = plan_restore(app, &submission.namespace, time).await?;
            expected_revision = expected_revision.or(Some(restore.revision));
            restore.changes
        }
        (Some(_) | None, _, _) => return Err(invalid_changes("give exactly one of changes, reverts and restoreTo")),
    };
    check_key_count(changes.len())?;

    let spec = RequestSpec::from_changes(submission.namespace.to_string(), changes);
    let command = Command::OpenRequest(OpenRequest {
        actor: incoming.actor.clone(),
        spec: RequestSpec {
            reason: submission.reason,
            on_behalf_of: submission.on_behalf_of,
            options,
            expected_revision,
            amends: submission.amends,
            reverts: submission.reverts,
            ..spec.ok_or_else(|| invalid_changes("changes is empty"))?
        },
        namespace: submission.namespace.clone(),
        resubmits: submission.resubmits,
        verdict: None,
    });

    if is_dry_run && !wants_readers && ctx.parameter("digest").is_none() {
        // Boxed, so that a real submission keeps a small future.
        return Box::pin(dry_run(app, ctx, submission.namespace, command)).await;
    }

    if let Some(response) = intercept(app, ctx, &incoming, &submission.namespace, &command, &[]).await? {
        return Ok(response);
    }

    let warnings = warnings_before_write(app, Some(ctx.authenticated()?), &command).await;
    let result = write::propose(app, incoming, command).await?;
    let Outcome::Request(request) = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };

    let location = HeaderValue::try_from(format!("{PREFIX}{}", request.id));
    let view = view_after_submission(app, ctx, *request, result.index, warnings).await?;
    let mut response = write::json_response(StatusCode::CREATED, &view, result.index)?;
    if let Ok(location) = location {
        response.headers_mut().insert(LOCATION, location);
    }
    Ok(response)
}

async fn load_reverted(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    id: &RequestId,
) -> Result<PublishRequest, Problem> {
    app.read_barrier().await?;
    let (caller, state) = (ctx.authenticated()?, app.reader.state());
    // This stays on the request's task, so that a denial reaches the access log.
    let loaded = state.read(|view| revert::load_request(view, caller, namespace, id));
    loaded.map_err(|error| storage_problem(&error))?
}

async fn changes_to_revert(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    id: &RequestId,
    resolved: Vec<ConflictedFile>,
) -> Result<Vec<KeyChange>, Problem> {
    let request = load_reverted(app, ctx, namespace, id).await?;
    let (caller, path) = (ctx.authenticated()?.clone(), namespace.clone());
    let changes = app.read_values(move |gate| revert::changes_to_revert(gate, &caller, &request, &path, resolved));
    changes.await?
}

async fn plan_restore(app: &App, namespace: &NamespacePath, time: Timestamp) -> Result<RestorePlan, Problem> {
    app.read_barrier().await?;
    let path = namespace.clone();
    let plan = app.read_blocking(move |view| restore::plan_restore(view, &path, time));
    plan.await?
}

/// Validates and applies the command against a snapshot of this node's state, without storing anything.
async fn dry_run(
    app: &App,
    ctx: &RequestContext,
    namespace: NamespacePath,
    mut command: Command,
) -> Result<Response<Body>, Problem> {
    app.read_barrier().await?;
    let (validator, state) = (app.validator.clone(), app.reader.state().clone());
    let outcome = run_blocking(move || {
        validator.prepare(&mut command)?;
        Ok::<_, ValidationError>(state.read(|view| validator.dry_run(view, command))??)
    });

    let outcome = match outcome.await? {
        Ok(outcome) => outcome,
        Err(ValidationError::Refused(rejection)) => {
            let problem = Problem::from_rejection(rejection);
            return Err(with_secret_keys(app, namespace, problem).await?);
        }
        Err(error @ (ValidationError::State(_) | ValidationError::Secret(_) | ValidationError::TakesLong)) => {
            return Err(storage_problem(&error));
        }
    };

    let Outcome::Request(mut request) = outcome else {
        return Err(reply::unexpected_outcome(&outcome));
    };
    // Replace the generated ID, because a real request at the next log index could get the same one.
    request.id = RequestId::parse("dry-run").map_err(|error| storage_problem(&error))?;

    reply::json(&view_with_review(app, *request, Some(ctx.authenticated()?)).await?)
}

/// Names the secrets among the invalid keys, so that an editor knows which values it must not store.
async fn with_secret_keys(app: &App, namespace: NamespacePath, problem: Problem) -> Result<Problem, Problem> {
    let tokens = problem
        .violations
        .iter()
        .filter_map(|violation| violation.pointer.split('/').nth(1));
    let keys: BTreeSet<ConfigKey> = tokens
        .filter_map(|token| ConfigKey::parse(&token.replace("~0", "~")).ok())
        .collect();
    if keys.is_empty() {
        return Ok(problem);
    }
    let secret_keys = app.read_values(move |gate| {
        let secrets = keys.into_iter().filter(|key| gate.is_secret_key(&namespace, key));
        Ok(secrets.collect())
    });
    Ok(Problem {
        secret_keys: secret_keys.await?,
        ..problem
    })
}

/// Detects the fields that only a change set body has.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ChangeSetFields {
    changes: Option<IgnoredAny>,
    reverts: Option<IgnoredAny>,
    restore_to: Option<IgnoredAny>,
}

/// Parses a single-key or change set body into a change set. The flag is `true` if the body was a change set.
fn parse_body(bytes: &[u8]) -> Result<(ChangeSetBody, bool), Problem> {
    // This only skips over values. Either parser below checks the depth and reports a malformed body.
    let fields = serde_json::from_slice::<ChangeSetFields>(bytes);
    if fields.is_ok_and(|found| found.changes.or(found.reverts).or(found.restore_to).is_some()) {
        return Ok((body::parse_request(bytes)?, true));
    }
    let single: OpenRequestBody = body::parse_request(bytes)?;
    let options = single.options();
    let change = KeyChangeBody {
        key: single.key,
        operation: single.operation,
        value: single.value,
        text: single.text,
        binary: single.binary,
        secret_ref: single.secret_ref,
        draft: single.draft,
        to_version: single.to_version,
        expected_version: single.expected_version,
    };
    let set = ChangeSetBody {
        changes: Some(vec![change]),
        reason: single.reason,
        resubmits: single.resubmits,
        amends: single.amends,
        on_behalf_of: single.on_behalf_of,
        ..ChangeSetBody::new(single.namespace).with_options(options)
    };
    Ok((set, false))
}

fn invalid_changes(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemType::InvalidBody, detail).field("changes")
}

fn check_key_count(keys: usize) -> Result<(), Problem> {
    if keys > limits::REQUEST_KEYS.value {
        return Err(invalid_changes(format!("the request has {keys} keys")).limit(limits::REQUEST_KEYS.format_value()));
    }
    Ok(())
}

/// Parses each change's value. A put without a value refers to the key's current draft.
async fn resolve_changes(
    app: &App,
    namespace: &NamespacePath,
    bodies: Vec<KeyChangeBody>,
    is_change_set: bool,
) -> Result<Vec<KeyChange>, Problem> {
    check_key_count(bodies.len())?;
    let (mut changes, mut is_caught_up) = (Vec::new(), false);
    for (index, change) in bodies.into_iter().enumerate() {
        let field_prefix = if is_change_set {
            format!("changes[{index}].")
        } else {
            String::new()
        };
        let value = parse_change_value(&change, &field_prefix).map_err(|mut problem| {
            problem.detail = format!("{}: {}", change.key.shown(), problem.detail);
            problem
        });
        let (value, mut draft) = (value?, change.draft);
        // Without a value, use the latest draft, which this node may not have applied yet.
        if change.operation == Operation::Put && value.is_none() && draft.is_none() {
            if !std::mem::replace(&mut is_caught_up, true) {
                app.read_barrier().await?;
            }
            let current = app.reader.state().read(|view| view.draft(namespace, &change.key));
            draft = current
                .map_err(|error| storage_problem(&error))?
                .map(|draft| draft.digest());
        }
        changes.push(KeyChange {
            key: change.key,
            operation: change.operation,
            value,
            expected_version: change.expected_version,
            to_version: change.to_version,
            draft,
        });
    }
    Ok(changes)
}

fn parse_change_value(change: &KeyChangeBody, field_prefix: &str) -> Result<Option<ConfigValue>, Problem> {
    let with_field = |field: &str, value: Result<ConfigValue, ValueError>| {
        value
            .map(Some)
            .map_err(|error| Problem::from_value_error(&error).field(format!("{field_prefix}{field}")))
    };
    match (&change.value, &change.text, &change.binary, &change.secret_ref) {
        (None, None, None, None) => Ok(None),
        (Some(json), None, None, None) => with_field("value", ConfigValue::from_json_text(json.get())),
        (None, Some(text), None, None) => with_field("text", ConfigValue::from_text(text)),
        (None, None, Some(binary), None) => with_field("binary", ConfigValue::from_base64(binary)),
        (None, None, None, Some(reference)) => with_field("secretRef", ConfigValue::from_reference(reference)),
        (Some(_) | None, _, _, _) => {
            let detail = "give at most one of value, text, binary and secretRef";
            Err(Problem::new(ProblemType::InvalidBody, detail).field(format!("{field_prefix}value")))
        }
    }
}
