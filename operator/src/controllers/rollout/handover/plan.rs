//! Decides whether the ledger may take the published values for good ones.
//!
//! A *record* is an entry of `status.rollouts` with stages, which says how far the projection's rollout had come. Its
//! last good files decide which changes are unproven (`rollout_phase/handover.rs`). Without a record, the last stage's
//! `ConfigMap` stands for those files.

use std::cmp::Reverse;

use confman_api::digest::Digest;
use confman_api::ids::RequestId;
use confman_api::projection::{Projection as Files, Publication};
use confman_api::rollout::direct_write_index;
use confman_crds::{
    ConfigNamespace, GoodContent, PROJECTION_DIGEST_ANNOTATION, ROLLOUT_RETRY_ANNOTATION, RolloutStatus, StageStatus,
    WatchProgress,
};
use confman_translate::config_map::standing::Standing;
use confman_translate::text::short_digest;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use crate::config_map::hold::is_held;
use crate::config_map::plan::{content_digest, to_projection};
use crate::controllers::rollout::plan::blame::Source;
use crate::controllers::rollout::plan::config_maps::to_problem;
use crate::controllers::rollout::plan::pass::set_listed;
use crate::controllers::rollout::status::RolloutProgress;
use crate::reason::{Cause, Reason};
use crate::rollout_phase::{is_unproven, saturating_i64};

const MAX_NAMED_CHANGES: usize = 3;

pub(super) struct Observed<'a> {
    pub(super) owner: &'a ConfigNamespace,
    pub(super) cluster_id: &'a str,
    pub(super) stored: RolloutProgress,
    /// The projections that have a `rollout`.
    pub(super) projections: Vec<ObservedProjection>,
    /// The publications whose watch had not ended well.
    pub(super) watched: Vec<Publication>,
    /// Whether a ledger for `spec.rollout` alone has unfinished changes. The nodes refuse the handover until they end.
    pub(super) has_reader_changes: bool,
    /// Whether the nodes have the rollout settings. If not, they start a ledger by themselves once they get them.
    pub(super) is_declared: bool,
}

pub(super) struct ObservedProjection {
    pub(super) name: String,
    /// The published files, or why they or the `ConfigMap`s cannot be read.
    pub(super) files: Result<Files, Cause>,
    /// With a record, the publications from its oldest unproven change on.
    pub(super) publications: Vec<Publication>,
    /// Without a record, the `ConfigMap` of each stage.
    pub(super) config_maps: Vec<Option<ConfigMap>>,
}

pub(super) struct Planned {
    pub(super) progress: RolloutProgress,
    /// Set if the ledger may take over, with the log index up to which the published values were looked at.
    pub(super) adopt_up_to: Option<u64>,
}

pub(super) fn plan(observed: &Observed<'_>) -> Planned {
    let mut progress = observed.stored.clone();
    let mut adopt_up_to = None;
    if let Some(cause) = find_obstacle(observed) {
        record_obstacle(observed, cause, &mut progress);
    } else {
        prepare_for_ledger(observed, &mut progress);
        // A watch withholds nothing, so a publish at the very moment of its handover only goes unmonitored.
        let indexes = observed.files().map(|files| files.index);
        adopt_up_to = observed.is_declared.then(|| indexes.min().unwrap_or(u64::MAX));
    }
    Planned { progress, adopt_up_to }
}

pub(super) fn find_record<'p>(progress: &'p RolloutProgress, name: &str) -> Option<&'p RolloutStatus> {
    progress.rollout(name).filter(|record| !record.stages.is_empty())
}

