//! Decides which keys a `ConfigSet` answers for. The nodes keep a record of them, which outlives the object.
//!
//! A set answers for a key once the key's value has come from Git and the set lists it. It does so until the key is
//! deleted, or another set has taken it over. The keys of a deleted set pass to the set that continues it.
//!
//! To answer for a key means to manage it: the set may prune it once no set lists it. For example, if the set `web`
//! with the keys `a` and `b` is deleted, and a new set `shop` lists only `a`, then `shop` is the heir of `web` and may
//! prune `b`. Without an heir, both keys stay live and are reported as abandoned.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{ConfigKey, Timestamp};
use confman_api::internal::{ManagedKeys, RecordManagedKeys};
use confman_crds::PublishRequest;
use confman_translate::projection::is_deployed;
use kube::ResourceExt as _;

use super::model::{EditState, Observed, Ownership, changed_keys, is_published};
use crate::request_state;

impl Ownership {
    pub(super) fn of(observed: &Observed) -> Self {
        let mut ownership = Self::default();
        let differing = observed.comparison.iter().flat_map(|comparison| &comparison.differing);
        let differing: BTreeSet<_> = differing.map(ConfigKey::as_str).collect();
        // The comparison expects a key that the set does not list to be absent.
        let is_left_live = |key: &str| {
            differing.contains(key)
                && !observed.has_key(key)
                && !observed.is_listed_elsewhere(key)
                && !is_deployed(&observed.projections, key)
        };

        let (name, mut candidates) = (observed.set.name_any(), published_keys(observed));
        let is_accepted = observed.was_live() || observed.request_state().is_some();
        // Every set sees the records of deleted sets, so only the first by name deals with those without an heir.
        let is_first = observed
            .siblings
            .iter()
            .all(|other| !other.is_permanent() || other.name_any() > name);
        for record in observed.records.iter().flatten() {
            let keys = record
                .keys
                .iter()
                .filter(|key| !was_deleted_since(observed, record, key));
            let keys = keys.map(ToString::to_string);
            if record.set == name {
                candidates.extend(keys);
                continue;
            }
            // Only an editor may take a key from another set.
            candidates.extend(keys.clone().filter(|key| is_accepted && observed.has_key(key)));
            if !observed.is_of_deleted_set(record) {
                continue;
            }
            let left: Vec<_> = keys.clone().filter(|key| is_left_live(key)).collect();
            match find_heir(observed, record) {
                Some(heir) if heir == name => {
                    candidates.extend(keys);
                    ownership.replaced_sets.push(record.set.clone());
                }
                None if is_first && left.is_empty() => ownership.replaced_sets.push(record.set.clone()),
                None if is_first => _ = ownership.abandoned.insert(record.set.clone(), left),
                Some(_) | None => {}
            }
        }

        for key in candidates {
            if is_left_live(&key) {
                ownership.dropped.insert(key);
            } else if observed.has_key(&key) || awaits_handover(observed, &key) {
                ownership.kept.insert(key);
            }
        }
        ownership
    }

    /// Returns the set's keys after this reconcile. `late_keys` were published by a request that was to be withdrawn.
    pub(super) fn keys_after(
        &self,
        observed: &Observed,
        state: &EditState,
        late_keys: Vec<String>,
    ) -> BTreeSet<String> {
        let mut keys = &self.kept | &self.dropped;
        // Values that were live already, as after an import, come from Git from now on.
        if *state == EditState::Live && !observed.is_temporary() {
            let listed = observed.keys.iter().flatten().map(ToString::to_string);
            keys.extend(listed.filter(|key| !observed.is_listed_elsewhere(key)));
        }
        keys.extend(late_keys);
        keys
    }

    /// Returns the command that records `keys`, unless the nodes have them or keep no record of this set.
    pub(super) fn to_command(&self, observed: &Observed, keys: &BTreeSet<String>) -> Option<RecordManagedKeys> {
        let (records, set) = (observed.records.as_ref()?, observed.set.name_any());
        // A set that continues this one would prune its leftovers.
        let is_leftover = |key: &String| self.dropped.contains(key) && observed.set.spec.is_leftover(key);
        let inheritable = keys.iter().filter(|key| !is_leftover(key));
        let record = ManagedKeys {
            namespace: observed.path.clone()?,
            keys: inheritable.filter_map(|key| ConfigKey::parse(key).ok()).collect(),
            recorded_at: Timestamp::default(),
            set,
        };
        let stored = records.iter().find(|stored| stored.set == record.set);
        let is_current = stored.map_or(record.keys.is_empty(), |stored| stored.keys == record.keys);
        // The record's time tells its heir which deletions came later, so each publication renews it.
        let is_newly_published = observed.was_live() && observed.published_status().is_none() && !keys.is_empty();
        (!is_current || is_newly_published || !self.replaced_sets.is_empty()).then(|| RecordManagedKeys {
            record,
            replaces: self.replaced_sets.clone(),
        })
    }
}

/// The keys in the status, and those of the requests that were published since. Keys at an earlier path do not count.
fn published_keys(observed: &Observed) -> BTreeSet<String> {
    let status = observed.set.status.as_ref();
    let earlier_path = status.and_then(|status| status.published_path.as_deref());
    let has_moved = earlier_path
        .zip(observed.path.as_ref())
        .is_some_and(|(earlier, now)| earlier != now.as_str());
    let in_status = status
        .filter(|_| !has_moved)
        .into_iter()
        .flat_map(|status| &status.published_keys);

    // Add the keys of each published request only once, so that a key that was deleted since does not reappear.
    let is_recorded = |request: &PublishRequest| {
        let reported = status.filter(|status| status.request == request.metadata.name);
        reported.is_some_and(|status| request_state::is_published(status.request_state.as_deref()))
    };
    let requests = observed.previous_request.iter().chain(&observed.current_request);
    let unrecorded = requests.filter(|request| is_published(request) && !is_recorded(request));

    // An undo brings back the keys that the edit has pruned.
    let is_undone = |request: &&PublishRequest| request.status.as_ref().is_some_and(|it| it.undone.is_some());
    let undone = observed.current_request.iter().filter(is_undone);
    let changed = unrecorded.chain(undone).flat_map(changed_keys);
    in_status.cloned().chain(changed).collect()
}

/// Whether `key` was deleted after `record` was written, so that its present value has nothing to do with that set.
fn was_deleted_since(observed: &Observed, record: &ManagedKeys, key: &ConfigKey) -> bool {
    let write = observed.comparison.as_ref().ok().and_then(|it| it.last_writes.get(key));
    write.is_some_and(|write| write.deleted_at > Some(record.recorded_at))
}

/// Whether another set lists `key`, but has yet to record it.
fn awaits_handover(observed: &Observed, key: &str) -> bool {
    observed.records.is_some() && observed.is_listed_elsewhere(key) && !observed.is_recorded_elsewhere(key)
}

fn find_heir(observed: &Observed, record: &ManagedKeys) -> Option<String> {
    let others = observed.siblings.iter().filter(|other| other.is_permanent());
    let mut sets: BTreeMap<_, _> = others.map(|other| (other.name_any(), Some(other))).collect();
    sets.insert(observed.set.name_any(), None);
    let candidates = sets.iter().map(|(name, other)| {
        let lists = |key: &str| other.map_or_else(|| observed.has_key(key), |other| other.lists(key));
        (name.as_str(), lists)
    });
    record.find_heir(candidates).map(str::to_owned)
}
