//! Finds a request on the nodes by the name of its object. That works without Kubernetes, and after the object is pruned.

use std::collections::BTreeMap;

use confman_api::client::ClientError;
use confman_api::listing::Paging;
use confman_api::names::is_uid;
use confman_api::publish_request::PublishRequestView;

use crate::client::nodes::NodeConnection;

/// The nodes have no index of names, so only their latest requests are searched.
const MAX_PAGES: usize = 20;

/// Returns the newest request called `name` of each Kubernetes namespace.
pub(crate) async fn search(
    nodes: &NodeConnection,
    name: &str,
) -> Result<BTreeMap<String, PublishRequestView>, ClientError> {
    let mut found = BTreeMap::new();
    let mut paging = Paging::default();
    for _ in 0..MAX_PAGES {
        let page = match nodes.client.search_publish_requests(name, &paging).await {
            // The oldest nodes cannot search.
            Err(error) if error.problem().is_some_and(|problem| problem.status == 400) => break,
            other => other?,
        };
        for item in &page.items {
            // Nodes before 0.7 list no names.
            if is_uid(item.id.as_str())
                && item.name.as_deref().is_none_or(|listed| listed == name)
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
