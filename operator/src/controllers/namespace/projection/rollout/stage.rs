//! One stage's turn: restart its workloads, wait until they are ready, soak, and pass or fail.

use std::ops::RangeInclusive;
use std::time::Duration;

use confman_api::ids::Period;
use confman_api::projection::Publication;
use confman_crds::{DeliveryState as State, ROLLOUT_OPT_IN, StageStatus, WorkloadKind, WorkloadRef, WorkloadStatus};
use confman_translate::rollout::Stage;
use jiff::Timestamp;
use kube::ResourceExt as _;

use super::history::History;
use super::model::{Observed, Pod, Step, Workload, revision, revision_of, short};
use crate::controllers::namespace::model::Trouble;

/// Time between two looks at pods that are being replaced.
const POLL: Duration = Duration::from_secs(2);
/// The longest time between two looks at pods that soak.
const SOAK_POLL: Duration = Duration::from_secs(10);
/// A failed stage whose pods recover soaks at least this long: a crash-looping pod is ready now and then.
const RECOVERY_SOAK: Period = Period::from_secs(60);

/// What the rollout asks of a stage.
pub(super) struct Turn<'a> {
    /// Digest of the content that is rolled out.
    pub(super) digest: &'a str,
    /// Its log index.
    pub(super) revision: i64,
    /// Whether the stage may have that content.
    pub(super) is_due: bool,
    /// The longest soak, if an undo is waiting for it.
    pub(super) max_soak: Option<Period>,
    /// Log indexes of changes that no pod sees.
    pub(super) unprojected: &'a [i64],
    /// Why its `ConfigMap` cannot be written.
    pub(super) taken: Option<Trouble>,
}

/// What follows for a stage.
pub(super) struct Planned {
    pub(super) status: StageStatus,
    /// To be done after its `ConfigMap` is written.
    pub(super) steps: Vec<Step>,
    pub(super) again: Option<Duration>,
}

/// Decides.
pub(super) fn plan(observed: &Observed<'_>, spec: &Stage, old: &StageStatus, turn: &Turn<'_>) -> Planned {
    let workloads: Vec<_> = (0..spec.workloads.len())
        .map(|place| usable(observed, spec, place, turn))
        .collect();
    let mut status = old.clone();
    status.workloads = spec.workloads.iter().map(|name| known(old, name)).collect();
    if turn.is_due && status.digest != turn.digest {
        begin(observed, &mut status, &workloads, turn);
    }
    let is_current = status.digest == turn.digest;
    if is_current {
        status.revision = turn.revision;
    }
    let mut planned = Planned {
        status,
        steps: Vec::new(),
        again: None,
    };
    match planned.status.restart.clone() {
        Some(restart) if is_current && turn.is_due => {
            let abandoned = planned.status.delivered_revision.saturating_add(1)..=turn.revision;
            for (place, workload) in workloads.iter().enumerate() {
                let known = &mut planned.status.workloads[place];
                let step = workload.as_ref().ok().and_then(|workload| {
                    note_health(known, workload, &restart);
                    step(&spec.workloads[place], workload, &restart, &abandoned)
                });
                follow(known, workload, &restart);
                // The step is tried again, and its denial stands until it succeeds.
                let denial = known.denial.take().filter(|_| step.is_some());
                note_denial(known, denial);
                keep_deadline(known, workload, &restart, (spec.deadline, observed.now));
                planned.steps.extend(step);
            }
            fail(observed, old, &mut planned.status, &workloads, turn);
            planned.again = judge(observed, spec, &mut planned.status, &workloads, turn);
        }
        // Its turn was abandoned, and the next one has not come.
        Some(_) => stop_clocks(&mut planned.status),
        None => rest(&mut planned.status, &workloads),
    }
    planned.steps.extend(undos(observed, &mut planned.status));
    planned
}

