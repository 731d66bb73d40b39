//! Keeps each stage's `ConfigMap`, and the snapshots that it is restored from, equal to the content that the status names.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::projection::Projection as Files;
use confman_crds::RolloutStatus;

use super::facts::Step;
use super::observed::Observed;
use crate::controllers::config_map::plan::{self as config_map, Trouble, Write, digest, files_of};
use crate::controllers::config_map::snapshot;

/// The reason of trouble that does not stop a rollout.
pub(super) const CONTENT_LOST: &str = "ContentLost";

/// The log index of each content that `status` names, by digest.
fn named(status: &RolloutStatus) -> BTreeMap<&String, i64> {
    let good = status.last_good.iter().filter(|good| !good.digest.is_empty());
    let stages = status.stages.iter().map(|stage| (&stage.digest, stage.revision));
    good.map(|good| (&good.digest, good.revision))
        .chain(stages)
        .chain([(&status.digest, status.revision)])
        .collect()
}

/// The snapshots that `status` needs.
pub(super) fn snapshots(status: &RolloutStatus) -> BTreeSet<String> {
    let digests = named(status).into_keys();
    digests
        .map(|digest| snapshot(&status.config_map_name, digest))
        .collect()
}

/// All content at hand, by its computed digest: an edited `ConfigMap` is the copy of nothing.
pub(super) fn available(observed: &Observed<'_>) -> BTreeMap<String, Files> {
    let stored = observed.config_maps.values().map(files_of);
    let all = stored.chain([observed.live.clone()]);
    all.map(|files| (digest(&files), files)).collect()
}

/// The writes that give each `ConfigMap` the content that `status` names. Snapshots come first, since a stage's `ConfigMap`
/// may hold the only copy.
pub(super) fn writes(
    observed: &Observed<'_>,
    status: &RolloutStatus,
    contents: &BTreeMap<String, Files>,
) -> (Vec<Step>, Vec<Trouble>) {
    let snapshots = named(status)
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

pub(super) fn write(observed: &Observed<'_>, name: &str, files: &Files) -> Result<Write, Trouble> {
    config_map::plan(observed.owner, name, files, observed.config_maps.get(name))
}
