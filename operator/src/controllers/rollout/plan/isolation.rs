//! Keeps ordinary changes queued while a canary could not get a copy of its own, as it otherwise does.

use confman_crds::{CANARY_LABEL, ReaderProgress};
use kube::ResourceExt as _;

use crate::controllers::rollout::model::observed::{Observed, PodAdmission, StagedProjection};

/// Remembers in `own` whether there has been pod admission, and returns why ordinary changes must not start.
pub(super) fn find_obstacle(observed: &Observed<'_>, own: &mut ReaderProgress) -> Option<String> {
    let has_lost_label = own.had_pod_admission && observed.pod_admission == PodAdmission::Unlabelled;
    own.had_pod_admission = has_lost_label || observed.pod_admission == PodAdmission::On;
    if has_lost_label {
        return Some(format!(
            "the Kubernetes namespace has lost the label that keeps a change to its canary. Set it to false to go on without, or \
             restore it: kubectl label namespace {} {CANARY_LABEL}=true",
            observed.owner.namespace().unwrap_or_default()
        ));
    }
    let awaits_change = |projection: &&StagedProjection| {
        let upcoming = projection.upcoming(&observed.state).map(|content| &content.digest);
        projection.is_updating && upcoming != digest_at(observed, projection, observed.bake())
    };
    let updating = observed
        .projections
        .iter()
        .find(awaits_change)
        .filter(|_| !observed.is_urgent())?;
    Some(format!(
        "Kubernetes is still replacing pods for a deploy of ConfigMap {}. Wait for that, roll it back, or make the change urgent",
        updating.name
    ))
}

/// Whether a stage tests a change of a `ConfigMap` whose new pods get a deploy's copy instead.
pub(super) fn is_overtaken_by_deploy(observed: &Observed<'_>) -> bool {
    let mut updating = observed.projections.iter().filter(|projection| projection.is_updating);
    updating.any(|projection| digest_at(observed, projection, 0) != digest_at(observed, projection, observed.bake()))
}

fn digest_at<'p>(observed: &Observed<'_>, projection: &'p StagedProjection, position: usize) -> Option<&'p String> {
    Some(&observed.content(projection, position)?.as_ref().ok()?.digest)
}
