//! Reads, plans and writes the teams' `ConfigMap`s and their copies, for the controllers and for admission.
//!
//! `confman_translate::config_map` has the model. Here, [`plan`] decides on each write, and only [`writer`] makes it.

pub(crate) mod adopted;
pub(crate) mod backup;
pub(crate) mod content;
pub(crate) mod deleted;
pub(crate) mod first_values;
mod hand_over;
pub(crate) mod hold;
pub(crate) mod manual_changes;
pub(crate) mod plan;
pub(crate) mod release;
pub(crate) mod source;
pub(crate) mod sync;
pub(crate) mod writer;

use confman_crds::{ConfigNamespace, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL, PROJECTION_OWNER_ANNOTATION};
use confman_translate::adoption;
use confman_translate::config_map::owner_name;
use confman_translate::config_map::standing::is_listed_as_adopted;
use confman_translate::users::{self, User};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ListParams;

use self::backup::Backup;
use self::plan::ConfigMapWrite;
use self::writer::Writer;
use crate::error::{Error, is_forbidden, is_rbac_denial};
use crate::reason::{Cause, Reason};
use crate::runtime::context::{Context, EventSpec, PROJECTOR_ROLE, missing_rbac_message};

/// The reasons that [`classify_denial`] returns: `Forbidden` for RBAC, and `WriteDenied` for a quota or an admission
/// policy.
pub(crate) const DENIAL_REASONS: [Reason; 2] = [Reason::Forbidden, Reason::WriteDenied];

