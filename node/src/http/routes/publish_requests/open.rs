//! Submits a change of one key or a change set, or only validates it.

use axum::body::Body;
use confman_api::change_set::{ChangeSetBody, KeyChangeBody};
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::OpenRequestBody;
use confman_core::access::Action;
use confman_core::ids::{NamespacePath, RequestId};
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, OpenRequest};
use confman_core::publish_request::{KeyChange, Operation, RequestSpec, Terms};
use confman_core::state::StateView as _;
use confman_core::value::{ConfigValue, ValueError};
use http::header::LOCATION;
use http::{HeaderValue, Response, StatusCode};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::super::write;
use super::{PREFIX, restore, reviewed, written};
use crate::http::extract::body;
use crate::http::extract::call::{Call, storage_problem};
use crate::http::response::reply;
use crate::http::{App, off_thread};
use crate::raft::validate::JudgeError;

/// Opens a publish request.
pub async fn open(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let is_dry_run = call.flag("dryRun")?;
    // The body names the namespace, so it is read before anyone can say who may.
    let bytes = body::read(call, body).await?;
    body::expect_json(call.headers())?;
    let (asked, is_list) = parse(&body::to_utf8(call.headers(), bytes.clone())?)?;
    let incoming = write::begin(app, call, Body::from(bytes), Action::Submit, &asked.namespace).await?;
    let mut expected_revision = asked.expected_revision;
    let changes = match (asked.changes, &asked.reverts, asked.restore_to) {
        (Some(changes), None, None) => changes_of(app, &asked.namespace, changes, is_list).await?,
        (None, Some(id), None) => restore::reverting(app, &asked.namespace, id).await?,
        (None, None, Some(time)) => {
            let restore = restore::restoring(app, &asked.namespace, time).await?;
            expected_revision = expected_revision.or(restore.revision);
            restore.changes
        }
        (Some(_) | None, _, _) => return Err(invalid_changes("give exactly one of changes, reverts and restoreTo")),
    };
    check_count(changes.len())?;
    let spec = RequestSpec::from_changes(asked.namespace.to_string(), changes);
    let command = Command::OpenRequest(OpenRequest {
        actor: incoming.actor.clone(),
        spec: RequestSpec {
            reason: asked.reason,
            on_behalf_of: asked.on_behalf_of,
            terms: Terms {
                undo_window: asked.undo_window,
                auto_undo: asked.auto_undo,
                publish_at: asked.publish_at,
            },
            expected_revision,
            ..spec.ok_or_else(|| invalid_changes("changes is empty"))?
        },
        namespace: asked.namespace,
        resubmits: asked.resubmits,
        verdict: None,
    });
    if is_dry_run {
        return plan(app, call, command).await;
    }
    let accepted = write::propose(app, incoming, command).await?;
    let Outcome::Request(request) = accepted.outcome else {
        return Err(reply::unexpected(&accepted.outcome));
    };
    let location = HeaderValue::try_from(format!("{PREFIX}{}", request.id));
    let view = written(app, call, *request, accepted.index).await?;
    let mut response = write::answer(StatusCode::CREATED, &view, accepted.index)?;
    if let Ok(location) = location {
        response.headers_mut().insert(LOCATION, location);
    }
    Ok(response)
}

/// Runs the command on this node's state, as the log would, and keeps nothing.
async fn plan(app: &App, call: &Call, mut command: Command) -> Result<Response<Body>, Problem> {
    app.caught_up().await?;
    let (judge, state) = (app.judge.clone(), app.reader.state().clone());
    let outcome = off_thread(move || {
        judge.prepare(&mut command)?;
        Ok::<_, JudgeError>(state.read(|view| judge.dry_run(view, command))??)
    });
    let outcome = outcome.await?.map_err(|error| match error {
        JudgeError::Refused(rejection) => Problem::from_rejection(rejection),
        JudgeError::State(_) | JudgeError::Secret(_) | JudgeError::TakesLong => storage_problem(&error),
    })?;
    let Outcome::Request(mut request) = outcome else {
        return Err(reply::unexpected(&outcome));
    };
    // Not the ID of the next log entry, which a real request may get.
    request.id = RequestId::parse("dry-run").map_err(|error| storage_problem(&error))?;
    reply::json(&reviewed(app, *request, Some(call.actor()?)).await?)
}

