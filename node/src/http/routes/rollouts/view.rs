//! Describes a rollout, combining its replicated state with what the nodes have seen readers fetch.
//!
//! The replicated state is a `Rollout`. A watch (`spec.watch`) has one too, but withholds nothing.
//!
//! The result has two parts. `RolloutView` is what people see. `RolloutState` wraps it, and adds what the operator
//! needs to move the rollout.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_api::rollout::{
    AttemptView, AutomaticUndo, RolloutChangeState, RolloutChangeView, RolloutPodView, RolloutState, RolloutView,
};
use confman_core::digest::Digest;
use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::namespace::{ConfigNamespace, effective_workflow, inheritance_chain, iter_lineage};
use confman_core::request_names::RequestNames;
use confman_core::rollout::{Attempt, ChangeState, Rollout, WithheldChange, direct_write_id, waits_for_ancestor};
use confman_core::rollout_settings::{RolloutPlan, RolloutScope};
use confman_core::state::StateView as _;
use confman_core::unsettled::{History, Unsettled};
use confman_store::{ReadError, SnapshotView};
use confman_views::request_names::ReadableNames;

use super::readers::{belongs_to, reader_views};
use super::stages::stage_views;
use crate::auth::access::lineage;
use crate::readers::ReaderRecord;
use crate::time::now;

pub(super) const ALL_CONFIG_MAPS: &str = "ConfigMaps";
const KEPT: &str = "stays with the readers that it has reached";

/// Who asks for a rollout.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// The operator gets back the soak that it last reported, since it reports again whenever that differs from what it
    /// observes.
    Operator,
    /// Other callers also get the soak as the nodes time it, which decides how many reviewers a promotion takes.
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
    let owner = lineage
        .first()
        .filter(|own| own.path == *path && own.rollout_or_watch().is_some());
    // Read the rollout from the same snapshot as the values. The one in memory may not withhold the newest change yet,
    // which would then enter the fingerprint of every stage.
    let stored = state
        .stored_rollout(path)?
        .filter(|rollout| rollout.enabled_at.is_some());
    let Some((owner, rollout)) = owner.zip(stored.as_deref()) else {
        return Ok(None);
    };

    // The scope says whose stages the ledger runs: those of HTTP readers, of projections, both or none. The plan has
    // those stages.
    let plan = owner.settings.rollout_settings().into_plan(rollout.scope);
    let is_watch = rollout.scope == RolloutScope::Watch;
    // A descendant's readers may belong to a nearer rollout.
    records.retain(|record| belongs_to(state.namespaces(), record, path));

    let (mut changes, mut undos, mut content_revision) = (Vec::new(), Vec::new(), 0);
    // A change needs an earlier one if it keeps that one's edits, and cannot start without it. Assume that all queued
    // changes start together, except those that a temporary value hides. What is still needed then explains the wait.
    let queued = rollout
        .changes
        .iter()
        .filter(|other| other.state == ChangeState::Queued && other.hidden_by.is_empty());
    let startable: BTreeSet<_> = queued.map(|other| other.index).collect();
    let unmet_needs = rollout.unmet_needs(&startable);

    for change in &rollout.changes {
        let mut view = change_view(
            state,
            &lineage,
            rollout,
            change,
            unmet_needs.get(&change.index).copied(),
        )?;
        if is_watch && audience == Audience::Public && waits_only_for_its_turn(&lineage, change) {
            // The applications have it already, and the operator is monitoring them.
            view.state = RolloutChangeState::Baking;
            view.message = None;
        }
        changes.push(view);
    }

    // Newest first. An inherited change gets no automatic undo from this rollout.
    for change in rollout.changes.iter().rev().filter(|it| it.namespace == *path) {
        undos.extend(automatic_undo(state, &lineage, change)?);
    }
    for layer in inheritance_chain(iter_lineage(&lineage)) {
        content_revision = content_revision.max(state.content_revision(&layer.path)?);
    }

    let attempt = rollout.attempt.as_ref().map(|attempt| {
        let timed_end = attempt.planned_end(&plan).filter(|_| audience == Audience::Public);
        attempt_view(attempt, timed_end, &records)
    });
    // A batch is the log indexes of changes that could start together, and the best batch comes first. `false` means
    // that this is no retry of failed changes.
    let batches = rollout.batches(iter_lineage(&lineage), false);
    let next = batches.first().filter(|batch| rollout.can_start(batch));
    let is_next = |change: &WithheldChange| next.is_some_and(|batch| batch.contains(&change.index));

    Ok(Some(RolloutState {
        enabled_at: rollout.enabled_at.unwrap_or(0),
        // The rows may be newer than `lineage`, and a change that its ledgers lack would count as delivered.
        content_revision: content_revision.min(state.applied_position().map_or(0, |it| it.index)),
        scope: rollout.scope,
        can_start: next.is_some(),
        starts_activation: rollout
            .changes
            .iter()
            .any(|change| change.is_activation() && is_next(change)),
        undos,
        starts_urgent: next.is_some()
            && rollout
                .changes
                .iter()
                .all(|change| !is_next(change) || change.is_urgent || change.is_activation()),
        // Only a rollout that restarts pods needs to tell the operator which values each stage gets.
        stage_views: if audience == Audience::Operator && plan.restarts_pods() {
            stage_views(state, path, rollout, &plan)?
        } else {
            Vec::new()
        },
        view: RolloutView {
            namespace: path.clone(),
            revision: rollout.revision,
            stages: plan.stages.iter().map(|stage| stage.name.clone()).collect(),
            changes,
            covered: covered_views(state, &lineage, rollout)?,
            // The handlers fill in `decided`, `carriers`, `observed` and `actions`.
            decided: Vec::new(),
            carriers: Vec::new(),
            attempt,
            blocked: rollout.blocked.clone(),
            promoted_by: rollout.promotion.as_ref().map(|it| it.by.to_string()),
            is_promoted_fully: rollout.promotion.as_ref().is_some_and(|it| it.is_full),
            readers: reader_views(rollout, records, state.content_revision(path)?),
            unstaged: unstaged(owner, rollout.scope, &plan),
            is_watch,
            is_orphaned: is_orphaned(owner, rollout.scope),
            observed: None,
            actions: Vec::new(),
        },
    }))
}

