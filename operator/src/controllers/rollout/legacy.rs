//! Runs the rollouts of projections, and the watch, for nodes whose ledger does not have them: before cluster version 5,
//! and afterwards until the changes that were in flight have settled. Their state is in the object's status.
//!
//! Here, "content" is the set of rendered files of a projection, identified by its digest, and the "last good" content
//! is the newest that finished its bake. Snapshot `ConfigMap`s keep the contents that are in use.

mod contents;
mod deferred;
mod events;
mod execute;
mod failed;
mod history;
mod observe;
mod observed;
mod outcomes;
mod plan;
mod stage;
mod target;
#[cfg(test)]
mod tests;
mod undos;
mod watch;

use std::collections::BTreeSet;
use std::time::Duration;

use super::model::observed::Observed;
use confman_api::cluster_version::Feature;
use confman_api::rollout::{MoveRollout, RolloutStep};
use confman_crds::{RolloutStatus, Watch, WatchProgress};
use confman_translate as translate;

use super::model::facts::{STALLED_POLL_INTERVAL, Step};
use super::observe::RolloutOwner;
use super::plan::config_maps::record_blocked;
use super::status::RolloutProgress;
use crate::config_map::{self, source};
use crate::error::Error;
use crate::names::cluster_version;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::rollout_phase::{has_passed, is_baking};

const UNSENT_OUTCOME_DELAY: Duration = Duration::from_secs(3);

impl RolloutProgress {
    async fn store_rollout(&mut self, status: &RolloutStatus, owner: &RolloutOwner<'_>) -> Result<(), Error> {
        self.store(None, std::slice::from_ref(status), owner).await
    }
}

/// Advances each projection's rollout and the watch, and returns their requeue delays. `declared_at` is the log index
/// of the namespace's settings.
pub(super) async fn advance(
    owner: &RolloutOwner<'_>,
    cluster_id: &str,
    declared_at: i64,
    progress: &mut RolloutProgress,
) -> Vec<Result<Option<Duration>, Error>> {
    // An error in one rollout must not keep the others from reverting a harmful change.
    let mut results = Vec::new();
    let seen = read_log_index(owner).await;
    for index in 0..owner.object.spec.projections.len() {
        results.push(Box::pin(advance_rollout(owner, index, progress)).await);
    }
    if let Some(settings) = &owner.object.spec.watch {
        let initial = watch::initial_progress(cluster_id, declared_at);
        results.push(Box::pin(advance_watch(owner, settings, initial, progress)).await);
    }
    let has_unsent = Box::pin(outcomes::send_all(owner, progress)).await;
    results.push(has_unsent.map(|has_unsent| has_unsent.then_some(UNSENT_OUTCOME_DELAY)));
    // A planner that has just finished one change asks to run again at once, and has not looked at the next one yet.
    let has_seen_all = results
        .iter()
        .all(|result| result.as_ref().is_ok_and(|delay| *delay != Some(Duration::ZERO)));
    if has_seen_all && is_at_rest(progress) {
        results.push(match seen {
            Ok(Some(up_to)) => hand_over(owner, up_to).await,
            Ok(None) => Ok(None),
            Err(error) => Err(error),
        });
    }
    results
}

/// Returns a log index up to which planners that run afterwards see every publish; `None` if the nodes cannot take over.
async fn read_log_index(owner: &RolloutOwner<'_>) -> Result<Option<u64>, Error> {
    if cluster_version(owner.cluster) < Feature::OneRollout.version() {
        return Ok(None);
    }
    let Some(projection) = owner
        .object
        .spec
        .projections
        .iter()
        .find(|found| found.rollout.is_some())
    else {
        // A watch withholds nothing, so a publish at the very moment of the handover only goes unmonitored.
        return Ok(Some(u64::MAX));
    };
    let files = source::fetch_files(owner.object, projection, owner.node_client, owner.context).await?;
    Ok(files.ok().map(|files| files.index))
}

fn is_at_rest(progress: &RolloutProgress) -> bool {
    let is_settled = |rollout: &RolloutStatus| {
        let has_passed_all = rollout
            .stages
            .iter()
            .all(|stage| has_passed(rollout, stage) && stage.failure.is_none());
        let owes_nothing =
            rollout.failed.is_empty() && rollout.deferred.is_empty() && rollout.pending_outcomes.is_empty();
        has_passed_all && owes_nothing && !is_baking(rollout) && rollout.blocked.is_none()
    };
    let mut watch = progress.watch_progress.iter().filter(|watch| watch.rollout.is_none());
    progress.rollouts.iter().all(is_settled)
        && watch.all(|watch| watch.delivered_revision >= watch.revision && watch.pending_outcomes.is_empty())
}

async fn hand_over(owner: &RolloutOwner<'_>, up_to: u64) -> Result<Option<Duration>, Error> {
    let command = MoveRollout {
        namespace: owner.path.clone(),
        revision: 0,
        step: RolloutStep::Adopt { up_to },
        batch: None,
    };
    Ok(Some(
        match classify_response(owner.node_client.move_rollout(&command).await, "hand over a rollout")? {
            CommandResult::Accepted(_) => Duration::ZERO,
            CommandResult::Refused(..) => STALLED_POLL_INTERVAL,
        },
    ))
}

