//! Passes an adopted `ConfigMap` whose projection is removed on to the `ConfigNamespace` that it names as its next owner.
//!
//! Only the owner changes. The merge base and any pending deploy stay, and so does the old path, which makes the new owner
//! hold the content unless it has published the same.

use confman_crds::{ADOPT_ANNOTATION, ConfigNamespace, PROJECTION_OWNER_ANNOTATION};
use confman_translate::adoption::NEXT_OWNER_ANNOTATION;
use confman_translate::config_map::copies::stands_in_for;
use confman_translate::config_map::owner_name;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ListParams;

use super::plan::ConfigMapWrite;
use super::writer::Writer;
use crate::runtime::context::Context;

/// Returns false, and changes nothing, unless the next owner of the `ConfigMap` `name` projects it.
pub(super) async fn to_next_owner(writer: &Writer, name: &str, owner: &str, context: &Context) -> kube::Result<bool> {
    let Some(mut map) = writer.read(name).await? else {
        return Ok(false);
    };
    let Some(next) = map.annotations_mut().remove(NEXT_OWNER_ANNOTATION) else {
        // The other controller may have handed it over since it was listed.
        return Ok(owner_name(&map.metadata).is_some_and(|it| it != owner));
    };
    let namespace = map.namespace().unwrap_or_default();
    let objects = context.namespaced_api::<ConfigNamespace>(&namespace);
    let listed = objects.list(&ListParams::default()).await?.items;
    let is_projected = listed
        .iter()
        .any(|object| object.name_any() == next && object.spec.projections.iter().any(|it| it.config_map_name == name));
    if !is_projected {
        return Ok(false);
    }
    // Running pods may have copies, which must keep following. They go first, so that a retry finds the rest.
    let maps = context.namespaced_api::<ConfigMap>(&namespace);
    for found in maps.list_metadata(&ListParams::default()).await?.items {
        if stands_in_for(name, &found.name_any())
            && owner_name(&found.metadata) == Some(owner)
            && let Some(copy) = writer.read(&found.name_any()).await?
        {
            set_owner(writer, copy, &next).await?;
        }
    }
    map.annotations_mut().insert(ADOPT_ANNOTATION.to_owned(), next.clone());
    set_owner(writer, map, &next).await?;
    Ok(true)
}

async fn set_owner(writer: &Writer, mut map: ConfigMap, owner: &str) -> kube::Result<()> {
    map.annotations_mut()
        .insert(PROJECTION_OWNER_ANNOTATION.to_owned(), owner.to_owned());
    Box::pin(writer.write(ConfigMapWrite::store(map))).await.map(drop)
}
