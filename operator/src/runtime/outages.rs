//! Lets objects that are at rest wait for a cluster whose nodes are down, instead of retrying one by one.

use std::collections::BTreeSet;
use std::sync::Arc;

use kube::runtime::reflector::ObjectRef;
use parking_lot::Mutex;

use super::caches::stores::Stores;
use super::conditions;
use crate::names::ClusterNames;

/// The clusters that some object waits for. Clones share state.
#[derive(Clone, Default)]
pub(crate) struct Outages(Arc<Mutex<BTreeSet<ClusterNames>>>);

impl Outages {
    /// Returns true if `cluster` is known to be down. All of its objects are then reconciled once it is available, so the
    /// caller need not retry. A single failed call is no such outage.
    pub(crate) fn wait_if_down(&self, cluster: &ClusterNames, stores: &Stores) -> bool {
        let is_down = is_down(cluster, stores);
        if is_down {
            self.0.lock().insert(cluster.clone());
        }
        is_down
    }

    /// Returns true once if objects wait for `cluster`, and it is available again. The caller must trigger them.
    pub(crate) fn take_ended(&self, cluster: &ClusterNames, stores: &Stores) -> bool {
        !is_down(cluster, stores) && self.0.lock().remove(cluster)
    }
}

fn is_down(cluster: &ClusterNames, stores: &Stores) -> bool {
    let reference = ObjectRef::new(&cluster.cluster).within(&cluster.namespace);
    stores.clusters.get(&reference).is_some_and(|found| {
        let mut statuses = found.status.iter();
        statuses.any(|status| conditions::find(&status.conditions, "Available", "False").is_some())
    })
}
