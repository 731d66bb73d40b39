//! Identifies the values that the pods of a restarted workload should have. Equal values need no restart.
//!
//! Every `String` here that stands for values is a short digest of the files that this workload uses, or of the view
//! that it reads over HTTP. For example, while a canary tests a change, `all` identifies the last good files and
//! `canary` the changed ones. In the bake, `all` identifies the changed files and `canary` is `None`.
//!
//! A `StagedMap` is a `ConfigMap` that the rollout writes, and its `position` is that of the view which it gets.

use confman_api::digest::Digest;
use confman_crds::WorkloadStatus;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::text::short_digest;
use jiff::Timestamp;
use serde::Serialize;

use super::config_maps::StagedMap;
use crate::config_map::adopted::Repair;
use crate::config_map::plan::to_projection;
use crate::controllers::rollout::model::facts::{Pod, Workload};
use crate::controllers::rollout::model::groups::Group;
use crate::controllers::rollout::model::observed::{Content, Observed};

/// A member's *exposure*: which of its pods should have the running changes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exposure {
    None,
    Selected,
    All,
}

/// Where a canary gets its values, which decides what proves that a pod has them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// The nodes serve them to chosen pods, and record the read.
    Http,
    /// The pod's spec refers to copies of its `ConfigMap`s.
    Copies,
    /// The `ConfigMap`s of all pods have them, so any container that starts may get them.
    Shared,
}

pub(super) struct Values {
    pub(super) source: Source,
    /// The `ConfigMap`s that hold them; none if they come over HTTP.
    pub(super) config_maps: Vec<String>,
    /// Those of `config_maps` of which a canary needs a copy.
    pub(super) copied: Vec<String>,
    /// Position of the stage whose view a canary gets.
    pub(super) position: usize,
    /// Whether one of `config_maps` is mounted as a directory.
    pub(super) is_mounted: bool,
    /// Identifies the files that the pods use, unless they use all.
    pub(super) files: Option<String>,
    /// What `all` would be if the pods used all files.
    pub(super) all_of_whole_maps: String,
    /// The last period in which each of `config_maps` had content that was not published, and that a pod may have
    /// started with.
    pub(super) repairs: Vec<Repair>,
    /// The values for all pods.
    pub(super) all: String,
    /// If the program reloads its files, the part of `all` that it reads only at start-up.
    pub(super) startup: Option<String>,
    /// The values for chosen pods, if those differ.
    pub(super) canary: Option<String>,
    /// The values that the pods are taken to have when the workload joins the rollout.
    pub(super) initial: String,
    /// Whether one of `config_maps` has just been held. Whatever it has is no reason to restart a pod.
    pub(super) is_newly_held: bool,
    /// Identifies the last deploys that must restart nothing.
    pub(super) deployed: Option<String>,
    /// The values that the pods are taken to have after such a deploy.
    pub(super) after_deploy: String,
    pub(super) exposure: Exposure,
    /// Since when a starting container can get them; `None` while a `ConfigMap` lacks them.
    pub(super) available_since: Option<Timestamp>,
}

impl Values {
    /// Returns the values that admission has given `pod`, if it refers to a copy.
    pub(super) fn copied_for<'p>(&self, pod: &'p Pod) -> Option<&'p str> {
        let mut names = pod.config_maps.iter();
        names.find_map(|name| {
            self.config_maps
                .iter()
                .find_map(|shared| CopyKind::Canary.id_in(shared, name))
        })
    }
}