impl Observed<'_> {
    fn files(&self) -> impl Iterator<Item = &Files> {
        self.projections.iter().filter_map(|it| it.files.as_ref().ok())
    }

    /// The unproven changes of `projection` that were not undone.
    fn changes_of<'s>(&'s self, projection: &'s ObservedProjection) -> impl Iterator<Item = &'s Publication> {
        let record = find_record(&self.stored, &projection.name);
        let changes = projection.publications.iter().filter(|it| is_change(it));
        changes.filter(move |it| record.is_some_and(|record| is_unproven(record, saturating_i64(it.index))))
    }

    /// Like [`Self::changes_of`], for all projections and the watch.
    fn changes(&self) -> impl Iterator<Item = &Publication> {
        let projected = self.projections.iter().flat_map(|it| self.changes_of(it));
        projected.chain(self.watched.iter().filter(|it| is_change(it)))
    }

    /// Whether the published `files` of `projection` hold nothing that has failed, or has yet to pass a stage.
    fn is_proven(&self, projection: &ObservedProjection, files: &Files) -> bool {
        let Some(record) = find_record(&self.stored, &projection.name) else {
            return is_in_last_stage(self.owner, &projection.config_maps, files);
        };
        let mut changes = self.changes_of(projection);
        if last_good_digest(record) == Some(&content_digest(files)) {
            // A change beneath a temporary value would reach every pod when that ends.
            return changes.all(|change| change.hidden_keys == 0);
        }
        // Only an undo, a setting or the way of rendering has altered the files.
        is_at_rest(record) && changes.next().is_none()
    }

    /// The value of the retry annotation that accepts exactly the present files, so that no earlier value does.
    fn acceptance(&self) -> String {
        let digests: Vec<_> = self.files().map(content_digest).collect();
        let watched: Vec<_> = self.watched.iter().map(|it| it.index).collect();
        let digest = Digest::of_canonical(&(digests, watched));
        format!("accept-{}", short_digest(&digest.to_string()))
    }

    fn is_accepted(&self) -> bool {
        self.owner.annotations().get(ROLLOUT_RETRY_ANNOTATION) == Some(&self.acceptance())
    }
}

fn is_change(publication: &Publication) -> bool {
    !publication.is_undo && !publication.is_undone
}

/// Whether a key still has the value of `change`, or will have it again when a temporary value ends.
fn is_in_effect(change: &Publication) -> bool {
    !change.is_replaced || change.hidden_keys > 0 || change.replaced_keys < change.projected_keys + change.withheld_keys
}

const fn is_idle(stage: &StageStatus) -> bool {
    stage.restart.is_none() && stage.failure.is_none()
}

/// A status from release 0.2 has no `lastGood`. Its last stage has those files, unless a change has reached it.
fn last_good_digest(record: &RolloutStatus) -> Option<&String> {
    let last_stage = record.stages.last().filter(|stage| is_idle(stage));
    let recorded = record.last_good.as_ref().map(|good| &good.digest);
    recorded.or(last_stage.map(|stage| &stage.digest))
}

fn is_at_rest(record: &RolloutStatus) -> bool {
    let has_passed = |stage: &StageStatus| stage.digest == record.digest && is_idle(stage);
    record.stages.iter().all(has_passed)
        && last_good_digest(record) == Some(&record.digest)
        && record.failed.is_empty()
        && record.deferred.is_empty()
}

/// Whether the last of the stages' `config_maps` has `files`, or none is one that the ledger would overwrite.
fn is_in_last_stage(owner: &ConfigNamespace, config_maps: &[Option<ConfigMap>], files: &Files) -> bool {
    let digest = content_digest(files);
    // The annotation tells what it had before an edit by hand.
    let has_files = |map: &ConfigMap| {
        content_digest(&to_projection(map)) == digest
            || map.annotations().get(PROJECTION_DIGEST_ANNOTATION) == Some(&digest)
    };
    let is_writable =
        |map: &ConfigMap| Standing::of_metadata(owner, &map.metadata).was_projected && !is_held(owner, map, files);
    config_maps.last().and_then(Option::as_ref).is_some_and(has_files) || !config_maps.iter().flatten().any(is_writable)
}

fn find_obstacle(observed: &Observed<'_>) -> Option<Cause> {
    let mut unproven = Vec::new();
    for projection in &observed.projections {
        match &projection.files {
            Err(cause) => return Some(cause.clone()),
            Ok(files) if !observed.is_proven(projection, files) => unproven.push(projection.name.as_str()),
            Ok(_) => {}
        }
    }
    let has_watched_change = observed.watched.iter().any(|it| is_change(it) && is_in_effect(it));
    if (!unproven.is_empty() || has_watched_change) && !observed.is_accepted() {
        return Some(describe_unproven(observed, &unproven));
    }
    observed.has_reader_changes.then(|| {
        Reason::AwaitingValues.with(format!(
            "the ConfigMaps of the projections' stages are written once spec.rollout has no running or failed change: \
             kubectl confman rollout status {}",
            observed.owner.name_any()
        ))
    })
}

