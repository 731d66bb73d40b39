//! Gives a pending deploy to the pods whose template is new with it. This needs neither the operator nor the nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_translate::adoption::deploys::{Deploy, Deploys};
use confman_translate::adoption::is_deploy_copy;
use confman_translate::users;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ObjectMeta, PostParams};
use kube::{Api, Client};

use crate::deploy::templates::{Origin, reaches_new_workload};
use crate::deploy::{copy_name, is_overwritten, write_copy};
use crate::names::is_valid_object_name;

/// The time from a review until its update is stored.
const STORAGE_DELAY: Duration = Duration::from_secs(3);

/// If `pod` must get the pending deploy of `config_map`, writes the copy that has it, and returns its name.
pub(super) async fn provide_copy(
    client: &Client,
    namespace: &str,
    config_map: &str,
    pod: &ObjectMeta,
) -> kube::Result<Option<String>> {
    let api = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    let Some(shared) = api.get_opt(config_map).await? else {
        return Ok(None);
    };
    let Some(pending) = Deploys::read(&shared).pending.filter(|_| !is_overwritten(&shared)) else {
        return Ok(None);
    };
    let name = copy_name(&shared, &pending);
    if !is_valid_object_name(&name) || !is_new(client, namespace, &pending, pod).await? {
        return Ok(None);
    }
    let existing = api.get_opt(&name).await?;
    match write_copy(&api, &shared, &name, existing, &PostParams::default()).await {
        // It has just been written for another pod.
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(Some(name)),
        written => written.map(|()| Some(name)),
    }
}

/// Brings the copies that pods use up to date with what Kubernetes is about to store, in case the operator is down.
pub(super) async fn refresh_soon(client: Client, namespace: String, config_map: String) {
    tokio::time::sleep(STORAGE_DELAY).await;
    if let Err(error) = Box::pin(refresh_copies(&client, &namespace, &config_map)).await {
        tracing::warn!(%error, namespace, config_map, "cannot update the copies of a ConfigMap");
    }
}

async fn refresh_copies(client: &Client, namespace: &str, config_map: &str) -> kube::Result<()> {
    let used = users::list(client, namespace)
        .await?
        .into_iter()
        .flat_map(|user| user.config_maps);
    let copies: BTreeSet<_> = used.filter(|name| is_deploy_copy(config_map, name)).collect();
    let api = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    for name in copies {
        let existing = api.get_opt(&name).await?;
        let shared = api.get(config_map).await?;
        write_copy(&api, &shared, &name, existing, &PostParams::default()).await?;
    }
    Ok(())
}

async fn is_new(client: &Client, namespace: &str, deploy: &Deploy, pod: &ObjectMeta) -> kube::Result<bool> {
    let origin = match Origin::of(pod, &deploy.templates) {
        Some(origin) if deploy.templates.contains_key(&origin.key()) && is_valid_object_name(origin.name) => origin,
        origin => return Ok(reaches_new_workload(deploy, origin.as_ref())),
    };
    let (group, version) = match origin.kind {
        "Deployment" | "StatefulSet" | "DaemonSet" => ("apps", "v1"),
        "Job" | "CronJob" => ("batch", "v1"),
        "Rollout" => ("argoproj.io", "v1alpha1"),
        _ => return Ok(false),
    };
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, origin.kind));
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource);
    let workload = api.get_opt(origin.name).await?;
    Ok(workload.is_some_and(|workload| origin.has_new_template(deploy, &workload)))
}
