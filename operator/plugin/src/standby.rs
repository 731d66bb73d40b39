//! Lists standby changes, which wait for a publisher to activate them.

use confman_api::client::RequestFilter;
use confman_api::ids::{ConfigKey, NamespacePath, Period, RequestId, StandbyName, Timestamp};
use confman_api::internal::RequestState;
use serde::Serialize;

use crate::backend::http_api::get_request;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::failure::Failure;
use crate::output::table::{Cell, ERROR, Table, WARNING};
use crate::text::{comma_separated, excerpt};

/// An approved standby change.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Standby {
    pub(crate) name: StandbyName,
    pub(crate) id: RequestId,
    pub(crate) namespace: NamespacePath,
    keys: Vec<ConfigKey>,
    longest_activation: Period,
    available_until: Option<Timestamp>,
    /// The last activation, which may have ended.
    activation: Option<RequestId>,
    active_until: Option<Timestamp>,
    failure: Option<String>,
}

/// Lists the standby changes that the caller can read in `namespace` and below, without the details that
/// [`list_with_details`] adds.
pub(crate) async fn list(nodes: &NodeConnection, namespace: Option<NamespacePath>) -> Result<Vec<Standby>, Failure> {
    let filter = RequestFilter {
        namespace,
        state: Some(RequestState::Approved),
        ..RequestFilter::default()
    };
    let items = collect_pages(async |paging| nodes.client.list_publish_requests(&filter, &paging).await).await;
    let items = items.map_err(|error| nodes.to_failure("list the standby changes", &error))?;
    let found = items.into_iter().filter_map(|item| {
        let temporary = item.temporary?;
        Some(Standby {
            name: temporary.standby?,
            id: item.id,
            namespace: item.namespace,
            keys: item.key.into_iter().collect(),
            longest_activation: temporary.duration,
            available_until: temporary.available_until,
            activation: temporary.activation,
            active_until: None,
            failure: temporary.failure,
        })
    });
    Ok(found.collect())
}

/// Like [`list`], with the keys of change sets and the end of each running activation.
pub(crate) async fn list_with_details(
    nodes: &NodeConnection,
    namespace: Option<NamespacePath>,
) -> Result<Vec<Standby>, Failure> {
    let mut all = list(nodes, namespace).await?;
    for standby in &mut all {
        if standby.keys.is_empty() {
            let request = get_request(nodes, standby.id.as_str()).await?;
            standby.keys = request.changes.into_iter().map(|change| change.key).collect();
        }
        let Some(id) = &standby.activation else {
            continue;
        };
        let found = nodes.client.get_publish_request(id).await;
        let found = found.map_err(|error| nodes.to_failure(&format!("read request {id}"), &error))?;
        if let Some(running) = found.filter(|it| it.undone.is_none()).and_then(|it| it.temporary) {
            let is_running = |end: &Timestamp| *end > crate::change::terms::now() || running.failure.is_some();
            standby.active_until = running.expires_at.filter(is_running);
            standby.failure = running.failure.or(standby.failure.take());
        }
    }
    Ok(all)
}

pub(crate) fn format_table(all: &[Standby]) -> String {
    let mut table = Table::new(&[
        "STANDBY",
        "NAMESPACE",
        "KEYS",
        "LONGEST",
        "AVAILABLE UNTIL",
        "ACTIVE UNTIL",
        "FAILURE",
    ]);
    for standby in all {
        table.add_row([
            Cell::from(standby.name.as_str()),
            Cell::from(standby.namespace.as_str()),
            Cell::from(excerpt(&comma_separated(&standby.keys), 50)),
            Cell::from(standby.longest_activation.to_string()),
            Cell::optional(standby.available_until),
            Cell::styled(comma_separated(standby.active_until), WARNING),
            Cell::styled(standby.failure.as_deref().unwrap_or_default(), ERROR),
        ]);
    }
    table.to_string()
}
