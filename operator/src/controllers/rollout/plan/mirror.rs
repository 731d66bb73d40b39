//! Reports a rollout's progress for display: in `status.rollouts`, and to the nodes for `rollout status` and the
//! console.
//!
//! `pass.progress` is `status.watchProgress`, which has the real state, and `pass.own` is its record of the nodes'
//! ledger. `status.rollouts` repeats that for each projection, in part under other names: `deferred` lists the queued
//! changes, `withheld` those with only secrets, and `held` the failed ones.
//! Each of its *stages* stands for one `ConfigMap`. Changes are identified by their log index, or `revision`.

use confman_api::rollout::{CheckSample, ObservedCheck, ObservedPod, ObservedWorkload, PodHealth, RolloutObservation};
use confman_api::setting_name::show_keys;
use confman_crds::{DeliveryState, FailedChange, GoodContent, RolloutStatus, StageStatus, WorkloadStatus};

use super::members::{Evidence, Member};
use super::pass::Pass;
use super::values::Exposure;
use crate::controllers::rollout::model::facts::{PodState, parse_time};
use crate::controllers::rollout::model::observed::StagedProjection;

/// Fills in the members of `status` that repeat the rollout's progress for one projection.
pub(super) fn fill_projection(pass: &Pass<'_>, projection: &StagedProjection, status: &mut RolloutStatus) {
    let (observed, progress, own) = (pass.observed, &pass.progress, &pass.own);
    // Position 0 is the first stage, and `unreached` stands for the last good values.
    let digest_at = |position| Some(observed.content(projection, position)?.as_ref().ok()?.digest.clone());
    let running = own.changes.iter().filter(|change| change.running);
    let queued = own.changes.iter().filter(|change| !change.running && !change.failed);

    status.digest = digest_at(0).unwrap_or_default();
    status.revision = progress.revision;
    status.first_revision = progress.first_revision;
    // The last good values end just before the oldest running change.
    status.last_good = digest_at(observed.unreached()).map(|digest| GoodContent {
        digest,
        revision: running
            .map(|change| change.first_revision - 1)
            .fold(progress.revision, i64::min),
    });
    // An attempt without a stage is in its bake.
    status.baking_since = progress
        .healthy_since
        .clone()
        .filter(|_| own.attempt > 0 && own.stage.is_none());

    status.deferred = queued.map(|change| change.revision).collect();
    status.changes.clone_from(&own.latest);
    status.replaced.clone_from(&progress.replaced);
    status.unprojected.clone_from(&own.unprojected);
    status.withheld.clone_from(&own.secret);
    status.partly_withheld.clone_from(&own.partly_secret);
    status.retry_annotation.clone_from(&own.retry_annotation);

    let failed = own
        .changes
        .iter()
        .filter(|change| change.failed)
        .map(|change| FailedChange {
            revision: change.revision,
            content_revision: change.revision,
            message: show_keys(change.message.clone().unwrap_or_default()),
            failed_pods: progress.failed_pods,
            ..FailedChange::default()
        });
    status.failed = failed.collect();
    status.held = status.failed.iter().map(|change| change.revision).collect();

    for stage in &mut status.stages {
        fill_stage(pass, stage);
    }
}

