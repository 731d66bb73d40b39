//! Evicts pods, so that their `PodDisruptionBudget`s apply.

use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::PostParams;
use serde_json::{Value, json};

/// The UID keeps a repeated eviction from hitting a `StatefulSet`'s replacement, which has the same name.
pub(crate) async fn evict(api: &Api<Pod>, name: &str, uid: &str) -> kube::Result<()> {
    let eviction = json!({
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": name},
        "deleteOptions": {"preconditions": {"uid": uid}},
    });
    let params = PostParams::default();
    let response: kube::Result<Value> = api.create_subresource("eviction", name, &params, &eviction).await;
    response.map(drop)
}