/// The workload at `place` of the stage, or what keeps it from being restarted and the fix.
fn usable<'a>(observed: &'a Observed<'_>, spec: &Stage, place: usize, turn: &Turn<'_>) -> Result<&'a Workload, String> {
    let (name, owner, own) = (&spec.workloads[place], observed.owner.name_any(), &spec.config_map);
    let refused = |why: &str| Err(format!("{}.workloads[{place}]: {why}", spec.field));
    if let Some((_, message)) = &turn.taken {
        return Err(format!("{}.configMapName: {message}", spec.field));
    }
    let workload = match observed.workloads.get(name) {
        Some(Ok(workload)) => workload,
        Some(Err(why)) => return refused(why),
        None => return refused(&format!("there is no {name}. Create it, or remove it from the stage")),
    };
    if workload.opt_in.as_ref() != Some(&owner) {
        let namespace = observed.owner.namespace().unwrap_or_default();
        let object = name.to_string().to_lowercase();
        return refused(&format!(
            "{name} has not opted in. Add the annotation: kubectl -n {namespace} annotate --overwrite {object} {ROLLOUT_OPT_IN}={owner}"
        ));
    }
    let mut others = observed.stages.iter().filter(|other| other.config_map != *own);
    if let Some(other) = others.find(|other| workload.config_maps.contains(&other.config_map)) {
        let (used, stage) = (&other.config_map, &other.name);
        return refused(&format!(
            "{name} uses ConfigMap {used} of stage {stage}. Use {own} in its pod template instead"
        ));
    }
    if !workload.config_maps.contains(own) {
        return refused(&format!(
            "{name} does not use ConfigMap {own}. Add it to envFrom, env or volumes of its pod template"
        ));
    }
    Ok(workload)
}

fn known(old: &StageStatus, name: &WorkloadRef) -> WorkloadStatus {
    let mut all = old.workloads.iter();
    let found = all.find(|known| known.kind == name.kind && known.name == name.name);
    found.cloned().unwrap_or_else(|| WorkloadStatus {
        kind: name.kind,
        name: name.name.clone(),
        state: State::RollingOut,
        updated: 0,
        desired: 0,
        message: None,
        was_healthy: false,
        template: None,
        unready_since: None,
        denial: None,
    })
}

fn pods(workload: &Workload) -> &[Pod] {
    workload.pods.as_deref().unwrap_or_default()
}

fn crashes(workload: &Workload) -> bool {
    pods(workload).iter().any(|pod| pod.crash.is_some())
}

/// Whether no other rollout is under way, and all pods are ready but those that an autoscaler has just added.
fn is_healthy(workload: &Workload) -> bool {
    let is_starting = |pod: &Pod| pod.unready.is_some() && pod.is_young && !pod.lacks_node_or_image;
    let starting: i32 = pods(workload).iter().map(|pod| i32::from(is_starting(pod))).sum();
    let is_ready = workload.available >= workload.desired
        || (workload.available > 0 && workload.available + starting >= workload.desired);
    is_ready && workload.is_observed && workload.updated >= workload.total && !crashes(workload)
}

/// Notes how a workload is until it is restarted. Unless it is blocked, that follows the write of its `ConfigMap` at once,
/// so pods that turn unhealthy in between may have the change.
fn note_health(known: &mut WorkloadStatus, workload: &Workload, restart: &str) {
    if workload.restart.as_deref() == Some(restart) {
        return;
    }
    let is_unchanged = known.state != State::Waiting && known.template.as_ref() == Some(&workload.template);
    known.was_healthy = (known.was_healthy && is_unchanged) || is_healthy(workload);
    known.template = Some(workload.template.clone());
}

/// Notes whether the API server denies the restart of a workload, which blocks it.
pub(super) fn note_denial(known: &mut WorkloadStatus, denial: Option<String>) {
    if denial.is_some() && known.state != State::Failed {
        (known.state, known.message, known.unready_since) = (State::Waiting, denial.clone(), None);
    }
    known.denial = denial;
}

