//! Decides which content is rolled out, whose turn it is, and what each `ConfigMap` holds.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_api::ids::Period;
use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{PROJECTION_DIGEST, PROJECTION_REVISION, RolloutStatus, StageStatus, WorkloadRef};
use kube::ResourceExt as _;

use super::history::History;
use super::model::{Observed, Plan, Step, revision, snapshot};
use super::stage::{self, Turn};
use crate::controllers::delivery::{Phase, has_passed, phase};
use crate::controllers::namespace::model::Trouble;
use crate::controllers::namespace::projection::plan::{self as config_map, Write, digest, files_of};

/// Changes of a rollout whose replacement is noticed.
const MAX_CHANGES: usize = 64;
/// The longest soak of a new change that comes with an undo.
const HURRIED_SOAK: Period = Period::from_secs(30);
/// The reason of trouble that does not stop a rollout.
const CONTENT_LOST: &str = "ContentLost";
/// Time between two looks at a rollout that waits for a person.
const STOPPED_POLL: Duration = Duration::from_secs(15);

/// Decides.
pub(super) fn plan(observed: &Observed<'_>) -> Plan {
    let contents = contents(observed);
    // A recreated cluster counts its log anew.
    let old = observed.old.as_ref();
    let mut status = match old.filter(|old| old.revision <= revision(observed.live.index)) {
        Some(old) => {
            let mut status = old.clone();
            status.stages = aligned(observed, &old.stages, old);
            retarget(observed, &mut status, &contents);
            status
        }
        None => adopted(observed),
    };
    let (mut actions, mut again) = (Vec::new(), None);
    let mut earlier_have_passed = true;
    for (place, spec) in observed.stages.iter().enumerate() {
        let since = |after| History::between(&observed.publications, after, status.revision);
        let is_behind = |stage: &StageStatus| stage.digest != status.digest;
        let holds_undone = |stage: &StageStatus| is_behind(stage) && since(stage.revision).undoes_earlier_change();
        let only_undoes = since(delivered_revision(&status)).only_undoes();
        let (own, later) = (&status.stages[place], &status.stages[place + 1..]);
        let is_hurried = later.iter().any(holds_undone) || (only_undoes && !later.iter().any(is_behind));
        let turn = Turn {
            digest: &status.digest,
            revision: status.revision,
            // An undo waits for no other stage, unless a new change comes with it.
            is_due: earlier_have_passed || (only_undoes && (holds_undone(own) || !is_behind(own))),
            max_soak: is_hurried.then_some(if only_undoes { Period::ZERO } else { HURRIED_SOAK }),
            unprojected: &status.unprojected,
            taken: write(observed, &spec.config_map, observed.live).err(),
        };
        let planned = stage::plan(observed, spec, own, &turn);
        status.stages[place] = planned.status;
        earlier_have_passed &= has_passed(&status, &status.stages[place]);
        actions.extend(planned.steps);
        again = again.into_iter().chain(planned.again).min();
    }
    let (mut steps, troubles) = writes(observed, &status, &contents);
    steps.extend(actions);
    let blocking = troubles.iter().find(|(reason, _)| *reason != CONTENT_LOST);
    status.blocked = blocking.map(|(_, message)| message.clone());
    let is_stopped = matches!(phase(&status), Phase::Failed | Phase::Blocked);
    Plan {
        again: again.or(is_stopped.then_some(STOPPED_POLL)),
        status,
        steps,
        troubles,
    }
}

/// Log index of the oldest content that a stage has last passed.
pub(super) fn delivered_revision(status: &RolloutStatus) -> i64 {
    let delivered = status.stages.iter().map(|stage| stage.delivered_revision);
    delivered.min().unwrap_or(status.revision)
}

/// All content at hand, by its computed digest: an edited `ConfigMap` is the copy of nothing.
fn contents(observed: &Observed<'_>) -> BTreeMap<String, Files> {
    let stored = observed.config_maps.values().map(files_of);
    let all = stored.chain([observed.live.clone()]);
    all.map(|files| (digest(&files), files)).collect()
}

/// The status of a new rollout. Workloads are taken to run what their `ConfigMap`s hold, so only those that lack what is
/// published get a turn.
fn adopted(observed: &Observed<'_>) -> RolloutStatus {
    let mut status = RolloutStatus {
        config_map_name: observed.name.to_owned(),
        digest: digest(observed.live),
        revision: revision(observed.live.index),
        first_revision: 0,
        changes: Vec::new(),
        replaced: Vec::new(),
        unprojected: Vec::new(),
        blocked: None,
        stages: Vec::new(),
    };
    status.stages = aligned(observed, &[], &status);
    status.first_revision = delivered_revision(&status);
    status
}

/// A status for each stage of the spec. A new stage begins with what its `ConfigMap` holds, or else with the content of the
/// stage after it.
fn aligned(observed: &Observed<'_>, old: &[StageStatus], status: &RolloutStatus) -> Vec<StageStatus> {
    let content = |stage: &StageStatus| (stage.digest.clone(), stage.revision);
    let mut of_next = old.last().map_or((status.digest.clone(), status.revision), content);
    let mut stages = Vec::new();
    for spec in observed.stages.iter().rev() {
        let known = old.iter().find(|stage| stage.config_map_name == spec.config_map);
        let mut stage = known.cloned().unwrap_or_else(|| {
            let (digest, revision) = projected(observed, &spec.config_map, status).unwrap_or(of_next.clone());
            StageStatus {
                config_map_name: spec.config_map.clone(),
                digest,
                revision,
                delivered_revision: revision,
                ..StageStatus::default()
            }
        });
        stage.name.clone_from(&spec.name);
        of_next = content(&stage);
        stages.insert(0, stage);
    }
    stages
}

