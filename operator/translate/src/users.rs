//! Finds what uses the `ConfigMap`s of a Kubernetes namespace, for the controllers, admission and the plugin alike.

use std::collections::BTreeSet;
use std::fmt;

use confman_crds::WorkloadRef;
use futures::future::join_all;
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ApiResource, DynamicObject, ListParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::Value;

use crate::pod_template;
use crate::workload::{self, Workload};

const PAGE_SIZE: u32 = 100;
const ARGO_ROLLOUT: &str = "Rollout";

/// A pod, or an object with a pod template.
#[derive(Clone, Debug)]
pub struct User {
    pub kind: String,
    pub object: DynamicObject,
    pub config_maps: BTreeSet<String>,
}

impl User {
    pub fn new(kind: &str, object: DynamicObject) -> Self {
        let references = pod_template::config_maps(&object.data);
        Self {
            kind: kind.to_owned(),
            object,
            config_maps: references.into_iter().map(|reference| reference.name).collect(),
        }
    }

    /// Returns `None` for a pod, a Job or a `CronJob`.
    pub fn to_workload(&self) -> Option<Workload> {
        Some(Workload {
            kind: workload::parse_kind(&self.kind)?,
            object: self.object.clone(),
        })
    }
}

impl fmt::Display for User {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.kind, self.object.name_any())
    }
}

/// Returns all that refers to a `ConfigMap` and can still start a container, with the pods last.
pub async fn list(client: &Client, namespace: &str) -> kube::Result<Vec<User>> {
    let mut users = Vec::new();
    for (resource, listed) in list_by_kind(client, namespace).await {
        match listed {
            // RBAC also refuses a kind that is not installed.
            Err(kube::Error::Api(status)) if resource.kind == ARGO_ROLLOUT && matches!(status.code, 403 | 404) => {}
            other => users.extend(other?),
        }
    }
    inline_templates(&mut users);
    users.retain(|user| !user.config_maps.is_empty());
    Ok(users)
}

/// Gives each `Rollout` with a `workloadRef` the pod template of its Deployment, if that is among `users`.
pub fn inline_templates(users: &mut [User]) {
    for position in 0..users.len() {
        let rollout = Some(&users[position]).filter(|user| user.kind == ARGO_ROLLOUT);
        if let Some(mut rollout) = rollout.and_then(User::to_workload)
            && let Some(owner) = rollout.template_owner()
            && let Some(deployment) = users.iter().find(|user| user.to_string() == owner.to_string())
        {
            rollout.inline_template(&deployment.object);
            users[position] = User::new(ARGO_ROLLOUT, rollout.object);
        }
    }
}

/// Like [`list`], but keeps the error of each kind, and each object as it is stored, even if it names no `ConfigMap`.
pub async fn list_by_kind(client: &Client, namespace: &str) -> Vec<(ApiResource, kube::Result<Vec<User>>)> {
    let resources = resources();
    let mut requests = Vec::new();
    for resource in &resources {
        requests.push(list_kind(client, namespace, resource));
    }
    let results = join_all(requests).await;
    resources.into_iter().zip(results).collect()
}

fn resources() -> Vec<ApiResource> {
    let others = [
        ApiResource::erase::<CronJob>(&()),
        ApiResource::erase::<Job>(&()),
        ApiResource::erase::<Pod>(&()),
    ];
    workload::KINDS
        .into_iter()
        .map(workload::resource)
        .chain(others)
        .collect()
}

/// Reads the owner of a pod. `name` must be safe in a URL.
pub async fn get_owner(
    client: &Client,
    namespace: &str,
    kind: &str,
    name: &str,
) -> kube::Result<Option<DynamicObject>> {
    if let Some(kind) = workload::parse_kind(kind) {
        let name = name.to_owned();
        let found = get_workload(client, namespace, &WorkloadRef { kind, name }).await?;
        return Ok(found.map(|found| found.object));
    }
    match resources().into_iter().find(|resource| resource.kind == kind) {
        Some(resource) => get(client, namespace, &resource, name).await,
        None => Ok(None),
    }
}

/// Reads a workload. A `Rollout` gets the pod template that it refers to, if that exists.
pub async fn get_workload(client: &Client, namespace: &str, reference: &WorkloadRef) -> kube::Result<Option<Workload>> {
    let kind = reference.kind;
    let Some(object) = get(client, namespace, &workload::resource(kind), &reference.name).await? else {
        return Ok(None);
    };
    let mut found = Workload { kind, object };
    if let Some(owner) = found.template_owner()
        && let Some(deployment) = get(client, namespace, &workload::resource(owner.kind), &owner.name).await?
    {
        found.inline_template(&deployment);
    }
    Ok(Some(found))
}

async fn get(
    client: &Client,
    namespace: &str,
    resource: &ApiResource,
    name: &str,
) -> kube::Result<Option<DynamicObject>> {
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, resource);
    match Box::pin(api.get(name)).await {
        // Without the CRD, the response is no Kubernetes status, so `get_opt` would fail.
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
        found => found.map(Some),
    }
}

async fn list_kind(client: &Client, namespace: &str, resource: &ApiResource) -> kube::Result<Vec<User>> {
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, resource);
    let mut params = ListParams::default().limit(PAGE_SIZE);
    let mut users = Vec::new();
    loop {
        let page = api.list(&params).await?;
        for object in page.items {
            if !has_ended(&resource.kind, &object.data["status"]) {
                users.push(User::new(&resource.kind, object));
            }
        }
        params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if params.continue_token.is_none() {
            return Ok(users);
        }
    }
}

/// Whether an object with this `status` will start no further container.
fn has_ended(kind: &str, status: &Value) -> bool {
    match kind {
        "Pod" => matches!(status["phase"].as_str(), Some("Succeeded" | "Failed")),
        "Job" => {
            let mut conditions = status["conditions"].as_array().into_iter().flatten();
            status["completionTime"].is_string()
                || conditions.any(|it| it["type"] == "Failed" && it["status"] == "True")
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_pods_and_jobs_end() {
        for (kind, status, expected) in [
            ("Pod", json!({"phase": "Failed"}), true),
            ("Pod", json!({"phase": "Pending"}), false),
            ("Job", json!({"completionTime": "2030-01-01T00:00:00Z"}), true),
            (
                "Job",
                json!({"conditions": [{"type": "Failed", "status": "True"}]}),
                true,
            ),
            ("Job", json!({"failed": 1}), false),
            ("Rollout", json!({"phase": "Failed"}), false),
        ] {
            assert_eq!(has_ended(kind, &status), expected, "{kind}: {status}");
        }
    }
}
