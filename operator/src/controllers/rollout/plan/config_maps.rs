//! Gives each `ConfigMap` of a rollout the view of its stage, as the nodes render it.
//!
//! If canaries get copies of a `ConfigMap`, the `ConfigMap` itself has the view of the bake, and so keeps the last good
//! values until then. Otherwise it has the view of the first stage that uses it.
//!
//! In `plan`, three digests are compared: `content.digest` is what the `ConfigMap` should have, `current` what it has,
//! and `stage.digest` what the previous run meant it to have.

use std::time::Duration;

use confman_api::rollout_settings::DEFAULT_SOAK;
use confman_crds::{DeliveryState, ProjectionProblem, RolloutStatus, StageStatus};
use confman_translate::config_map::standing::Standing;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;

use super::health::SOAK_POLL_INTERVAL;
use super::holds::{self, Hold};
use crate::config_map::DENIAL_REASONS;
use crate::config_map::adopted::{Repair, last_repair};
use crate::config_map::hold::describe as describe_hold;
use crate::config_map::plan::{ConfigMapWrite, plan_write, to_projection};
use crate::controllers::rollout::model::facts::{Actions, Facts, STALLED_POLL_INTERVAL, Step, parse_time, to_duration};
use crate::controllers::rollout::model::groups::Group;
use crate::controllers::rollout::model::observed::{Content, Observed, StagedProjection};
use crate::reason::{Cause, Reason};
use crate::rollout_phase::saturating_i64;

/// One `ConfigMap` of a rollout.
pub(super) struct StagedMap<'a> {
    pub(super) name: &'a String,
    pub(super) projection: &'a StagedProjection,
    /// Position of the stage whose view it holds.
    pub(super) position: usize,
    /// The files that it has now; `None` if it does not exist.
    pub(super) current: Option<Content>,
    pub(super) last_repair: Option<Repair>,
    /// Whether the `ConfigMap` has the view of its stage. Until then, no pod is restarted for it.
    pub(super) is_written: bool,
    /// Whether it keeps its files for now, while an earlier stage tries a new setting.
    pub(super) is_deferred: bool,
    pub(super) hold: Option<Hold>,
    /// A time just before the view of its stage was written.
    pub(super) written_at: Option<Timestamp>,
}

