//! Keeps what the operator last saw of each rollout's pods and checks. Like the reader log, it is bounded, lives in memory
//! only, and is merged with that of the other nodes when somebody asks for it.

mod checks;
mod deploys;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use confman_api::rollout::{ObservedPod, ObservedWorkload, RolloutObservation};
use confman_core::ids::{NamespacePath, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use self::deploys::FailedDeploys;
use crate::readers::ReaderRecord;

const RETENTION: Duration = Duration::from_mins(5);
const MAX_BYTES: usize = 8 * 1024 * 1024;
/// Estimated memory of an entry, excluding its JSON.
const ENTRY_OVERHEAD_BYTES: usize = 400;
const MAX_DELETED_PODS: usize = 1000;

/// The newest observation of a rollout, and the pods that only earlier ones had.
#[derive(Serialize, Deserialize)]
pub(crate) struct Observed {
    pub(crate) latest: RolloutObservation,
    deleted: Vec<DeletedPod>,
    /// True if it is too old to show, and only adds its samples to a newer observation.
    #[serde(default)]
    pub(crate) is_stale: bool,
}

#[derive(Serialize, Deserialize)]
struct DeletedPod {
    uid: String,
    addresses: Vec<IpAddr>,
    /// Time of the first observation without it.
    missed_at: Timestamp,
}

impl Observed {
    /// Returns `None` for the empty answer of a node that has no observation.
    pub(crate) fn decode(json: &[u8]) -> Option<Self> {
        confman_api::tolerant::from_slice(json).ok()
    }

    /// Keeps the newer observation, and notes which pods have gone since the older one.
    pub(crate) fn merge(mut self, mut other: Self) -> Self {
        if self.latest.at <= other.latest.at {
            std::mem::swap(&mut self, &mut other);
        }
        checks::merge(&mut self.latest, &mut other.latest);
        for before in other.latest.workloads {
            // A list that may have been cut short does not tell which pods are gone.
            let is_complete =
                |after: &&ObservedWorkload| after.name == before.name && after.pods.len() < ObservedWorkload::MAX_PODS;
            let Some(after) = self.latest.workloads.iter().find(is_complete) else {
                continue;
            };
            for pod in before.pods {
                if after.pods.iter().all(|remaining| remaining.uid != pod.uid) {
                    other.deleted.push(DeletedPod {
                        uid: pod.uid,
                        addresses: pod.addresses,
                        missed_at: self.latest.at,
                    });
                }
            }
        }
        let mut uids = BTreeSet::new();
        self.deleted.extend(other.deleted);
        self.deleted.retain(|pod| uids.insert(pod.uid.clone()));
        self.deleted.sort_by_key(|pod| Reverse(pod.missed_at));
        self.deleted.truncate(MAX_DELETED_PODS);
        self
    }

    pub(crate) fn find_pod(&self, reader: &ReaderRecord) -> Option<&ObservedPod> {
        let mut pods = self.latest.workloads.iter().flat_map(|workload| &workload.pods);
        pods.find(|pod| reader.is_pod(&pod.uid, &pod.addresses))
    }

    /// Whether `reader` was a pod that has gone. A later read from its address comes from someone else.
    pub(crate) fn is_deleted(&self, reader: &ReaderRecord) -> bool {
        let mut gone_since = self.deleted.iter().filter(|pod| reader.last_read <= pod.missed_at);
        gone_since.any(|pod| reader.is_pod(&pod.uid, &pod.addresses)) && self.find_pod(reader).is_none()
    }
}

struct Entry {
    received: Instant,
    has_checks: bool,
    json: Box<[u8]>,
}

impl Entry {
    /// An entry with checks is kept longer. The operator may now report to another node, which lacks these samples.
    fn is_kept(&self, now: Instant) -> bool {
        let retention = if self.has_checks { checks::RETENTION } else { RETENTION };
        now < self.received + retention
    }
}

#[derive(Default)]
pub(crate) struct ObservationLog {
    entries: Mutex<BTreeMap<NamespacePath, Entry>>,
    pub(crate) failed_deploys: FailedDeploys,
}

impl ObservationLog {
    pub(crate) fn record(&self, path: NamespacePath, mut latest: RolloutObservation, now: Instant) {
        checks::add_results(&mut latest);
        let mut observed = Observed {
            latest,
            deleted: Vec::new(),
            is_stale: false,
        };
        let mut entries = self.entries.lock();
        entries.retain(|_, entry| entry.is_kept(now));
        if let Some(known) = entries.get(&path).and_then(|entry| Observed::decode(&entry.json)) {
            // Ignore a report that is older than the stored one, so that it does not delay the stored one's expiry.
            if known.latest.at > observed.latest.at {
                return;
            }
            observed = known.merge(observed);
        }
        let json = serde_json::to_vec(&observed).unwrap_or_default().into_boxed_slice();
        let has_checks = !observed.latest.checks.is_empty();
        entries.insert(
            path,
            Entry {
                received: now,
                has_checks,
                json,
            },
        );
        let size = |entry: &Entry| entry.json.len() + ENTRY_OVERHEAD_BYTES;
        while entries.values().map(size).sum::<usize>() > MAX_BYTES {
            let oldest = entries.values().map(|entry| entry.received).min();
            entries.retain(|_, entry| Some(entry.received) != oldest);
        }
    }

    /// Returns the [`Observed`] of `path` as JSON, or nothing if there is no recent one.
    pub(crate) fn encode(&self, path: &NamespacePath, now: Instant) -> Vec<u8> {
        let entries = self.entries.lock();
        let Some(entry) = entries.get(path).filter(|entry| entry.is_kept(now)) else {
            return Vec::new();
        };
        if now < entry.received + RETENTION {
            return entry.json.to_vec();
        }
        let Some(mut observed) = Observed::decode(&entry.json) else {
            return Vec::new();
        };
        observed.is_stale = true;
        observed.latest.workloads.clear();
        serde_json::to_vec(&observed).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use confman_testing::builders::path;
    use serde_json::json;

    use super::*;

    /// Reports at `second` the `value` of a check, for a change at the second `changed`.
    fn report(log: &ObservationLog, second: i64, changed: Option<i64>, value: Option<&str>) {
        let time = |second: i64| Timestamp::from_millis(second * 1000);
        let at = time(second);
        let check = value.map(|value| json!({"name": "errors", "threshold": "max 1", "value": value, "at": at}));
        let seen = json!({"at": at, "revision": 1, "changedAt": changed.map(time), "workloads": [],
            "checks": check.as_slice()});
        log.record(
            path("/a"),
            serde_json::from_value(seen).expect("an observation"),
            Instant::now(),
        );
    }

    fn read(log: &ObservationLog, later: Duration) -> Observed {
        Observed::decode(&log.encode(&path("/a"), Instant::now() + later)).expect("an observation")
    }

    fn values(observed: &Observed) -> Vec<&str> {
        let samples = observed.latest.checks.iter().flat_map(|check| &check.samples);
        samples.map(|sample| sample.value.as_str()).collect()
    }

    #[test]
    fn samples_of_all_nodes_outlast_failure_until_next_change() {
        let (first, second) = (ObservationLog::default(), ObservationLog::default());
        report(&first, 10, Some(5), Some("1"));
        report(&second, 10, Some(5), Some("1"));
        report(&second, 20, Some(5), Some("2"));
        report(&first, 30, Some(5), Some("3"));
        report(&first, 40, Some(5), Some("inf"));
        report(&second, 50, None, None);
        assert!(read(&first, RETENTION).is_stale);
        let failed = read(&first, RETENTION).merge(read(&second, Duration::ZERO));
        assert!(!failed.is_stale);
        assert_eq!(values(&failed), ["1", "2", "3"]);
        assert_eq!(failed.latest.changed_at, Some(Timestamp::from_millis(5000)));

        // The second node has the newest report, but has missed the next change.
        report(&first, 70, Some(60), Some("7"));
        report(&second, 80, None, None);
        let next = read(&second, Duration::ZERO).merge(read(&first, Duration::ZERO));
        assert_eq!(values(&next), ["7"]);

        report(&first, 100_000, None, None);
        assert!(read(&first, Duration::ZERO).latest.checks.is_empty());
    }

    #[test]
    fn long_history_is_thinned_and_keeps_both_ends() {
        let log = ObservationLog::default();
        for second in 1..=130 {
            report(&log, second, Some(0), Some(&second.to_string()));
        }
        let observed = read(&log, Duration::ZERO);
        let kept = values(&observed);
        assert_eq!((kept.len(), kept[0], kept[60], kept[119]), (120, "1", "71", "130"));
    }

    #[test]
    fn log_is_bounded_and_observations_expire() {
        let log = ObservationLog::default();
        let large = RolloutObservation {
            at: Timestamp::from_millis(0),
            revision: 1,
            message: Some("x".repeat(MAX_BYTES / 2)),
            workloads: Vec::new(),
            changed_at: None,
            checks: Vec::new(),
            unstaged_config_maps: Vec::new(),
        };
        let first = Instant::now();
        let second = first + Duration::from_secs(1);
        log.record(path("/a"), large.clone(), first);
        log.record(path("/b"), large, second);
        assert!(log.encode(&path("/a"), second).is_empty());
        assert!(Observed::decode(&log.encode(&path("/b"), first + RETENTION)).is_some());
        assert!(Observed::decode(&log.encode(&path("/b"), second + RETENTION)).is_none());
    }
}