/// The fields that only a change set has.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SetFields {
    changes: Option<IgnoredAny>,
    reverts: Option<IgnoredAny>,
    restore_to: Option<IgnoredAny>,
}

/// Either form of the body as a change set, and whether it was given as one.
fn parse(bytes: &[u8]) -> Result<(ChangeSetBody, bool), Problem> {
    let fields = body::parse_json::<SetFields>(bytes);
    if fields.is_ok_and(|found| found.changes.or(found.reverts).or(found.restore_to).is_some()) {
        return Ok((body::parse_request(bytes)?, true));
    }
    let one: OpenRequestBody = body::parse_request(bytes)?;
    let change = KeyChangeBody {
        key: one.key,
        operation: one.operation,
        value: one.value,
        text: one.text,
        binary: one.binary,
        secret_ref: one.secret_ref,
        draft: one.draft,
        to_version: one.to_version,
        expected_version: one.expected_version,
    };
    let set = ChangeSetBody {
        changes: Some(vec![change]),
        reason: one.reason,
        resubmits: one.resubmits,
        on_behalf_of: one.on_behalf_of,
        undo_window: one.undo_window,
        auto_undo: one.auto_undo,
        publish_at: one.publish_at,
        ..ChangeSetBody::new(one.namespace)
    };
    Ok((set, false))
}

fn invalid_changes(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemType::InvalidBody, detail).field("changes")
}

fn check_count(keys: usize) -> Result<(), Problem> {
    if keys > limits::REQUEST_KEYS.value {
        return Err(invalid_changes(format!("the request has {keys} keys")).limit(limits::REQUEST_KEYS.text()));
    }
    Ok(())
}

async fn changes_of(
    app: &App,
    namespace: &NamespacePath,
    given: Vec<KeyChangeBody>,
    is_list: bool,
) -> Result<Vec<KeyChange>, Problem> {
    check_count(given.len())?;
    let (mut changes, mut is_caught_up) = (Vec::new(), false);
    for (index, asked) in given.into_iter().enumerate() {
        let place = if is_list {
            format!("changes[{index}].")
        } else {
            String::new()
        };
        let (value, mut draft) = (value(&asked, &place)?, asked.draft);
        // No value means the draft as it is now, which may be newer than what this node has applied.
        if asked.operation == Operation::Put && value.is_none() && draft.is_none() {
            if !std::mem::replace(&mut is_caught_up, true) {
                app.caught_up().await?;
            }
            let present = app.reader.state().read(|view| view.draft(namespace, &asked.key));
            draft = present
                .map_err(|error| storage_problem(&error))?
                .map(|draft| draft.value.digest());
        }
        changes.push(KeyChange {
            key: asked.key,
            operation: asked.operation,
            value,
            expected_version: asked.expected_version,
            to_version: asked.to_version,
            draft,
        });
    }
    Ok(changes)
}

fn value(asked: &KeyChangeBody, place: &str) -> Result<Option<ConfigValue>, Problem> {
    let named = |field: &str, value: Result<ConfigValue, ValueError>| {
        value
            .map(Some)
            .map_err(|error| body::invalid_value(&error).field(format!("{place}{field}")))
    };
    match (&asked.value, &asked.text, &asked.binary, &asked.secret_ref) {
        (None, None, None, None) => Ok(None),
        (Some(json), None, None, None) => named("value", ConfigValue::from_json_text(json.get())),
        (None, Some(text), None, None) => named("text", ConfigValue::from_text(text)),
        (None, None, Some(binary), None) => named("binary", ConfigValue::from_base64(binary)),
        (None, None, None, Some(reference)) => named("secretRef", ConfigValue::from_reference(reference)),
        (Some(_) | None, _, _, _) => {
            let detail = "give at most one of value, text, binary and secretRef";
            Err(Problem::new(ProblemType::InvalidBody, detail).field(format!("{place}value")))
        }
    }
}
