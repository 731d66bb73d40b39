//! Writes an object's status as a merge patch that also removes unexpected fields. Server-side apply would keep fields
//! written by others.

use kube::api::{Patch, PatchParams};
use kube::{Api, Resource, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::error::Error;
use crate::names::FIELD_MANAGER;

/// The status fields that no controller owns. Users write the reviews, and background tasks their last checks.
const FOREIGN_FIELDS: [&str; 3] = ["reviews", "archiveCheck", "claimsCheckedFor"];
/// How often a write follows an object that others keep changing, before the reconcile fails and is retried.
const MAX_CONFLICTS: u32 = 5;

/// Patches the status of `object` from `old` to `new` if they differ. Succeeds if the object has been deleted.
pub async fn patch_status<K, S>(api: &Api<K>, object: &K, old: Option<&S>, new: &S) -> Result<(), Error>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + std::fmt::Debug,
    S: Serialize + PartialEq,
{
    let written = patch_status_with_version(api, object, None, old, new).await;
    written.map(drop)
}

/// Like [`patch_status`], but returns the resource version at which the object has the status `new`. Returns `None` if
/// the object was deleted, or was modified by someone else after `read_version`.
pub async fn patch_status_with_version<K, S>(
    api: &Api<K>,
    object: &K,
    read_version: Option<String>,
    old: Option<&S>,
    new: &S,
) -> Result<Option<String>, Error>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + std::fmt::Debug,
    S: Serialize + PartialEq,
{
    if old == Some(new) {
        return Ok(read_version);
    }
    let (name, status) = (object.name_any(), status_patch(old, new));
    let params = PatchParams::apply(FIELD_MANAGER);
    let mut version = read_version.or_else(|| object.resource_version());
    let mut conflicts = 0;
    loop {
        // The status subresource of a custom resource ignores the UID in a patch. Only the resource version keeps this
        // status from reaching an object that was recreated under the same name.
        let patch = Patch::Merge(json!({"metadata": {"resourceVersion": version}, "status": status}));
        match api.patch_status(&name, &params, &patch).await {
            Err(kube::Error::Api(response)) if response.code == 409 && conflicts < MAX_CONFLICTS => conflicts += 1,
            written => {
                let written_version = ignore_not_found(written)?.and_then(|stored| stored.resource_version());
                return Ok(written_version.filter(|_| conflicts == 0));
            }
        }
        match ignore_not_found(api.get(&name).await)? {
            Some(stored) if stored.uid() == object.uid() => version = stored.resource_version(),
            Some(_) | None => return Ok(None),
        }
    }
}

/// Sends `patch` to the status of the object `name` once. Does nothing if the object is gone, or does not have the resource
/// version that the patch names.
pub(crate) async fn try_patch_status<K>(api: &Api<K>, name: &str, patch: Value) -> Result<(), Error>
where
    K: Clone + DeserializeOwned + std::fmt::Debug,
{
    let params = PatchParams::apply(FIELD_MANAGER);
    match api.patch_status(name, &params, &Patch::Merge(patch)).await {
        Err(kube::Error::Api(response)) if response.code == 409 => Ok(()),
        written => ignore_not_found(written).map(drop),
    }
}

fn ignore_not_found<K>(written: kube::Result<K>) -> Result<Option<K>, Error> {
    match written {
        Ok(object) => Ok(Some(object)),
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
        Err(error) => Err(Error::kubernetes("write the status")(error)),
    }
}

fn status_patch<S: Serialize>(old: Option<&S>, new: &S) -> Value {
    let old = serde_json::to_value(old).unwrap_or_default();
    merge_patch_of_own_fields(&old, serde_json::to_value(new).unwrap_or_default())
}

/// Returns the merge patch (RFC 7386) from `old` to `new`, leaving out the `FOREIGN_FIELDS`.
fn merge_patch_of_own_fields(old: &Value, new: Value) -> Value {
    let mut patch = merge_patch(old, new);
    if let Some(members) = patch.as_object_mut() {
        members.retain(|name, _| !FOREIGN_FIELDS.contains(&name.as_str()));
    }
    patch
}

/// Returns `new`, with null added at every depth for each field that only `old` has.
fn merge_patch(old: &Value, new: Value) -> Value {
    let (Value::Object(old), Value::Object(new)) = (old, &new) else {
        return new;
    };
    let removed = old.keys().map(|name| (name.clone(), Value::Null));
    let kept = new.iter().map(|(name, new)| {
        let old = old.get(name).unwrap_or(&Value::Null);
        (name.clone(), merge_patch(old, new.clone()))
    });
    removed.chain(kept).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_removes_foreign_fields_but_keeps_reviews() {
        let old = json!({"state": "Published", "publishedVersion": 9, "reviews": [1]});
        let new = json!({"state": "PendingReview", "reviews": []});
        assert_eq!(
            merge_patch_of_own_fields(&old, new),
            json!({"state": "PendingReview", "publishedVersion": null})
        );
    }

    #[test]
    fn patch_nulls_removed_nested_fields() {
        let old =
            json!({"governance": {"digest": "a", "approvedBy": ["user:bob"], "reviews": 1}, "members": [{"a": 1}]});
        let new = json!({"governance": {"digest": "b"}, "members": [{"b": 2}]});
        assert_eq!(
            merge_patch_of_own_fields(&old, new),
            json!({"governance": {"digest": "b", "approvedBy": null, "reviews": null}, "members": [{"b": 2}]})
        );
    }
}
