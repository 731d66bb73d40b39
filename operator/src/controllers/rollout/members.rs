//! Describes each workload of a rollout: how it gets its values, and how many of its pods should have the running changes.

use std::cmp::Reverse;

use confman_api::digest::Digest;
use confman_crds::{ROLLOUT_OPT_IN_ANNOTATION, ReaderProgress, WorkloadRef, WorkloadStatus};
use jiff::Timestamp;
use kube::ResourceExt as _;

use super::config_maps::StagedMap;
use super::facts::{Facts, Pod, PodState, Workload};
use super::groups::{Group, GroupKind};
use super::health;
use super::observed::Observed;
use crate::controllers::config_map::adopted::Repair;
use crate::controllers::config_map::short_digest;

/// Which pods of a workload get the running changes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exposure {
    None,
    Selected,
    All,
}

/// What is known of whether a workload gets values.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Connection {
    Connected,
    /// No read has been seen, but none is overdue.
    Unproven,
    /// The nodes have not seen it read. They may only be unable to recognise its pods.
    Unseen,
    /// It has used a projection, and its pod template no longer does.
    Lost,
}

pub(super) struct Member<'a> {
    pub(super) name: WorkloadRef,
    /// The first stage that lists it.
    pub(super) group: &'a Group,
    /// The workload, or why it cannot take part.
    pub(super) workload: Result<Workload, String>,
    pub(super) status: WorkloadStatus,
    /// Whether a stage selects some of its running pods, so that the nodes must be able to tell them apart.
    pub(super) is_polling: bool,
    pub(super) is_watched: bool,
    pub(super) connection: Connection,
    /// Which pods get the changes without a restart.
    pub(super) live: Exposure,
    /// What its pods should start with, if it reads only at start-up.
    pub(super) values: Option<Values>,
    /// How many pods the stages so far choose.
    pub(super) quota: usize,
}

/// Identifies the values of a workload that reads only at start-up. Equal values need no restart.
pub(super) struct Values {
    /// The `ConfigMap`s that hold them; none if they come over HTTP.
    pub(super) config_maps: Vec<String>,
    /// Identifies the files that the pods use, unless they use all.
    pub(super) files: Option<String>,
    pub(super) repairs: Vec<Repair>,
    /// The values for all pods.
    pub(super) all: String,
    /// The values for chosen pods, if those differ.
    pub(super) canary: Option<String>,
    /// The values that the pods are taken to have when the workload joins the rollout.
    pub(super) initial: String,
    pub(super) exposure: Exposure,
    /// Since when a starting container can get them; `None` while a `ConfigMap` lacks them.
    pub(super) available_since: Option<Timestamp>,
}

impl Member<'_> {
    pub(super) fn exposure(&self) -> Exposure {
        self.values
            .as_ref()
            .map_or(self.live, |values| values.exposure.max(self.live))
    }

    pub(super) fn pods(&self) -> &[Pod] {
        self.workload.as_ref().map_or(&[], Workload::pods)
    }

    pub(super) fn replicas(&self) -> usize {
        self.workload.as_ref().map_or(0, Workload::replicas)
    }

    pub(super) fn reads_config_map(&self) -> bool {
        self.values
            .as_ref()
            .is_some_and(|values| !values.config_maps.is_empty())
    }

    /// The annotation of the rolling restart that is running.
    pub(super) fn annotation(&self) -> Option<&String> {
        self.status.restart.as_ref()?.annotation.as_ref()
    }

    pub(super) fn is_restarting(&self) -> bool {
        let restart = self.status.restart.as_ref();
        restart.is_some_and(|restart| restart.returning || restart.annotation.is_some() || !restart.evicting.is_empty())
    }

    /// Whether `pod` has started with the canary's values or, over HTTP, has been chosen for them.
    pub(super) fn is_exposed(&self, pod: &Pod) -> bool {
        self.status
            .restart
            .as_ref()
            .is_some_and(|restart| pod.is_in(&restart.exposed))
    }

    pub(super) fn has_change(&self, pod: &Pod, observed: &Observed<'_>, own: &ReaderProgress) -> bool {
        let has_fetched = pod.is_in(&own.fetched) || pod.state == PodState::Evicted;
        let available = self.values.as_ref().filter(|values| values.available_since.is_some());
        let has_started_with_it = match available.map(|values| values.exposure) {
            None | Some(Exposure::None) => false,
            Some(Exposure::Selected) => self.is_exposed(pod) && (has_fetched || self.reads_config_map()),
            Some(Exposure::All) => self
                .annotation()
                .is_none_or(|wanted| pod.restart_annotation.as_ref() == Some(wanted)),
        };
        let has_polled = self.live == Exposure::Selected && observed.is_selected(pod) && has_fetched;
        has_started_with_it || has_polled || self.live == Exposure::All
    }
}

