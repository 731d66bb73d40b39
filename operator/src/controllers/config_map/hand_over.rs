//! Passes an adopted `ConfigMap` whose projection is removed on to the `ConfigNamespace` that it names as its next owner.
//!
//! Only the owner changes. The merge base and any pending deploy stay, and so does the old path, which makes the new owner
//! hold the content unless it has published the same.

use confman_crds::{ADOPT_ANNOTATION, ConfigNamespace, PROJECTION_OWNER_ANNOTATION};
use confman_translate::adoption::{self, NEXT_OWNER_ANNOTATION};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use crate::canary::copied_values;
use crate::runtime::context::Context;

/// Returns false, and changes nothing, unless the next owner of the `ConfigMap` `name` projects it.
pub(super) async fn to_next_owner(
    api: &Api<ConfigMap>,
    name: &str,
    owner: &str,
    context: &Context,
) -> kube::Result<bool> {
    let mut map = api.get(name).await?;
    let Some(next) = map.annotations_mut().remove(NEXT_OWNER_ANNOTATION) else {
        // The other controller may have handed it over since it was listed.
        return Ok(map
            .annotations()
            .get(PROJECTION_OWNER_ANNOTATION)
            .is_some_and(|it| it != owner));
    };
    let objects = context.namespaced_api::<ConfigNamespace>(&map.namespace().unwrap_or_default());
    let listed = objects.list(&ListParams::default()).await?.items;
    let is_projected = listed
        .iter()
        .any(|object| object.name_any() == next && object.spec.projections.iter().any(|it| it.config_map_name == name));
    if !is_projected {
        return Ok(false);
    }
    // Running pods may have copies, which must keep following. They go first, so that a retry finds the rest.
    for found in api.list_metadata(&ListParams::default()).await?.items {
        let copy_name = found.name_any();
        let is_copy = adoption::is_deploy_copy(name, &copy_name) || copied_values(name, &copy_name).is_some();
        if is_copy
            && found
                .annotations()
                .get(PROJECTION_OWNER_ANNOTATION)
                .is_some_and(|it| it == owner)
        {
            set_owner(api, api.get(&copy_name).await?, &next).await?;
        }
    }
    map.annotations_mut().insert(ADOPT_ANNOTATION.to_owned(), next.clone());
    set_owner(api, map, &next).await?;
    Ok(true)
}

async fn set_owner(api: &Api<ConfigMap>, mut map: ConfigMap, owner: &str) -> kube::Result<()> {
    map.annotations_mut()
        .insert(PROJECTION_OWNER_ANNOTATION.to_owned(), owner.to_owned());
    api.replace(&map.name_any(), &super::write_params(), &map)
        .await
        .map(drop)
}
