//! Decides what `historyRetention` drops: versions at each publish and, with `allCopies`, any copy at any time.
//!
//! A version is dropped once it is neither among the newest `versions` nor younger than `days`, unless it is pinned or
//! still needed. With `allCopies`, the leader also sweeps the stored rows, and removes the copies of old values from
//! closed requests and from the responses that are kept for idempotency keys. `corrected_time` is a stored time,
//! adjusted for any later reset of the log's clock.
//!
//! Only retention from before cluster version 10 can lack `allCopies`.

use std::collections::BTreeSet;

use super::Row;
use super::usage::{earlier_versions, unsettled_stack};
use crate::cluster_version::Feature;
use crate::entry::{ConfigEntry, Version};
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::{HistoryRetention, effective_retention, iter_lineage};
use crate::publish_request::PublishRequest;
use crate::state::{Change, StateView};
use crate::unsettled::History;

/// Maximum versions of a key that one step drops, so that a newly shortened retention cannot stall the log.
const MAX_PRUNED_VERSIONS: u64 = 16;
const MS_PER_DAY: i64 = 24 * 60 * 60 * 1000;

/// Drops the unpinned versions of `entry` that exceed both the count and the age limit, oldest first. Those from
/// `first_needed` on always stay.
pub(crate) fn prune_versions<V: StateView>(
    view: &V,
    entry: &mut ConfigEntry,
    retention: HistoryRetention,
    first_needed: u64,
    now: Timestamp,
) -> Result<Vec<Change>, V::Error> {
    let retained_count = u64::from(retention.versions.max(HistoryRetention::MIN_VERSIONS));
    let newest = entry.last_version.saturating_sub(retained_count);
    prune_up_to(
        view,
        entry,
        newest.min(first_needed.saturating_sub(1)),
        cutoff(retention, now),
    )
}

/// Returns the version that an undo of the key's permanent value at version `number` would restore, while its undo window
/// is open. Temporary changes and their endings must not use up the retention of that version.
pub(crate) fn base_of_undo<V: StateView>(
    view: &V,
    history: &mut History<'_, V>,
    entry: &ConfigEntry,
    number: u64,
    now: Timestamp,
) -> Result<Option<u64>, V::Error> {
    if !view.has(Feature::HiddenChanges)? {
        return Ok(None);
    }
    let permanent = history.permanent_up_to(&entry.namespace, &entry.key, number)?;
    let request = permanent
        .request_id
        .map(|id| history.request_summary(&id))
        .transpose()?
        .flatten();
    let deadline = request.and_then(|request| request.undo_deadline);
    // This also holds for `None`, which is a change without an undo window.
    if deadline <= Some(now) {
        return Ok(None);
    }
    // `original` is the version that the change itself wrote, rather than a copy that an undo or expiry restored.
    let base = history.permanent_up_to(&entry.namespace, &entry.key, permanent.original.saturating_sub(1))?;
    Ok(Some(base.number))
}

/// Drops versions from the oldest up to `newest`, and stops at the first that was published after `cutoff`.
///
/// It advances `entry.oldest_version`, also past pinned versions, and the caller must store `entry`.
fn prune_up_to<V: StateView>(
    view: &V,
    entry: &mut ConfigEntry,
    newest: u64,
    cutoff: Timestamp,
) -> Result<Vec<Change>, V::Error> {
    let end = newest.min(entry.oldest_version.saturating_add(MAX_PRUNED_VERSIONS - 1));
    let mut changes = Vec::new();
    while entry.oldest_version <= end {
        let number = entry.oldest_version;
        let found = view.version(&entry.namespace, &entry.key, number)?;
        if let Some(version) = found
            && view.corrected_time(version.position.index, version.published_at)? > cutoff
        {
            break;
        }
        if !entry.meta.pins.contains(&number) {
            changes.push(Change::DeleteVersion {
                namespace: entry.namespace.clone(),
                key: entry.key.clone(),
                number,
            });
        }
        entry.oldest_version = number + 1;
    }
    Ok(changes)
}

fn cutoff(retention: HistoryRetention, now: Timestamp) -> Timestamp {
    Timestamp::from_millis(now.as_millis() - i64::from(retention.days) * MS_PER_DAY)
}

