//! Winds down a `ConfigNamespace` whose path a recursive deletion has ended. The object itself stays.

use confman_crds::ConfigNamespaceStatus;
use confman_translate::config_map::owner_name;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::model::Observed;
use super::status;
use crate::config_map::deleted;
use crate::controllers::governance::restamp_hint;
use crate::error::{Error, is_forbidden};
use crate::reason::Cause;
use crate::runtime::conditions;
use crate::runtime::context::Context;
use crate::uid_map::Forget as _;

/// Removes the object's `ConfigMap`s, and replaces its status by `cause`. A failure is returned only after that.
pub(super) async fn wind_down(observed: &Observed, cause: &Cause, context: &Context) -> Result<(), Error> {
    let object = &observed.object;
    context.projections.active.forget(&object.uid().unwrap_or_default());
    let removed = Box::pin(remove_config_maps(observed, context)).await;

    let old = object.status.clone().unwrap_or_default();
    let message = format!(
        "{}. Delete this object and its ConfigSets, also from Git. A new stamp creates the path again, \
         without its values. {}",
        cause.message,
        restamp_hint(object)
    );
    let stalled = cause.reason.with(message).stalled();
    let merged = conditions::merge(
        &old.conditions,
        &stalled,
        object.metadata.generation,
        &conditions::now(),
    );
    let next = ConfigNamespaceStatus {
        observed_generation: object.metadata.generation,
        summary: conditions::summarise(&merged),
        conditions: merged,
        // With these, its withdrawn requests still reach the nodes, and so get their last status.
        cluster_id: old.cluster_id,
        revision: old.revision,
        reviews: old.reviews,
        ..ConfigNamespaceStatus::default()
    };
    status::write(observed, &next, context).await?;
    removed
}

async fn remove_config_maps(observed: &Observed, context: &Context) -> Result<(), Error> {
    let object = &observed.object;
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    // The lock waits for a write that is under way.
    let mut synced = context.projections.lock(object).await;
    synced.clear();
    let is_own = |map: &ObjectMeta| owner_name(map) == Some(name.as_str());
    let maps = match deleted::list(&namespace, is_own, context).await {
        Err(error) if is_forbidden(&error) && object.spec.projections.is_empty() => Vec::new(),
        listed => listed.map_err(Error::kubernetes("list ConfigMaps"))?,
    };
    for map in &maps {
        deleted::remove(map, context).await?;
    }
    Ok(())
}
