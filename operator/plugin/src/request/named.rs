//! Finds a request on the nodes by the name of its object, and that name by its ID. Both work without Kubernetes, and
//! after the object is pruned.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::client::ClientError;
use confman_api::effective::EffectiveValueView;
use confman_api::ids::RequestId;
use confman_api::listing::Paging;
use confman_api::names::is_uid;
use confman_api::publish_request::{ObjectView, PublishRequestView};

use crate::client::nodes::NodeConnection;
use crate::concurrent;
use crate::optional::or_warn;
use crate::output::warnings;

/// The nodes have no index of names, so only their latest requests are searched.
const MAX_PAGES: usize = 20;

pub(crate) type RequestObjects = BTreeMap<RequestId, ObjectView>;

/// Looks up the objects of the requests `ids`. A request that cannot be read is left out, since its ID works as well.
pub(crate) async fn find_objects(nodes: &NodeConnection, ids: BTreeSet<RequestId>) -> RequestObjects {
    let wanted = ids.into_iter().filter(|id| is_uid(id.as_str()));
    let lookups = wanted.map(|id| async move {
        let request = Box::pin(nodes.client.get_publish_request(&id)).await;
        let request = request.map_err(|error| nodes.to_failure(&format!("read {id}"), &error));
        let request = or_warn("the object of a request", request)??;
        Some((id, request.object?))
    });
    let found: Vec<Option<(RequestId, ObjectView)>> = concurrent::all(lookups).await;
    found.into_iter().flatten().collect()
}

/// Returns a warning for each of `values` that has failed in a rollout, or repeats a version that has.
pub(crate) async fn failure_warnings<'v>(
    nodes: &NodeConnection,
    values: impl IntoIterator<Item = &'v EffectiveValueView>,
) -> Vec<String> {
    let failed: Vec<_> = values.into_iter().filter(|value| value.failure.is_some()).collect();
    let ids = failed
        .iter()
        .filter_map(|value| value.failure.as_ref()?.request_id.clone());
    let objects = Box::pin(find_objects(nodes, ids.collect())).await;
    failed
        .iter()
        .filter_map(|value| warnings::describe_failure(value, &objects))
        .collect()
}

/// Returns the newest request called `name` of each Kubernetes namespace.
pub(crate) async fn search(
    nodes: &NodeConnection,
    name: &str,
) -> Result<BTreeMap<String, PublishRequestView>, ClientError> {
    let mut found = BTreeMap::new();
    let mut paging = Paging::default();
    for _ in 0..MAX_PAGES {
        let page = nodes.client.search_publish_requests(name, &paging).await?;
        for item in &page.items {
            if is_uid(item.id.as_str())
                && item.name.as_deref() == Some(name)
                && let Some(request) = nodes.client.get_publish_request(&item.id).await?
                && let Some(object) = request.object.clone().filter(|object| object.name == name)
            {
                found.entry(object.kubernetes_namespace).or_insert(request);
            }
        }
        let Some(next) = page.next_page() else { break };
        paging = next;
    }
    Ok(found)
}
