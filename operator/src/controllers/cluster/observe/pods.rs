//! Reads the pods of a cluster.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::ListParams;

use super::obstacles;
use crate::controllers::cluster::model::ObservedPod;
use crate::controllers::cluster::resources::pod::cluster_id_from_pod;
use crate::controllers::cluster::resources::settings::{RESTARTED_AT_ANNOTATION, SETTINGS_ANNOTATION};
use crate::error::Error;
use crate::names::ClusterNames;
use crate::runtime::context::Context;

/// Returns the first `count` pods of the cluster by ordinal, with `None` for a missing pod. Tells the node clients
/// their IP addresses.
pub(crate) async fn observe(
    names: &ClusterNames,
    count: usize,
    context: &Context,
) -> Result<Vec<Option<ObservedPod>>, Error> {
    let api = context.namespaced_api::<Pod>(&names.namespace);
    let listed = api
        .list(&ListParams::default().labels(&names.pod_label_selector()))
        .await;
    let listed = listed.map_err(Error::kubernetes("list the pods of the cluster"))?;
    let by_name: BTreeMap<_, _> = listed.iter().map(|pod| (pod.name_any(), pod)).collect();
    let mut pods = Vec::new();
    for ordinal in 0..count {
        let pod = by_name.get(&names.pod(ordinal)).copied();
        let ip = pod.and_then(|pod| pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok());
        context.node_clients.pod_ips.record(names.host(ordinal), ip);
        pods.push(pod.map(to_observed_pod));
    }
    Ok(pods)
}

fn to_observed_pod(pod: &Pod) -> ObservedPod {
    let status = pod.status.as_ref();
    let containers = status.and_then(|status| status.container_statuses.as_ref());
    let is_running = containers.into_iter().flatten().any(|container| {
        let state = container.state.as_ref();
        state.is_some_and(|state| state.running.is_some())
    });
    ObservedPod {
        uid: pod.uid().unwrap_or_default(),
        settings_digest: pod.annotations().get(SETTINGS_ANNOTATION).cloned(),
        restarted_at: pod.annotations().get(RESTARTED_AT_ANNOTATION).cloned(),
        cluster_id: pod.spec.as_ref().and_then(cluster_id_from_pod),
        kubernetes_node: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
        is_running,
        is_terminating: pod.metadata.deletion_timestamp.is_some(),
        startup_problem: obstacles::from_pod(pod),
    }
}
