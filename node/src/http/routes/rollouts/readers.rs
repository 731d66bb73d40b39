//! Lists the readers of a rollout, and tells which changes each has fetched.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use confman_api::rollout::RolloutReaderView;
use confman_core::ids::NamespacePath;
use confman_core::namespace::inheritance_chain;
use confman_core::rollout::{Rollout, governing_rollout};

use crate::auth::access::{Namespaces, iter_ancestry};
use crate::observations::Observed;
use crate::readers::ReaderRecord;

/// Drops the records of deleted pods, and names the pods that are known only by their address.
pub(super) fn match_with_pods(records: &mut Vec<ReaderRecord>, observed: &Observed) {
    records.retain(|record| !observed.is_deleted(record));
    for record in records.iter_mut().filter(|record| record.id.pod.is_none()) {
        record.id.pod = observed.find_pod(record).map(|pod| pod.name.clone());
    }
}

/// Whether the ledger of `owner` decides what `reader` gets, or is the nearest to the namespace that it reads.
pub(super) fn belongs_to(namespaces: &Namespaces, reader: &ReaderRecord, owner: &NamespacePath) -> bool {
    let path = &reader.id.namespace;
    let governing = governing_rollout(iter_ancestry(namespaces, path));
    let nearest = inheritance_chain(iter_ancestry(namespaces, path)).find(|layer| layer.rollout_or_watch().is_some());
    governing.is_some_and(|(found, _)| found.path == *owner) || nearest.is_some_and(|found| found.path == *owner)
}

/// Merges the records of each pod or address, and sorts the most recent first. `published_at` is the log index of the
/// namespace's last publish.
pub(super) fn reader_views(rollout: &Rollout, records: Vec<ReaderRecord>, published_at: u64) -> Vec<RolloutReaderView> {
    let attempt = rollout.attempt.as_ref();
    let failed = rollout.changes.iter().filter(|change| change.has_failed());
    let first_failed = failed.map(|change| change.first_index).min();
    let last_running = rollout.changes.iter().rfind(|change| change.is_running());
    let mut merged = BTreeMap::new();
    for record in records {
        let address = record.address.filter(|_| record.pod_uid.is_none());
        let selected = attempt.and_then(|attempt| attempt.find_pod(record.pod_uid.as_deref(), address));
        let key = (record.id.principal.clone(), record.pod_uid.clone(), address);
        let view = merged.entry(key).or_insert_with(|| RolloutReaderView {
            principal: record.id.principal,
            pod: record.id.pod.or_else(|| selected.map(|pod| pod.name.clone())),
            pod_uid: record.pod_uid,
            address,
            last_read: record.last_read,
            has_changes: false,
            current: false,
            is_spared: true,
        });
        view.last_read = view.last_read.max(record.last_read);
        if rollout.scope.has_readers() {
            view.has_changes |= attempt.is_some_and(|attempt| attempt.id == record.attempt);
            view.current |= record.index >= rollout.switched_at;
            // An attempt's ID is the log index at which it began, so it carried no later change.
            view.is_spared &= first_failed.is_some_and(|index| record.attempt < index);
        } else {
            // Nothing is withheld from these readers, so they have what was published when they read.
            view.has_changes |= last_running.is_some_and(|change| record.index >= change.index);
            view.current |= record.index >= published_at;
            view.is_spared &= first_failed.is_some_and(|index| record.index < index);
        }
    }
    let mut views: Vec<_> = merged.into_values().collect();
    views.sort_by_key(|view| Reverse(view.last_read));
    views
}
