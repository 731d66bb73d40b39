//! Reads, writes and names projected `ConfigMap`s, for the namespace and rollout controllers.

pub(super) mod adopted;
pub(super) mod backup;
pub(super) mod content;
pub(super) mod first_values;
mod hand_over;
pub(super) mod hold;
pub(super) mod plan;
pub(super) mod source;
pub(super) mod sync;
mod users;

use confman_crds::{ConfigNamespace, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL, PROJECTION_OWNER_ANNOTATION};
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, ListParams, PostParams, Preconditions};
use kube::{Api, ResourceExt as _};

use self::backup::Backup;
use self::plan::ConfigMapWrite;
use crate::error::{Error, is_rbac_denial};
pub(super) use crate::names::short_digest;
use crate::names::{FIELD_MANAGER, SHORT_DIGEST_LEN};
use crate::reason::{Cause, Reason};
use crate::runtime::context::{Context, EventSpec, PROJECTOR_ROLE, missing_rbac_message};
use crate::{canary, copy_labels};

/// Longest projection name within a snapshot's name. Object names are limited to 253 characters, of which the suffix
/// takes 17.
const MAX_SNAPSHOT_PREFIX_LEN: usize = 236;

/// Returns the name of a snapshot: the `ConfigMap` that keeps a copy of the content with `digest`. Rollouts need
/// snapshots because the nodes render only the currently published values.
pub(super) fn snapshot_name(projection: &str, digest: &str) -> String {
    let prefix: String = projection.chars().take(MAX_SNAPSHOT_PREFIX_LEN).collect();
    format!("{}-rev-{}", prefix.trim_end_matches('.'), short_digest(digest))
}

