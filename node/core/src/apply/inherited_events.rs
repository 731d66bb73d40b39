//! Records which descendants an ancestor's audit events reach; see [`crate::inherited`].
//!
//! For a publish, its effect says so. A restore, a decision on a rollout, and an unreviewed change of the settings that
//! shape values have no effect, since they change what applications get without publishing a version. They reach every
//! namespace that inherits from the event's.

use std::collections::BTreeMap;

use super::context::{ApplyError, ApplyResult, Context};
use crate::audit::{AuditAction, AuditEvent, AuditKind};
use crate::cluster_version::Feature;
use crate::effect::{Descendants, Effect, ViewEffect};
use crate::ids::{ConfigKey, NamespacePath};
use crate::inherited::{EventRuns, InheritedEvents, to_runs};
use crate::state::{Change, StateView};

/// Before cluster version 10, the most events that one log entry adds to the audit views of descendants.
const MAX_LISTED_EVENTS: usize = 50_000;

/// The sequence number of the last event that changes each key, or the namespace itself.
type EventsByKey<'a> = BTreeMap<Option<&'a ConfigKey>, u32>;

const KINDS: [AuditKind; 3] = [
    AuditKind::RolloutPromoted,
    AuditKind::RolloutStopped,
    AuditKind::RolloutHeldBack,
];

/// Returns the row that shows the events among `changes` to the descendants whose values `effect` changes.
pub(super) fn record_effect(effect: &Effect, index: u64, changes: &[Change]) -> Option<Change> {
    let own = effect.own_view();
    let events = index_events(changes, |event| event.resource.namespace == *own.path());
    let runs_of = |view: &ViewEffect| {
        let listed = effect.affects(view).then(|| events_of_view(effect, view, &events));
        to_runs(listed.into_iter().flatten())
    };

    let usual = runs_of(own);
    let mut record = new_record(index, changes, own.path(), usual.clone(), effect.isolated());
    // Parents come first, so `reaching` has the answer for the parent.
    for view in effect.descendants() {
        let special = (!effect.changes_like_own_view(view)).then(|| runs_of(view));
        let runs = special.as_ref().unwrap_or(&usual);
        if record.reaching(view.path()) != runs.as_slice() {
            record.subtrees.insert(view.path().clone(), runs.clone());
        }
    }
    let reaches_any = record.subtrees.values().any(|runs| !runs.is_empty());
    reaches_any.then_some(Change::PutInheritedEvents(record))
}

/// The rule before cluster version 10: rows for each affected descendant, with only the first keys of a huge change set.
pub(super) fn list_in_each_view(effect: &Effect, index: u64, changes: &[Change], lists_runs: bool) -> Vec<Change> {
    let events = index_events(changes, |_| true);
    let affected: Vec<_> = effect.affected_descendants().collect();
    let max_per_view = (MAX_LISTED_EVENTS / affected.len().max(1)).max(1);
    let mut rows = Vec::new();
    for view in affected {
        let mut listed = events_of_view(effect, view, &events);
        listed.truncate(max_per_view);
        for run in listed.chunk_by(|seq, next| lists_runs && seq + 1 == *next) {
            let namespace = view.path().clone();
            match *run {
                [] => {}
                [seq] => rows.push(Change::ListInheritedEvent { namespace, index, seq }),
                [first, .., last] => rows.push(Change::ListInheritedRun {
                    namespace,
                    index,
                    first,
                    last,
                }),
            }
        }
    }
    rows
}

fn index_events(changes: &[Change], is_wanted: impl Fn(&AuditEvent) -> bool) -> EventsByKey<'_> {
    let mut events = BTreeMap::new();
    for change in changes {
        if let Change::AppendAudit(event) = change
            && event.change.is_some()
            && is_wanted(event)
        {
            events.insert(event.resource.key.as_ref(), event.seq);
        }
    }
    events
}