/// Converts an API server denial of `ConfigMap` access into a cause for the status. Returns any other error as `Err`.
pub(crate) fn classify_denial(error: Error, object: &ConfigNamespace, context: &Context) -> Result<Cause, Error> {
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
pub(crate) async fn read(object: &ConfigNamespace, name: &str, context: &Context) -> Result<Option<ConfigMap>, Error> {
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
        && is_listed_as_adopted(object, name)
        && !adoption::is_adopted(&existing.metadata)
        && let Some(original) = Backup::read(object, name, context).await?.original(name)
    {
        adoption::restore_annotations(&mut existing.metadata, &original.metadata);
    }
    Ok(existing)
}

/// Returns the deleted `ConfigMap` `name` as it was, if it was adopted. Deleting one that is held discards its content.
pub(crate) async fn read_deleted(
    object: &ConfigNamespace,
    name: &str,
    context: &Context,
) -> Result<Option<ConfigMap>, Error> {
    if !is_listed_as_adopted(object, name) || hold::listed(object, name).is_some() {
        return Ok(None);
    }
    Ok(Backup::read(object, name, context).await?.original(name))
}

/// Whether `existing` is the projection of another `ConfigNamespace` that has been deleted.
async fn is_orphan(object: &ConfigNamespace, existing: &ConfigMap, context: &Context) -> Result<bool, Error> {
    let Some(owner) = owner_name(&existing.metadata).filter(|owner| *owner != object.name_any()) else {
        return Ok(false);
    };
    let api = context.namespaced_api::<ConfigNamespace>(&object.namespace().unwrap_or_default());
    let found = api.get_opt(owner).await;
    let found = found.map_err(Error::kubernetes("look for a ConfigNamespace"))?;
    Ok(found.is_none())
}

/// Executes a planned write. If that reverts a manual edit, it audits the edit and publishes an Event. Returns the stored
/// `ConfigMap`, if it was written.
pub(crate) async fn write(
    object: &ConfigNamespace,
    write: ConfigMapWrite,
    context: &Context,
) -> Result<Option<ConfigMap>, Error> {
    let reverts_edit = matches!(
        write,
        ConfigMapWrite::Store { reverts_edit: true, .. } | ConfigMapWrite::Recreate(_)
    );
    if reverts_edit {
        Box::pin(manual_changes::audit_before_revert(object, context)).await?;
    }
    let written = Box::pin(writer_for(object, context).write(write)).await;
    let stored = written.map_err(Error::kubernetes("write a ConfigMap"))?;
    if let Some(stored) = stored.as_ref().filter(|_| reverts_edit) {
        context
            .publish_event(object, edit_reverted_event(&stored.name_any()))
            .await;
    }
    Ok(stored)
}

pub(crate) fn writer_for(object: &ConfigNamespace, context: &Context) -> Writer {
    Writer::new(&context.client, &object.namespace().unwrap_or_default())
}

fn edit_reverted_event(name: &str) -> EventSpec {
    let note =
        format!("ConfigMap {name} was changed by hand and holds the published values again: ask for a change instead");
    EventSpec::warning("EditUndone", format!("Restore {name}"), note)
}

/// Deletes the projected `ConfigMap`s of `object` whose names satisfy `is_unused`. It hands an adopted one back
/// instead, and keeps one that a workload uses.
pub(crate) async fn delete_unused(
    object: &ConfigNamespace,
    is_unused: impl Fn(&str) -> bool,
    context: &Context,
) -> Result<(), Error> {
    let api = context.namespaced_api::<ConfigMap>(&object.namespace().unwrap_or_default());
    let found = api.list_metadata(&ListParams::default().labels(PROJECTION_LABEL)).await;
    let mut maps = found.map_err(Error::kubernetes("list ConfigMaps"))?.items;
    maps.retain(|map| owner_name(&map.metadata) == Some(&object.name_any()));
    maps.retain(|map| is_unused(&map.name_any()));
    if maps.is_empty() {
        return Ok(());
    }

    let users = list_users(&object.namespace().unwrap_or_default(), context).await?;
    let writer = writer_for(object, context);
    for map in maps {
        let name = map.name_any();
        if adoption::is_adopted(&map.metadata)
            && Box::pin(hand_over::to_next_owner(&writer, &name, &object.name_any(), context))
                .await
                .map_err(Error::kubernetes("hand a ConfigMap over"))?
        {
            continue;
        }

        let reason = match users.as_ref().map(|users| find_user(users, &name)) {
            _ if adoption::is_adopted(&map.metadata) => "it was adopted".to_owned(),
            Some(Some(user)) => format!("{user} uses it"),
            None => "the operator may not list the workloads that could use it".to_owned(),
            Some(None) => {
                let deleted = writer.delete(&name, map.uid()).await;
                deleted.map_err(Error::kubernetes("delete a ConfigMap"))?;
                continue;
            }
        };

        Box::pin(keep(&writer, &name))
            .await
            .map_err(Error::kubernetes("keep a ConfigMap"))?;
        let note = format!("ConfigMap {name} gets no further values, and is not deleted because {reason}");
        let event = EventSpec::warning("ConfigMapKept", format!("Keep {name}"), note);
        context.publish_event(object, event).await;
    }
    Ok(())
}

/// Deletes those of the `ConfigMap`s `names` that nothing in `namespace` is found to use. One failure does not keep the
/// others from being deleted.
pub(crate) async fn delete_unless_used(namespace: &str, names: &[&str], context: &Context) -> Result<(), Error> {
    if names.is_empty() {
        return Ok(());
    }
    let Some(users) = list_users(namespace, context).await? else {
        return Ok(());
    };

    let writer = Writer::new(&context.client, namespace);
    let mut result = Ok(());
    for name in names.iter().filter(|name| find_user(&users, name).is_none()) {
        result = result.and(writer.delete(name, None).await);
    }
    result.map_err(Error::kubernetes("delete a ConfigMap"))
}

/// Returns `None` if the operator may not list them all. Pods stand in for workloads of other kinds.
async fn list_users(namespace: &str, context: &Context) -> Result<Option<Vec<User>>, Error> {
    let listed = match users::list(&context.client, namespace).await {
        Err(error) if is_forbidden(&error) => Ok(None),
        listed => listed.map(Some),
    };
    listed.map_err(Error::kubernetes("list the users of a ConfigMap"))
}

fn find_user<'a>(users: &'a [User], config_map: &str) -> Option<&'a User> {
    users.iter().find(|user| user.config_maps.contains(config_map))
}

/// Lets the `ConfigMap` `name` outlive its projection. Unless it was adopted, it keeps its annotations, so that the
/// projection can be restored.
async fn keep(writer: &Writer, name: &str) -> kube::Result<()> {
    let Some(mut map) = writer.read(name).await? else {
        return Ok(());
    };
    if adoption::is_adopted(&map.metadata) {
        release::finish_deploy(&mut map);
        adoption::release_keeping_consent(&mut map.metadata);
        backup::delete(writer, name).await?;
    } else if map.metadata.owner_references.take().is_none() {
        return Ok(());
    }
    writer.write(ConfigMapWrite::store(map)).await.map(drop)
}
