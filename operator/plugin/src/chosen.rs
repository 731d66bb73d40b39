//! Which request a command is about: the one that was named, or the only one that can be meant.

use confman_crds::PublishRequest;
use kube::ResourceExt as _;

use crate::connection::Connection;
use crate::failure::{Failure, Kind};
use crate::person::Person;
use crate::request::{is_final, is_undoable};
use crate::suggested::KUBECTL_CONFMAN;

/// The request called `name`; without a name the only one whose undo window is open.
pub(crate) async fn undoable(connection: &Connection, name: Option<&str>) -> Result<PublishRequest, Failure> {
    if let Some(name) = name {
        return connection.request(name).await;
    }
    let mut requests = connection.list::<PublishRequest>().await?;
    requests.retain(is_undoable);
    let advice = format!("`{KUBECTL_CONFMAN} revert REQUEST` requests the earlier values");
    only(connection, requests, "can be undone", &advice)
}

/// The request called `name`; without a name the only open one that `is_meant`. `what` says that of a request.
pub(crate) async fn request(
    connection: &Connection,
    name: Option<&str>,
    (what, is_meant): (&str, impl Fn(&PublishRequest, &Person) -> bool),
) -> Result<PublishRequest, Failure> {
    if let Some(name) = name {
        return connection.request(name).await;
    }
    let person = Person::of(connection).await?;
    let mut requests = connection.list::<PublishRequest>().await?;
    requests.retain(|request| !is_final(request) && is_meant(request, &person));
    let advice = format!("`{KUBECTL_CONFMAN} review --all` lists every open one");
    only(connection, requests, what, &advice)
}

fn only(
    connection: &Connection,
    mut requests: Vec<PublishRequest>,
    what: &str,
    advice: &str,
) -> Result<PublishRequest, Failure> {
    let names: Vec<_> = requests.iter().map(PublishRequest::name_any).collect();
    match (requests.pop(), names.as_slice()) {
        (Some(only), [_]) => Ok(only),
        (Some(_), names) => Err(Kind::Usage.because(format!(
            "more than one request {what}: name one of them\n  {}",
            names.join("\n  ")
        ))),
        (None, _) => Err(Kind::NotFound.because(format!(
            "no request {what} in namespace {}.\n{advice}; -n chooses another namespace",
            connection.namespace
        ))),
    }
}
