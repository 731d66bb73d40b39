//! Brings the `ConfigMap` of a projection without a rollout up to date, reading it only if the cache cannot be used.
//!
//! There are two caches. `synced` has the metadata of each `ConfigMap` as it was last read or written, and its lock
//! keeps older values from overwriting newer ones. The active projections are those without a rollout that the last
//! reconcile found to be in effect. With both, `refresh_projections` delivers a publish with one write, and without
//! waiting for a reconcile.

use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::client::OperatorClient;
use confman_api::projection::Projection;
use confman_crds::{ConfigNamespace, PROJECTION_DIGEST_ANNOTATION, Projection as Spec};
use confman_translate::config_map::standing::Standing;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use super::content::with_unrecorded_deploys;
use super::first_values::{FirstValues, was_written};
use super::plan::{ConfigMapWrite, content_digest, plan_write};
use super::{hold, source};
use crate::error::Error;
use crate::names::ClusterNames;
use crate::reason::Cause;
use crate::runtime::caches::projections::{ActiveProjections, SyncedConfigMap, SyncedConfigMaps};
use crate::runtime::connect;
use crate::runtime::context::Context;

/// For this long, an unchanged `ConfigMap` is not read again. It is shorter than the namespace controller's resync
/// interval, so that a resync repairs drift that the watch has missed.
pub(super) const MAX_CACHE_AGE: Duration = Duration::from_mins(4);

/// Writes the published values to the active projections of `object`, and nothing else. A reconcile must follow: it
/// reports problems, retries failures, and handles an object that has changed or has no active projections yet.
pub(crate) async fn refresh_projections(object: &ConfigNamespace, context: &Context) -> Result<(), Error> {
    let mut synced = context.projections.lock(object).await;
    let Some((active, current)) = active_projections(object, context) else {
        return Ok(());
    };
    let connected = connect::to_cluster(context, &ClusterNames::referred_to_by(&current)).await?;
    let Some(connected) = connected.ok().filter(|it| it.cluster_id == active.cluster_id) else {
        return Ok(());
    };
    // The spec may have been refused, so use the deletion policy that the last reconcile has used.
    let mut owner = current;
    if owner.spec.deletion_policy != active.deletion_policy {
        Arc::make_mut(&mut owner).spec.deletion_policy = active.deletion_policy;
    }
    for projection in &active.projections {
        let fetched = source::fetch_files(&owner, projection, &connected.client).await?;
        // The files may hold a value that was published after a rollout was added. The object is cached before its
        // rollout is declared, so checking after the fetch leaves no gap.
        if !active_projections(object, context).is_some_and(|(latest, _)| Arc::ptr_eq(&latest, &active)) {
            break;
        }
        if let Ok(files) = fetched {
            Box::pin(sync_config_map(
                &owner,
                projection,
                &files,
                &mut synced,
                &connected.client,
                context,
            ))
            .await?;
        }
    }
    Ok(())
}

/// Returns the active projections of `object` with its cached version, unless it has changed since they were recorded.
fn active_projections(
    object: &ConfigNamespace,
    context: &Context,
) -> Option<(Arc<ActiveProjections>, Arc<ConfigNamespace>)> {
    let active = context
        .projections
        .active
        .get_with(&object.uid().unwrap_or_default(), Arc::clone)?;
    let current = context.stores.namespaces.get(&ObjectRef::from_obj(object))?;
    let is_unchanged = current.metadata.uid == object.metadata.uid
        && current.metadata.generation == active.generation
        && current.metadata.deletion_timestamp.is_none();
    is_unchanged.then_some((active, current))
}

/// Makes the `ConfigMap` of `projection` have `files`. Returns the cause if `owner` may not write it.
///
/// With a cached entry, it writes new files without a read, and skips unchanged ones. It reads the `ConfigMap` if the
/// entry is missing or old, if the deletion policy has changed, if the write finds the entry stale, or if the
/// `ConfigMap` may be held (`is_foreign_to`), which depends on its content.
pub(crate) async fn sync_config_map(
    owner: &ConfigNamespace,
    projection: &Spec,
    files: &Projection,
    synced: &mut SyncedConfigMaps,
    client: &OperatorClient,
    context: &Context,
) -> Result<Option<Cause>, Error> {
    let name = &projection.config_map_name;
    // Take the entry out, because the state of the `ConfigMap` is unknown after a failure.
    if let Some(cached) = synced.remove(name)
        && !hold::is_foreign_to(owner, &cached.metadata, files)
    {
        let annotations = cached.metadata.annotations.as_ref();
        if annotations.and_then(|all| all.get(PROJECTION_DIGEST_ANNOTATION)) != Some(&content_digest(files)) {
            // The write replaces all content, so the metadata is enough. Its resource version makes the write fail if
            // the `ConfigMap` has changed since. With the digest, its missing content would look like an edit.
            let mut existing = ConfigMap {
                metadata: cached.metadata,
                ..ConfigMap::default()
            };
            existing.annotations_mut().remove(PROJECTION_DIGEST_ANNOTATION);
            match write_and_cache(owner, name, files, Some(existing), synced, context).await {
                Err(error) if is_stale_write(&error) => {}
                result => return result,
            }
        } else if cached.deletion_policy == owner.spec.deletion_policy && cached.synced_at.elapsed() < MAX_CACHE_AGE {
            synced.insert(name.to_owned(), cached);
            return Ok(None);
        }
    }

    let existing = super::read(owner, name, context).await?;
    let first_values = FirstValues {
        owner,
        projection,
        files,
        is_new: !was_written(owner, name),
    };
    // Do not create it before its first values are published, so that pods wait instead of starting without them.
    if existing.is_none()
        && let Some(cause) = first_values.find_awaited(client, context).await?
    {
        return Ok(Some(cause));
    }

    // An adopted `ConfigMap` may have deploys that the nodes lack so far. Merge them in, so that they are not reverted.
    match with_unrecorded_deploys(files.clone(), existing.as_ref()) {
        Ok(files) => write_and_cache(owner, name, &files, existing, synced, context).await,
        Err(cause) => Ok(Some(cause)),
    }
}

async fn write_and_cache(
    owner: &ConfigNamespace,
    name: &str,
    files: &Projection,
    existing: Option<ConfigMap>,
    synced: &mut SyncedConfigMaps,
    context: &Context,
) -> Result<Option<Cause>, Error> {
    let stored = match plan_write(owner, name, files, existing.as_ref()) {
        Ok(ConfigMapWrite::UpToDate) => existing,
        Ok(write) => Box::pin(super::write(owner, write, context)).await?,
        Err(cause) => return Ok(Some(cause)),
    };
    // The plan for an adopted or paused `ConfigMap` depends on its content, which is never cached.
    let cacheable = stored.filter(|map| {
        let standing = Standing::of_metadata(owner, &map.metadata);
        !standing.is_adopted() && !standing.is_paused
    });
    if let Some(ConfigMap { mut metadata, .. }) = cacheable {
        metadata.managed_fields = None;
        let entry = SyncedConfigMap {
            metadata,
            deletion_policy: owner.spec.deletion_policy,
            synced_at: Instant::now(),
        };
        synced.insert(name.to_owned(), entry);
    }
    Ok(None)
}

/// Whether a write failed because the `ConfigMap` was changed or deleted after it was cached.
fn is_stale_write(error: &Error) -> bool {
    matches!(error, Error::Kubernetes { source, .. }
        if matches!(source.as_ref(), kube::Error::Api(status) if matches!(status.code, 404 | 409)))
}
