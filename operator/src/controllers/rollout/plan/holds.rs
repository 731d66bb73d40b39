//! Keeps a rollout away from the `ConfigMap`s that are held, or that await their first values.
//!
//! After a restore from a backup, a `ConfigMap` can have newer content than the nodes know. It is then *held*: the
//! operator does not overwrite it. The planner treats its present content as the view of every stage, so no change
//! seems to affect its pods. The change that publishes this content again therefore passes at once, and the hold ends
//! when that change has become part of the last good values.

use confman_crds::StageStatus;
use k8s_openapi::api::core::v1::ConfigMap;

use crate::config_map::hold::is_held;
use crate::controllers::rollout::model::facts::{Facts, Pod, Workload};
use crate::controllers::rollout::model::observed::{Observed, StagedProjection};
use crate::reason::Cause;

#[derive(Clone, Copy)]
pub(super) struct Hold {
    /// Whether the changes in the ledger will end it.
    pub(super) is_ending: bool,
    /// Whether a running change is meant for this `ConfigMap`.
    pub(super) hides_change: bool,
    /// Whether this pass is the first to see this content held.
    pub(super) is_new: bool,
}

/// Decides whether `map`, which has the content `digest` and belongs to the stage at `position`, is held.
pub(super) fn find(
    observed: &Observed<'_>,
    projection: &StagedProjection,
    (map, digest): (&ConfigMap, &String),
    position: usize,
    stored: &StageStatus,
) -> Option<Hold> {
    let differs_at = |position| match observed.content(projection, position) {
        Some(Ok(content)) => is_held(observed.owner, map, &content.files),
        Some(Err(_)) | None => stored.held,
    };
    // If a hold ended during a bake, an undo would return the pods to the values of the backup.
    let stays = differs_at(position) || (stored.held && differs_at(observed.unreached()));
    let upcoming = projection.upcoming(&observed.state);
    let digest_at = |position| Some(&observed.content(projection, position)?.as_ref().ok()?.digest);
    stays.then(|| Hold {
        hides_change: digest_at(0) != digest_at(observed.unreached()),
        is_ending: upcoming.is_some_and(|content| !is_held(observed.owner, map, &content.files)),
        is_new: !stored.held || stored.digest != *digest,
    })
}

/// Whether ordinary changes must stay queued. They would pass untested, and reach no pod.
pub(super) fn blocks_queue(holds: impl Iterator<Item = Hold>) -> bool {
    let mut holds = holds.peekable();
    holds.peek().is_some() && holds.all(|hold| !hold.is_ending)
}

/// Returns why `projection` is not written yet. If pods run without its `ConfigMap`, nothing waits for that, and its
/// first values need a canary like any others.
pub(super) fn find_awaited<'p>(
    observed: &Observed<'_>,
    facts: &Facts,
    projection: &'p StagedProjection,
) -> Option<&'p Cause> {
    let awaited = projection.awaited.as_ref()?;
    let refers_to_it = |pod: &Pod| {
        projection
            .config_maps
            .iter()
            .any(|(name, _)| pod.config_maps.contains(name))
    };
    let mut pods = facts.workloads.values().flatten().flat_map(Workload::pods);
    let is_optional = projection.is_new(observed.owner) && pods.any(|pod| pod.is_ready && refers_to_it(pod));
    (!is_optional).then_some(awaited)
}
