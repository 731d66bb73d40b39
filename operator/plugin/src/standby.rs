//! Lists standby changes, which wait for a reviewer to activate them.

use confman_api::client::RequestFilter;
use confman_api::ids::{ConfigKey, NamespacePath, Period, RequestId, StandbyName, Timestamp};
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestItem;
use futures::future::join;
use serde::Serialize;

use crate::backend::http_api::get_request;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::concurrent;
use crate::failure::Failure;
use crate::output::table::{Cell, ERROR, Table, WARNING};
use crate::text::{comma_separated, excerpt, shown_keys};

/// A standby change that is approved, or still active.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Standby {
    pub(crate) name: StandbyName,
    pub(crate) id: RequestId,
    #[serde(skip)]
    pub(crate) object_name: Option<String>,
    pub(crate) namespace: NamespacePath,
    pub(crate) keys: Vec<ConfigKey>,
    longest_activation: Period,
    /// `None` if it can no longer be activated.
    pub(crate) available_until: Option<Timestamp>,
    /// The last activation, which may have ended.
    activation: Option<RequestId>,
    pub(crate) active_until: Option<Timestamp>,
    failure: Option<String>,
}

impl Standby {
    /// Describes the standby change that `item` is, or activates.
    fn from_item(item: PublishRequestItem) -> Option<Self> {
        let temporary = item.temporary?;
        Some(Self {
            name: temporary.standby?,
            activation: temporary
                .activates
                .as_ref()
                .map(|_| item.id.clone())
                .or(temporary.activation),
            object_name: item.name,
            id: temporary.activates.unwrap_or(item.id),
            namespace: item.namespace,
            keys: item.key.map_or(item.changed_keys, |key| vec![key]),
            longest_activation: temporary.duration,
            available_until: temporary.available_until,
            active_until: temporary.expires_at,
            failure: temporary.failure,
        })
    }
}

/// Like [`list`], without asking for the activations.
pub(crate) async fn list_approved(
    nodes: &NodeConnection,
    namespace: Option<NamespacePath>,
) -> Result<Vec<Standby>, Failure> {
    let filter = RequestFilter {
        namespace,
        state: Some(RequestState::Approved),
        ..RequestFilter::default()
    };
    let items = collect_pages(async |paging| nodes.client.list_publish_requests(&filter, &paging).await).await;
    let items = items.map_err(|error| nodes.to_failure("list the standby changes", &error))?;
    Ok(items.into_iter().filter_map(Standby::from_item).collect())
}

/// Lists the standby changes that the caller can read in `namespace` and below, without the details that
/// [`list_with_details`] adds.
pub(crate) async fn list(nodes: &NodeConnection, namespace: Option<NamespacePath>) -> Result<Vec<Standby>, Failure> {
    let within = namespace.as_ref();
    let activations = collect_pages(async |paging| nodes.client.list_activations(within, &paging).await);
    let (all, activations) = join(Box::pin(list_approved(nodes, namespace.clone())), Box::pin(activations)).await;
    let mut all = all?;
    let activations = activations.map_err(|error| nodes.to_failure("list the activations", &error))?;
    // An activation whose standby change was replaced or withdrawn gets its own row, since it may have other keys.
    for active in activations.into_iter().filter_map(Standby::from_item) {
        if let Some(standby) = all.iter_mut().find(|standby| standby.id == active.id) {
            standby.active_until = standby.active_until.max(active.active_until);
            standby.failure = active.failure.or(standby.failure.take());
        } else {
            all.push(active);
        }
    }
    Ok(all)
}

/// Like [`list`], with the keys of change sets.
pub(crate) async fn list_with_details(
    nodes: &NodeConnection,
    namespace: Option<NamespacePath>,
) -> Result<Vec<Standby>, Failure> {
    let mut all = list(nodes, namespace).await?;
    let change_sets = all.iter_mut().filter(|standby| standby.keys.is_empty());
    let reads = concurrent::all(change_sets.map(|standby| add_keys(nodes, standby))).await;
    reads.into_iter().collect::<Result<(), Failure>>()?;
    Ok(all)
}

async fn add_keys(nodes: &NodeConnection, standby: &mut Standby) -> Result<(), Failure> {
    let request = get_request(nodes, standby.id.as_str()).await?;
    standby.keys = request.changes.into_iter().map(|change| change.key).collect();
    Ok(())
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
            Cell::from(excerpt(&shown_keys(&standby.keys), 50)),
            Cell::from(standby.longest_activation.to_string()),
            Cell::optional(standby.available_until),
            Cell::styled(comma_separated(standby.active_until), WARNING),
            Cell::styled(standby.failure.as_deref().unwrap_or_default(), ERROR),
        ]);
    }
    table.to_string()
}