/// The events by which `effect` changes an affected `view`, in key order.
fn events_of_view(effect: &Effect, view: &ViewEffect, events: &EventsByKey<'_>) -> Vec<u32> {
    let of_keys = view
        .published_changes()
        .filter_map(|change| events.get(&Some(change.key())).copied());
    let mut listed: Vec<u32> = of_keys.collect();
    if effect.is_governance() && listed.is_empty() {
        // No event matched by key: a change of `inherit` has one event for all keys, and a change of `final`
        // may affect only another spelling of its key. List the governance event itself.
        listed.extend(events.values().next());
    }
    listed
}

/// Starts the next record after `changes`, in which `events` reach all below `source` but the `isolated` subtrees.
fn new_record(
    index: u64,
    changes: &[Change],
    source: &NamespacePath,
    events: EventRuns,
    isolated: &[NamespacePath],
) -> InheritedEvents {
    let earlier = changes
        .iter()
        .filter(|change| matches!(change, Change::PutInheritedEvents(_)));
    let unreached = isolated.iter().map(|path| (path.clone(), EventRuns::new()));
    InheritedEvents {
        index,
        number: u32::try_from(earlier.count()).unwrap_or(u32::MAX),
        source: source.clone(),
        subtrees: unreached.chain([(source.clone(), events)]).collect(),
    }
}

/// Shows the events among `changes` that have no effect to the descendants.
pub(super) fn list_for_descendants<V: StateView>(
    context: &Context<'_, V>,
    changes: &mut Vec<Change>,
) -> ApplyResult<(), V> {
    if !context.has(Feature::AuditedExceptions) {
        return Ok(());
    }
    let mut found = Vec::new();
    for change in changes.iter() {
        let Change::AppendAudit(event) = change else { continue };
        let source = &event.resource.namespace;
        if event.action == AuditAction::ClusterRecovered {
            found.push((source.clone(), event.seq, Vec::new()));
        } else if decides_rollout(event) || changes_settings_unreviewed(event, changes) {
            let descendants = Descendants::of(context.view, source).map_err(ApplyError::Storage)?;
            if !descendants.inheriting.is_empty() {
                found.push((source.clone(), event.seq, descendants.isolated));
            }
        }
    }
    for (source, seq, isolated) in found {
        let events = to_runs(std::iter::once(seq));
        let record = new_record(context.position.index, changes, &source, events, &isolated);
        changes.push(Change::PutInheritedEvents(record));
    }
    Ok(())
}

/// Records each creation and deletion of a namespace among `changes`.
pub(super) fn mark_lifetimes<V: StateView>(context: &Context<'_, V>, changes: &mut Vec<Change>) -> ApplyResult<(), V> {
    if !context.has(Feature::InheritedAtSource) {
        return Ok(());
    }
    let mark = |path: &NamespacePath, is_created: bool| Change::MarkLifetime {
        path: path.clone(),
        index: context.position.index,
        is_created,
    };
    let mut marks = Vec::new();
    for change in changes.iter() {
        if let Change::DeleteNamespace(path) = change {
            marks.push(mark(path, false));
        } else if let Change::PutNamespace(namespace) = change
            && context
                .view
                .namespace(&namespace.path)
                .map_err(ApplyError::Storage)?
                .is_none()
        {
            marks.push(mark(&namespace.path, true));
        }
    }
    changes.extend(marks);
    Ok(())
}

fn decides_rollout(event: &AuditEvent) -> bool {
    event.action == AuditAction::NamespaceUpdated && KINDS.contains(&event.detail().kind)
}

/// `changes` must have the settings records already.
fn changes_settings_unreviewed(event: &AuditEvent, changes: &[Change]) -> bool {
    let is_served_record = |change: &Change| {
        let Change::PutSettingsRecord(record) = change else {
            return false;
        };
        record.seq == event.seq && record.changes_served_settings()
    };
    [AuditAction::NamespaceUpdated, AuditAction::EntryDescribed].contains(&event.action)
        && event.change.is_some()
        && (event.workflow.is_none() || event.is_of_unreviewed_request())
        && changes.iter().any(is_served_record)
}