/// Plans the writes of `projection`, adds its `ConfigMap`s to `maps`, and returns its status.
///
/// Each `ConfigMap` is written with its view, with three exceptions. One that awaits adoption gets the last good
/// values. A held one stays as it is. One whose files would change without a move of the ledger, as for a new format,
/// is *deferred* until the earlier stages are healthy with theirs.
pub(super) fn plan<'a>(
    observed: &Observed<'_>,
    facts: &Facts,
    projection: &'a StagedProjection,
    maps: &mut Vec<StagedMap<'a>>,
    actions: &mut Actions,
) -> RolloutStatus {
    let mut status = projection.stored.clone().unwrap_or_default();
    status.config_map_name.clone_from(&projection.name);
    let stored_stages = std::mem::take(&mut status.stages);

    // The `ConfigMap`s do not exist, and are not created until their values do. That does not block the rollout.
    if let Some(cause) = holds::find_awaited(observed, facts, projection) {
        status.blocked = None;
        status.problem = Some(to_problem(cause.clone()));
        actions.requeue_within(awaiting_interval(observed, projection));
        return status;
    }

    let stored_revision = observed.stored_progress.rollout.as_ref().map(|own| own.revision);
    // Whether the nodes' ledger has changed since the previous run, as by starting a stage.
    let has_moved = stored_revision != Some(saturating_i64(observed.state.view.revision));
    let steps_before = actions.steps.len();
    let mut problems = Vec::new();
    let mut are_earlier_settled = true;
    for (name, existing) in &projection.config_maps {
        let present = existing.as_ref().ok().and_then(Option::as_ref);
        if observed.awaits_adoption(name) {
            // It joins the rollout only with the last good values, since taking its keys back would empty it.
            match observed.content(projection, observed.unreached()) {
                Some(Ok(content)) => problems.extend(write(observed, name, content, present, actions).err()),
                Some(Err(cause)) => problems.push(cause.clone()),
                None => {}
            }
            continue;
        }

        let group = first_user(observed, facts, name);
        let has_copies = observed.uses_copies() && group.is_some_and(Group::has_restart);
        let position = group
            .filter(|_| !has_copies)
            .map_or(observed.bake(), |group| group.position);

        let stored = stored_stages.iter().find(|stage| stage.config_map_name == *name);
        let mut stage = stored.cloned().unwrap_or_default();
        stage.config_map_name.clone_from(name);
        group.map_or("all", |group| &group.name).clone_into(&mut stage.name);
        let files = present.map(|map| Content::from(to_projection(map)));
        let current = files.as_ref().map(|content| content.digest.clone());
        // A `ConfigMap` that joins the rollout may lack a change that was published just before. That follows the stages too.
        if let Some(current) = current.as_ref().filter(|_| stored.is_none()) {
            stage.digest.clone_from(current);
            stage.deferred = true;
        }

        let mut is_written = false;
        let was_deferred = std::mem::take(&mut stage.deferred);
        let is_unreached = observed.position().is_none_or(|reached| reached < position);
        // A write may be deferred while an earlier stage is not yet healthy with its files. It is not if the attempt
        // has reached this stage, or if the ledger has just moved and the write was not deferred already.
        let may_wait = (was_deferred || !has_moved) && !are_earlier_settled && is_unreached;
        let hold = present
            .zip(current.as_ref())
            .and_then(|map| holds::find(observed, projection, map, position, &stage));
        stage.held = hold.is_some();

        match (observed.content(projection, position), existing) {
            // It counts as written, so that the change which ends the hold can pass its stages.
            _ if stage.held => {
                problems.push(describe_hold(observed.owner, name));
                stage.digest = current.unwrap_or_default();
                is_written = true;
            }
            // The nodes have reported no view for this position.
            (None, _) => {}
            (Some(Err(cause)), _) | (_, Err(cause)) => problems.push(cause.clone()),
            // New files without a move of the ledger come from a setting, such as the format. They follow the stages too.
            (Some(Ok(content)), Ok(_))
                if content.digest != stage.digest && current.as_ref() == Some(&stage.digest) && may_wait =>
            {
                stage.deferred = true;
                actions.requeue_within(SOAK_POLL_INTERVAL);
            }
            (Some(Ok(content)), Ok(_)) => {
                problems.extend(write(observed, name, content, present, actions).err());
                // A paused `ConfigMap` holds up neither the changes of others, nor its own in a stage, which needs only a copy.
                let is_paused =
                    present.is_some_and(|map| Standing::of_metadata(observed.owner, &map.metadata).is_paused);
                let last_good = observed.content(projection, observed.unreached());
                let is_unchanged = matches!(last_good, Some(Ok(good)) if good.digest == content.digest);
                is_written = current.as_ref() == Some(&content.digest) || (is_paused && is_unchanged);

                if stage.digest != content.digest {
                    stage.digest.clone_from(&content.digest);
                    stage.revision = saturating_i64(content.files.index);
                }
                // Each change of the status causes a reconcile, so a write that keeps failing renews this only now and then.
                let age = parse_time(stage.started_at.as_ref()).map(|at| facts.now.duration_since(at).unsigned_abs());
                let is_new = stored.is_none_or(|stored| stored.digest != content.digest);
                if !is_written && (is_new || age.is_none_or(|age| age > SOAK_POLL_INTERVAL)) {
                    stage.started_at = Some(facts.now.to_string());
                }
            }
        }

        are_earlier_settled &= is_written && has_settled(&stage, group, facts.now);
        let written_at = parse_time(stage.started_at.as_ref());
        maps.push(StagedMap {
            name,
            projection,
            position,
            current: files,
            last_repair: present.and_then(last_repair),
            is_written,
            is_deferred: stage.deferred,
            written_at,
            hold,
        });
        status.stages.push(stage);
    }

    let has_writes = actions.steps.len() > steps_before;
    record_problems(observed, problems, has_writes, &mut status);
    if status.problem.is_some() {
        actions.requeue_within(STALLED_POLL_INTERVAL);
    }
    status
}

