//! Writes a status, exactly: by server-side apply, what somebody else has put there would stay.

use kube::api::{Patch, PatchParams};
use kube::{Api, Resource, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::error::Error;
use crate::names::FIELD_MANAGER;

/// The one field of a status that is not the operator's.
const REVIEWS: &str = "reviews";

/// Writes `new` over `old` as the status of `object`, if they differ. An object that is gone is left alone.
pub async fn status<K, S>(api: &Api<K>, object: &K, old: Option<&S>, new: &S) -> Result<(), Error>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + std::fmt::Debug,
    S: Serialize + PartialEq,
{
    if old == Some(new) {
        return Ok(());
    }
    let written = write(api, object, None, &over(old, new)).await;
    unless_gone(written).map(drop)
}

/// As [`status`]. Gives the version of the object that shows `new`, unless somebody else has written it since it was `read`.
pub async fn status_since<K, S>(
    api: &Api<K>,
    object: &K,
    read: Option<String>,
    old: Option<&S>,
    new: &S,
) -> Result<Option<String>, Error>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + std::fmt::Debug,
    S: Serialize + PartialEq,
{
    if old == Some(new) {
        return Ok(read);
    }
    let status = over(old, new);
    match write(api, object, read, &status).await {
        Err(kube::Error::Api(answer)) if answer.code == 409 => {
            let written = write(api, object, None, &status).await;
            unless_gone(written).map(|_| None)
        }
        written => Ok(unless_gone(written)?.and_then(|object| object.resource_version())),
    }
}

async fn write<K>(api: &Api<K>, object: &K, version: Option<String>, status: &Value) -> kube::Result<K>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + std::fmt::Debug,
{
    // An object with another UID under this name is a conflict, not ours.
    let mut patch = json!({"metadata": {"uid": object.uid()}, "status": status});
    if let Some(version) = version {
        patch["metadata"]["resourceVersion"] = version.into();
    }
    let params = PatchParams::apply(FIELD_MANAGER);
    api.patch_status(&object.name_any(), &params, &Patch::Merge(&patch))
        .await
}

fn unless_gone<K>(written: kube::Result<K>) -> Result<Option<K>, Error> {
    match written {
        Ok(object) => Ok(Some(object)),
        Err(kube::Error::Api(answer)) if answer.code == 404 => Ok(None),
        Err(error) => Err(Error::kubernetes("write the status")(error)),
    }
}

fn over<S: Serialize>(old: Option<&S>, new: &S) -> Value {
    let old = serde_json::to_value(old).unwrap_or_default();
    difference(&old, serde_json::to_value(new).unwrap_or_default())
}

/// `new` as a merge patch (RFC 7386) of `old`, without the reviews.
fn difference(old: &Value, new: Value) -> Value {
    let mut patch = merge_patch(old, new);
    if let Some(members) = patch.as_object_mut() {
        members.remove(REVIEWS);
    }
    patch
}

/// `new` with null for what is no longer there, at every depth.
fn merge_patch(old: &Value, new: Value) -> Value {
    let (Value::Object(old), Value::Object(new)) = (old, &new) else {
        return new;
    };
    let vanished = old.keys().map(|name| (name.clone(), Value::Null));
    let kept = new.iter().map(|(name, new)| {
        let old = old.get(name).unwrap_or(&Value::Null);
        (name.clone(), merge_patch(old, new.clone()))
    });
    vanished.chain(kept).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_others_wrote_goes_and_reviews_stay() {
        let old = json!({"state": "Published", "publishedVersion": 9, "reviews": [1]});
        let new = json!({"state": "PendingReview", "reviews": []});
        assert_eq!(
            difference(&old, new),
            json!({"state": "PendingReview", "publishedVersion": null})
        );
    }

    #[test]
    fn what_is_gone_within_an_object_is_not_shown_any_more() {
        let old =
            json!({"governance": {"digest": "a", "approvedBy": ["user:bob"], "reviews": 1}, "members": [{"a": 1}]});
        let new = json!({"governance": {"digest": "b"}, "members": [{"b": 2}]});
        assert_eq!(
            difference(&old, new),
            json!({"governance": {"digest": "b", "approvedBy": null, "reviews": null}, "members": [{"b": 2}]})
        );
    }
}
