//! Finds the requests of Kubernetes objects that await the caller. The nodes decide that. Where they cannot be asked,
//! only what an object's status rules out is left out.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::client::RequestFilter;
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestItem;
use confman_crds::{ClusterRef, ConfigNamespace, PublishRequest};
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::client::user::KubernetesUser;
use crate::failure::Failure;
use crate::optional::or_warn;
use crate::request::{hold_reason, is_final, requester, state};

pub(crate) struct Inbox<'a> {
    connection: &'a Connection,
    user: KubernetesUser,
    /// The IDs of the waiting requests by cluster; `None` if its nodes did not say.
    by_cluster: BTreeMap<(Option<String>, String), Option<BTreeSet<String>>>,
}

impl<'a> Inbox<'a> {
    pub(crate) async fn open(connection: &'a Connection) -> Result<Self, Failure> {
        Ok(Self {
            connection,
            user: KubernetesUser::current(connection).await?,
            by_cluster: BTreeMap::new(),
        })
    }

    /// Returns whether request `id` awaits the caller. If the nodes of `cluster` do not say, asks `may_await`.
    pub(crate) async fn has(
        &mut self,
        cluster: &ClusterRef,
        id: &str,
        may_await: impl FnOnce(&KubernetesUser) -> bool,
    ) -> bool {
        let name = (cluster.namespace.clone(), cluster.name.clone());
        if !self.by_cluster.contains_key(&name) {
            let ids = Box::pin(ask_nodes(self.connection, cluster)).await;
            self.by_cluster.insert(name.clone(), ids);
        }
        let ids = self.by_cluster.get(&name).and_then(Option::as_ref);
        ids.map_or_else(|| may_await(&self.user), |ids| ids.contains(id))
    }

    /// Lists the `PublishRequest` objects that await the caller's approval or publication.
    pub(crate) async fn requests(&mut self) -> Result<Vec<PublishRequest>, Failure> {
        let (namespaces, requests) = tokio::join!(
            Box::pin(self.connection.list::<ConfigNamespace>()),
            Box::pin(self.connection.list_active_requests()),
        );
        let namespaces: BTreeMap<_, _> = namespaces?.into_iter().map(|it| (it.name_any(), it)).collect();
        let mut waiting = Vec::new();
        for request in requests? {
            let named = namespaces.get(&request.spec.namespace_ref.name);
            let Some(namespace) = named.filter(|_| !is_final(&request)) else {
                continue;
            };
            let (cluster, id) = (&namespace.spec.cluster_ref, request.uid().unwrap_or_default());
            if self.has(cluster, &id, |user| may_await(&request, user)).await {
                waiting.push(request);
            }
        }
        Ok(waiting)
    }
}

/// Lists the requests that match `filter`, newest first.
pub(crate) async fn list(nodes: &NodeConnection, filter: &RequestFilter) -> Result<Vec<PublishRequestItem>, Failure> {
    let found = collect_pages(async |paging| nodes.client.list_publish_requests(filter, &paging).await).await;
    found.map_err(|error| nodes.to_failure("list the requests", &error))
}

/// Lists the open requests that match `filter`, oldest first.
pub(crate) async fn list_open(
    nodes: &NodeConnection,
    filter: RequestFilter,
) -> Result<Vec<PublishRequestItem>, Failure> {
    let [pending, approved] = [RequestState::PendingReview, RequestState::Approved].map(|state| RequestFilter {
        state: Some(state),
        ..filter.clone()
    });
    let (mut items, approved) = tokio::try_join!(Box::pin(list(nodes, &pending)), Box::pin(list(nodes, &approved)))?;
    items.extend(approved);
    items.sort_by_key(|item| item.submitted_at);
    Ok(items)
}

async fn ask_nodes(connection: &Connection, cluster: &ClusterRef) -> Option<BTreeSet<String>> {
    let nodes = NodeConnection::connect(connection, Some(cluster)).await;
    let what = "the check of which requests await you";
    let nodes = or_warn(what, nodes).filter(NodeConnection::reviews_as_caller)?;
    let filter = RequestFilter {
        waiting_for_me: true,
        ..RequestFilter::default()
    };
    let items = or_warn(what, list_open(&nodes, filter).await)?;
    Some(items.into_iter().map(|item| item.id.to_string()).collect())
}

fn may_await(request: &PublishRequest, user: &KubernetesUser) -> bool {
    let Some(status) = &request.status else {
        return false;
    };
    // An empty list of eligible approvers excludes nobody.
    let is_eligible = status.eligible_approvers.is_empty() || user.is_among(&status.eligible_approvers);
    let is_requester = user.is_same_user(requester(request));
    match state(request) {
        Some(RequestState::PendingReview) => is_eligible && !is_requester,
        Some(RequestState::Approved) if request.spec.standby.is_none() => {
            hold_reason(status).is_none() && (is_eligible || is_requester)
        }
        Some(_) | None => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::request::example;

    #[test]
    fn approved_request_may_await_requester_and_approvers() {
        let waits = |state: &str, name: &str| {
            let (request, _) = example(&json!({"state": state, "eligibleApprovers": ["user:bob"]}));
            let (name, groups) = (name.to_owned(), Vec::new());
            may_await(&request, &KubernetesUser { name, groups })
        };
        assert!(!waits("PendingReview", "ada") && waits("Approved", "ada"));
        assert!(waits("PendingReview", "bob") && waits("Approved", "bob"));
        assert!(!waits("Approved", "dan"));
    }
}