/// Fills in the progress of one `ConfigMap` from the workloads that use it.
///
/// It is *active* while the first stage of those workloads runs. `config_maps` reads `stage.workloads` in the next run,
/// to decide whether a later `ConfigMap` must wait for a new setting.
fn fill_stage(pass: &Pass<'_>, stage: &mut StageStatus) {
    let (observed, progress) = (pass.observed, &pass.progress);
    let name = &stage.config_map_name;
    let uses_it = |member: &&Member<'_>| {
        member.group.config_map() == Some(name) || member.values.iter().any(|values| values.config_maps.contains(name))
    };
    let users: Vec<_> = pass.members.iter().filter(uses_it).collect();
    let position = users.iter().map(|member| member.group.position).min();
    let is_active = position.is_some() && position == observed.position();

    let to_status = |member: &&Member<'_>| {
        let mut status = WorkloadStatus {
            restart: None,
            ..member.status.clone()
        };
        let is_unreached = member.exposure() == Exposure::None && member.workload.is_ok() && !member.is_restarting();
        // A workload that lacks the running changes, or whose stage has passed, is shown as done.
        if is_unreached || (status.state == DeliveryState::Soaking && !is_active) {
            status.state = DeliveryState::Delivered;
            status.updated = status.desired;
        }
        status
    };
    stage.workloads = users.iter().map(to_status).collect();

    // `stage.restart` stays set throughout the stage, even after the rolling restart has ended.
    let applied = users
        .iter()
        .flat_map(|member| &member.workload)
        .find_map(|workload| workload.restart_annotation.as_ref());
    stage.restart = users
        .iter()
        .find_map(|member| member.annotation())
        .or(applied.filter(|_| is_active))
        .filter(|annotation| !annotation.is_empty())
        .cloned();
    if stage.restart.is_none() && !is_active {
        stage.delivered_revision = stage.revision;
    }

    stage.soaking_since = progress.healthy_since.clone().filter(|_| is_active);
    stage.blocked = progress.blocked.clone().filter(|_| is_active);
    stage.untested = pass.own.untested && users.iter().all(|member| member.replicas() == 0);

    // The rollout has one failure. It is shown in the stages that it concerns, until another attempt is running.
    let has_failed = stage.failure.is_some()
        || is_active
        || stage
            .workloads
            .iter()
            .any(|status| status.state == DeliveryState::Failed);
    stage.failure = progress
        .failure
        .clone()
        .filter(|_| has_failed && (pass.own.attempt == 0 || pass.failing().next().is_some()));
    stage.change_blamed = stage.failure.is_some() && progress.change_blamed;
    stage.failed_pods = stage.failure.is_some() && progress.failed_pods;

    let rules = users.iter().flat_map(|member| member.group.health.checks.values());
    let checks = progress
        .checks
        .iter()
        .filter(|check| rules.clone().any(|rule| rule.query == check.query));
    stage.checks = checks.cloned().collect();
}

/// Builds the report of pods and checks that the nodes show to people.
pub(super) fn observation(pass: &Pass<'_>) -> RolloutObservation {
    let to_api = |time: jiff::Timestamp| confman_api::ids::Timestamp::from_millis(time.as_millisecond());
    let checks = pass.progress.checks.iter().filter_map(|check| {
        let baseline = pass.actions.baselines.get(&check.name).map(|(at, value)| CheckSample {
            at: to_api(*at),
            value: value.to_string(),
        });
        Some(ObservedCheck {
            name: check.name.clone(),
            threshold: check.threshold.clone(),
            value: check.value.clone(),
            at: to_api(parse_time(check.checked_at.as_ref())?),
            samples: baseline.into_iter().collect(),
        })
    });
    let declared = pass
        .observed
        .owner
        .spec
        .projections
        .iter()
        .map(|projection| &projection.config_map_name);
    let unstaged = declared.filter(|name| pass.observed.projections.iter().all(|staged| staged.name != **name));
    RolloutObservation {
        at: to_api(pass.facts.now),
        revision: pass.observed.state.view.revision,
        message: pass.own.message.clone(),
        workloads: pass.members.iter().map(|member| observe_member(pass, member)).collect(),
        changed_at: parse_time(pass.progress.started_at.as_ref()).map(to_api),
        checks: checks.collect(),
        unstaged_config_maps: unstaged.cloned().collect(),
    }
}

fn observe_member(pass: &Pass<'_>, member: &Member<'_>) -> ObservedWorkload {
    let lost = member.workload.iter().flat_map(|workload| &workload.lost);
    let pods = member.pods().iter().chain(lost).map(|pod| ObservedPod {
        name: pod.name.clone(),
        uid: pod.uid.clone(),
        addresses: pod.addresses.clone(),
        has_changes: member.evidence(pod) != Evidence::Lacks,
        health: match pod.state {
            PodState::Waiting if pod.is_lost => PodHealth::Unready,
            PodState::Waiting | PodState::Starting => PodHealth::Starting,
            PodState::Ready => PodHealth::Ready,
            PodState::LostReadiness => PodHealth::Unready,
            PodState::Crashing | PodState::Evicted => PodHealth::Crashing,
            PodState::Terminating => PodHealth::Terminating,
        },
    });
    let mut pods: Vec<_> = pods.collect();
    pods.sort_by_cached_key(|pod| (!pod.has_changes, pod.name.clone()));
    pods.truncate(ObservedWorkload::MAX_PODS);
    let restart = member.status.restart.clone().unwrap_or_default();
    let is_exposed = member.exposure() != Exposure::None;
    ObservedWorkload {
        name: member.name.to_string(),
        config_maps: restart.config_maps,
        is_missing: !pass.facts.workloads.contains_key(&member.name),
        is_returning: restart.returning,
        desired: member.status.desired.unsigned_abs(),
        updated: if is_exposed {
            member.status.updated.unsigned_abs()
        } else {
            0
        },
        message: member.status.message.clone(),
        pods,
    }
}