/// Returns the changes that retention with `allCopies` makes to `row`. All versions of a key are handled when `row` is
/// the oldest one.
pub fn expire<V: StateView>(view: &V, mut row: Row, now: Timestamp) -> Result<Vec<Change>, V::Error> {
    let has_values = !row.values_mut().is_empty();
    let namespace = row.namespace(view)?;
    let retention = namespace.map(|path| sweeping_retention(view, &path)).transpose()?;
    let Some(retention) = retention.flatten() else {
        return Ok(Vec::new());
    };
    match row {
        Row::Version(version) => expire_versions(view, &version, retention, now),
        Row::Request(request) if has_values => expire_request(view, request, cutoff(retention, now)),
        Row::Idempotency(record) if has_values && record.ends_at < now => Ok(vec![Change::DeleteIdempotency {
            ends_at: record.ends_at,
            key: record.key,
        }]),
        Row::Request(_)
        | Row::Idempotency(_)
        | Row::Draft(_)
        | Row::Comment(_)
        | Row::Event(_)
        | Row::Namespace(_)
        | Row::Settings(_) => Ok(Vec::new()),
    }
}

/// What a deleted namespace has left follows its nearest ancestor.
fn sweeping_retention<V: StateView>(view: &V, path: &NamespacePath) -> Result<Option<HistoryRetention>, V::Error> {
    let mut lineage = Vec::new();
    for ancestor in path.self_and_ancestors() {
        lineage.extend(view.namespace(&ancestor)?);
    }
    Ok(effective_retention(iter_lineage(&lineage)).filter(|it| it.all_copies))
}

/// Prunes the versions of a key. It acts only if `oldest` is the key's oldest version, so that a sweep handles each key
/// once.
fn expire_versions<V: StateView>(
    view: &V,
    oldest: &Version,
    retention: HistoryRetention,
    now: Timestamp,
) -> Result<Vec<Change>, V::Error> {
    let (namespace, key, cutoff) = (&oldest.namespace, &oldest.key, cutoff(retention, now));
    let entry = view.entry(namespace, key)?;
    let Some(mut entry) = entry.filter(|it| it.oldest_version == oldest.number) else {
        return Ok(Vec::new());
    };
    let previous = entry.last_version.saturating_sub(1);
    // A key of a deleted namespace ignores the count limit, once its last version is past the age limit too.
    let mut changes = if view.namespace(namespace)?.is_none()
        && let Some(last) = view.version(namespace, key, entry.last_version)?
        && view.corrected_time(last.position.index, last.published_at)? <= cutoff
    {
        // The last version is a deletion, and keeps the numbers from being used again.
        prune_up_to(view, &mut entry, previous, cutoff)?
    } else {
        // Keep everything from the oldest version that may be served again: the previous permanent one, those beneath
        // changes that are temporary or still in a rollout, and the one that an open undo window would restore.
        let undo = view.permanent_version(namespace, key, previous)?;
        let mut history = History::new(view);
        let unsettled = unsettled_stack(view, &mut history, namespace, key)?.map(|stack| stack.oldest_version());
        let needed = earlier_versions(view, namespace, key)?.into_iter().chain(unsettled);
        let needed = needed.chain(base_of_undo(view, &mut history, &entry, entry.last_version, now)?);
        let first_needed = needed.fold(undo.map_or(0, |it| it.number), u64::min);
        prune_versions(view, &mut entry, retention, first_needed, now)?
    };
    if entry.oldest_version > oldest.number {
        changes.push(Change::PutEntry(entry));
    }
    Ok(changes)
}

/// Removes the values of a request that was closed by `cutoff`, except those whose published version is still stored.
/// Their digests stay.
fn expire_request<V: StateView>(
    view: &V,
    request: Box<PublishRequest>,
    cutoff: Timestamp,
) -> Result<Vec<Change>, V::Error> {
    let Some(last) = request.steps.last().filter(|_| request.state.is_final()) else {
        return Ok(Vec::new());
    };
    if view.corrected_time(last.position.index, last.at)? > cutoff {
        return Ok(Vec::new());
    }
    let mut expired = BTreeSet::new();
    for change in request
        .changes()
        .filter(|it| it.value.is_some_and(|value| !value.is_erased()))
    {
        // There is no version 0, so a value without a published version always expires.
        let published = change.published_version.unwrap_or(0);
        if view.version(&request.namespace, change.key, published)?.is_none() {
            expired.insert(change.key.clone());
        }
    }
    let mut row = Row::Request(request);
    for (_, value) in row.values_mut().into_iter().filter(|(key, _)| expired.contains(key)) {
        value.expire();
    }
    let Row::Request(request) = row else {
        return Ok(Vec::new());
    };
    Ok(Vec::from_iter(
        (!expired.is_empty()).then_some(Change::PutRequest(request)),
    ))
}
