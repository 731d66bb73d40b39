//! What was applied last for each cluster, so that nothing is sent again and again that has not changed.

use std::time::{Duration, Instant};

use confman_api::digest::Digest;
use kube::api::DynamicObject;

pub use crate::compat::in_runtime_caches_applied::*;
use crate::uid_map::UidMap;

/// After this long everything is applied again, whether or not somebody else changed it.
const REAPPLY_INTERVAL: Duration = Duration::from_mins(1);

/// Digest of what was applied, and when, by UID of the cluster. Cheap to clone.
#[derive(Clone, Default)]
pub struct AppliedCache {
    pub(crate) by_uid: UidMap<LastApply>,
}

/// Digest and time.
pub(crate) type LastApply = (Digest, Instant);

impl AppliedCache {
    /// Whether `objects` should be applied for the cluster `uid`.
    pub fn is_due(&self, uid: &str, objects: &[DynamicObject]) -> bool {
        let same = |(digest, at): &LastApply| *digest == digest_of(objects) && at.elapsed() < REAPPLY_INTERVAL;
        !self.by_uid.get_with(uid, same).unwrap_or(false)
    }

    /// They are applied.
    pub fn record(&self, uid: &str, objects: &[DynamicObject]) {
        self.by_uid.set(uid, (digest_of(objects), Instant::now()));
    }
}

fn digest_of(objects: &[DynamicObject]) -> Digest {
    Digest::of(&serde_json::to_vec(objects).unwrap_or_default())
}
