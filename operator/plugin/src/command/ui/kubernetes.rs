//! Serves the console requests that go through the Kubernetes API server, as the plugin's own commands do, instead of
//! being relayed to a node: submissions, reviews and the list of `ConfigSet`s.

use std::time::Duration;

use bytes::Bytes;
use confman_api::change_set::{ChangeSetBody, KeyChangeBody};
use confman_api::ids::{NamespacePath, RequestId};
use confman_api::internal::RequestState;
use confman_api::namespace::Claim;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::{DecisionBody, PublishRequestView, RollbackBody};
use confman_api::target;
use confman_crds::{ConfigSet, PublishRequest};
use confman_translate::config_set::desired_values;
use http::{Method, Request, StatusCode, Uri};
use kube::ResourceExt as _;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::backend::Backend;
use super::reply::{self, Reply, failure_to_problem};
use crate::backend::kubernetes::create_and_await_acceptance;
use crate::change::proposal::{planned_changes, planned_revert};
use crate::change::value::RequestArgs;
use crate::command::decide::{self, DecisionInput};
use crate::request::outcome::Decision;
use crate::review_object::{ReviewObject, mismatch_message};

pub(super) const REQUESTS_PATH: &str = "/api/v1/publish-requests";
const ROLLBACK_PATH: &str = "/api/v1/rollback";

/// Handles a submission or review through Kubernetes. Returns `None` if `request` should be relayed to the nodes.
pub(super) async fn handle_write(backend: &Backend, request: &Request<Bytes>) -> Result<Option<Reply>, Problem> {
    let (path, query) = (request.uri().path(), request.uri().query().unwrap_or_default());
    if request.method() != Method::POST || query.split('&').any(|parameter| parameter == "dryRun=true") {
        return Ok(None);
    }
    let needs_object = path == REQUESTS_PATH || path.starts_with(ROLLBACK_PATH) || parse_decision_path(path).is_some();
    if needs_object && query.split('&').any(|parameter| parameter.starts_with("digest=")) {
        // An object has no place for the digest of a dry run, so the nodes check it in another one.
        let checked = Box::pin(backend.relay(&as_dry_run(request)?)).await?;
        if !checked.status().is_success() {
            return Ok(Some(checked));
        }
    }
    let (status, view) = if path == REQUESTS_PATH {
        (
            StatusCode::CREATED,
            Box::pin(open_request(backend, &parse_body(request)?)).await?,
        )
    } else if path.starts_with(ROLLBACK_PATH) {
        let key = target::parse_key(target::strip_route_prefix(path, ROLLBACK_PATH))?;
        let RollbackBody { to_version, comment } = parse_body(request)?;
        let change = json!({"key": key.key, "operation": "Rollback", "toVersion": to_version});
        let body = json!({"namespace": key.namespace, "changes": [change], "reason": comment});
        let body = from_json(body.to_string().as_bytes())?;
        (StatusCode::ACCEPTED, Box::pin(open_request(backend, &body)).await?)
    } else if let Some((id, decision)) = parse_decision_path(path) {
        let body = if request.body().is_empty() {
            DecisionBody::default()
        } else {
            parse_body(request)?
        };
        (
            StatusCode::OK,
            Box::pin(submit_review(backend, &id, decision, body)).await?,
        )
    } else {
        return Ok(None);
    };
    Ok(view.map(|view| reply::json_response(status, &view)))
}

/// Copies a `request` that has a query, and makes it a dry run.
fn as_dry_run(request: &Request<Bytes>) -> Result<Request<Bytes>, Problem> {
    let uri = format!("{}&dryRun=true", request.uri());
    let dry_run = Request::post(uri).body(request.body().clone());
    dry_run.map_err(|error| Problem::new(ProblemType::InvalidParameter, error.to_string()))
}

fn parse_body<T: DeserializeOwned>(request: &Request<Bytes>) -> Result<T, Problem> {
    from_json(request.body())
}

fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Problem> {
    serde_json::from_slice(bytes)
        .map_err(|error| Problem::new(ProblemType::InvalidBody, error.to_string()).field("body"))
}

fn parse_decision_path(path: &str) -> Option<(RequestId, Decision)> {
    let (id, action) = path.strip_prefix(REQUESTS_PATH)?.strip_prefix('/')?.split_once('/')?;
    let all = [
        Decision::Approve,
        Decision::Reject,
        Decision::Publish,
        Decision::Withdraw,
        Decision::Undo,
    ];
    let decision = all.into_iter().find(|decision| decision.verb() == action)?;
    Some((RequestId::parse(id).ok()?, decision))
}

/// Returns the `ConfigNamespace` that manages `path`, and whether the namespace accepts requests from Kubernetes.
async fn find_claim(backend: &Backend, path: &NamespacePath) -> Result<Option<(Claim, bool)>, Problem> {
    let found = backend
        .call_nodes(async |client| client.get_namespace(path).await)
        .await?;
    Ok(found.and_then(|view| {
        let channels = view.effective.and_then(|effective| effective.workflow.channels);
        Some((view.managed_by?, channels.is_none_or(|open| open.kubernetes)))
    }))
}

async fn get_request(backend: &Backend, id: &RequestId) -> Result<PublishRequestView, Problem> {
    let found = backend
        .call_nodes(async |client| client.get_publish_request(id).await)
        .await?;
    found.ok_or_else(|| Problem::new(ProblemType::NotFound, "there is no such request that you may read"))
}

