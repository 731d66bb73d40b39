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
use crate::request::outcome::{Decision, live_publication};
use crate::request::waiting::to_line;
use crate::request::{format_target, hold_reason, is_final, is_undoable, requester, standby, state};
use crate::text::excerpt;

pub(crate) fn list_advice() -> String {
    format!("`{KUBECTL_CONFMAN} review --all` lists every open one")
}

/// Says which requests qualify for `decision`, as the end of "no request …".
pub(crate) const fn qualification(decision: Option<Decision>) -> &'static str {
    match decision {
        None => "is open",
        Some(Decision::Withdraw) => "of yours is open",
        Some(Decision::Undo) => "can be undone",
        Some(Decision::Approve | Decision::Reject | Decision::Publish) => "awaits your review",
    }
}

/// Returns the request called `name`, or without a name the only one on which the caller can make `decision`. Without a
/// decision, every open request qualifies, except an approved standby change.
pub(crate) async fn find_object(
    connection: &Connection,
    name: Option<&str>,
    decision: Option<Decision>,
) -> Result<PublishRequest, Failure> {
    if let Some(name) = name {
        return connection.recall_request(name).await;
    }
    let (requests, advice) = match decision {
        None | Some(Decision::Withdraw) => {
            let user = KubernetesUser::current(connection).await?;
            let mut open = connection.list_active_requests().await?;
            open.retain(|request| !is_final(request) && standby::approved_name(request).is_none());
            open.retain(|request| decision.is_none() || requester(request) == user.name);
            (open, list_advice())
        }
        Some(Decision::Undo) => {
            let mut undoable = connection.list_active_requests().await?;
            undoable.retain(is_undoable);
            undoable.sort_by_key(|it| Reverse(live_publication(it).map(|step| step.index)));
            let advice = format!("`{KUBECTL_CONFMAN} revert REQUEST` requests the earlier values");
            (undoable, advice)
        }
        Some(Decision::Approve | Decision::Reject | Decision::Publish) => {
            let mut waiting = Inbox::open(connection).await?.requests().await?;
            waiting.retain(|request| awaits_publisher(request) == (decision == Some(Decision::Publish)));
            (waiting, list_advice())
        }
    };
    exactly_one(connection, requests, qualification(decision), &advice)
}

/// An approved request that is delayed or on standby can still lack the approvals that let it pass a freeze.
fn awaits_publisher(request: &PublishRequest) -> bool {
    let is_delayed = request.status.as_ref().and_then(hold_reason).is_some();
    state(request) == Some(RequestState::Approved) && !is_delayed && request.spec.standby.is_none()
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