fn stop_clocks(status: &mut StageStatus) {
    status.soaking_since = None;
    for known in &mut status.workloads {
        known.unready_since = None;
    }
}

/// Gives the stage the new content.
fn begin(observed: &Observed<'_>, status: &mut StageStatus, workloads: &[Result<&Workload, String>], turn: &Turn<'_>) {
    let is_interrupted = status.restart.is_some();
    let since_passed = History::between(&observed.publications, status.delivered_revision, turn.revision);
    let is_of_last_turn = |found: &Publication| found.index <= status.revision.unsigned_abs();
    let is_undone = since_passed.iter().any(is_of_last_turn) && !since_passed.changes().any(is_of_last_turn);
    let has_failed = status.failure.is_some();
    for (known, workload) in status.workloads.iter_mut().zip(workloads) {
        // What an interrupted turn did to it does not count, if that is undone or only half rolled out.
        let is_excused = |workload: &&Workload| is_undone || !(has_failed || crashes(workload));
        known.was_healthy &= is_interrupted && workload.as_ref().is_ok_and(is_excused);
    }
    if has_failed {
        status.failed_revision = Some(status.revision);
    }
    turn.digest.clone_into(&mut status.digest);
    // With the digest alone, an undo would keep old pods that were recreated while the ConfigMap had the bad content.
    status.restart = Some(format!("{}-{}", turn.revision, short(turn.digest)));
    (status.failure, status.change_blamed) = (None, false);
    stop_clocks(status);
}

/// A stage that has passed.
fn rest(status: &mut StageStatus, workloads: &[Result<&Workload, String>]) {
    status.delivered_revision = status.revision;
    for (known, workload) in status.workloads.iter_mut().zip(workloads) {
        (known.state, known.desired, known.message) = match workload {
            Ok(workload) => (State::Delivered, workload.desired, without_pods(workload)),
            Err(why) => (State::Waiting, 0, Some(why.clone())),
        };
        (known.updated, known.was_healthy) = (known.desired, false);
        (known.template, known.denial) = (None, None);
    }
}

fn without_pods(workload: &Workload) -> Option<String> {
    (workload.desired == 0).then(|| "it has no replicas, so no pod has tested the change".to_owned())
}

/// Notes how far a workload has come with `restart`.
fn follow(known: &mut WorkloadStatus, workload: &Result<&Workload, String>, restart: &str) {
    let workload = match workload {
        Ok(workload) => workload,
        Err(why) => return (known.state, known.updated, known.message) = (State::Waiting, 0, Some(why.clone())),
    };
    let is_new = |pod: &&Pod| pod.restart.as_deref() == Some(restart);
    let (new, old): (Vec<_>, Vec<_>) = pods(workload).iter().partition(is_new);
    let about = |pod: &Pod, why: Option<&String>| Some(format!("pod {}: {}", pod.name, why?));
    let crash = new.iter().find_map(|pod| about(pod, pod.crash.as_ref()));
    let mut all = new.iter().chain(&old);
    let unready = all.find_map(|pod| about(pod, pod.unready.as_ref()));
    let is_counted = workload.restart.as_deref() == Some(restart) && workload.is_observed;
    let is_replaced = is_counted && workload.updated >= workload.desired.max(workload.total);
    known.desired = workload.desired;
    if is_counted {
        // Like `progressDeadlineSeconds`, the deadline counts from the last progress.
        if workload.updated > known.updated {
            known.unready_since = None;
        }
        known.updated = workload.updated;
    } else if workload.restart.as_deref() != Some(restart) {
        known.updated = 0;
    }
    (known.state, known.message) = match workload.hold {
        _ if crash.is_some() => (State::Failed, crash),
        _ if is_replaced && workload.available >= workload.desired && unready.is_none() => {
            (State::Soaking, without_pods(workload))
        }
        Some(hold) if is_counted && !is_replaced => (State::Waiting, Some(hold.to_owned())),
        Some(_) | None => (State::RollingOut, unready),
    };
}