/// Names what keeps the `projections` or the watch from the ledger, and both ways out.
fn describe_unproven(observed: &Observed<'_>, projections: &[&str]) -> Cause {
    let mut changes: Vec<_> = observed.changes().filter(|it| is_in_effect(it)).collect();
    changes.sort_by_key(|change| Reverse(change.index));
    changes.dedup_by_key(|change| change.index);
    let names = changes.iter().take(MAX_NAMED_CHANGES);
    let names: Vec<_> = names
        .map(|it| to_source(it).describe(&observed.owner.spec.path))
        .collect();
    let (problem, revert) = if names.is_empty() {
        let projections = projections.join(", ");
        let problem = format!("the published values have not passed the stages of ConfigMap {projections}");
        (problem, "Publish the values that its last stage has")
    } else {
        let more = if changes.len() > names.len() { " and more" } else { "" };
        let problem = format!("{}{more} did not finish the rollout or watch", names.join(", "));
        (problem, "Undo or revert that")
    };
    Reason::HandoverBlocked.with(format!(
        "{problem}, so the nodes do not take over. Until they do, no stage's ConfigMap is written, and no pod is \
         restarted or monitored for it. {revert}, or accept the published values without checks or automatic undo: \
         kubectl annotate --overwrite -n {} confignamespace {} {ROLLOUT_RETRY_ANNOTATION}={}",
        observed.owner.namespace().unwrap_or_default(),
        observed.owner.name_any(),
        observed.acceptance()
    ))
}

fn to_source(change: &Publication) -> Source<'_> {
    let id = change.request_id.as_ref();
    let id = id.filter(|id| direct_write_index(id).is_none()).map(RequestId::as_str);
    Source {
        namespace: change.namespace.as_str(),
        request: change.object.as_ref().map(|object| object.name.as_str()).or(id),
        index: change.index,
        is_activation: change.is_activation,
    }
}

/// Shows `cause` in the status. The rest of each record stays, because the next run judges by it again.
fn record_obstacle(observed: &Observed<'_>, cause: Cause, progress: &mut RolloutProgress) {
    let blocked = (cause.reason != Reason::AwaitingValues).then(|| cause.message.clone());
    // The condition `Projected` joins the problems of all projections, so only the first gets it.
    let mut problem = Some(to_problem(cause));
    for projection in &observed.projections {
        let mut status = progress.rollout(&projection.name).cloned().unwrap_or_default();
        status.config_map_name.clone_from(&projection.name);
        (status.blocked, status.problem) = (blocked.clone(), problem.take());
        // An ancestor's request reports on this namespace only if its change is listed here.
        for revision in observed.changes_of(projection).map(|it| saturating_i64(it.index)) {
            if revision > status.revision {
                set_listed(&mut status.deferred, revision, true);
            }
        }
        progress.set_rollout(status);
    }
    if let Some(watch) = progress.watch_progress.as_mut().filter(|it| it.rollout.is_none()) {
        watch.blocked = blocked;
    }
}

/// Leaves in the status what the ledger's planner cannot find out.
fn prepare_for_ledger(observed: &Observed<'_>, progress: &mut RolloutProgress) {
    for projection in &observed.projections {
        let mut records = progress.rollouts.iter_mut();
        if let Some(record) = records.find(|it| it.config_map_name == projection.name)
            && let Ok(files) = &projection.files
        {
            // Files that no stage has passed go to each stage only once the earlier ones are healthy with them.
            let is_new = last_good_digest(record) != Some(&content_digest(files));
            record.stages.iter_mut().for_each(|stage| stage.deferred = is_new);

            // This lets the namespace controller declare the settings.
            if !observed.is_declared {
                let (digest, revision) = (content_digest(files), saturating_i64(files.index));
                record.last_good = Some(GoodContent { digest, revision });
            }
        }
    }

    // A change that the ledger does not list would count as delivered, even one that was reverted.
    for change in observed.changes().filter(|it| it.is_replaced) {
        let watch = progress.watch_progress.get_or_insert_with(|| WatchProgress {
            cluster_id: observed.cluster_id.to_owned(),
            ..WatchProgress::default()
        });
        set_listed(&mut watch.replaced, saturating_i64(change.index), true);
    }

    // The ledger has no change to retry.
    if let Some(own) = progress.watch_progress.as_mut().and_then(|it| it.rollout.as_mut()) {
        own.retry_annotation = observed.owner.annotations().get(ROLLOUT_RETRY_ANNOTATION).cloned();
    }
}
