//! Reads the pods of a cluster.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::ListParams;

use super::obstacles;
use crate::controllers::cluster::model::PodSeen;
use crate::controllers::cluster::resources::pod::cluster_of;
use crate::controllers::cluster::resources::settings::SETTINGS;
use crate::error::Error;
use crate::names::Names;
use crate::runtime::context::Context;

/// The pods of the cluster, in ordinal order; none where there is none.
pub(crate) async fn observe(names: &Names, count: usize, context: &Context) -> Result<Vec<Option<PodSeen>>, Error> {
    let api = context.api::<Pod>(&names.namespace);
    let listed = api.list(&ListParams::default().labels(&names.pod_labels())).await;
    let listed = listed.map_err(Error::kubernetes("list the pods of the cluster"))?;
    let mut found: BTreeMap<String, PodSeen> = listed.items.iter().map(|pod| (pod.name_any(), seen(pod))).collect();
    let pod = |ordinal| found.remove(&names.pod(ordinal));
    Ok((0..count).map(pod).collect())
}

fn seen(pod: &Pod) -> PodSeen {
    let status = pod.status.as_ref();
    let containers = status.and_then(|status| status.container_statuses.as_ref());
    let runs = containers.into_iter().flatten().any(|container| {
        let state = container.state.as_ref();
        state.is_some_and(|state| state.running.is_some())
    });
    PodSeen {
        uid: pod.uid().unwrap_or_default(),
        settings: pod.annotations().get(SETTINGS).cloned(),
        cluster_id: pod.spec.as_ref().and_then(cluster_of),
        machine: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
        is_running: runs,
        is_going: pod.metadata.deletion_timestamp.is_some(),
        obstacle: obstacles::of(pod),
    }
}
