//! Reads the volume claims of a cluster.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt as _;
use kube::api::ListParams;

use crate::controllers::cluster::model::ObservedClaim;
use crate::controllers::cluster::resources::prune_protection;
use crate::controllers::cluster::resources::statefulset::STORAGE_RESOURCE;
use crate::error::Error;
use crate::names::ClusterNames;
use crate::runtime::context::Context;

/// Returns the first `count` volume claims of the cluster by pod ordinal, with `None` for a missing claim, and whether it
/// has any at all.
pub(crate) async fn observe(
    names: &ClusterNames,
    count: usize,
    context: &Context,
) -> Result<(Vec<Option<ObservedClaim>>, bool), Error> {
    let api = context.namespaced_api::<PersistentVolumeClaim>(&names.namespace);
    let listed = api
        .list(&ListParams::default().labels(&names.pod_label_selector()))
        .await;
    let listed = listed.map_err(Error::kubernetes("list the volume claims of the cluster"))?;
    let by_name = listed.iter().map(|claim| (claim.name_any(), to_observed_claim(claim)));
    let mut found: BTreeMap<_, _> = by_name.collect();
    let claim = |ordinal| found.remove(&names.claim(ordinal)).flatten();
    Ok(((0..count).map(claim).collect(), !listed.items.is_empty()))
}

fn to_observed_claim(claim: &PersistentVolumeClaim) -> Option<ObservedClaim> {
    let size = |sizes: Option<&BTreeMap<String, Quantity>>| Some(sizes?.get(STORAGE_RESOURCE)?.0.clone());
    let resources = claim.spec.as_ref().and_then(|spec| spec.resources.as_ref());
    let capacity = claim.status.as_ref().and_then(|status| status.capacity.as_ref());
    Some(ObservedClaim {
        requested_size: size(resources.and_then(|resources| resources.requests.as_ref()))?,
        storage_class: claim.spec.as_ref().and_then(|spec| spec.storage_class_name.clone()),
        capacity: size(capacity),
        volume: claim.spec.as_ref().and_then(|spec| spec.volume_name.clone()),
        is_lost: claim.status.as_ref().and_then(|status| status.phase.as_deref()) == Some("Lost"),
        is_prunable: prune_protection::is_prunable(claim),
    })
}
