//! Keeps the operator's newest list of failed deploys. The operator tells one node, and the others copy the list.

use std::time::{Duration, Instant};

use confman_api::rollout::FailedDeploy;
use confman_core::ids::Timestamp;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

const RETENTION_MILLIS: u64 = 5 * 60 * 1000;
/// Every open console polls the list, which must not multiply the calls between the nodes.
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Serialize, Deserialize)]
struct Report {
    received: Timestamp,
    deploys: Vec<FailedDeploy>,
}

impl Report {
    fn is_recent(&self, now: Timestamp) -> bool {
        self.received.as_millis().abs_diff(now.as_millis()) < RETENTION_MILLIS
    }
}

#[derive(Default)]
pub(crate) struct FailedDeploys {
    newest: Mutex<Option<Report>>,
    refreshed: Mutex<Option<Instant>>,
}

impl FailedDeploys {
    pub(crate) fn record(&self, mut deploys: Vec<FailedDeploy>, received: Timestamp) {
        deploys.truncate(FailedDeploy::MAX_REPORTED);
        *self.newest.lock() = Some(Report { received, deploys });
    }

    pub(crate) fn list(&self, now: Timestamp) -> Vec<FailedDeploy> {
        let newest = self.newest.lock();
        let recent = newest.as_ref().filter(|report| report.is_recent(now));
        recent.map_or_default(|report| report.deploys.clone())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(&*self.newest.lock()).unwrap_or_default()
    }

    /// Takes over what another node has encoded, if that is newer.
    pub(crate) fn merge(&self, json: &[u8], now: Timestamp) {
        let other = serde_json::from_slice::<Report>(json).ok();
        let mut newest = self.newest.lock();
        let both = other.into_iter().chain(newest.take());
        *newest = both
            .filter(|report| report.is_recent(now))
            .max_by_key(|report| report.received);
    }

    /// Returns whether it is the caller's turn to ask the other nodes.
    pub(crate) fn claim_refresh(&self, now: Instant) -> bool {
        let mut refreshed = self.refreshed.lock();
        let is_due = refreshed.is_none_or(|last| now >= last + REFRESH_INTERVAL);
        if is_due {
            *refreshed = Some(now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use confman_testing::builders::path;

    use super::*;

    #[test]
    fn newest_list_of_failed_deploys_wins_until_it_expires() {
        let at = |second: i64| Timestamp::from_millis(second * 1000);
        let (first, second) = (FailedDeploys::default(), FailedDeploys::default());
        first.record(
            vec![FailedDeploy {
                namespace: path("/a"),
                message: "undone".to_owned(),
            }],
            at(1),
        );
        second.merge(&first.encode(), at(2));
        second.merge(&[], at(2));
        assert_eq!((second.list(at(300)).len(), second.list(at(301)).len()), (1, 0));

        second.record(Vec::new(), at(3));
        second.merge(&first.encode(), at(4));
        first.merge(&second.encode(), at(4));
        assert!(first.list(at(4)).is_empty());
    }
}
