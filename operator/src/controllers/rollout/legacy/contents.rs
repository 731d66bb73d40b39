//! Plans the `ConfigMap` writes of a rollout. Each stage's `ConfigMap` gets the content (the rendered files) that the
//! status assigns to it, and each content in use is kept in a snapshot `ConfigMap` to restore from.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::projection::Projection as Files;
use confman_crds::RolloutStatus;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::text::short_digest;

use super::observed::Observed;
use crate::config_map::plan::{self as config_map, ConfigMapWrite, content_digest, to_projection};
use crate::controllers::rollout::model::facts::Step;
use crate::reason::{Cause, Reason};

/// Maps the digest of each content that `status` references to its log index.
fn referenced_contents(status: &RolloutStatus) -> BTreeMap<&String, i64> {
    let last_good = status.last_good.iter().filter(|last_good| !last_good.digest.is_empty());
    let stages = status.stages.iter().map(|stage| (&stage.digest, stage.revision));
    last_good
        .map(|last_good| (&last_good.digest, last_good.revision))
        .chain(stages)
        .chain([(&status.digest, status.revision)])
        .collect()
}

/// Returns the names of the snapshot `ConfigMap`s that `status` needs.
pub(super) fn required_snapshots(status: &RolloutStatus) -> BTreeSet<String> {
    let digests = referenced_contents(status).into_keys();
    digests
        .map(|digest| snapshot_name(&status.config_map_name, digest))
        .collect()
}

/// Returns the published content and that of every existing `ConfigMap`, by digest. The digest is computed rather than
/// read from an annotation, so that an edited `ConfigMap` is never mistaken for an intact copy.
pub(super) fn available_contents(observed: &Observed<'_>) -> BTreeMap<String, Files> {
    let stored = observed.config_maps.values().map(to_projection);
    let all = stored.chain([observed.live_content.clone()]);
    all.map(|files| (content_digest(&files), files)).collect()
}

/// Plans the writes that give each `ConfigMap` its content from `status`, and returns them with the reasons for any
/// that are impossible. Snapshots are written first, since a stage's `ConfigMap` may hold the only copy of its content.
pub(super) fn plan_writes(
    observed: &Observed<'_>,
    status: &RolloutStatus,
    contents: &BTreeMap<String, Files>,
) -> (Vec<Step>, Vec<Cause>) {
    let snapshots = referenced_contents(status)
        .into_iter()
        .filter(|(digest, _)| contents.contains_key(*digest))
        .map(|(digest, revision)| (snapshot_name(observed.projection_name, digest), digest, revision));
    let stages = status.stages.iter();
    let stages = stages.map(|stage| (stage.config_map_name.clone(), &stage.digest, stage.revision));
    let (mut steps, mut failures) = (Vec::new(), Vec::new());
    for (name, digest, revision) in snapshots.chain(stages) {
        let Some(files) = contents.get(digest) else {
            let message = format!(
                "ConfigMap {name} and its snapshot {} were both edited or deleted. It is written again at its stage's next turn",
                snapshot_name(observed.projection_name, digest)
            );
            failures.push(Reason::ContentLost.with(message));
            continue;
        };
        let files = Files {
            index: revision.unsigned_abs(),
            ..files.clone()
        };
        match plan_config_map_write(observed, &name, &files) {
            Ok(ConfigMapWrite::UpToDate) => {}
            Ok(write) => steps.push(Step::Write(write)),
            Err(failure) => failures.push(failure),
        }
    }
    (steps, failures)
}

pub(super) fn plan_config_map_write(
    observed: &Observed<'_>,
    name: &str,
    files: &Files,
) -> Result<ConfigMapWrite, Cause> {
    // The files of a snapshot do not name their store.
    let mut files = files.clone();
    files.store.clone_from(&observed.live_content.store);
    config_map::plan_write(observed.owner, name, &files, observed.config_maps.get(name))
}

/// Names the `ConfigMap` that keeps the content with `digest`. The nodes render only the values that are published now.
pub(super) fn snapshot_name(projection: &str, digest: &str) -> String {
    CopyKind::Snapshot.name(projection, &short_digest(digest))
}