/// Describes the workloads, and records in `own` which of them are missing.
pub(super) fn describe<'a>(
    observed: &'a Observed<'_>,
    facts: &Facts,
    maps: &[StagedMap<'_>],
    own: &mut ReaderProgress,
) -> Vec<Member<'a>> {
    let names = observed.workloads();
    let missing = names.iter().filter(|name| !facts.workloads.contains_key(name));
    own.missing = missing.map(ToString::to_string).collect();
    let has_http_stage = observed.groups.iter().any(|group| group.config_map().is_none());
    let has_readers = !facts.workloads.is_empty()
        || (has_http_stage && !observed.state.view.readers.is_empty())
        || maps.iter().any(|map| facts.used_config_maps.contains(map.name));
    own.missing_blocks = has_readers && !own.missing.is_empty();
    let mut members = Vec::new();
    for name in names {
        let groups: Vec<_> = observed
            .groups
            .iter()
            .filter(|group| group.workloads.contains(&name))
            .collect();
        let Some(&group) = groups.first() else { continue };
        let restarting = groups
            .iter()
            .find(|group| group.has_restart() || group.config_map().is_some());
        let mut status = health::stored_or_new_status(&observed.stored_progress.workloads, &name);
        let mut values = None;
        let workload = match (facts.workloads.get(&name), restarting) {
            (Some(Ok(workload)), Some(group)) => find_maps(observed, (&name, workload), group, maps).map(|used| {
                if used.is_empty() && workload.config_maps.iter().any(|name| observed.awaits_adoption(name)) {
                    return health::NOT_INSTALLED_WORKLOAD.clone();
                }
                values = Some(identify_values(observed, (workload, &status), group, &used, facts.now));
                workload.clone()
            }),
            (Some(found), _) => found.clone(),
            (None, _) if own.missing_blocks && !observed.is_urgent() => {
                Err(format!("there is no {name}. Create it, or remove it from the stage"))
            }
            (None, _) => Ok(health::NOT_INSTALLED_WORKLOAD.clone()),
        };

        status.stage = Some(group.name.clone());
        status
            .restart
            .take_if(|_| restarting.is_none() || !facts.workloads.contains_key(&name));
        let has_restart = groups.iter().any(|group| group.has_restart());
        let live: Vec<_> = groups
            .iter()
            .copied()
            .filter(|group| !has_restart && group.config_map().is_none())
            .collect();
        members.push(Member {
            group,
            workload: workload.map_err(|why| format!("{}.workloads: {why}", group.field)),
            is_polling: live
                .iter()
                .any(|group| group.pod_count().is_some() && !observed.plan.is_for_everyone(group.position)),
            is_watched: live.iter().any(|group| group.kind == GroupKind::Watch),
            live: live
                .iter()
                .map(|group| live_exposure(observed, group))
                .max()
                .unwrap_or(Exposure::None),
            quota: 0,
            connection: Connection::Connected,
            name,
            status,
            values,
        });
    }
    for group in observed.reached_groups() {
        deal_out_pods(observed, group, &mut members);
    }
    members
}

fn live_exposure(observed: &Observed<'_>, group: &Group) -> Exposure {
    match observed.attempt() {
        _ if group.kind == GroupKind::Watch && !observed.watched().is_empty() => Exposure::All,
        Some(attempt) if attempt.is_for_everyone => Exposure::All,
        _ if observed.position() < Some(group.position) => Exposure::None,
        _ if group.pod_count().is_some() => Exposure::Selected,
        _ => Exposure::All,
    }
}

/// Divides the number of pods that `group` asks for among its workloads, by raising their quotas. With `perWorkload`,
/// each gets the full number. Otherwise they get one pod in turn, beginning with those that have chosen pods already.
fn deal_out_pods(observed: &Observed<'_>, group: &Group, members: &mut [Member<'_>]) {
    let Some(count) = group.pod_count() else { return };
    let takes_part =
        |member: &&mut Member<'_>| group.workloads.contains(&member.name) && member.exposure() != Exposure::None;
    let mut listed: Vec<_> = members.iter_mut().filter(takes_part).collect();
    if group.readers().is_some_and(|rules| rules.per_workload) {
        for member in listed {
            member.quota = member.quota.max(count.of(member.replicas()));
        }
        return;
    }
    listed.sort_by_cached_key(|member| {
        let chosen = member.pods().iter().filter(|pod| observed.is_selected(pod));
        (Reverse(chosen.count()), member.status.was_down)
    });
    let wanted = count.of(listed.iter().map(|member| member.replicas()).sum());
    for _ in listed.iter().map(|member| member.quota).sum()..wanted {
        let open = listed.iter_mut().filter(|member| member.quota < member.replicas());
        if let Some(member) = open.min_by_key(|member| member.quota) {
            member.quota += 1;
        }
    }
}

