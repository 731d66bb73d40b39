//! Reads the volume claims of a cluster.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt as _;
use kube::api::ListParams;

use crate::controllers::cluster::model::ClaimSeen;
use crate::controllers::cluster::resources::statefulset::STORAGE;
use crate::controllers::cluster::resources::unowned;
use crate::error::Error;
use crate::names::Names;
use crate::runtime::context::Context;

/// The claims of the cluster, in ordinal order; none where there is none.
pub(crate) async fn observe(names: &Names, count: usize, context: &Context) -> Result<Vec<Option<ClaimSeen>>, Error> {
    let api = context.api::<PersistentVolumeClaim>(&names.namespace);
    let listed = api.list(&ListParams::default().labels(&names.pod_labels())).await;
    let listed = listed.map_err(Error::kubernetes("list the volume claims of the cluster"))?;
    let mut found: BTreeMap<_, _> = listed
        .items
        .iter()
        .map(|claim| (claim.name_any(), seen(claim)))
        .collect();
    let claim = |ordinal| found.remove(&names.claim(ordinal)).flatten();
    Ok((0..count).map(claim).collect())
}

fn seen(claim: &PersistentVolumeClaim) -> Option<ClaimSeen> {
    let size = |sizes: Option<&BTreeMap<String, Quantity>>| Some(sizes?.get(STORAGE)?.0.clone());
    let asked = claim.spec.as_ref().and_then(|spec| spec.resources.as_ref());
    let given = claim.status.as_ref().and_then(|status| status.capacity.as_ref());
    Some(ClaimSeen {
        requested: size(asked.and_then(|resources| resources.requests.as_ref()))?,
        class: claim.spec.as_ref().and_then(|spec| spec.storage_class_name.clone()),
        capacity: size(given),
        volume: claim.spec.as_ref().and_then(|spec| spec.volume_name.clone()),
        is_lost: claim.status.as_ref().and_then(|status| status.phase.as_deref()) == Some("Lost"),
        is_tracked: unowned::is_tracked(claim),
    })
}
