//! Remembers which requests have an up-to-date status, so that they are not read again until the Kubernetes object or
//! the cluster's view of the request changes. Without this, the operator's own status updates and commands would
//! trigger full reconciles.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash as _, Hasher as _};

use confman_api::internal::PublishRequestView;

use crate::uid_map::UidMap;

/// The resource version of each up-to-date request and a hash of the cluster's view of it, by UID. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct SyncedRequests {
    pub(crate) by_uid: UidMap<(String, u64)>,
}

impl SyncedRequests {
    /// Records that the object at resource `version` reflects `view` and has no review left to relay.
    pub(crate) fn remember(&self, uid: &str, version: String, view: &PublishRequestView) {
        self.by_uid.set(uid, (version, hash_view(view)));
    }

    pub(crate) fn is_unchanged(&self, uid: &str, version: Option<&str>) -> bool {
        self.by_uid
            .get_with(uid, |(at, _)| Some(at.as_str()) == version)
            .unwrap_or(false)
    }

    /// Whether resource `version` is at least that of the last recorded status write. True if none is recorded; false
    /// if either version is not a number.
    pub(crate) fn is_not_older_than_last_write(&self, uid: &str, version: &str) -> bool {
        let number = |version: &str| version.parse::<u64>().ok();
        let is_current =
            |(recorded, _): &(String, u64)| number(recorded).is_some() && number(recorded) <= number(version);
        self.by_uid.get_with(uid, is_current).unwrap_or(true)
    }

    /// Whether the recorded status reflects `view`.
    pub(crate) fn matches_view(&self, uid: &str, view: &PublishRequestView) -> bool {
        self.by_uid
            .get_with(uid, |(_, recorded)| *recorded == hash_view(view))
            .unwrap_or(false)
    }
}

fn hash_view(view: &PublishRequestView) -> u64 {
    let mut hasher = DefaultHasher::new();
    serde_json::to_string(view).unwrap_or_default().hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stale_resource_version_is_detected() {
        let synced = SyncedRequests::default();
        assert!(synced.is_not_older_than_last_write("u", "7"), "nothing was written");
        synced.by_uid.set("u", ("99".to_owned(), 0));
        assert!(synced.is_not_older_than_last_write("u", "99") && synced.is_not_older_than_last_write("u", "100"));
        assert!(!synced.is_not_older_than_last_write("u", "98") && !synced.is_not_older_than_last_write("u", "opaque"));
    }
}