/// Digest and log index of what the operator has projected into the `ConfigMap` `name`, if it is unedited.
fn projected(observed: &Observed<'_>, name: &str, status: &RolloutStatus) -> Option<(String, i64)> {
    write(observed, name, observed.live).ok()?;
    let map = observed.config_maps.get(name)?;
    let held = digest(&files_of(map));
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
    let is_inexact = observed
        .publications
        .iter()
        .any(|found| found.index > observed.live.index);
    if is_inexact || status.stages.iter().any(|stage| !stage.pending_undos.is_empty()) {
        return;
    }
    let (live, index) = (digest(observed.live), revision(observed.live.index));
    let newer = History::between(&observed.publications, status.revision, index);
    let is_running = phase(status) == Phase::Running;
    if live == status.digest {
        // Changes that leave the content as it is. The live index would move with every write anywhere in the cluster.
        if let Some(last) = newer.iter().next_back().filter(|_| !is_running) {
            status.revision = revision(last.index);
            remember(&mut status.replaced, newer.changes().filter(|found| found.is_replaced));
            remember(
                &mut status.unprojected,
                newer.changes().filter(|found| !found.is_replaced),
            );
        }
        return;
    }
    let all = History::between(&observed.publications, delivered_revision(status), index);
    let mut replaced = all.iter().filter(|found| found.is_replaced);
    let is_abandoned = newer.iter().any(|found| found.is_undo)
        || replaced.any(|found| status.changes.contains(&revision(found.index)))
        || !contents.contains_key(&status.digest);
    if is_running && !is_abandoned {
        return;
    }
    let changes = all.changes().rev().filter(|found| !found.is_replaced);
    status.changes = changes.take(MAX_CHANGES).map(|found| revision(found.index)).collect();
    let is_lost = |found: &&Publication| found.is_replaced && !status.unprojected.contains(&revision(found.index));
    remember(&mut status.replaced, all.changes().filter(is_lost));
    (status.digest, status.revision) = (live, index);
}

/// Adds the log indexes of `changes` to `indexes`, of which the newest stay.
fn remember<'a>(indexes: &mut Vec<i64>, changes: impl Iterator<Item = &'a Publication>) {
    indexes.extend(changes.map(|found| revision(found.index)));
    indexes.sort_unstable();
    indexes.dedup();
    indexes.drain(..indexes.len().saturating_sub(MAX_CHANGES));
}

/// The writes that give each `ConfigMap` the content that `status` names. Snapshots come first, since a stage's `ConfigMap`
/// may hold the only copy.
fn writes(
    observed: &Observed<'_>,
    status: &RolloutStatus,
    contents: &BTreeMap<String, Files>,
) -> (Vec<Step>, Vec<Trouble>) {
    let held = status.stages.iter().map(|stage| (&stage.digest, stage.revision));
    let held: BTreeMap<_, _> = held.chain([(&status.digest, status.revision)]).collect();
    let snapshots = held
        .into_iter()
        .filter(|(digest, _)| contents.contains_key(*digest))
        .map(|(digest, at)| (snapshot(observed.name, digest), digest, at));
    let stages = status.stages.iter();
    let stages = stages.map(|stage| (stage.config_map_name.clone(), &stage.digest, stage.revision));
    let (mut steps, mut troubles) = (Vec::new(), Vec::new());
    for (name, digest, at) in snapshots.chain(stages) {
        let Some(files) = contents.get(digest) else {
            let message = format!(
                "ConfigMap {name} and its snapshot {} were both edited or deleted. It is written again at its stage's next turn",
                snapshot(observed.name, digest)
            );
            troubles.push((CONTENT_LOST, message));
            continue;
        };
        let files = Files {
            index: at.unsigned_abs(),
            ..files.clone()
        };
        match write(observed, &name, &files) {
            Ok(Write::Nothing) => {}
            Ok(write) => steps.push(Step::Write(write)),
            Err(trouble) => troubles.push(trouble),
        }
    }
    (steps, troubles)
}

fn write(observed: &Observed<'_>, name: &str, files: &Files) -> Result<Write, Trouble> {
    config_map::plan(observed.owner, name, files, observed.config_maps.get(name))
}

/// Records the API server's answer to the restart of `workload`.
pub(super) fn record_restart(status: &mut RolloutStatus, workload: &WorkloadRef, denial: Option<&str>) {
    let all = status.stages.iter_mut().flat_map(|stage| &mut stage.workloads);
    for known in all.filter(|known| known.kind == workload.kind && known.name == workload.name) {
        stage::note_denial(known, denial.map(str::to_owned));
    }
}

/// Records the nodes' answer to the undo of the request `id`.
pub(super) fn record_undo(status: &mut RolloutStatus, id: &str, refusal: Option<&str>) {
    for stage in &mut status.stages {
        let Some(place) = stage.pending_undos.iter().position(|pending| pending == id) else {
            continue;
        };
        stage.pending_undos.remove(place);
        if let (Some(failure), Some(refusal)) = (&mut stage.failure, refusal) {
            *failure = format!("{failure}. Request {id} was not undone: {refusal}");
        }
    }
}
