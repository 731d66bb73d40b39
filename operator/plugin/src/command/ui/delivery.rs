//! Adds rollout progress to the nodes' response when the console reads a publish request. The progress exists only in
//! the Kubernetes object's status.

use std::collections::BTreeMap;

use bytes::Bytes;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::PublishRequestView;
use http::{Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use kube::ResourceExt as _;
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};

use super::backend::Backend;
use super::kubernetes::REQUESTS_PATH;
use super::reply::{self, Reply};
use crate::request::delivery;

pub(super) fn is_publish_request_read(request: &Request<Bytes>) -> bool {
    let rest = request.uri().path().strip_prefix(REQUESTS_PATH);
    let id = rest.and_then(|rest| rest.strip_prefix('/'));
    request.method() == Method::GET && id.is_some_and(|id| !id.contains('/'))
}

/// Adds a `delivery` field to the nodes' `response` if the request's object has a `Delivered` condition.
pub(super) async fn add_to_response(backend: &Backend, response: Reply) -> Result<Reply, Problem> {
    if response.status() != StatusCode::OK {
        return Ok(response);
    }
    let (head, body) = response.into_parts();
    let interrupted = |error| Problem::new(ProblemType::NoLeader, format!("the response was interrupted: {error}"));
    let body = body.collect().await.map_err(interrupted)?.to_bytes();
    Ok(match body_with_delivery(backend, &body).await {
        Some(members) => reply::json_response(StatusCode::OK, &members),
        None => Reply::from_parts(head, body.into()),
    })
}

/// Returns the JSON fields of `body` with `delivery` added. The other fields stay raw JSON, so that numbers keep every
/// digit. `None` if there is nothing to add, as when the object is unreadable.
async fn body_with_delivery(backend: &Backend, body: &[u8]) -> Option<BTreeMap<String, Box<RawValue>>> {
    let view: PublishRequestView = confman_api::tolerant::from_slice(body).ok()?;
    let reference = view.object.filter(|_| view.state.is_final())?;
    let object = backend
        .connection_for_namespace(&reference.kubernetes_namespace)
        .get_request(&reference.name)
        .await
        .ok()?;
    let is_same = object.uid().as_deref() == Some(view.id.as_str());
    let status = object.status.filter(|_| is_same)?;
    let delivered = delivery::delivered_condition(&status)?;
    let progress = json!({"reason": delivered.reason, "message": delivered.message, "workloads": status.delivery});
    let mut members: BTreeMap<_, _> = serde_json::from_slice(body).ok()?;
    members.insert("delivery".to_owned(), to_raw_value(&progress).ok()?);
    Some(members)
}
