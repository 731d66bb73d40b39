//! Runs the check and the expiry of each cluster's finished requests. Either can take an hour, so none waits for another.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use confman_crds::ConfmanCluster;
use kube::ResourceExt as _;
use tokio_util::task::AbortOnDropHandle;

use super::{archive_check, expiry};
use crate::floor;
use crate::names::{ClusterNames, has_recorded_id};
use crate::runtime::context::SharedContext;

/// How often the running tasks are compared with the cached clusters.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// Never returns. The tasks end when this is dropped.
pub(super) async fn run(context: &SharedContext) {
    let is_live = |cluster: &ConfmanCluster| {
        has_recorded_id(cluster) && cluster.metadata.deletion_timestamp.is_none() && !floor::is_reported_below(cluster)
    };
    let mut running = HashMap::new();
    loop {
        let clusters = context.stores.clusters.state_filter(is_live);
        running.retain(|uid, _| clusters.iter().any(|cluster| cluster.uid() == *uid));
        for cluster in clusters {
            let start = || AbortOnDropHandle::new(tokio::spawn(look_after(Arc::clone(&cluster), Arc::clone(context))));
            running.entry(cluster.uid()).or_insert_with(start);
        }
        tokio::time::sleep(SYNC_INTERVAL).await;
    }
}

async fn look_after(cluster: Arc<ConfmanCluster>, context: SharedContext) {
    let names = ClusterNames::for_cluster(&cluster);
    let checking = archive_check::keep_checking(&cluster, &context);
    let both = futures::future::join(checking, expiry::keep_expiring(&names, &context));
    context.tenure.run(Box::pin(both)).await;
}
