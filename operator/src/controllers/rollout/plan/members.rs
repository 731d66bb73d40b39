//! Describes each workload of a rollout: how it gets its values, and how many of its pods should have the running changes.
//!
//! A member that polls or watches over HTTP gets changes while it runs, which `live` describes. One that reads
//! `ConfigMap`s, or reads only at start-up, must be restarted, which `values` describes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use confman_crds::{RELOAD_ANNOTATION, ROLLOUT_OPT_IN_ANNOTATION, ReaderProgress, WorkloadRef, WorkloadStatus};
use kube::ResourceExt as _;

use super::config_maps::StagedMap;
use super::health;
use super::holds;
use super::values::{self, Exposure, Values};
use crate::config_map::first_values::has_no_keys;
use crate::controllers::rollout::model::facts::{Facts, Pod, Workload};
use crate::controllers::rollout::model::groups::{Group, GroupKind};
use crate::controllers::rollout::model::observed::Observed;
use crate::rollout_phase::has_old_pods;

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

/// A *member*: a workload that a stage or the watch lists.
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
    /// Which pods have the running changes, by UID. It is decided by [`super::evidence`].
    pub(super) evidence: BTreeMap<String, Evidence>,
}

/// Whether a pod has the running changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Evidence {
    Lacks,
    /// It mounts a directory that has them, but its program may not have read that.
    Mounted,
    /// It is yet to be replaced, but one of its containers has restarted with them.
    Restarted,
    Has,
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
        restart.is_some_and(|restart| restart.returning || has_old_pods(restart))
    }

    /// Whether `pod` has started with the canary's values or, over HTTP, has been chosen for them.
    pub(super) fn is_exposed(&self, pod: &Pod) -> bool {
        self.status
            .restart
            .as_ref()
            .is_some_and(|restart| pod.is_in(&restart.exposed))
    }

    pub(super) fn evidence(&self, pod: &Pod) -> Evidence {
        self.evidence.get(&pod.uid).copied().unwrap_or(Evidence::Lacks)
    }

    pub(super) fn has_change(&self, pod: &Pod) -> bool {
        self.evidence(pod) == Evidence::Has
    }
}

/// Describes the workloads, and records in `own` which of them are missing.
///
/// A member's `workload` is one of three things. It is normally the real workload. It is an error if the workload
/// cannot take part, which blocks its stage. It is the empty `NOT_INSTALLED_WORKLOAD`, which passes every stage, if
/// there is nothing to test yet, as in a first install.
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
    let is_reader = |found: &Result<Workload, String>| {
        !found
            .as_ref()
            .is_ok_and(|workload| awaits_first_values(observed, facts, workload, maps))
    };
    // In a first install, the configuration must pass before the workloads exist. A missing workload therefore blocks
    // only if something else already reads the values.
    let has_readers = facts.workloads.values().any(is_reader)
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
        // The first stage that restarts it: one with `restart`, or a stage of a projection.
        let restarting = groups
            .iter()
            .find(|group| group.has_restart() || group.config_map().is_some());
        let mut status = health::stored_or_new_status(&observed.stored_progress.workloads, &name);
        record_marks(&mut status, facts.workloads.get(&name));
        let mut values = None;
        let workload = match (facts.workloads.get(&name), restarting) {
            (Some(Ok(workload)), _) if awaits_first_values(observed, facts, workload, maps) => {
                Ok(health::NOT_INSTALLED_WORKLOAD.clone())
            }
            (Some(Ok(workload)), Some(group)) => find_maps(observed, &name, workload, group, maps).map(|used| {
                // Its `ConfigMap` is not adopted yet, so no change can reach it.
                if used.is_empty() && workload.config_maps.iter().any(|name| observed.awaits_adoption(name)) {
                    return health::NOT_INSTALLED_WORKLOAD.clone();
                }
                values = Some(values::identify(observed, workload, &status, group, &used, facts.now));
                workload.clone()
            }),
            (Some(found), _) => found.clone(),
            // A missing workload does not hold up an urgent change.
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
        // The groups through which its running pods get changes over HTTP. A stage with `restart` rules that out.
        let live: Vec<_> = groups
            .iter()
            .copied()
            .filter(|group| !has_restart && group.config_map().is_none())
            .collect();
        members.push(Member {
            group,
            workload: workload
                .map(|found| normalize(&found, &name))
                .map_err(|why| format!("{}.workloads: {why}", group.field)),
            is_polling: live
                .iter()
                .any(|group| group.pod_count().is_some() && !observed.plan.is_for_everyone(group.position)),
            is_watched: live.iter().any(|group| group.kind == GroupKind::Watch),
            live: live
                .iter()
                .map(|group| live_exposure(observed, group))
                .max()
                .unwrap_or(Exposure::None),
            // `deal_out_pods`, `evidence` and `connection` fill in these three.
            quota: 0,
            evidence: BTreeMap::new(),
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

/// Copies the workload's opt-in and reload annotations into `status.marks`.
fn record_marks(status: &mut WorkloadStatus, found: Option<&Result<Workload, String>>) {
    let Some(Ok(workload)) = found else { return };
    let opt_in = workload
        .opted_in_to
        .clone()
        .map(|owner| (ROLLOUT_OPT_IN_ANNOTATION.to_owned(), owner));
    let reload = workload
        .reloads
        .then(|| (RELOAD_ANNOTATION.to_owned(), "true".to_owned()));
    status.marks = opt_in.into_iter().chain(reload).collect();
}

/// Whether `workload` has yet to get the values that it needs to start. They need no opt-in, and there is nothing to
/// compare them with or to return to.
fn awaits_first_values(observed: &Observed<'_>, facts: &Facts, workload: &Workload, maps: &[StagedMap<'_>]) -> bool {
    let projections = observed.projections.iter();
    let awaited = projections.filter(|projection| holds::find_awaited(observed, facts, projection).is_some());
    let mut awaited_maps = awaited.flat_map(|projection| &projection.config_maps);
    let used: Vec<_> = maps
        .iter()
        .filter(|map| workload.config_maps.contains(map.name))
        .collect();
    if awaited_maps.any(|(name, _)| workload.config_maps.contains(name)) {
        // It refers to a `ConfigMap` that is not created yet. If it also uses others and runs, it can test those.
        return used.is_empty() || health::is_down(workload);
    }
    // Its `ConfigMap`s may have been created empty, before anything announced their values.
    let is_empty = |map: &&StagedMap<'_>| {
        let mut specs = observed.owner.spec.projections.iter();
        let spec = specs.find(|spec| spec.config_map_name == map.projection.name);
        let last_good = map.projection.last_good(&observed.state);
        spec.zip(last_good)
            .is_some_and(|(spec, content)| has_no_keys(spec, &content.files))
    };
    workload.opted_in_to.is_none() && health::is_down(workload) && !used.is_empty() && used.iter().all(is_empty)
}

/// Which running pods of `group` get the changes over HTTP. A watch withholds nothing, so its pods have a change from
/// the publish on.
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
    name: &WorkloadRef,
    workload: &Workload,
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

/// Returns the planner's view of `found`: without pods on lost nodes, and with an empty restart annotation for a missing
/// one, so that a restart can return to that.
fn normalize(found: &Workload, name: &WorkloadRef) -> Workload {
    let mut workload = found.clone();
    workload.restart_annotation.get_or_insert_default();
    for pod in workload.pods.iter_mut().flatten() {
        pod.restart_annotation.get_or_insert_default();
    }
    workload.set_lost_pods_aside(name.kind);
    workload
}