/// The next write for a workload. Content with an `abandoned` log index has not passed its stage.
fn step(name: &WorkloadRef, workload: &Workload, restart: &str, abandoned: &RangeInclusive<i64>) -> Option<Step> {
    if workload.restart.as_deref() != Some(restart) {
        return Some(Step::Restart {
            workload: name.clone(),
            uid: workload.uid.clone(),
            restart: restart.to_owned(),
        });
    }
    // Before its controller has seen the template, it would recreate the pod as it was.
    if name.kind != WorkloadKind::StatefulSet || !workload.is_observed || workload.hold.is_some() {
        return None;
    }
    let stuck = pods(workload).iter().find(|pod| {
        let is_abandoned = revision_of(pod).is_some_and(|at| abandoned.contains(&at));
        pod.unready.is_some() && is_abandoned && pod.restart.as_deref() != Some(restart)
    })?;
    Some(Step::DeletePod {
        workload: name.clone(),
        name: stuck.name.clone(),
        uid: stuck.uid.clone(),
    })
}

/// Fails a workload that is late. The time before the restart, in which the operator may have been down, does not count.
fn keep_deadline(
    known: &mut WorkloadStatus,
    workload: &Result<&Workload, String>,
    restart: &str,
    (deadline, now): (Period, Timestamp),
) {
    let is_restarted = workload
        .as_ref()
        .is_ok_and(|found| found.restart.as_deref() == Some(restart));
    if known.state != State::RollingOut || !is_restarted {
        known.unready_since = None;
    } else if elapsed(&mut known.unready_since, now) > i64::from(deadline.as_secs()) {
        let why = known.message.take().map(|why| format!("; {why}")).unwrap_or_default();
        known.message = Some(format!("not ready within the deadline of {deadline}{why}"));
        known.state = State::Failed;
    }
}

/// Seconds since `time`, which becomes `now` if it is unset.
fn elapsed(time: &mut Option<String>, now: Timestamp) -> i64 {
    let since = time.as_deref().and_then(|text| text.parse().ok()).unwrap_or(now);
    *time = Some(since.to_string());
    now.duration_since(since).as_secs()
}

/// Passes the stage once it has soaked. Gives the time until the next look while it runs.
fn judge(
    observed: &Observed<'_>,
    spec: &Stage,
    status: &mut StageStatus,
    workloads: &[Result<&Workload, String>],
    turn: &Turn<'_>,
) -> Option<Duration> {
    let has = |state| status.workloads.iter().any(|known| known.state == state);
    let has_failed = status.failure.is_some();
    if has(State::Failed) || has(State::Waiting) || has(State::RollingOut) {
        // Only an unready pod, such as one that an autoscaler adds, lets the soak go on.
        let is_running = !has_failed && has(State::RollingOut);
        if has_failed || has(State::Waiting) {
            status.soaking_since = None;
        }
        return is_running.then_some(POLL);
    }
    let soak = match (has_failed, turn.max_soak) {
        (true, _) => spec.soak.max(RECOVERY_SOAK),
        (false, Some(max)) => spec.soak.min(max),
        (false, None) => spec.soak,
    };
    let left = i64::from(soak.as_secs()) - elapsed(&mut status.soaking_since, observed.now);
    if left > 0 || !status.pending_undos.is_empty() {
        let tenth = Duration::from_secs(soak.as_secs().into()) / 10;
        return Some(
            tenth
                .clamp(POLL, SOAK_POLL)
                .min(Duration::from_secs(left.max(1).unsigned_abs())),
        );
    }
    (status.restart, status.soaking_since) = (None, None);
    (status.failure, status.failed_revision, status.change_blamed) = (None, None, false);
    rest(status, workloads);
    None
}

/// Whether a pod with the restart annotation of its template crash-loops.
fn has_new_crash(workload: &Workload) -> bool {
    pods(workload)
        .iter()
        .any(|pod| pod.crash.is_some() && pod.restart == workload.restart)
}