/// Returns the `ConfigMap`s for which `group` restarts a workload, or why it cannot and how to fix that.
fn find_maps<'m>(
    observed: &Observed<'_>,
    (name, workload): (&WorkloadRef, &Workload),
    group: &Group,
    maps: &'m [StagedMap<'m>],
) -> Result<Vec<&'m StagedMap<'m>>, String> {
    let owner = observed.owner.name_any();
    if workload.opted_in_to.as_ref() != Some(&owner) {
        return Err(format!(
            "{name} has not opted in. Add the annotation {ROLLOUT_OPT_IN_ANNOTATION}: {owner} to the metadata of its manifest"
        ));
    }
    let mut used = maps.iter().filter(|map| workload.config_maps.contains(map.name));
    let Some(own) = maps.iter().find(|map| Some(map.name) == group.config_map()) else {
        return Ok(used.collect());
    };
    if let Some(other) = used.find(|map| map.projection.name == own.projection.name && map.name != own.name) {
        return Err(format!(
            "{name} uses ConfigMap {} of another stage. Use {} in its pod template instead",
            other.name, own.name
        ));
    }
    if !workload.config_maps.contains(own.name) {
        return Err(format!(
            "{name} does not use ConfigMap {}. Add it to envFrom, env or volumes of its pod template, or name it in \
             spec.rollout if it reads over HTTP",
            own.name
        ));
    }
    Ok(vec![own])
}

fn identify_values(
    observed: &Observed<'_>,
    (workload, status): (&Workload, &WorkloadStatus),
    group: &Group,
    maps: &[&StagedMap<'_>],
    now: Timestamp,
) -> Values {
    let join = |digests: Vec<Option<String>>| short_digest(&Digest::of_canonical(&digests).to_string());
    let visible = |map: &StagedMap<'_>| workload.visible_keys.get(map.name);
    let at = |position: usize| {
        if maps.is_empty() {
            return join(vec![
                observed
                    .state
                    .stage_views
                    .get(position)
                    .map(|view| view.fingerprint.clone()),
            ]);
        }
        let digests = maps.iter().map(|map| {
            let content = observed.content(map.projection, position.max(map.position))?;
            Some(content.as_ref().ok()?.digest_of(visible(map)))
        });
        let digests: Vec<_> = digests.collect();
        // Where the nodes cannot render a view, the pods keep what they have.
        let kept = status.restart.as_ref().filter(|_| digests.contains(&None));
        kept.map_or_else(|| join(digests), |restart| restart.values.clone())
    };
    let first = maps.iter().map(|map| map.position).min().unwrap_or(group.position);
    // The kubelet updates a mounted `ConfigMap` in every pod, so such a workload cannot have a canary of its own.
    let is_whole = group.config_map().is_some() || maps.iter().any(|map| workload.mounted.contains(map.name));
    let all = at(if is_whole { first } else { observed.bake() });
    let canary = Some(at(first)).filter(|canary| *canary != all);
    let base = at(observed.unreached());
    let exposure = match (observed.attempt(), &canary) {
        (Some(_), _) if all != base => Exposure::All,
        (Some(_), Some(_)) => Exposure::Selected,
        (Some(_) | None, _) => Exposure::None,
    };
    let has_files = !maps.is_empty() && maps.iter().all(|map| map.current.is_some());
    let current = join(
        maps.iter()
            .map(|map| Some(map.current.as_ref()?.digest_of(visible(map))))
            .collect(),
    );
    let files: Vec<_> = maps.iter().filter_map(|map| Some((map.name, visible(map)?))).collect();
    let written_at = maps.iter().filter_map(|map| map.written_at).max();
    Values {
        config_maps: maps.iter().map(|map| map.name.clone()).collect(),
        files: (!files.is_empty()).then(|| short_digest(&Digest::of_canonical(&files).to_string())),
        repairs: maps.iter().filter_map(|map| map.last_repair).collect(),
        initial: if has_files && canary.is_none() && exposure == Exposure::None {
            current
        } else {
            base
        },
        available_since: maps.iter().all(|map| map.is_written).then(|| written_at.unwrap_or(now)),
        all,
        canary,
        exposure,
    }
}
