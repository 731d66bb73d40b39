//! Selects the publish request that a command acts on: the named one, or else the only one that qualifies.

use confman_api::internal::RequestState;
use confman_crds::PublishRequest;
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::request::inbox::Inbox;
use crate::request::{is_final, is_undoable, standby, state};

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
/// `is_approved`, else for review.
pub(crate) async fn find_waiting_request(
    connection: &Connection,
    name: Option<&str>,
    is_approved: bool,
) -> Result<PublishRequest, Failure> {
    if let Some(name) = name {
        return connection.get_request(name).await;
    }
    let mut requests = Inbox::open(connection).await?.requests().await?;
    requests.retain(|request| (state(request) == Some(RequestState::Approved)) == is_approved);
    exactly_one(connection, requests, "awaits your review", &list_advice())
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
    let names: Vec<_> = requests.iter().map(PublishRequest::name_any).collect();
    match (requests.pop(), names.as_slice()) {
        (Some(only), [_]) => Ok(only),
        (Some(_), names) => Err(FailureKind::Usage.with_message(format!(
            "more than one request {description}: name one of them\n  {}",
            names.join("\n  ")
        ))),
        (None, _) => Err(FailureKind::NotFound.with_message(format!(
            "no request {description} in namespace {}.\n{advice}; -n chooses another namespace",
            connection.namespace
        ))),
    }
}
