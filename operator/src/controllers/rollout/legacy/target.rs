//! Chooses the content to roll out. A new publish waits for the running rollout to finish, unless it replaces one of
//! that rollout's changes or is an undo.
//!
//! *Content* is the rendered files of one projection. `status.digest` and `status.revision` identify the content being
//! rolled out and its log index, and `live_content` is what is published now. A *publication* is one change or undo in
//! the nodes' log. In this file, *withheld* keys are secrets, which are never projected, and *held* changes are failed
//! ones that the content leaves out.

use std::collections::BTreeMap;

use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{
    GoodContent, PROJECTION_DIGEST_ANNOTATION, PROJECTION_REVISION_ANNOTATION, ROLLOUT_RETRY_ANNOTATION, RolloutStatus,
    StageStatus,
};
use kube::ResourceExt as _;

use super::contents::plan_config_map_write;
use super::failed;
use super::history::{History, MAX_CHANGES, record_indexes};
use super::observed::Observed;
use crate::config_map::plan::{content_digest, to_projection};
use crate::rollout_phase::{RolloutPhase, last_good_revision, phase, saturating_i64};

/// Returns the status to plan from: the stored one aligned with the spec and the published content, or a new one.
pub(super) fn starting_status(observed: &Observed<'_>, contents: &BTreeMap<String, Files>) -> RolloutStatus {
    // A stored revision beyond the live index means that the cluster was recreated, so start over.
    let stored = observed.stored_status.as_ref();
    let Some(stored) = stored.filter(|stored| stored.revision <= saturating_i64(observed.live_content.index)) else {
        return initial_status(observed);
    };
    let mut status = RolloutStatus {
        stages: align_stages(observed, &stored.stages, stored),
        last_good: Some(last_good_content(stored)),
        ..stored.clone()
    };
    // A failure keeps its content and its message until the nodes have answered the undos for it.
    if status.stages.iter().all(|stage| stage.pending_undos.is_empty()) {
        switch_to_published_content(observed, &mut status, contents);
        if failed::is_retry_requested(observed.owner, status.retry_annotation.as_ref()) {
            status.retry_annotation = observed.owner.annotations().get(ROLLOUT_RETRY_ANNOTATION).cloned();
            status.failed.iter_mut().for_each(|failed| failed.retrying = true);
            // A retry clears the failures of the stages that lack the content, so that they get it again.
            clear_failures(&mut status, |stage, target| stage.digest != target);
        }
    }
    status
}

/// Returns the last good content, to which stages revert on failure. A new status, or one written by release 0.2, does
/// not record it; it is then taken from the last stage, if that is idle.
pub(super) fn last_good_content(status: &RolloutStatus) -> GoodContent {
    let idle = status.stages.last().filter(|stage| stage.restart.is_none());
    status.last_good.clone().unwrap_or_else(|| GoodContent {
        digest: idle.map(|stage| stage.digest.clone()).unwrap_or_default(),
        revision: last_good_revision(status),
    })
}

/// Returns the status of a new rollout. Workloads are assumed to run what their `ConfigMap`s hold, so only stages that
/// lack the published content are restarted.
fn initial_status(observed: &Observed<'_>) -> RolloutStatus {
    let mut status = RolloutStatus {
        config_map_name: observed.projection_name.to_owned(),
        digest: content_digest(&observed.live_content),
        revision: saturating_i64(observed.live_content.index),
        retry_annotation: observed.owner.annotations().get(ROLLOUT_RETRY_ANNOTATION).cloned(),
        ..RolloutStatus::default()
    };
    status.stages = align_stages(observed, &[], &status);
    status.first_revision = last_good_revision(&status);
    status.last_good = Some(last_good_content(&status));
    status
}

/// Returns a status for each stage in the spec. A new stage starts with the content of its `ConfigMap`, or else with
/// that of the following stage.
fn align_stages(observed: &Observed<'_>, old: &[StageStatus], status: &RolloutStatus) -> Vec<StageStatus> {
    let content = |stage: &StageStatus| (stage.digest.clone(), stage.revision);
    let mut next_content = old.last().map_or((status.digest.clone(), status.revision), content);
    let mut stages = Vec::new();
    for spec in observed.stages.iter().rev() {
        let stored = old.iter().find(|stage| stage.config_map_name == spec.config_map);
        let mut stage = stored.cloned().unwrap_or_else(|| {
            let (digest, revision) =
                projected_content(observed, &spec.config_map, status).unwrap_or(next_content.clone());
            StageStatus {
                config_map_name: spec.config_map.clone(),
                digest,
                revision,
                delivered_revision: revision,
                ..StageStatus::default()
            }
        });
        stage.name.clone_from(&spec.name);
        next_content = content(&stage);
        stages.insert(0, stage);
    }
    stages
}

/// Returns the digest and log index of the content in the `ConfigMap` `name`; `None` unless the operator may write it
/// and it is unedited.
fn projected_content(observed: &Observed<'_>, name: &str, status: &RolloutStatus) -> Option<(String, i64)> {
    plan_config_map_write(observed, name, &observed.live_content).ok()?;
    let map = observed.config_maps.get(name)?;
    let digest = content_digest(&to_projection(map));
    if digest == status.digest {
        return Some((digest, status.revision));
    }
    let revision: i64 = map.annotations().get(PROJECTION_REVISION_ANNOTATION)?.parse().ok()?;
    (map.annotations().get(PROJECTION_DIGEST_ANNOTATION) == Some(&digest))
        .then(|| (digest, revision.clamp(0, status.revision)))
}