/// Creates the `PublishRequest` for a change set, after a dry run in which the nodes validate it and resolve a revert
/// into its changes. `None` if the namespace has no `ConfigNamespace` or does not accept requests from Kubernetes.
async fn open_request(backend: &Backend, body: &ChangeSetBody) -> Result<Option<PublishRequestView>, Problem> {
    let Some((claim, true)) = find_claim(backend, &body.namespace).await? else {
        return Ok(None);
    };
    let plan = backend
        .call_nodes(async |client| client.plan_change_set(body).await)
        .await?;
    let request = build_object(&claim.name, body, &plan)?;
    let opened =
        create_and_await_acceptance(&backend.connection_for_namespace(&claim.kubernetes_namespace), request).await;
    let id = target::parse_request_id(&opened.map_err(failure_to_problem)?.object.uid().unwrap_or_default())?;
    get_request(backend, &id).await.map(Some)
}

/// Builds the `PublishRequest` for `body`, whose dry run returned `plan`.
pub(in crate::command) fn build_object(
    config_namespace: &str,
    body: &ChangeSetBody,
    plan: &PublishRequestView,
) -> Result<PublishRequest, Problem> {
    let changes = match &body.changes {
        Some(changes) => changes
            .iter()
            .map(|change| to_spec_change(change, plan))
            .collect::<Result<_, _>>()?,
        None => planned_changes(plan).map_err(failure_to_problem)?,
    };
    let spec = json!({"namespaceRef": {"name": config_namespace}, "changes": changes, "reason": body.reason,
        "onBehalfOf": body.on_behalf_of, "expectedRevision": plan.expected_revision, "amends": body.amends,
        "reverts": planned_revert(plan)});
    let request_args = RequestArgs {
        publishing: body.options().into(),
        ..RequestArgs::default()
    };
    request_args.build_request(spec).map_err(failure_to_problem)
}

/// Builds one entry of `spec.changes`. JSON values are sent as text, which the API server does not alter.
fn to_spec_change(change: &KeyChangeBody, plan: &PublishRequestView) -> Result<Value, Problem> {
    let planned = plan.changes.iter().find(|planned| planned.key == change.key);
    let is_secret = planned.map_or(plan.sensitive, |planned| planned.sensitive);
    if is_secret && (change.value.is_some() || change.text.is_some() || change.binary.is_some()) {
        let detail = format!(
            "{} is a secret, which must not be stored in a Kubernetes object; submit it as a draft",
            change.key.shown()
        );
        return Err(Problem::new(ProblemType::ValidationFailed, detail).field("changes"));
    }
    Ok(json!({
        "key": change.key, "operation": change.operation, "json": change.value.as_ref().map(|json| json.get()),
        "text": change.text, "binary": change.binary, "secretRef": change.secret_ref,
        "draft": change.draft.map(|digest| json!({"digest": digest})),
        "toVersion": change.to_version, "expectedVersion": change.expected_version,
    }))
}

/// Writes a review into the status of the object that the request came from. `None` if there is no such object.
async fn submit_review(
    backend: &Backend,
    id: &RequestId,
    decision: Decision,
    body: DecisionBody,
) -> Result<Option<PublishRequestView>, Problem> {
    let request = get_request(backend, id).await?;
    let Some(object) = ReviewObject::of(&request) else {
        return Ok(None);
    };
    backend.connection.forget_reads();
    let located = Box::pin(object.locate(&backend.connection, &backend.cluster, id)).await;
    let Some((connection, qualified_name)) = located.map_err(failure_to_problem)? else {
        return Err(Problem::new(ProblemType::Conflict, mismatch_message(id)));
    };
    if body.digest != Some(request.digest) {
        let detail = format!("the digest of {id} is {}; read it again", request.digest);
        return Err(Problem::new(ProblemType::DigestMismatch, detail).field("digest"));
    }
    let digest = request.digest.to_string();
    let input = DecisionInput {
        decision,
        name: Some(&qualified_name),
        digest: Some(&digest),
        // The console has shown the request.
        prompt: false,
        comment: body.comment.as_deref(),
        timeout: Duration::from_secs(30),
    };
    let decided = Box::pin(decide::run_in_kubernetes(&connection, &input)).await;
    let after = get_request(backend, id).await?;
    match decided {
        Ok(()) => Ok(Some(after)),
        Err(failure) if after.state == RequestState::Superseded => {
            Err(Problem::new(ProblemType::Superseded, failure.message))
        }
        Err(failure) => Err(failure_to_problem(failure)),
    }
}

/// Lists the `ConfigSet` objects of the config namespace in the query string, with their keys.
pub(super) async fn list_config_sets(backend: &Backend, uri: &Uri) -> Result<Reply, Problem> {
    let given = uri.query().and_then(|query| query.strip_prefix("namespace="));
    let path = target::parse_namespace(&given.unwrap_or_default().replace("%2F", "/"))?;
    let mut items = Vec::new();
    if let Some((claim, _)) = find_claim(backend, &path).await? {
        let sets = backend
            .connection_for_namespace(&claim.kubernetes_namespace)
            .list::<ConfigSet>()
            .await;
        let sets = sets.map_err(failure_to_problem)?;
        for set in sets.iter().filter(|set| set.spec.namespace_ref.name == claim.name) {
            let keys: Vec<_> = desired_values(&set.spec).unwrap_or_default().into_keys().collect();
            items
                .push(json!({"kubernetesNamespace": claim.kubernetes_namespace, "name": set.name_any(), "keys": keys}));
        }
    }
    Ok(reply::json_response(StatusCode::OK, &json!({"items": items})))
}
