//! Since when nodes have not answered. Most are back in a moment: nobody asks what became of one before that is over.

use std::time::{Duration, Instant};

use confman_api::internal::NodeStatus;

pub use crate::compat::in_runtime_caches_unreachable::*;
use crate::uid_map::UidMap;

/// The nodes of each cluster, by UID of its object, in ordinal order. Cheap to clone.
#[derive(Clone, Default)]
pub struct UnreachableNodes {
    pub(crate) since: UidMap<Vec<Option<Instant>>>,
}

impl UnreachableNodes {
    /// How long each node has been silent that gave no answer now, as far as this operator knows.
    pub(crate) fn record(&self, uid: &str, statuses: &[Option<NodeStatus>]) -> Vec<Option<Duration>> {
        self.since.change(uid, |since| {
            since.resize(statuses.len(), None);
            for (since, status) in since.iter_mut().zip(statuses) {
                *since = status.is_none().then(|| since.unwrap_or_else(Instant::now));
            }
            since.iter().map(|since| since.map(|since| since.elapsed())).collect()
        })
    }
}
