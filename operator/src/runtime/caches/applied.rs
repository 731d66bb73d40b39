//! Remembers the resources last applied for each cluster, so that unchanged ones are not reapplied on every reconcile.

use std::time::{Duration, Instant};

use confman_api::digest::Digest;
use kube::api::DynamicObject;

use crate::uid_map::UidMap;

/// Resources are reapplied after this long even if unchanged, which reverts edits by others.
const REAPPLY_INTERVAL: Duration = Duration::from_mins(1);

/// The digest and time of the last apply, by cluster UID. Clones share state.
#[derive(Clone, Default)]
pub(crate) struct AppliedCache {
    pub(crate) by_uid: UidMap<LastApply>,
}

pub(crate) type LastApply = (Digest, Instant);

impl AppliedCache {
    /// Whether `objects` differ from those last applied for the cluster `uid`, or `REAPPLY_INTERVAL` has passed.
    pub(crate) fn is_due(&self, uid: &str, objects: &[DynamicObject]) -> bool {
        let is_up_to_date = |(digest, at): &LastApply| *digest == digest_of(objects) && at.elapsed() < REAPPLY_INTERVAL;
        !self.by_uid.get_with(uid, is_up_to_date).unwrap_or(false)
    }

    pub(crate) fn record(&self, uid: &str, objects: &[DynamicObject]) {
        self.by_uid.set(uid, (digest_of(objects), Instant::now()));
    }
}

fn digest_of(objects: &[DynamicObject]) -> Digest {
    Digest::of(&serde_json::to_vec(objects).unwrap_or_default())
}
