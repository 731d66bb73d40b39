//! Describes a rollout, combining its replicated state with what the nodes have seen readers fetch.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_api::rollout::{
    AttemptView, AutomaticUndo, RolloutChangeState, RolloutChangeView, RolloutPodView, RolloutReaderView, RolloutState,
    RolloutView,
};
use confman_core::digest::Digest;
use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::namespace::{ConfigNamespace, effective_workflow, inheritance_chain, iter_lineage};
use confman_core::rollout::{
    Attempt, HeldChange, HeldState, Rollout, direct_write_id, governing_rollout, waits_for_ancestor,
};
use confman_core::state::StateView as _;
use confman_core::unsettled::{History, Unsettled, Withheld};
use confman_store::{ReadError, SnapshotView};

use crate::auth::access::{iter_ancestry, lineage};
use crate::readers::ReaderRecord;
use crate::time::now;

const MAX_LISTED_KEYS: usize = 10;
const KEPT: &str = "stays with the readers that it has reached";

/// Who asks for a rollout.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// Gets the soak as it last reported it, since it reports again whenever that differs from what it observes.
    Operator,
    /// Also gets the soak as the nodes time it, which decides how many publishers a promotion takes.
    Public,
}

/// Returns the rollout of `path` itself, or `None` if it has none. `records` are the readers at and below `path`.
pub(super) fn load(
    state: &SnapshotView<'_>,
    path: &NamespacePath,
    mut records: Vec<ReaderRecord>,
    audience: Audience,
) -> Result<Option<RolloutState>, ReadError> {
    let lineage = lineage(state.namespaces(), path);
    let Some((owner, rollout)) = governing_rollout(iter_lineage(&lineage)).filter(|(it, _)| it.path == *path) else {
        return Ok(None);
    };
    records.retain(|record| {
        let governing = governing_rollout(iter_ancestry(state.namespaces(), &record.id.namespace));
        governing.is_some_and(|(it, _)| it.path == *path)
    });
    let (mut changes, mut undos, mut content_revision) = (Vec::new(), Vec::new(), 0);
    for change in &rollout.changes {
        changes.push(change_view(state, &lineage, rollout, change)?);
    }
    for change in rollout.changes.iter().rev().filter(|it| it.namespace == *path) {
        undos.extend(automatic_undo(state, &lineage, change)?);
    }
    for layer in inheritance_chain(iter_lineage(&lineage)) {
        content_revision = content_revision.max(state.content_revision(&layer.path)?);
    }
    let rules = owner.settings.safeguards().rollout.unwrap_or_default();
    let attempt = rollout.attempt.as_ref().map(|attempt| {
        let timed_end = attempt.timed_end(&rules).filter(|_| audience == Audience::Public);
        attempt_view(attempt, timed_end, &records)
    });
    let batches = rollout.batches(iter_lineage(&lineage), false);
    let next = batches.first().filter(|batch| rollout.can_start(batch));
    let is_next = |change: &HeldChange| next.is_some_and(|batch| batch.contains(&change.index));
    Ok(Some(RolloutState {
        enabled_at: rollout.enabled_at.unwrap_or(0),
        // The rows may be newer than `rollout`, and a change that it lacks would count as delivered.
        content_revision: content_revision.min(state.applied_position().map_or(0, |it| it.index)),
        can_start: next.is_some(),
        starts_activation: rollout
            .changes
            .iter()
            .any(|change| change.is_activation() && is_next(change)),
        undos,
        view: RolloutView {
            namespace: path.clone(),
            revision: rollout.revision,
            stages: rules.stages.into_iter().map(|stage| stage.name).collect(),
            changes,
            covered: covered_views(state, &lineage, rollout)?,
            decided: Vec::new(),
            attempt,
            blocked: rollout.blocked.clone(),
            promoted_by: rollout.promotion.as_ref().map(|it| it.by.to_string()),
            is_promoted_fully: rollout.promotion.as_ref().is_some_and(|it| it.is_full),
            readers: reader_views(rollout, records),
        },
    }))
}

