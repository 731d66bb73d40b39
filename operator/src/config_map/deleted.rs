//! Removes the projections of a path that a recursive deletion has ended.

use confman_crds::PROJECTION_LABEL;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::{ListParams, ObjectMeta, PartialObjectMeta};

use super::keep;
use super::writer::Writer;
use crate::error::Error;
use crate::runtime::context::Context;

/// Lists the projected `ConfigMap`s in `namespace` that satisfy `matches`.
pub(crate) async fn list(
    namespace: &str,
    matches: impl Fn(&ObjectMeta) -> bool,
    context: &Context,
) -> kube::Result<Vec<PartialObjectMeta<ConfigMap>>> {
    let api = context.namespaced_api::<ConfigMap>(namespace);
    let mut maps = api
        .list_metadata(&ListParams::default().labels(PROJECTION_LABEL))
        .await?
        .items;
    maps.retain(|map| matches(&map.metadata));
    Ok(maps)
}

/// Deletes `map` even if a workload uses it, so that a new pod fails instead of getting deleted values. An adopted one
/// belongs to its team, and is handed back.
pub(crate) async fn remove(map: &PartialObjectMeta<ConfigMap>, context: &Context) -> Result<(), Error> {
    let (writer, name) = (
        Writer::new(&context.client, &map.namespace().unwrap_or_default()),
        map.name_any(),
    );
    let removed = if adoption::is_adopted(&map.metadata) {
        Box::pin(keep(&writer, &name)).await
    } else {
        writer.delete(&name, map.uid()).await
    };
    removed.map_err(Error::kubernetes("remove a ConfigMap of a deleted namespace"))
}
