//! Deletes a key directly.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::target;
use confman_core::access::Action;
use confman_core::proposal::{Command, DeleteEntry};
use http::{Response, StatusCode};

use super::super::write;
use super::PREFIX;
use crate::http::App;
use crate::http::extract::call::Call;
use crate::http::response::negotiate;

/// Writes a tombstone, where the namespace does not require approval.
pub async fn delete(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let target = target::key(target::strip_route_prefix(call.path(), PREFIX))?;
    let expected = negotiate::precondition(call.headers())?;
    let incoming = write::begin(app, call, body, Action::Publish, &target.namespace).await?;
    let warnings = write::warnings(app, call, &target, || Ok(None)).await?;
    let command = Command::DeleteEntry(DeleteEntry {
        actor: incoming.actor.clone(),
        namespace: target.namespace.clone(),
        key: target.key.clone(),
        expected,
        verdict: None,
    });
    let accepted = write::propose(app, incoming, command).await?;
    let mut view = write::written(target, &accepted.outcome)?;
    view.warnings = warnings;
    write::answer(StatusCode::OK, &view, accepted.index)
}