/// Describes the covered changes that return when a temporary change ends.
fn covered_views(
    state: &SnapshotView<'_>,
    lineage: &[Arc<ConfigNamespace>],
    rollout: &Rollout,
) -> Result<Vec<RolloutChangeView>, ReadError> {
    let mut history = History::new(state);
    let withheld = Withheld::by(lineage.iter().rev());
    let mut views = Vec::new();
    for change in &rollout.covered {
        if change.hidden_by.is_empty() || change.is_activation() {
            continue;
        }
        let mut keys = Vec::new();
        for key in change.bases.keys() {
            let layers = history.layers(&change.namespace, key, &withheld)?;
            if layers
                .iter()
                .any(|layer| (change.first_index..=change.index).contains(&layer.index))
            {
                keys.push(key.clone());
            }
            if keys.len() == MAX_LISTED_KEYS {
                break;
            }
        }
        if !keys.is_empty() {
            views.push(RolloutChangeView {
                keys,
                ..change_view(state, lineage, rollout, change)?
            });
        }
    }
    Ok(views)
}

/// Says what keeps the queued `change` from starting, apart from the running attempt.
fn explain_wait(lineage: &[Arc<ConfigNamespace>], rollout: &Rollout, change: &HeldChange) -> Option<String> {
    let own = &lineage.first()?.path;
    let range = (change.first_index, change.index);
    if let Some((path, entry)) = waits_for_ancestor(iter_lineage(lineage), &change.namespace, range) {
        let verb = if entry.has_failed() {
            "has failed in"
        } else {
            "waits for"
        };
        return Some(format!("it {verb} the rollout of {path}"));
    }
    if change.keys().next().is_none() {
        return Some("temporary values hide all of its keys; it gets its turn when they end".to_owned());
    }
    let queued = rollout
        .changes
        .iter()
        .filter(|other| other.state == HeldState::Queued && other.hidden_by.is_empty());
    let startable: BTreeSet<_> = queued.map(|other| other.index).collect();
    if let Some(needed) = rollout.unmet_need(change, &startable) {
        return Some(format!(
            "it includes values of an earlier change: {}",
            Unsettled::in_rollout(own, needed)
        ));
    }
    if !change.hidden_by.is_empty() && !change.is_urgent {
        return Some(format!(
            "a temporary value hides one of its keys, so no stage would test it; wait for that to end, or run \
             `kubectl confman rollout promote {own} --request {}`",
            change.id()
        ));
    }
    change.kept_by.as_ref().map(|_| format!("it {KEPT}"))
}

fn change_view(
    state: &SnapshotView<'_>,
    lineage: &[Arc<ConfigNamespace>],
    rollout: &Rollout,
    change: &HeldChange,
) -> Result<RolloutChangeView, ReadError> {
    let request = change
        .request_id
        .as_ref()
        .map(|id| state.request(id))
        .transpose()?
        .flatten();
    let is_baking = rollout.attempt.as_ref().is_some_and(|it| it.stage.is_none());
    let (change_state, message) = match &change.state {
        HeldState::Running if is_baking => (RolloutChangeState::Baking, None),
        HeldState::Paused => (
            RolloutChangeState::Baking,
            Some("its bake waits for an urgent change".to_owned()),
        ),
        HeldState::Running => (RolloutChangeState::RollingOut, None),
        HeldState::Failed(cause) if change.kept_by.is_some() => (
            RolloutChangeState::Failed,
            Some(format!("it {KEPT}, and spreads no further: {cause}")),
        ),
        HeldState::Failed(cause) => (RolloutChangeState::Failed, Some(cause.clone())),
        HeldState::Queued => (RolloutChangeState::Queued, explain_wait(lineage, rollout, change)),
    };
    Ok(RolloutChangeView {
        index: change.index,
        first_index: Some(change.first_index).filter(|first| *first < change.index),
        namespace: change.namespace.clone(),
        request_id: change.request_id.clone(),
        is_activation: change.is_activation(),
        standby: request.as_ref().and_then(|request| request.terms.standby),
        request_name: request.and_then(|it| it.object).map(|it| it.name),
        keys: change.keys().take(MAX_LISTED_KEYS).cloned().collect(),
        state: change_state,
        message,
    })
}

