//! The `/debug` JSON page: leadership, admission enforcement, and the latest reconcile of each object. It never
//! includes text from a spec, a status or a Secret, nor error details that could quote them.

use std::cmp::Reverse;
use std::net::SocketAddr;
use std::time::Instant;

use axum::extract::ConnectInfo;
use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use axum::routing::get;
use axum::{Json, Router};
use serde::Serialize;

use super::backoff::BackoffState;
use super::caches::reconciles::ReconcileState;
use super::context::Context;

/// Maximum number of objects on the page. Failing objects sort first, so they are the last to be omitted.
const MAX_OBJECTS: usize = 1000;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DebugPage {
    /// Whether this replica holds the leader lease.
    leads: bool,
    /// Why admission is not enforced, which stops all relaying. `None` if it is enforced, or is not being checked.
    not_guarded: Option<String>,
    requests_waiting: usize,
    /// Number of objects omitted from `objects`.
    more: usize,
    objects: Vec<ObjectReport>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ObjectReport {
    kind: String,
    namespace: String,
    name: String,
    /// Duration so far of the reconcile in progress, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    busy_milliseconds: Option<u128>,
    /// `Done` or `Failed`; `None` until the first reconcile has finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<&'static str>,
    /// The error of the last reconcile, redacted.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ended_seconds_ago: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    took_milliseconds: Option<u128>,
    /// Consecutive reconciles that failed or had to wait for another object.
    tries: u32,
    /// Time until the backoff expires and the object is retried.
    #[serde(skip_serializing_if = "Option::is_none")]
    again_in_seconds: Option<u64>,
}

impl ObjectReport {
    fn new(state: &ReconcileState, failures: BackoffState) -> Self {
        let last = state.last.as_ref();
        let retry_in = failures.retry_at.map(|at| at.saturating_duration_since(Instant::now()));
        Self {
            kind: format!("{:?}", state.kind),
            namespace: state.namespace.clone(),
            name: state.name.clone(),
            busy_milliseconds: state.running_since.map(|since| since.elapsed().as_millis()),
            result: last.map(|last| if last.error.is_some() { "Failed" } else { "Done" }),
            error: last.and_then(|last| last.error.clone()),
            ended_seconds_ago: last.map(|last| last.finished_at.elapsed().as_secs()),
            took_milliseconds: last.map(|last| last.duration.as_millis()),
            tries: failures.count,
            again_in_seconds: retry_in.map(|retry_in| retry_in.as_secs()),
        }
    }
}

/// Builds the `GET /debug` route. It serves only loopback callers, such as a port-forward, to hide object names from
/// other pods.
pub(crate) fn router(context: &Context) -> Router {
    let context = context.clone();
    let handler = async move |ConnectInfo(caller): ConnectInfo<SocketAddr>| {
        if caller.ip().is_loopback() {
            Json(build_page(&context)).into_response()
        } else {
            (StatusCode::FORBIDDEN, "shown through `kubectl port-forward` only\n").into_response()
        }
    };
    Router::new().route("/debug", get(handler))
}

fn build_page(context: &Context) -> DebugPage {
    let failures = |uid: &str| context.backoffs.by_uid.get_with(uid, |it| *it).unwrap_or_default();
    let states: Vec<_> = context
        .reconcile_log
        .by_uid
        .with_entries(|all| all.iter().map(|(uid, state)| (uid.clone(), state.clone())).collect());
    let mut objects: Vec<_> = states
        .iter()
        .map(|(uid, state)| ObjectReport::new(state, failures(uid)))
        .collect();
    objects.sort_by_cached_key(|object| {
        let id = (object.kind.clone(), object.namespace.clone(), object.name.clone());
        (object.result != Some("Failed"), Reverse(object.tries), id)
    });
    let more = objects.len().saturating_sub(MAX_OBJECTS);
    objects.truncate(MAX_OBJECTS);
    let leads = context.metrics.is_leading();
    DebugPage {
        leads,
        // A standby replica does not check admission enforcement.
        not_guarded: context.guards.violation().filter(|_| leads),
        requests_waiting: context.request_queue.queued_count(),
        more,
        objects,
    }
}

#[cfg(test)]
mod tests {
    use confman_api::client::ClientError;
    use confman_api::problem::{Problem, ProblemType};
    use confman_crds::PublishRequest;
    use kube::core::Status;
    use serde_json::{Value, json};

    use super::*;
    use crate::error::{Error, NodeClientError};
    use crate::runtime::context::tests::context_with_unresponsive_api;
    use crate::telemetry::metrics::ControllerKind;

    /// Stands for a value or a Secret, which must never appear on the page.
    const SENSITIVE: &str = "open-sesame";

    fn request(name: &str) -> PublishRequest {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest",
            "metadata": {"name": name, "namespace": "config", "uid": name}, "spec": {"namespaceRef": {"name": "payments"},
                "key": "password", "operation": "Put", "text": SENSITIVE, "reason": SENSITIVE}, "status": {"diff": SENSITIVE}});
        serde_json::from_value(object).expect("a request")
    }

    fn page_json(context: &Context) -> Value {
        serde_json::to_value(build_page(context)).expect("the page is JSON")
    }

    #[tokio::test]
    async fn page_never_shows_values_or_secrets_from_errors() {
        let api_error = kube::Error::Api(Status::failure(SENSITIVE, SENSITIVE).with_code(422).boxed());
        let problem = || Box::new(Problem::new(ProblemType::ValidationFailed, SENSITIVE));
        let failures = [
            Error::kubernetes("write it")(api_error),
            Error::kubernetes("read it")(kube::Error::Service(SENSITIVE.into())),
            Error::node("submit it")(ClientError::Problem(problem())),
            Error::node("ask it")(ClientError::Unreachable(SENSITIVE.to_owned())),
            Error::DamagedSecret {
                name: "demo-ca".to_owned(),
                detail: SENSITIVE.to_owned(),
            },
            Error::NodeClient(NodeClientError::Missing("demo-courier".to_owned())),
        ];
        let (context, _api_server) = context_with_unresponsive_api();
        let count = failures.len();
        for (index, error) in failures.into_iter().enumerate() {
            let object = request(&format!("number-{index}"));
            let result = context
                .record_reconcile(ControllerKind::PublishRequest, &object, async { Err::<(), _>(error) })
                .await;
            result.expect_err("it fails");
        }
        let shown = page_json(&context);
        assert!(!shown.to_string().contains(SENSITIVE), "{shown}");
        let objects = shown["objects"].as_array().expect("objects");
        assert_eq!(objects.len(), count);
        assert_eq!(objects[0]["error"], "write it: answer 422");
        assert!(objects.iter().all(|object| object["result"] == "Failed"), "{shown}");
    }

    #[tokio::test]
    async fn page_lists_failing_and_busy_but_not_deleted_objects() {
        let (context, _api_server) = context_with_unresponsive_api();
        let (good, bad, busy, gone) = (request("good"), request("bad"), request("busy"), request("gone"));
        for object in [&good, &bad] {
            let result = context
                .record_reconcile(ControllerKind::PublishRequest, object, async { Ok(()) })
                .await;
            result.expect("success");
        }
        context.backoffs.next_delay("bad");
        context.backoffs.next_delay("bad");
        context.reconcile_log.begin(ControllerKind::PublishRequest, &busy);
        let evict = async {
            context.forget("gone");
            Ok(())
        };
        context
            .record_reconcile(ControllerKind::PublishRequest, &gone, evict)
            .await
            .expect("success");
        let shown = page_json(&context);
        assert_eq!(shown["leads"], false);
        let objects = shown["objects"].as_array().expect("objects");
        let names: Vec<_> = objects
            .iter()
            .map(|object| object["name"].as_str().unwrap_or_default())
            .collect();
        assert_eq!(names, ["bad", "busy", "good"]);
        assert_eq!(
            (&objects[0]["tries"], &objects[0]["result"]),
            (&json!(2), &json!("Done"))
        );
        assert!(
            objects[0]["againInSeconds"].is_u64() && objects[1]["busyMilliseconds"].is_u64(),
            "{shown}"
        );
        assert!(
            objects[1].get("result").is_none() && objects[2].get("againInSeconds").is_none(),
            "{shown}"
        );
    }
}