/// Returns whether `change` is queued here, and no ancestor's rollout withholds it.
fn waits_only_for_its_turn(lineage: &[Arc<ConfigNamespace>], change: &WithheldChange) -> bool {
    let range = (change.first_index, change.index);
    change.state == ChangeState::Queued && waits_for_ancestor(iter_lineage(lineage), &change.namespace, range).is_none()
}

/// Names those from whom the rollout withholds nothing. If one projection has a rollout, the nodes cannot tell whether
/// there is another without.
fn unstaged(owner: &ConfigNamespace, scope: RolloutScope, plan: &RolloutPlan) -> Vec<String> {
    let mut names = Vec::new();
    if !scope.has_readers() {
        names.push("HTTP readers".to_owned());
    }
    if owner.is_projected() && !plan.has_restart_stage() && owner.settings.rollout_settings().rollouts.is_empty() {
        names.push(ALL_CONFIG_MAPS.to_owned());
    }
    names
}

/// Whether the rollout's `ConfigNamespace` object was deleted. A stamp, or a scope other than HTTP readers alone, shows
/// that the namespace once had such an object.
fn is_orphaned(owner: &ConfigNamespace, scope: RolloutScope) -> bool {
    owner.claim.is_none() && (owner.governance_stamp.is_some() || scope != RolloutScope::Readers)
}

/// Describes the unfinished changes that a temporary change hides, and that return to the rollout when it ends.
fn covered_views(
    state: &SnapshotView<'_>,
    lineage: &[Arc<ConfigNamespace>],
    rollout: &Rollout,
) -> Result<Vec<RolloutChangeView>, ReadError> {
    let mut history = History::new(state);
    let mut views = Vec::new();
    // `covered` has the unfinished changes whose keys were all overwritten. `hidden_by` names the temporary changes
    // that hide a change's values. Only such hidden changes are shown.
    for change in &rollout.covered {
        if change.hidden_by.is_empty() || change.is_activation() {
            continue;
        }
        // Show only the keys for which a reader can still get this change's value. `layers` lists the states that a
        // reader can get. One ledger entry can stand for several publishes, from `first_index` to `index`.
        let withheld = history.withheld_in(lineage);
        let mut keys = Vec::new();
        for key in change.bases.keys() {
            let layers = history.layers(&change.namespace, key, &withheld)?;
            if layers
                .iter()
                .any(|layer| (change.first_index..=change.index).contains(&layer.index))
            {
                keys.push(key.clone());
            }
            if keys.len() == RolloutChangeView::MAX_KEYS {
                break;
            }
        }
        if !keys.is_empty() {
            views.push(RolloutChangeView {
                keys,
                ..change_view(state, lineage, rollout, change, None)?
            });
        }
    }
    Ok(views)
}