fn automatic_undo(
    state: &SnapshotView<'_>,
    lineage: &[Arc<ConfigNamespace>],
    change: &HeldChange,
) -> Result<Option<AutomaticUndo>, ReadError> {
    let index = change.index;
    let target = if let Some(id) = &change.request_id {
        let request = state
            .request(id)?
            .filter(|request| request.terms.auto_undo && request.undone.is_none() && request.activates().is_none());
        request.map(|it| (it.id, it.digest))
    } else {
        let is_undoable = effective_workflow(iter_lineage(lineage)).auto_undo_window().is_some()
            && change.first_index == index
            && !change.versions.is_empty();
        direct_write_id(index).filter(|_| is_undoable).zip(Some(Digest::ZERO))
    };
    Ok(target.map(|(id, digest)| AutomaticUndo { index, id, digest }))
}

fn attempt_view(attempt: &Attempt, timed_end: Option<Timestamp>, records: &[ReaderRecord]) -> AttemptView {
    let fetched = records.iter().filter(|it| it.attempt == attempt.id);
    let fetched = fetched.filter_map(|it| attempt.find_pod(it.pod_uid.as_deref(), it.address));
    let fetched: Vec<_> = fetched.map(|pod| &pod.uid).collect();
    let pods = attempt.pods.iter().map(|pod| RolloutPodView {
        name: pod.name.clone(),
        uid: pod.uid.clone(),
        has_fetched: fetched.contains(&&pod.uid),
    });
    AttemptView {
        id: attempt.id,
        stage: attempt.stage.clone(),
        since: attempt.since,
        ends_at: attempt.ends_at.or(timed_end),
        has_soaked: attempt.has_soaked || timed_end.is_some_and(|end| now() >= end),
        is_for_everyone: attempt.is_for_everyone,
        is_urgent: attempt.is_urgent,
        readers: attempt.readers.iter().map(ToString::to_string).collect(),
        namespaces: attempt.namespaces.iter().cloned().collect(),
        pods: pods.collect(),
    }
}

/// Merges the records of each pod or address, and sorts the most recent first.
fn reader_views(rollout: &Rollout, records: Vec<ReaderRecord>) -> Vec<RolloutReaderView> {
    let (attempt, mut merged) = (rollout.attempt.as_ref(), BTreeMap::new());
    let changes = rollout.changes.iter();
    let failed = changes.filter(|it| matches!(it.state, HeldState::Failed(_)));
    let first_failed = failed.map(|it| it.first_index).min();
    for record in records {
        let address = record.address.filter(|_| record.pod_uid.is_none());
        let selected = attempt.and_then(|it| it.find_pod(record.pod_uid.as_deref(), address));
        let key = (record.id.principal.clone(), record.pod_uid, address);
        let view = merged.entry(key).or_insert_with(|| RolloutReaderView {
            principal: record.id.principal,
            pod: record.id.pod.or_else(|| selected.map(|pod| pod.name.clone())),
            address,
            last_read: record.last_read,
            has_changes: false,
            current: false,
            is_spared: true,
        });
        view.last_read = view.last_read.max(record.last_read);
        view.has_changes |= attempt.is_some_and(|it| it.id == record.attempt);
        view.current |= record.index >= rollout.switched_at;
        // An attempt's ID is the log index at which it began, so it carried no later change.
        view.is_spared &= first_failed.is_some_and(|index| record.attempt < index);
    }
    let mut views: Vec<_> = merged.into_values().collect();
    views.sort_by_key(|view| Reverse(view.last_read));
    views
}
