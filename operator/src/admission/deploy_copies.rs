//! Gives a pending deploy to the pods whose template is new with it. This needs neither the operator nor the nodes.
//!
//! A deploy is pending while admission keeps its edit out of the adopted (`shared`) `ConfigMap`. If the same release
//! also changes a pod template, as with a new image, the new pods may need that edit. They are pointed at a copy of the
//! `ConfigMap` that has it, while the old pods keep the old content.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::deploys::Deploys;
use confman_translate::config_map::templates::{find_earlier_owner, reaches_pod};
use confman_translate::users;
use kube::api::ObjectMeta;
use kube::{Client, ResourceExt as _};

use crate::config_map::plan::{ConfigMapWrite, plan_copy};
use crate::config_map::writer::Writer;
use crate::names::is_valid_object_name;

/// Marks a copy that a pod has got. That write tells the operator of the new template, since it watches no workloads.
const TAKEN_ANNOTATION: &str = "confman.io/taken";
/// The time from a review until its update is stored.
const STORAGE_DELAY: Duration = Duration::from_secs(3);

/// If `pod` must get the pending deploy of `config_map`, writes the copy that has it, and returns its name.
pub(super) async fn provide_copy(
    client: &Client,
    namespace: &str,
    config_map: &str,
    pod: &ObjectMeta,
) -> kube::Result<Option<String>> {
    let writer = Writer::new(client, namespace);
    let Some(shared) = writer.read(config_map).await? else {
        return Ok(None);
    };
    let Some(pending) = Deploys::find_pending(&shared) else {
        return Ok(None);
    };
    let owner = match find_earlier_owner(&pending, pod).filter(|owner| is_valid_object_name(owner.name)) {
        Some(owner) => Box::pin(users::get_owner(client, namespace, owner.kind, owner.name)).await?,
        None => None,
    };
    let name = pending.copy_name(config_map);
    if !is_valid_object_name(&name) || !reaches_pod(&pending, pod, owner.as_ref()) {
        return Ok(None);
    }
    let existing = writer.read(&name).await?;
    let planned = plan_copy(&shared, &name, existing.clone()).into_map();
    let mut copy = planned.or(existing.clone()).unwrap_or_default();
    copy.annotations_mut()
        .insert(TAKEN_ANNOTATION.to_owned(), "true".to_owned());
    if existing.as_ref() == Some(&copy) {
        return Ok(Some(name));
    }
    let write = ConfigMapWrite::store(copy);
    match writer.write_copy(write, &shared).await {
        // It has just been written for another pod.
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(Some(name)),
        written => written.map(|()| Some(name)),
    }
}

/// Brings the copies that pods use up to date with what Kubernetes is about to store, in case the operator is down.
pub(super) async fn refresh_soon(client: Client, namespace: String, config_map: String) {
    tokio::time::sleep(STORAGE_DELAY).await;
    if let Err(error) = Box::pin(refresh(&client, &namespace, &config_map)).await {
        tracing::warn!(%error, namespace, config_map, "cannot update the copies of a ConfigMap");
    }
}

async fn refresh(client: &Client, namespace: &str, config_map: &str) -> kube::Result<()> {
    let users = users::list(client, namespace).await?;
    let used = users.into_iter().flat_map(|user| user.config_maps);
    let copies: BTreeSet<_> = used.filter(|name| CopyKind::Deploy.is_copy(config_map, name)).collect();
    let writer = Writer::new(client, namespace);
    for name in copies {
        let existing = writer.read(&name).await?;
        if let Some(shared) = writer.read(config_map).await? {
            writer.write_copy(plan_copy(&shared, &name, existing), &shared).await?;
        }
    }
    Ok(())
}
