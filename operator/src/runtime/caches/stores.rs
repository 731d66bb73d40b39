//! The reflector stores (informer caches) of all watched kinds.

use std::sync::Arc;

use confman_crds::{ConfigNamespace, ConfmanCluster};
use kube::ResourceExt as _;
use kube::runtime::reflector::{self, ObjectRef, Store};

use super::config_set_summary::ConfigSetSummary;
use super::request_summary::RequestSummary;
use crate::names::ClusterNames;

/// Cached objects of every watched kind. The caches lag slightly, so a missing object may just be new. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Stores {
    pub clusters: Store<ConfmanCluster>,
    pub namespaces: Store<ConfigNamespace>,
    pub requests: Store<RequestSummary>,
    pub sets: Store<ConfigSetSummary>,
}

impl Default for Stores {
    /// Returns empty stores that no watch feeds.
    fn default() -> Self {
        Self {
            clusters: reflector::store().0,
            namespaces: reflector::store().0,
            requests: reflector::store().0,
            sets: reflector::store().0,
        }
    }
}

impl Stores {
    /// Waits for the initial list of every kind. Returns false if a watch was dropped first.
    pub(crate) async fn wait_until_ready(&self) -> bool {
        self.clusters.wait_until_ready().await.is_ok()
            && self.namespaces.wait_until_ready().await.is_ok()
            && self.requests.wait_until_ready().await.is_ok()
            && self.sets.wait_until_ready().await.is_ok()
    }

    /// Returns the cluster of `request`, possibly in another Kubernetes namespace. Without a cached `ConfigNamespace`, that
    /// is the cluster that its stamp names. `None` if there is no such cluster either, as after a restore.
    pub(crate) fn cluster_of(&self, request: &RequestSummary) -> Option<ClusterNames> {
        if let Some(found) = self.namespace_of(request) {
            return Some(ClusterNames::referred_to_by(&found));
        }
        let stamped_id = request.stamped_cluster_id.as_ref()?;
        let has_id = |cluster: &ConfmanCluster| {
            let mut statuses = cluster.status.iter();
            statuses.any(|status| status.cluster_id.as_ref() == Some(stamped_id))
        };
        self.clusters
            .find(has_id)
            .map(|found| ClusterNames::for_cluster(&found))
    }

    /// Returns the cached `ConfigNamespace` that `request` refers to.
    pub(crate) fn namespace_of(&self, request: &RequestSummary) -> Option<Arc<ConfigNamespace>> {
        let name = ObjectRef::new(&request.spec.namespace_ref.name).within(&request.namespace().unwrap_or_default());
        self.namespaces.get(&name)
    }

    /// Whether `request` targets `cluster`. Also true if its cluster is unknown.
    pub(crate) fn may_target(&self, request: &RequestSummary, cluster: &ClusterNames) -> bool {
        self.cluster_of(request).is_none_or(|found| found == *cluster)
    }
}

#[cfg(test)]
mod tests {
    use kube::runtime::watcher::Event;
    use serde_json::json;

    use super::*;

    #[test]
    fn request_cluster_is_resolved_through_config_namespace() {
        let (namespaces, mut writer) = reflector::store();
        let payments = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "payments", "namespace": "team"},
            "spec": {"path": "/payments", "clusterRef": {"name": "demo", "namespace": "platform"}}});
        writer.apply_watcher_event(&Event::Apply(serde_json::from_value(payments).expect("a namespace")));
        let stores = Stores {
            namespaces,
            ..Stores::default()
        };
        let is_for = |config_namespace: &str, namespace: &str| {
            let request = json!({"metadata": {"namespace": "team", "name": "change"}, "spec": {"namespaceRef": {"name": config_namespace}}});
            let request = serde_json::from_value(request).expect("a request");
            let (namespace, cluster) = (namespace.to_owned(), "demo".to_owned());
            stores.may_target(&request, &ClusterNames { namespace, cluster })
        };
        assert!(is_for("payments", "platform") && !is_for("payments", "team"));
        assert!(is_for("orders", "team"), "nobody knows yet");
    }
}