/// The names of the snapshot `ConfigMap`s that `progress` needs.
pub(super) fn snapshots(progress: &RolloutProgress) -> BTreeSet<String> {
    let rollouts = progress.rollouts.iter().filter(|_| !progress.covers_all());
    rollouts.flat_map(contents::required_snapshots).collect()
}

/// Replaces a move that needs cluster version 5 with the nearest one that older nodes know.
pub(super) fn downgrade(observed: &Observed<'_>, steps: &mut Vec<Step>) {
    // Older nodes can only fail all tested changes at once. If just some are blamed and can be undone, the undo is
    // enough.
    let has_undo = steps.iter().any(|step| matches!(step, Step::Undo { .. }));
    steps.retain(|step| {
        let Step::Move(RolloutStep::Blame { changes, .. }) = step else {
            return true;
        };
        !has_undo || observed.tested().all(|change| changes.contains(&change.index))
    });
    steps.iter_mut().for_each(downgrade_step);
}

fn downgrade_step(step: &mut Step) {
    if let Step::Move(RolloutStep::Blame { cause, .. } | RolloutStep::Requeue { cause }) = step {
        *step = Step::Move(RolloutStep::Fail { cause: cause.clone() });
    } else if matches!(step, Step::Move(RolloutStep::Finish { .. })) {
        *step = Step::Move(RolloutStep::Advance);
    }
}

/// Advances the rollout of the projection at `index`, if it has one, and returns its requeue delay.
async fn advance_rollout(
    owner: &RolloutOwner<'_>,
    index: usize,
    progress: &mut RolloutProgress,
) -> Result<Option<Duration>, Error> {
    let projection = &owner.object.spec.projections[index];
    let invalid = |_| Error::Incomplete("valid rollout");
    let stages = translate::rollout::resolve_stages(index, projection).map_err(invalid)?;
    let bake = translate::rollout::bake_time(index, projection).map_err(invalid)?;
    if stages.is_empty() {
        return Ok(None);
    }

    let name = &projection.config_map_name;
    let attempt = async {
        let stored = progress.rollout(name).cloned();
        let observed = match owner.observe_rollout(projection, &stages, bake, stored).await? {
            Ok(observed) => observed,
            Err(failure) => return Ok(Err(failure)),
        };

        let workloads: Vec<_> = stages.iter().flat_map(|stage| stage.workloads.clone()).collect();
        let (mut status, actions) = owner
            .plan_with_facts(&workloads, |facts| plan::plan(&observed, facts))
            .await?;
        if let Some(old) = progress.rollout(name) {
            let publications = observed.held.iter().chain(&observed.publications);
            outcomes::queue_for_rollout(old, &mut status, publications, jiff::Timestamp::now());
        }
        execute::execute_rollout(owner, &observed, status, actions.steps, progress).await?;
        Ok(Ok(actions.requeue))
    };

    let failure = match attempt.await {
        Ok(Ok(requeue)) => return Ok(requeue),
        Ok(Err(failure)) => failure,
        Err(error) => config_map::classify_denial(error, owner.object, owner.context)?,
    };

    if let Some(mut status) = progress.rollout(name).cloned() {
        record_blocked(&mut status, failure);
        progress.store_rollout(&status, owner).await?;
    }
    Ok(Some(STALLED_POLL_INTERVAL))
}

/// Advances the watch, starting from `initial` unless progress is stored for this cluster ID.
async fn advance_watch(
    owner: &RolloutOwner<'_>,
    settings: &Watch,
    initial: WatchProgress,
    progress: &mut RolloutProgress,
) -> Result<Option<Duration>, Error> {
    let settings = translate::rollout::watch_settings(settings).map_err(|_| Error::Incomplete("valid watch"))?;
    let stored_progress = progress.watch_progress.clone();
    let stored_progress = stored_progress
        .filter(|it| it.cluster_id == initial.cluster_id)
        .unwrap_or(initial);
    let after = stored_progress.delivered_revision.unsigned_abs();
    let publications = owner
        .node_client
        .list_publications(&owner.path, true, after, u64::MAX)
        .await;
    let observed = watch::Observed {
        path: owner.path.as_str(),
        settings: &settings,
        stored_progress,
        publications: publications.map_err(Error::node("list what was published"))?,
    };
    let (mut next, actions) = owner
        .plan_with_facts(&settings.workloads, |facts| watch::plan(&observed, facts))
        .await?;
    let now = jiff::Timestamp::now();
    outcomes::queue_for_watch(&observed.stored_progress, &mut next, &observed.publications, now);
    super::execute::execute(
        owner,
        &observed.stored_progress,
        (next, Vec::new()),
        actions.steps,
        progress,
    )
    .await?;
    Ok(actions.requeue)
}