/// Says what keeps the queued `change` from starting, apart from the running attempt.
///
/// `unmet_need` is an earlier withheld change whose values it includes, and which would not start with it.
fn explain_wait(
    lineage: &[Arc<ConfigNamespace>],
    change: &WithheldChange,
    unmet_need: Option<&WithheldChange>,
    names: &dyn RequestNames,
) -> Option<String> {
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

    if let Some(needed) = unmet_need {
        if needed.has_failed() && change.corrects.contains(&needed.index) {
            return Some(format!(
                "it corrects {}, which has failed, and keeps a part of it; if that part is sound, run \
                 `kubectl confman rollout promote {own} --request {}`",
                needed.id_in(names),
                change.id_in(names)
            ));
        }

        let revertible = needed.request_id.as_ref().filter(|_| needed.has_failed());
        let revert = revertible
            .map_or_default(|id| format!(", which `kubectl confman revert {}` takes out", names.arguments(id)));
        return Some(format!(
            "it includes values of an earlier change{revert}: {}",
            Unsettled::in_rollout(own, needed).describe(names)
        ));
    }

    if !change.hidden_by.is_empty() && !change.is_urgent {
        return Some(format!(
            "a temporary value hides one of its keys, so no stage would test it; wait for that to end, or run \
             `kubectl confman rollout promote {own} --request {}`",
            change.id_in(names)
        ));
    }

    // Only an activation has `kept_by`: the readers that got it in an earlier attempt, and keep it.
    change.kept_by.as_ref().map(|_| format!("it {KEPT}"))
}

fn change_view(
    state: &SnapshotView<'_>,
    lineage: &[Arc<ConfigNamespace>],
    rollout: &Rollout,
    change: &WithheldChange,
    unmet_need: Option<&WithheldChange>,
) -> Result<RolloutChangeView, ReadError> {
    let request = change
        .request_id
        .as_ref()
        .map(|id| state.request(id))
        .transpose()?
        .flatten();

    // An attempt has no stage during the bake.
    let is_baking = rollout.attempt.as_ref().is_some_and(|it| it.stage.is_none());
    let (change_state, message) = match &change.state {
        ChangeState::Running if is_baking => (RolloutChangeState::Baking, None),
        ChangeState::Paused => (
            RolloutChangeState::Baking,
            Some("its bake waits for an urgent change".to_owned()),
        ),
        ChangeState::Running => (RolloutChangeState::RollingOut, None),
        ChangeState::Failed(cause) if change.kept_by.is_some() => (
            RolloutChangeState::Failed,
            Some(format!("it {KEPT}, and spreads no further: {cause}")),
        ),
        ChangeState::Failed(cause) => (RolloutChangeState::Failed, Some(cause.clone())),
        ChangeState::Queued => (
            RolloutChangeState::Queued,
            explain_wait(lineage, change, unmet_need, &ReadableNames::new(state, None)),
        ),
    };

    Ok(RolloutChangeView {
        index: change.index,
        first_index: Some(change.first_index).filter(|first| *first < change.index),
        namespace: change.namespace.clone(),
        request_id: change.request_id.clone(),
        is_activation: change.is_activation(),
        is_urgent: change.is_urgent,
        standby: request.as_ref().and_then(|request| request.options.standby),
        deployed_to: change.deployed_to.clone(),
        request_name: request.and_then(|it| it.object).map(|it| it.name),
        keys: change.keys().take(RolloutChangeView::MAX_KEYS).cloned().collect(),
        state: change_state,
        message,
    })
}

/// Returns how the operator names `change` in an undo, or `None` if the change has no automatic undo.
///
/// A request needs `autoUndo`, and must be neither undone nor an activation. A direct write has no request, so it gets
/// an ID made from its log index, and a zero digest.
fn automatic_undo(
    state: &SnapshotView<'_>,
    lineage: &[Arc<ConfigNamespace>],
    change: &WithheldChange,
) -> Result<Option<AutomaticUndo>, ReadError> {
    let index = change.index;
    let target = if let Some(id) = &change.request_id {
        let request = state
            .request(id)?
            .filter(|request| request.options.auto_undo && request.undone.is_none() && request.activates().is_none());
        request.map(|it| (it.id, it.digest))
    } else {
        // The entry must stand for a single write, not be a deploy without a canary, and still have a key that no
        // accepted change has overwritten.
        let is_undoable = effective_workflow(iter_lineage(lineage)).auto_undo_window().is_some()
            && change.first_index == index
            && change.deployed_to.is_none()
            && !change.versions.is_empty();
        direct_write_id(index).filter(|_| is_undoable).zip(Some(Digest::ZERO))
    };
    Ok(target.map(|(id, digest)| AutomaticUndo { index, id, digest }))
}

/// Describes the running attempt, and which of its selected pods have fetched its changes. `timed_end` is the end of
/// the soak or bake as the nodes time it, and `None` for the operator.
fn attempt_view(attempt: &Attempt, timed_end: Option<Timestamp>, records: &[ReaderRecord]) -> AttemptView {
    let fetched = records.iter().filter(|it| it.attempt == attempt.id);
    let fetched = fetched.filter_map(|it| attempt.find_pod(it.pod_uid.as_deref(), it.address));
    let fetched: Vec<_> = fetched.map(|pod| &pod.uid).collect();
    let pods = attempt.pods.iter().map(|pod| RolloutPodView {
        name: pod.name.clone(),
        uid: pod.uid.clone(),
        addresses: pod.addresses.clone(),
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
        awaits_pods: attempt.awaits_pods,
    }
}