/// Why the failure of a workload is not taken to be caused by the change.
fn other_cause(known: &WorkloadStatus, workload: &Workload) -> Option<&'static str> {
    let unready = || pods(workload).iter().filter(|pod| pod.unready.is_some());
    if !known.was_healthy {
        Some("the workload was unhealthy before")
    } else if known.template.as_ref() != Some(&workload.template) {
        Some("its pod template was changed during the rollout")
    } else if !has_new_crash(workload) && unready().next().is_some() && unready().all(|pod| pod.lacks_node_or_image) {
        Some("its pods wait for a node or an image")
    } else {
        None
    }
}

/// If a workload has failed, says why and decides what is undone for it. A failure with another cause does not hide the next.
fn fail(
    observed: &Observed<'_>,
    old: &StageStatus,
    status: &mut StageStatus,
    workloads: &[Result<&Workload, String>],
    turn: &Turn<'_>,
) {
    let is_first = status.failure.is_none();
    let failed = status.workloads.iter().zip(workloads).filter_map(|(known, workload)| {
        let workload = workload.as_ref().ok().filter(|_| known.state == State::Failed)?;
        // A missed deadline is judged once: a pod that gets its node afterwards is unready while it starts.
        let mut before = old.workloads.iter().filter(|before| before.state == State::Failed);
        let is_judged = !is_first && before.any(|before| (before.kind, &before.name) == (known.kind, &known.name));
        (!is_judged || has_new_crash(workload)).then(|| (known, other_cause(known, workload)))
    });
    let Some((failed, other_cause)) = failed.min_by_key(|(_, other_cause)| other_cause.is_some()) else {
        return;
    };
    if status.change_blamed || (!is_first && other_cause.is_some()) {
        return;
    }
    let why = failed.message.as_deref().unwrap_or_default();
    let cause = format!("stage {} failed: {:?} {}: {why}", status.name, failed.kind, failed.name);
    let history = History::between(&observed.publications, status.delivered_revision, status.revision);
    let has_failed_before = |found: &Publication| {
        status
            .failed_revision
            .is_some_and(|at| found.index <= at.unsigned_abs())
    };
    let is_own = |found: &&Publication| found.namespace.as_str() == observed.owner.spec.path;
    let undoable = history.changes().rev().filter(is_own);
    let undoable = undoable.filter(|found| !turn.unprojected.contains(&revision(found.index)));
    let undoable = undoable.filter(|found| found.auto_undo && !found.is_undone && !found.is_replaced);
    let undoable: Vec<_> = undoable
        .filter_map(|found| Some(found.request_id.as_ref()?.to_string()))
        .collect();
    let excuse = if other_cause.is_some() {
        other_cause
    } else if history.changes().any(has_failed_before) {
        Some("an earlier change has failed here and was not undone")
    } else if undoable.is_empty() {
        Some("this config namespace has no change with autoUndo in this rollout")
    } else {
        None
    };
    status.change_blamed = other_cause.is_none();
    if let Some(excuse) = excuse {
        status.failure = Some(format!("{cause}. Nothing is undone: {excuse}"));
    } else {
        (status.failure, status.pending_undos) = (Some(cause), undoable);
    }
}

/// The undos that are still to be sent. One whose publication the nodes no longer list is dropped.
fn undos(observed: &Observed<'_>, status: &mut StageStatus) -> Vec<Step> {
    let cause = status.failure.clone().unwrap_or_default();
    let undo = |id: &String| {
        let mut changes = observed.publications.iter().filter(|found| !found.is_undo);
        let change = changes.find(|found| found.request_id.as_ref().is_some_and(|own| own.as_str() == id))?;
        Some(Step::Undo {
            id: change.request_id.clone()?,
            digest: change.digest?,
            cause: cause.clone(),
        })
    };
    status.pending_undos.retain(|id| undo(id).is_some());
    status.pending_undos.iter().filter_map(undo).collect()
}