/// Switches the rollout to the currently published content, unless that must queue behind the running rollout.
///
/// There are three outcomes. If the files are the same, only the records of changes are updated. If a rollout is
/// running and still wanted, nothing happens. Otherwise the published content becomes the one to roll out, and all
/// failures are cleared. The stages keep their content until `stage` activates them.
fn switch_to_published_content(
    observed: &Observed<'_>,
    status: &mut RolloutStatus,
    contents: &BTreeMap<String, Files>,
) {
    // `live_content.index` is only a lower bound, so the content may include a later change, which a failure would then
    // not undo. If there is such a change, wait for the reconcile that it triggers.
    let publications = &observed.publications;
    if observed.render_failure.is_some()
        || publications
            .iter()
            .any(|publication| publication.index > observed.live_content.index)
    {
        return;
    }

    let (live_digest, live_index) = (
        content_digest(&observed.live_content),
        saturating_i64(observed.live_content.index),
    );
    // The publications that the content being rolled out lacks. `changes()` leaves out undos and what they undo.
    let newer = History::between(publications, status.revision, live_index);

    let with_secrets = || newer.changes().filter(|publication| publication.withheld_keys > 0);
    let has_only_secrets =
        |publication: &&Publication| publication.withheld_keys > 0 && publication.projected_keys == 0;
    record_indexes(&mut status.withheld, with_secrets().filter(has_only_secrets));
    let partly_withheld = with_secrets().filter(|publication| !has_only_secrets(publication));
    record_indexes(&mut status.partly_withheld, partly_withheld);

    let since_last_good = History::between(publications, last_good_revision(status), live_index);
    let has_undo = newer
        .iter()
        .any(|publication| publication.is_undo && !has_only_secrets(&publication));
    let is_replaced = |publication: &Publication| {
        publication.is_replaced && status.changes.contains(&saturating_i64(publication.index))
    };
    // An ancestor's rollout has taken back a change that it had released.
    let is_withdrawn = |index: &i64| {
        *index > last_good_revision(status) && !since_last_good.iter().any(|it| saturating_i64(it.index) == *index)
    };
    let is_overtaking = |it: &Publication| it.is_urgent && !status.changes.contains(&saturating_i64(it.index));
    // The running rollout is no longer wanted if one of its changes was taken back or overwritten, if an undo or an
    // urgent change must go first, or if no copy of its content is left.
    let is_abandoned = status.changes.iter().any(is_withdrawn)
        || has_undo
        || since_last_good.changes().any(is_overtaking)
        || since_last_good.iter().any(is_replaced)
        || !contents.contains_key(&status.digest);

    let phase = phase(status);
    // A failed change that was undone and republished has the same content, but gets a new attempt.
    let is_resubmitted = phase == RolloutPhase::Failed && has_undo;
    if live_digest == status.digest && !is_resubmitted {
        record_held(observed, status);
        // The new publications do not alter the content, so nothing restarts. Advance to the index of the last one
        // rather than to the live index, which moves with every write in the cluster.
        if let Some(last) = newer.iter().next_back().filter(|_| phase != RolloutPhase::Running) {
            status.revision = saturating_i64(last.index);
            record_indexes(
                &mut status.replaced,
                newer.changes().filter(|publication| publication.is_replaced),
            );
            let unprojected = newer.changes().filter(|publication| !publication.is_replaced);
            record_indexes(&mut status.unprojected, unprojected);
        }
        return;
    }

    // The new content queues behind a running rollout that is still wanted.
    if phase == RolloutPhase::Running && !is_abandoned {
        return;
    }

    // The new content delivers every change since the last good one, including those of an abandoned rollout.
    let changes = since_last_good
        .changes()
        .rev()
        .filter(|publication| !publication.is_replaced && !has_only_secrets(publication));
    status.changes = changes
        .take(MAX_CHANGES)
        .map(|publication| saturating_i64(publication.index))
        .collect();

    let is_replaced_undelivered = |publication: &&Publication| {
        publication.is_replaced && !status.unprojected.contains(&saturating_i64(publication.index))
    };
    record_indexes(
        &mut status.replaced,
        since_last_good.changes().filter(is_replaced_undelivered),
    );

    (status.digest, status.revision) = (live_digest, live_index);
    (status.baking_since, status.retries) = (None, 0);
    clear_failures(status, |_, _| true);
    record_held(observed, status);
}

/// Records which failed changes the content leaves out. They then no longer explain a later failure.
fn record_held(observed: &Observed<'_>, status: &mut RolloutStatus) {
    let held: Vec<_> = observed.held.iter().map(|it| saturating_i64(it.index)).collect();
    if held.iter().any(|index| !status.held.contains(index)) {
        status.stages.iter_mut().for_each(|stage| stage.failed_revision = None);
    }
    status.held = held;
    record_indexes(&mut status.replaced, observed.held.iter().filter(|it| it.is_replaced));
}

/// Clears the failure of each stage for which `should_clear(stage, rollout_digest)` is true, so that the stage is
/// retried.
fn clear_failures(status: &mut RolloutStatus, should_clear: impl Fn(&StageStatus, &str) -> bool) {
    let last_good_digest = last_good_content(status).digest;
    let failed = status.stages.iter_mut().filter(|stage| stage.failure.is_some());
    for stage in failed.filter(|stage| should_clear(stage, &status.digest)) {
        (stage.failure, stage.change_blamed) = (None, false);
        // Pods that still have the failed content may only appear healthy, so do not keep a healthy baseline for them.
        for workload in stage.workloads.iter_mut().filter(|_| stage.digest != last_good_digest) {
            workload.was_healthy = false;
        }
    }
}