/// Works out the values for all pods of `workload` and for its canaries. `maps` are the `ConfigMap`s for which `group`,
/// a stage, restarts it.
///
/// All pods normally get the view of the bake, which has the last good values until the bake begins. Canaries get the
/// view of their stage. If the two are equal for this workload, it has no canary.
pub(super) fn identify(
    observed: &Observed<'_>,
    workload: &Workload,
    status: &WorkloadStatus,
    group: &Group,
    maps: &[&StagedMap<'_>],
    now: Timestamp,
) -> Values {
    // A workload without `ConfigMap`s reads over HTTP. If its `ConfigMap`s change only in the bake, canaries can get
    // copies. Otherwise the shared ones change at the earliest of their stages.
    let first_written = maps.iter().map(|map| map.position).min();
    let (source, position) = match first_written {
        None => (Source::Http, group.position),
        Some(position) if position == observed.bake() && observed.uses_copies() => (Source::Copies, group.position),
        Some(position) => (Source::Shared, position),
    };
    let views = Views {
        observed,
        workload,
        status,
        maps,
        source,
    };

    let is_mounted = maps.iter().any(|map| workload.mounted.contains(map.name));
    let reloads = workload.reloads && is_mounted;
    // All pods get the stage's view at once in two cases. A projection's stage has a `ConfigMap` of its own. And the
    // kubelet updates a shared directory in every pod, so a change of it cannot have a canary.
    let is_whole = group.config_map().is_some()
        || (source == Source::Shared
            && views
                .changed_at(position)
                .any(|map| workload.mounted.contains(map.name)));
    let for_all = if is_whole { position } else { observed.bake() };
    let all = views.at(for_all);

    // A canary would cost the only pod a restart that the change does not need.
    let spares_only_pod = reloads && workload.desired <= 1 && views.startup_at(position) == views.startup_at(for_all);
    let canary = Some(views.at(position)).filter(|canary| *canary != all && !spares_only_pod);
    // The last good values.
    let base = views.at(observed.unreached());
    let exposure = match (observed.attempt(), &canary) {
        (Some(_), _) if all != base => Exposure::All,
        (Some(_), Some(_)) => Exposure::Selected,
        (Some(_) | None, _) => Exposure::None,
    };

    let copied: Vec<_> = views
        .changed_at(position)
        .filter(|_| source == Source::Copies && canary.is_some())
        .collect();
    let is_written = maps.iter().all(|map| map.is_written) && copied.iter().all(|map| views.has_copy(map, position));
    // No time of writing is kept for a copy, so values in copies count as available from now on.
    let written_at = maps
        .iter()
        .filter_map(|map| map.written_at)
        .max()
        .filter(|_| copied.is_empty());

    let visible: Vec<_> = maps
        .iter()
        .filter_map(|map| workload.visible_keys.get_key_value(map.name))
        .collect();
    let deploys: Vec<_> = maps.iter().flat_map(|map| &map.projection.applied_deploy).collect();
    // The shared `ConfigMap`s then have the canary's values, so their content does not tell what all pods have.
    let shares_canary = source == Source::Shared && canary.is_some();

    Values {
        deployed: (!deploys.is_empty()).then(|| to_id(&deploys)),
        after_deploy: views
            .current()
            .filter(|_| !shares_canary)
            .unwrap_or_else(|| all.clone()),
        config_maps: maps.iter().map(|map| map.name.clone()).collect(),
        copied: copied.iter().map(|map| map.name.clone()).collect(),
        files: (!visible.is_empty()).then(|| to_id(&visible)),
        all_of_whole_maps: Views {
            workload: &Workload::default(),
            ..views
        }
        .at(for_all),
        repairs: maps.iter().filter_map(|map| map.last_repair).collect(),
        startup: reloads.then(|| views.startup_at(for_all)),
        // While a change reaches the workload, its `ConfigMap`s may have that already, so the last good values are
        // assumed. Otherwise the pods are taken to have what the `ConfigMap`s have.
        initial: views
            .current()
            .filter(|_| canary.is_none() && exposure == Exposure::None)
            .unwrap_or(base),
        available_since: is_written.then(|| written_at.unwrap_or(now)),
        source,
        position,
        is_mounted,
        is_newly_held: maps.iter().any(|map| map.hold.is_some_and(|hold| hold.is_new)),
        all,
        canary,
        exposure,
    }
}

fn to_id(digests: &impl Serialize) -> String {
    short_digest(&Digest::of_canonical(digests).to_string())
}

/// What one workload gets of each stage's view.
struct Views<'a> {
    observed: &'a Observed<'a>,
    workload: &'a Workload,
    status: &'a WorkloadStatus,
    maps: &'a [&'a StagedMap<'a>],
    source: Source,
}

impl<'a> Views<'a> {
    fn digest_of(&self, map: &StagedMap<'_>, content: &Content) -> String {
        content.digest_of(self.workload.visible_keys.get(map.name))
    }

    /// Identifies what the workload uses of `map` in the view of `position`; `None` if that cannot be rendered. A held
    /// `ConfigMap` has its present content in every view.
    fn digest_at(&self, map: &StagedMap<'_>, position: usize) -> Option<String> {
        if map.hold.is_some() {
            return Some(self.digest_of(map, map.current.as_ref()?));
        }
        // Without copies, a pod can get no earlier view than the one that the `ConfigMap` itself is written with.
        let earliest = if self.source == Source::Copies { 0 } else { map.position };
        let content = self.observed.content(map.projection, position.max(earliest))?;
        Some(self.digest_of(map, content.as_ref().ok()?))
    }

    /// Identifies all values of the workload in the view of `position`.
    fn at(&self, position: usize) -> String {
        if self.source == Source::Http {
            return to_id(&[self
                .observed
                .state
                .stage_views
                .get(position)
                .map(|view| &view.fingerprint)]);
        }
        let digests: Vec<_> = self.maps.iter().map(|map| self.digest_at(map, position)).collect();
        // Where the nodes cannot render a view, the pods keep what they have.
        let kept = self.status.restart.as_ref().filter(|_| digests.contains(&None));
        kept.map_or_else(|| to_id(&digests), |restart| restart.values.clone())
    }

    /// Like `at`, but only for the `ConfigMap`s that a container reads once, as variables or through `subPath`.
    fn startup_at(&self, position: usize) -> String {
        let maps = self
            .maps
            .iter()
            .filter(|map| self.workload.read_at_start.contains(map.name));
        to_id(&maps.map(|map| self.digest_at(map, position)).collect::<Vec<_>>())
    }

    /// Identifies what the `ConfigMap`s have now, if they all exist.
    fn current(&self) -> Option<String> {
        let digests = self
            .maps
            .iter()
            .map(|map| Some(self.digest_of(map, map.current.as_ref()?)));
        let digests: Vec<_> = digests.collect::<Option<_>>()?;
        (!digests.is_empty()).then(|| to_id(&digests))
    }

    /// The `ConfigMap`s in which the stage at `position` differs from what everyone gets.
    fn changed_at(&self, position: usize) -> impl Iterator<Item = &'a StagedMap<'a>> {
        let maps = self.maps.iter().copied();
        maps.filter(move |map| self.digest_at(map, position) != self.digest_at(map, self.observed.bake()))
    }

    fn has_copy(&self, map: &StagedMap<'_>, position: usize) -> bool {
        let copy = self
            .observed
            .copies
            .get(&CopyKind::Canary.name(map.name, &self.at(position)));
        copy.map(|copy| self.digest_of(map, &to_projection(copy).into())) == self.digest_at(map, position)
    }
}