/// How often to look for awaited values. A `ConfigMap` that has existed before was uninstalled and may stay away for
/// good, so it is polled less often.
fn awaiting_interval(observed: &Observed<'_>, projection: &StagedProjection) -> Duration {
    if projection.is_new(observed.owner) {
        SOAK_POLL_INTERVAL
    } else {
        STALLED_POLL_INTERVAL
    }
}

fn record_problems(observed: &Observed<'_>, mut problems: Vec<Cause>, has_writes: bool, status: &mut RolloutStatus) {
    // A denied write is retried, and the denial stays in the status until it succeeds.
    let is_denial = |problem: &ProjectionProblem| DENIAL_REASONS.contains(&Reason::from(problem.reason.as_str()));
    let mut copies = observed.stored_progress.rollout.iter().flat_map(|own| &own.copies);
    let is_writing = has_writes || copies.any(|name| !observed.copies.contains_key(name));
    if !status.problem.as_ref().is_some_and(is_denial) || !is_writing {
        problems.dedup();
        let blocker = problems.iter().find(|cause| cause.reason != Reason::AdoptionPending);
        status.blocked = blocker.map(|cause| cause.message.clone());
        status.problem = Cause::combine(&problems).map(to_problem);
    }
}

/// Plans the write that gives `content` to the `ConfigMap` `name`, unless it has that.
pub(super) fn write(
    observed: &Observed<'_>,
    name: &str,
    content: &Content,
    existing: Option<&ConfigMap>,
    actions: &mut Actions,
) -> Result<(), Cause> {
    let write = plan_write(observed.owner, name, &content.files, existing)?;
    if write != ConfigMapWrite::UpToDate {
        actions.steps.push(Step::Write(write));
    }
    Ok(())
}

/// Finds the stage that owns the `ConfigMap` `name`, or else the first that restarts a workload which uses it.
fn first_user<'o>(observed: &'o Observed<'_>, facts: &Facts, name: &String) -> Option<&'o Group> {
    let restarts_user = |group: &&Group| {
        let mut workloads = group
            .workloads
            .iter()
            .filter_map(|listed| facts.workloads.get(listed))
            .flatten();
        group.has_restart() && workloads.any(|workload| workload.config_maps.contains(name))
    };
    let owner = observed.groups.iter().find(|group| group.config_map() == Some(name));
    owner.or_else(|| observed.groups.iter().find(restarts_user))
}

/// Whether the pods of `stage` have been replaced, and are healthy a soak after its `ConfigMap` was written.
fn has_settled(stage: &StageStatus, group: Option<&Group>, now: Timestamp) -> bool {
    let soak = to_duration(group.and_then(|group| group.soak).unwrap_or(DEFAULT_SOAK));
    let has_soaked = parse_time(stage.started_at.as_ref()).is_none_or(|at| now.duration_since(at) >= soak);
    // A workload at zero replicas has nothing to show, unless it is blocked.
    let mut workloads = stage
        .workloads
        .iter()
        .filter(|workload| workload.desired > 0 || workload.state == DeliveryState::Waiting);
    workloads.all(|workload| has_soaked && workload.state == DeliveryState::Delivered && workload.crash_loop.is_none())
}

/// Records that the content cannot be read or written, which blocks the rollout.
pub(crate) fn record_blocked(status: &mut RolloutStatus, cause: Cause) {
    status.blocked = Some(cause.message.clone());
    status.problem = Some(to_problem(cause));
}

pub(crate) fn to_problem(Cause { reason, message }: Cause) -> ProjectionProblem {
    let reason = reason.to_string();
    ProjectionProblem { reason, message }
}
