//! Decides which content is rolled out: a publish waits for the running rollout, unless it replaces or undoes a change.

use std::collections::BTreeMap;

use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{GoodContent, PROJECTION_DIGEST, PROJECTION_REVISION, ROLLOUT_RETRY, RolloutStatus, StageStatus};
use kube::ResourceExt as _;

use super::contents::plan_config_map;
use super::facts::to_revision;
use super::history::{History, MAX_CHANGES, record_indexes};
use super::observed::Observed;
use crate::controllers::config_map::plan::{content_digest, to_projection};
use crate::rollout_phase::{RolloutPhase, last_good_revision, phase};

/// The status to plan from: the stored one, fitted to the spec and to what is published, or that of a new rollout.
pub(super) fn starting_status(observed: &Observed<'_>, contents: &BTreeMap<String, Files>) -> RolloutStatus {
    // A recreated cluster counts its log anew.
    let stored = observed.stored.as_ref();
    let Some(stored) = stored.filter(|stored| stored.revision <= to_revision(observed.live.index)) else {
        return initial_status(observed);
    };
    let mut status = RolloutStatus {
        stages: align_stages(observed, &stored.stages, stored),
        last_good: Some(last_good(stored)),
        ..stored.clone()
    };
    if status.stages.iter().all(|stage| stage.pending_undos.is_empty()) {
        retarget(observed, &mut status, contents);
        let retry = observed.owner.annotations().get(ROLLOUT_RETRY);
        if retry.is_some() && retry != status.retry_annotation.as_ref() {
            status.retry_annotation = retry.cloned();
            clear_failures(&mut status, |stage, target| stage.digest != target);
        }
    }
    status
}

/// The content that a failure returns to. A status without it is new or of release 0.2, where the last stage has it until its turn.
pub(super) fn last_good(status: &RolloutStatus) -> GoodContent {
    let idle = status.stages.last().filter(|stage| stage.restart.is_none());
    status.last_good.clone().unwrap_or_else(|| GoodContent {
        digest: idle.map(|stage| stage.digest.clone()).unwrap_or_default(),
        revision: last_good_revision(status),
    })
}

/// The status of a new rollout. Workloads are taken to run what their `ConfigMap`s hold, so only those that lack what is
/// published get a turn.
fn initial_status(observed: &Observed<'_>) -> RolloutStatus {
    let mut status = RolloutStatus {
        config_map_name: observed.name.to_owned(),
        digest: content_digest(&observed.live),
        revision: to_revision(observed.live.index),
        retry_annotation: observed.owner.annotations().get(ROLLOUT_RETRY).cloned(),
        ..RolloutStatus::default()
    };
    status.stages = align_stages(observed, &[], &status);
    status.first_revision = last_good_revision(&status);
    status.last_good = Some(last_good(&status));
    status
}

/// A status for each stage of the spec. A new stage begins with what its `ConfigMap` holds, or else with the content of the
/// stage after it.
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

/// Digest and log index of what the operator has projected into the `ConfigMap` `name`, if it is unedited.
fn projected_content(observed: &Observed<'_>, name: &str, status: &RolloutStatus) -> Option<(String, i64)> {
    plan_config_map(observed, name, &observed.live).ok()?;
    let map = observed.config_maps.get(name)?;
    let held = content_digest(&to_projection(map));
    if held == status.digest {
        return Some((held, status.revision));
    }
    let at: i64 = map.annotations().get(PROJECTION_REVISION)?.parse().ok()?;
    (map.annotations().get(PROJECTION_DIGEST) == Some(&held)).then(|| (held, at.clamp(0, status.revision)))
}

/// Makes what is published now the content of the rollout, unless that has to wait for the running one.
fn retarget(observed: &Observed<'_>, status: &mut RolloutStatus, contents: &BTreeMap<String, Files>) {
    // The index of `live` is a lower bound, so it may hold a later change, which a failure would then not undo. That change
    // causes another reconcile.
    let publications = &observed.publications;
    if observed.render_failure.is_some() || publications.iter().any(|found| found.index > observed.live.index) {
        return;
    }
    let (live, index) = (content_digest(&observed.live), to_revision(observed.live.index));
    let newer = History::between(publications, status.revision, index);
    let with_secrets = || newer.changes().filter(|found| found.withheld_keys > 0);
    let is_withheld = |found: &&Publication| found.withheld_keys > 0 && found.projected_keys == 0;
    record_indexes(&mut status.withheld, with_secrets().filter(is_withheld));
    record_indexes(
        &mut status.partly_withheld,
        with_secrets().filter(|found| !is_withheld(found)),
    );
    let all = History::between(publications, last_good_revision(status), index);
    let is_abandoned = newer.iter().any(|found| found.is_undo && !is_withheld(&found))
        || all
            .iter()
            .any(|found| found.is_replaced && status.changes.contains(&to_revision(found.index)))
        || !contents.contains_key(&status.digest);
    let phase = phase(status);
    // A failed change that was undone and published again has the same content, and gets a new attempt.
    let is_resubmitted =
        phase == RolloutPhase::Failed && newer.iter().any(|found| found.is_undo && !is_withheld(&found));
    if live == status.digest && !is_resubmitted {
        // Changes that leave the content as it is. The live index would move with every write anywhere in the cluster.
        if let Some(last) = newer.iter().next_back().filter(|_| phase != RolloutPhase::Running) {
            status.revision = to_revision(last.index);
            record_indexes(&mut status.replaced, newer.changes().filter(|found| found.is_replaced));
            record_indexes(
                &mut status.unprojected,
                newer.changes().filter(|found| !found.is_replaced),
            );
        }
        return;
    }
    if phase == RolloutPhase::Running && !is_abandoned {
        return;
    }
    let changes = all
        .changes()
        .rev()
        .filter(|found| !found.is_replaced && !is_withheld(found));
    status.changes = changes
        .take(MAX_CHANGES)
        .map(|found| to_revision(found.index))
        .collect();
    let is_lost = |found: &&Publication| found.is_replaced && !status.unprojected.contains(&to_revision(found.index));
    record_indexes(&mut status.replaced, all.changes().filter(is_lost));
    (status.digest, status.revision) = (live, index);
    (status.baking_since, status.retries) = (None, 0);
    clear_failures(status, |_, _| true);
}

/// Lets the failed stages that `is_cleared` take their next turn. It is given the digest of the content that is rolled out.
fn clear_failures(status: &mut RolloutStatus, is_cleared: impl Fn(&StageStatus, &str) -> bool) {
    let good = last_good(status).digest;
    let failed = status.stages.iter_mut().filter(|stage| stage.failure.is_some());
    for stage in failed.filter(|stage| is_cleared(stage, &status.digest)) {
        (stage.failure, stage.change_blamed) = (None, false);
        // Its pods still have the content that failed, and may only look healthy.
        for workload in stage.workloads.iter_mut().filter(|_| stage.digest != good) {
            workload.was_healthy = false;
        }
    }
}
