//! Hands the rollouts of projections, and the watch, over to the nodes' ledger.
//!
//! The nodes wait for this in a namespace from before release 0.5, and in one that had those settings before an object
//! claimed it. The ledger takes the published values for good ones, and only the object's status and its `ConfigMap`s
//! tell whether they are. So [`plan`] lets the handover happen only if they are, or if someone accepts them.
//!
//! Until then, nothing writes the stages' `ConfigMap`s or restarts a pod for them. Snapshots, the `-rev-` `ConfigMap`s
//! with the last good files, stay for people to restore from.

mod outcomes;
mod plan;
#[cfg(test)]
mod tests;

use std::time::Duration;

use confman_api::projection::Publication;
use confman_api::rollout::{MoveRollout, RolloutState, RolloutStep};
use confman_api::rollout_settings::{RolloutScope, RolloutSettings};
use confman_crds::Projection;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::rollout::config_maps_of;

use self::plan::{Observed, ObservedProjection};
use super::RETRY_DELAY;
use super::model::facts::STALLED_POLL_INTERVAL;
use super::observe::RolloutOwner;
use super::status::RolloutProgress;
use crate::config_map::{self, source};
use crate::error::Error;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::reason::Cause;
use crate::rollout_phase::{is_undeclared, last_good_revision, unproven_revisions};

/// Whether the nodes, or the declaration of the settings, wait for a handover. The settings and the `ledger` are read separately, and can also differ
/// because of an edit between the two reads.
pub(super) fn is_awaited(
    settings: &RolloutSettings,
    ledger: Option<&RolloutState>,
    progress: &RolloutProgress,
) -> bool {
    if settings.is_empty() {
        return !progress.covers_all() && progress.rollouts.iter().any(is_undeclared);
    }
    let scope = ledger.map(|ledger| ledger.scope);
    let is_narrow = |scope: RolloutScope| scope == RolloutScope::Readers;
    settings.scope().is_some_and(|full| !is_narrow(full)) && scope.is_none_or(is_narrow)
}

/// Tries the handover, or reports what it waits for. Returns the requeue delay, which is zero once it has happened.
pub(super) async fn reconcile(
    owner: &RolloutOwner<'_>,
    settings: &RolloutSettings,
    ledger: Option<&RolloutState>,
    progress: &mut RolloutProgress,
) -> Result<Duration, Error> {
    let has_unsent_outcomes = outcomes::send_all(owner, progress).await?;
    let observed = observe(owner, settings, ledger, progress).await?;
    let planned = plan::plan(&observed);
    // The ledger's first run depends on this status, so it is stored first.
    progress.replace(planned.progress, owner).await?;

    let Some(up_to) = planned.adopt_up_to else {
        return Ok(STALLED_POLL_INTERVAL);
    };
    // The object's status may still lack settings that the nodes have. Their rollouts have not been looked at.
    let is_observed = |name: &String| observed.projections.iter().any(|it| it.name == *name);
    let has_observed_all =
        settings.rollouts.keys().all(is_observed) && (settings.watch.is_none() || owner.object.spec.watch.is_some());
    if has_unsent_outcomes || !has_observed_all {
        return Ok(RETRY_DELAY);
    }
    adopt(owner, up_to).await
}

async fn observe<'a>(
    owner: &RolloutOwner<'a>,
    settings: &RolloutSettings,
    ledger: Option<&RolloutState>,
    progress: &RolloutProgress,
) -> Result<Observed<'a>, Error> {
    let mut stored = progress.clone();
    // Progress of another cluster, or of a ledger that a restore has removed, says nothing about this log.
    stored
        .watch_progress
        .take_if(|it| ledger.is_none() && (it.rollout.is_some() || it.cluster_id != owner.cluster_id));

    let mut projections = Vec::new();
    for projection in owner.object.spec.projections.iter().filter(|it| it.rollout.is_some()) {
        projections.push(Box::pin(observe_projection(owner, projection, &stored)).await?);
    }

    let mut watched = Vec::new();
    if let Some(watch) = stored.watch_progress.as_ref().filter(|_| ledger.is_none())
        && watch.delivered_revision < watch.revision
        && owner.object.spec.watch.is_some()
    {
        watched = list_publications(owner, true, watch.delivered_revision, watch.revision.unsigned_abs()).await?;
    }

    Ok(Observed {
        owner: owner.object,
        cluster_id: owner.cluster_id,
        has_reader_changes: ledger.is_some_and(|ledger| !ledger.view.changes.is_empty()),
        is_declared: !settings.is_empty(),
        stored,
        projections,
        watched,
    })
}

