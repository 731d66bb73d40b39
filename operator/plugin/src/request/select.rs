//! Selects the publish request that a command acts on: the named one, or else the only one that qualifies.

use std::cmp::Reverse;

use confman_api::internal::RequestState;
use confman_crds::PublishRequest;
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::request::inbox::Inbox;
use crate::request::outcome::live_publication;

use crate::request::waiting::to_line;
use crate::request::{format_target, hold_reason, is_final, is_undoable, standby, state};
use crate::text::excerpt;

/// Returns the request called `name`, or without a name the only request whose undo window is open.
pub(crate) async fn find_undoable_request(
    connection: &Connection,
    name: Option<&str>,
) -> Result<PublishRequest, Failure> {
    if let Some(name) = name {
        return connection.get_request(name).await;
    }
    let mut requests = connection.list::<PublishRequest>().await?;
    requests.retain(is_undoable);
    requests.sort_by_key(|it| Reverse(live_publication(it).map(|step| step.index)));
    let advice = format!("`{KUBECTL_CONFMAN} revert REQUEST` requests the earlier values");
    exactly_one(connection, requests, "can be undone", &advice)
}

/// Returns the request called `name`, or without a name the only open request that satisfies `predicate`. `description`
/// describes the predicate in error messages, such as "is open". An approved standby change must be named.
pub(crate) async fn find_open_request(
    connection: &Connection,
    name: Option<&str>,
    description: &str,
    predicate: impl Fn(&PublishRequest, &KubernetesUser) -> bool,
) -> Result<PublishRequest, Failure> {
    if let Some(name) = name {
        return connection.get_request(name).await;
    }
    let user = KubernetesUser::current(connection).await?;
    let mut requests = connection.list::<PublishRequest>().await?;
    requests
        .retain(|request| !is_final(request) && standby::approved_name(request).is_none() && predicate(request, &user));
    exactly_one(connection, requests, description, &list_advice())
}

/// Returns the request called `name`, or without a name the only one that awaits the caller: for publication if
/// `is_to_publish`, else for review.
pub(crate) async fn find_waiting_request(
    connection: &Connection,
    name: Option<&str>,
    is_to_publish: bool,
) -> Result<PublishRequest, Failure> {
    if let Some(name) = name {
        return connection.get_request(name).await;
    }
    let mut requests = Inbox::open(connection).await?.requests().await?;
    requests.retain(|request| awaits_publisher(request) == is_to_publish);
    exactly_one(connection, requests, "awaits your review", &list_advice())
}

/// An approved request that is held or on standby can still lack the approvals that let it pass a freeze.
fn awaits_publisher(request: &PublishRequest) -> bool {
    let is_held = request.status.as_ref().and_then(hold_reason).is_some();
    state(request) == Some(RequestState::Approved) && !is_held && request.spec.standby.is_none()
}

fn list_advice() -> String {
    format!("`{KUBECTL_CONFMAN} review --all` lists every open one")
}

fn exactly_one(
    connection: &Connection,
    mut requests: Vec<PublishRequest>,
    description: &str,
    advice: &str,
) -> Result<PublishRequest, Failure> {
    if requests.len() > 1 {
        let lines: Vec<_> = requests.iter().map(describe).collect();
        return Err(FailureKind::Usage.with_message(format!(
            "more than one request {description}: name one of them\n  {}",
            lines.join("\n  ")
        )));
    }
    requests.pop().ok_or_else(|| {
        FailureKind::NotFound.with_message(format!(
            "no request {description} in namespace {}.\n{advice}; -n chooses another namespace",
            connection.namespace
        ))
    })
}

/// One line that tells `request` from others: its name, what it changes, since when, and why.
fn describe(request: &PublishRequest) -> String {
    let target = format_target(&request.spec.namespace_ref.name, request);
    let published = live_publication(request).map(|step| format!(", published {}", step.time));
    let reason = request.spec.reason.as_ref().map(|it| format!(": {}", excerpt(it, 50)));
    let details = [published, reason].into_iter().flatten().collect::<String>();
    to_line(&format!("{}  {target}{details}", request.name_any()))
}
