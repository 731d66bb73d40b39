//! Deletes objects, and evicts pods so that their `PodDisruptionBudget`s apply.

use std::fmt::Debug;

use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::{DeleteParams, PostParams, Preconditions};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::error::Error;

/// If `uid` is given, an object with another UID is left alone.
pub(crate) fn with_uid(uid: Option<String>) -> DeleteParams {
    DeleteParams {
        preconditions: uid.map(|uid| Preconditions {
            uid: Some(uid),
            resource_version: None,
        }),
        ..DeleteParams::default()
    }
}

/// Succeeds also if the object is missing (404) or was replaced by one with another UID (409).
pub(crate) async fn delete<K>(api: &Api<K>, name: &str, params: DeleteParams, action: &'static str) -> Result<(), Error>
where
    K: Clone + DeserializeOwned + Debug,
{
    match api.delete(name, &params).await {
        Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(()),
        deleted => deleted.map(drop).map_err(Error::kubernetes(action)),
    }
}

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