pub(super) fn is_snapshot_name(projection: &str, name: &str) -> bool {
    let digest = name.strip_prefix(&snapshot_name(projection, ""));
    digest.is_some_and(|hex| hex.len() == SHORT_DIGEST_LEN && hex.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// The reasons that [`classify_denial`] returns: `Forbidden` for RBAC, and `WriteDenied` for a quota or an admission
/// policy.
pub(super) const DENIAL_REASONS: [Reason; 2] = [Reason::Forbidden, Reason::WriteDenied];

/// Converts an API server denial of `ConfigMap` access into a cause for the status. Returns any other error as `Err`.
pub(super) fn classify_denial(error: Error, object: &ConfigNamespace, context: &Context) -> Result<Cause, Error> {
    if let Error::Kubernetes { source, .. } = &error
        && let kube::Error::Api(status) = source.as_ref()
        && matches!(status.code, 400 | 403 | 422)
    {
        let detail = &status.message;
        if !is_rbac_denial(detail) {
            return Ok(Reason::WriteDenied.with(format!("a ConfigMap cannot be written: {detail}")));
        }
        let namespace = object.namespace().unwrap_or_default();
        let fix = missing_rbac_message(&namespace, &context.namespace, PROJECTOR_ROLE);
        return Ok(Reason::Forbidden.with(format!("{fix} ({detail})")));
    }
    Err(error)
}

/// Reads the `ConfigMap` `name` from the Kubernetes namespace of `object`. An orphaned projection is returned without
/// its ownership annotations, and an adopted one with those that a deployer has removed.
pub(super) async fn read(object: &ConfigNamespace, name: &str, context: &Context) -> Result<Option<ConfigMap>, Error> {
    let api = context.namespaced_api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let mut existing = api.get_opt(name).await.map_err(Error::kubernetes("read a ConfigMap"))?;
    if let Some(existing) = &mut existing
        && is_orphan(object, existing, context).await?
    {
        // The `ConfigNamespace` that owned the `ConfigMap` was deleted, so drop the ownership annotations and let
        // `object` adopt it.
        let annotations = existing.annotations_mut();
        annotations.retain(|name, _| name != PROJECTION_OWNER_ANNOTATION && name != PROJECTION_DIGEST_ANNOTATION);
    }
    if let Some(existing) = &mut existing
        && adopted::is_listed(object, name)
        && !adoption::is_adopted(&existing.metadata)
        && let Some(original) = Backup::read(object, name, context).await?.original(name)
    {
        adoption::restore_annotations(&mut existing.metadata, &original.metadata);
    }
    Ok(existing)
}

/// Returns the deleted `ConfigMap` `name` as it was, if it was adopted. Deleting one that is held discards its content.
pub(super) async fn read_deleted(
    object: &ConfigNamespace,
    name: &str,
    context: &Context,
) -> Result<Option<ConfigMap>, Error> {
    if !adopted::is_listed(object, name) || hold::listed(object, name).is_some() {
        return Ok(None);
    }
    Ok(Backup::read(object, name, context).await?.original(name))
}

/// Whether `existing` is the projection of another `ConfigNamespace` that has been deleted.
async fn is_orphan(object: &ConfigNamespace, existing: &ConfigMap, context: &Context) -> Result<bool, Error> {
    let owner = existing.annotations().get(PROJECTION_OWNER_ANNOTATION);
    let Some(owner) = owner.filter(|owner| **owner != object.name_any()) else {
        return Ok(false);
    };
    let api = context.namespaced_api::<ConfigNamespace>(&object.namespace().unwrap_or_default());
    let found = api.get_opt(owner).await;
    let found = found.map_err(Error::kubernetes("look for a ConfigNamespace"))?;
    Ok(found.is_none())
}

/// Executes a planned write, and publishes an Event if it reverts a manual edit. Returns the stored `ConfigMap`, if it
/// was written.
pub(super) async fn write(
    object: &ConfigNamespace,
    write: ConfigMapWrite,
    context: &Context,
) -> Result<Option<ConfigMap>, Error> {
    let api = &context.namespaced_api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let params = write_params();
    let mut managers = Vec::new();
    let (stored, was_edited) = match write {
        ConfigMapWrite::UpToDate => return Ok(None),
        ConfigMapWrite::Create(map) => (Box::pin(store(api, &map)).await, false),
        // Replace rather than apply, which would keep entries that others have added.
        ConfigMapWrite::Replace(mut map, was_edited) => {
            adopted::date_repair(&mut map, jiff::Timestamp::now());
            managers = map.managed_fields().to_vec();
            (Box::pin(store(api, &map)).await, was_edited)
        }
        ConfigMapWrite::Recreate(mut map) => {
            adopted::date_repair(&mut map, jiff::Timestamp::now());
            delete(api, &map.name_any(), None).await?;
            (Box::pin(store(api, &map)).await, true)
        }
    };
    let mut stored = stored.map_err(Error::kubernetes("write a ConfigMap"))?;
    // The API server makes a writer the manager of what it has changed, so giving that up takes a second write.
    if adoption::is_adopted(&stored.metadata) && adopted::return_fields(&mut stored.metadata, &managers) {
        let replaced = api.replace(&stored.name_any(), &params, &stored).await;
        stored = replaced.map_err(Error::kubernetes("write a ConfigMap"))?;
    }
    if was_edited {
        context
            .publish_event(object, edit_reverted_event(&stored.name_any()))
            .await;
    }
    Ok(Some(stored))
}

/// Creates `map`, or replaces it if it has a resource version. A canary's copy may need labels of its original.
async fn store(api: &Api<ConfigMap>, map: &ConfigMap) -> kube::Result<ConfigMap> {
    let name = map.name_any();
    let original = match canary::original_name(&name) {
        Some(original) => api.get_opt(original).await?.unwrap_or_default(),
        None => ConfigMap::default(),
    };
    copy_labels::write(api, map, original.labels(), &write_params()).await
}

fn write_params() -> PostParams {
    PostParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PostParams::default()
    }
}

fn edit_reverted_event(name: &str) -> EventSpec {
    let note =
        format!("ConfigMap {name} was changed by hand and holds the published values again: ask for a change instead");
    EventSpec::warning("EditUndone", format!("Restore {name}"), note)
}

/// Deletes the projected `ConfigMap`s of `object` whose names satisfy `is_unused`. It hands an adopted one back
/// instead, and keeps one that a workload uses.
pub(super) async fn delete_unused(
    object: &ConfigNamespace,
    is_unused: impl Fn(&str) -> bool,
    context: &Context,
) -> Result<(), Error> {
    let api = context.namespaced_api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let found = api.list_metadata(&ListParams::default().labels(PROJECTION_LABEL)).await;
    let mut maps = found.map_err(Error::kubernetes("list ConfigMaps"))?.items;
    maps.retain(|map| map.annotations().get(PROJECTION_OWNER_ANNOTATION) == Some(&object.name_any()));
    maps.retain(|map| is_unused(&map.name_any()));
    if maps.is_empty() {
        return Ok(());
    }
    let users = users::find(&object.namespace().unwrap_or_default(), context).await?;
    for map in maps {
        let name = map.name_any();
        if adoption::is_adopted(&map.metadata)
            && Box::pin(hand_over::to_next_owner(&api, &name, &object.name_any(), context))
                .await
                .map_err(Error::kubernetes("hand a ConfigMap over"))?
        {
            continue;
        }
        let reason = match users.as_ref().map(|users| users.get(&name)) {
            _ if adoption::is_adopted(&map.metadata) => "it was adopted".to_owned(),
            Some(Some(user)) => format!("{user} uses it"),
            None => "the operator may not list the workloads that could use it".to_owned(),
            Some(None) => {
                delete(&api, &name, map.uid()).await?;
                continue;
            }
        };
        Box::pin(keep(&api, &name))
            .await
            .map_err(Error::kubernetes("keep a ConfigMap"))?;
        let note = format!("ConfigMap {name} gets no further values, and is not deleted because {reason}");
        let event = EventSpec::warning("ConfigMapKept", format!("Keep {name}"), note);
        context.publish_event(object, event).await;
    }
    Ok(())
}

/// Deletes the `ConfigMap` `name` if nothing in `namespace` is found to use it.
pub(super) async fn delete_unless_used(namespace: &str, name: &str, context: &Context) -> Result<(), Error> {
    match users::find(namespace, context).await? {
        Some(users) if !users.contains_key(name) => delete(&context.namespaced_api(namespace), name, None).await,
        Some(_) | None => Ok(()),
    }
}

/// Lets the `ConfigMap` `name` outlive its projection. Unless it was adopted, it keeps its annotations, so that the
/// projection can be restored.
async fn keep(api: &Api<ConfigMap>, name: &str) -> kube::Result<()> {
    let mut map = api.get(name).await?;
    if adoption::is_adopted(&map.metadata) {
        adoption::release_keeping_consent(&mut map.metadata);
        backup::delete(api, name).await?;
    } else if map.metadata.owner_references.take().is_none() {
        return Ok(());
    }
    api.replace(name, &write_params(), &map).await.map(drop)
}

/// Deletes the `ConfigMap` `name`, with `uid` as a precondition if given. Succeeds if the `ConfigMap` does not exist.
async fn delete(api: &Api<ConfigMap>, name: &str, uid: Option<String>) -> Result<(), Error> {
    let params = DeleteParams {
        preconditions: uid.map(|uid| Preconditions {
            uid: Some(uid),
            resource_version: None,
        }),
        ..DeleteParams::default()
    };
    match api.delete(name, &params).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        Err(error) => Err(Error::kubernetes("delete a ConfigMap")(error)),
    }
}
