//! Tracks how long nodes have been unreachable. Most come back quickly, so the cluster controller investigates a node
//! only after a delay.

use std::time::{Duration, Instant};

use confman_api::internal::NodeStatus;

use crate::uid_map::UidMap;

/// When each node stopped responding, by cluster UID and pod ordinal. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct UnreachableNodes {
    pub(crate) since: UidMap<Vec<Option<Instant>>>,
}

impl UnreachableNodes {
    /// Records which nodes responded. Returns, by pod ordinal, how long this process has seen each node unreachable, or
    /// `None` for a node that responded.
    pub(crate) fn record(&self, uid: &str, statuses: &[Option<NodeStatus>]) -> Vec<Option<Duration>> {
        self.since.update(uid, |since| {
            since.resize(statuses.len(), None);
            for (since, status) in since.iter_mut().zip(statuses) {
                *since = status.is_none().then(|| since.unwrap_or_else(Instant::now));
            }
            since.iter().map(|since| since.map(|since| since.elapsed())).collect()
        })
    }
}
