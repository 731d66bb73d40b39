//! Finds what uses the `ConfigMap`s of a Kubernetes namespace, so that none is deleted from under a workload.

use std::collections::BTreeMap;

use confman_translate::pod_template;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ApiResource, DynamicObject, ListParams};
use kube::{Api, ResourceExt as _};
use serde_json::Value;

use crate::error::{Error, is_forbidden};
use crate::runtime::context::Context;

const PAGE_SIZE: u32 = 100;

/// Returns one user of each `ConfigMap`, such as `Deployment web`. Pods stand in for workloads of other kinds.
/// `None` if the operator may not list them all.
pub(super) async fn find(namespace: &str, context: &Context) -> Result<Option<BTreeMap<String, String>>, Error> {
    let mut users = BTreeMap::new();
    for resource in [
        ApiResource::erase::<Deployment>(&()),
        ApiResource::erase::<StatefulSet>(&()),
        ApiResource::erase::<DaemonSet>(&()),
        ApiResource::erase::<CronJob>(&()),
        ApiResource::erase::<Job>(&()),
        ApiResource::erase::<Pod>(&()),
    ] {
        let api = Api::<DynamicObject>::namespaced_with(context.client.clone(), namespace, &resource);
        let mut params = ListParams::default().limit(PAGE_SIZE);
        loop {
            let page = api.list(&params).await;
            if page.as_ref().is_err_and(is_forbidden) {
                return Ok(None);
            }
            let page = page.map_err(Error::kubernetes("list the users of a ConfigMap"))?;
            for object in page.iter().filter(|object| !has_ended(&object.data["status"])) {
                for reference in pod_template::config_maps(&object.data) {
                    let user = format!("{} {}", resource.kind, object.name_any());
                    users.entry(reference.name).or_insert(user);
                }
            }
            params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
            if params.continue_token.is_none() {
                break;
            }
        }
    }
    Ok(Some(users))
}

/// Whether a pod or Job with this `status` will start no further container.
fn has_ended(status: &Value) -> bool {
    matches!(status["phase"].as_str(), Some("Succeeded" | "Failed")) || status["completionTime"].is_string()
}