async fn observe_projection(
    owner: &RolloutOwner<'_>,
    projection: &Projection,
    stored: &RolloutProgress,
) -> Result<ObservedProjection, Error> {
    let mut found = ObservedProjection {
        name: projection.config_map_name.clone(),
        files: source::fetch_files(owner.object, projection, owner.node_client).await?,
        publications: Vec::new(),
        config_maps: Vec::new(),
    };
    if found.files.is_err() {
        return Ok(found);
    }

    if let Some(record) = plan::find_record(stored, &found.name) {
        // They are listed after the files were read, so that none that those include is missed.
        let before_unproven = unproven_revisions(record).map(|revision| revision - 1);
        let after = before_unproven.fold(last_good_revision(record), i64::min);
        let is_effective = owner.object.is_effective(projection);
        found.publications = list_publications(owner, is_effective, after, u64::MAX).await?;
        return Ok(found);
    }

    for name in config_maps_of(projection) {
        match config_map::read(owner.object, &name, owner.context).await {
            Ok(existing) => found.config_maps.push(existing),
            Err(error) => found.files = Err(classify_denial(owner, error)?),
        }
    }
    Ok(found)
}

async fn list_publications(
    owner: &RolloutOwner<'_>,
    is_effective: bool,
    after: i64,
    up_to: u64,
) -> Result<Vec<Publication>, Error> {
    let client = owner.node_client;
    let listed = client.list_publications(&owner.path, is_effective, after.unsigned_abs(), up_to);
    listed.await.map_err(Error::node("list what was published"))
}

/// The nodes refuse if anything was published after `up_to`, which the next run then takes into account.
async fn adopt(owner: &RolloutOwner<'_>, up_to: u64) -> Result<Duration, Error> {
    let command = MoveRollout {
        namespace: owner.path.clone(),
        revision: 0,
        step: RolloutStep::Adopt { up_to },
        batch: None,
    };
    let response = owner.node_client.move_rollout(&command).await;
    Ok(match classify_response(response, "hand over a rollout")? {
        CommandResult::Accepted(_) => Duration::ZERO,
        CommandResult::Refused(_, why) => {
            tracing::info!(namespace = %owner.path, why, "the nodes do not take a rollout over yet");
            STALLED_POLL_INTERVAL
        }
    })
}

/// Deletes the snapshots after the handover. The nodes then let values be erased, and do not know of these copies.
pub(super) async fn delete_snapshots(owner: &RolloutOwner<'_>) -> Result<(), Error> {
    let projections = &owner.object.spec.projections;
    let in_use: Vec<_> = projections.iter().flat_map(config_maps_of).collect();
    let staged = || projections.iter().filter(|it| it.rollout.is_some());
    let is_snapshot = |name: &str| {
        staged().any(|it| CopyKind::Snapshot.is_copy(&it.config_map_name, name))
            && !in_use.iter().any(|used| used == name)
    };
    let cached = owner.context.projections.owned_names(owner.object);
    if staged().next().is_none() || cached.is_some_and(|names| !names.iter().any(|name| is_snapshot(name))) {
        return Ok(());
    }
    // The ledger's planner reports a lack of access to `ConfigMap`s, and must not be kept from running.
    let deleted = config_map::delete_unused(owner.object, is_snapshot, owner.context).await;
    deleted.or_else(|error| classify_denial(owner, error).map(drop))
}

fn classify_denial(owner: &RolloutOwner<'_>, error: Error) -> Result<Cause, Error> {
    config_map::classify_denial(error, owner.object, owner.context)
}
