//! Judges the deploy of one `ConfigMap`, from the `ConfigMap` itself and from what uses it.
//!
//! A verdict describes one poll. `wait.rs` takes its outcome as final only once that has lasted for its `patience`, so
//! that a state which passes within seconds does not fail a pipeline.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_crds::{ConfigNamespace, DeployState, DeployStatus};
use confman_translate::adoption::deploy_status;
use confman_translate::config_map::deploys::{Deploy, Deploys};
use confman_translate::config_map::standing::Standing;
use confman_translate::config_map::templates::{Progress, Users};
use confman_translate::users::User;
use confman_translate::workload::{Origin, Replicas, UpdateBlocker, Workload, owns};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::Value;

use crate::objects::deploys;
use crate::objects::workloads::restart_command;
use crate::text::comma_separated;

/// The kubelet reports `CrashLoopBackOff` only between two crashes, so this many restarts count as well.
const RESTARTS_OF_CRASH_LOOP: i64 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    InEffect,
    InProgress,
    /// The `ConfigMap` has the content, as in plain Kubernetes, but Confman does not get on with it.
    Stalled,
    /// It has failed, unless the rest of its release is yet to arrive.
    Failing,
    Failed,
}

impl Outcome {
    /// Returns how long it must last to be final.
    pub(super) const fn patience(self) -> Duration {
        match self {
            Self::InEffect | Self::Failed => Duration::ZERO,
            Self::Failing => Duration::from_secs(5),
            Self::Stalled => Duration::from_secs(30),
            Self::InProgress => Duration::MAX,
        }
    }
}

#[derive(Debug)]
pub(super) struct Verdict {
    pub(super) config_map: String,
    pub(super) outcome: Outcome,
    pub(super) status: Option<DeployStatus>,
    /// What the status does not say.
    pub(super) notes: Vec<String>,
}

impl Verdict {
    /// `users` is `None` if they could not be listed. The wait has begun at `began_at`.
    pub(super) fn of(owner: &ConfigNamespace, map: &ConfigMap, users: Option<&[User]>, began_at: Timestamp) -> Self {
        let config_map = map.name_any();
        // A deploy is unmerged if it was written without passing admission, and the operator has yet to merge it.
        let is_unmerged = Standing::as_accepted(owner, map).has_unmerged_deploy();
        // The marks of an unmerged deploy still describe the one before it.
        let mut status = deploy_status(&map.metadata).filter(|_| !is_unmerged);
        let state = status.as_ref().map(|status| status.state);
        let usage = users.map(|all| Usage {
            map,
            all,
            began_at,
            users: Users::of(&config_map, all),
        });
        let (outcome, notes) = if is_unmerged {
            let note = format!(
                "admission has missed an update of ConfigMap {config_map}, and the operator has not merged it yet. Its \
                 content is in effect as in plain Kubernetes, without a canary"
            );
            (Outcome::Stalled, vec![note])
        } else {
            let by_usage = usage.and_then(|usage| usage.judge(state));
            by_usage.unwrap_or_else(|| (judge_state(state), Vec::new()))
        };
        // The status can still say `Undone` while a new pod template rolls out, and would contradict the verdict.
        if outcome == Outcome::InProgress {
            status.take_if(|outdated| outdated.state.has_failed());
        }
        Self {
            config_map,
            outcome,
            status,
            notes,
        }
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        let status = self.status.iter().map(deploys::describe);
        status.chain(self.notes.iter().cloned())
    }
}

/// The operator tries an undone edit again when the other files of its workload change, so `Undone` is not final at once.
fn judge_state(state: Option<DeployState>) -> Outcome {
    match state {
        Some(DeployState::Undone) => Outcome::Failing,
        Some(state) if state.has_failed() => Outcome::Failed,
        Some(state) if state.is_in_progress() => Outcome::InProgress,
        Some(_) | None => Outcome::InEffect,
    }
}

/// A `ConfigMap` with what uses it.
struct Usage<'a> {
    map: &'a ConfigMap,
    /// Those of the whole Kubernetes namespace.
    all: &'a [User],
    users: Users<'a>,
    began_at: Timestamp,
}

impl Usage<'_> {
    /// Returns `None` if the workloads add nothing to `state`.
    fn judge(&self, state: Option<DeployState>) -> Option<(Outcome, Vec<String>)> {
        match (state, Deploys::find_pending(self.map)) {
            (Some(DeployState::Updating), Some(pending)) => Some(self.judge_update(&pending)),
            (Some(DeployState::Undone), Some(pending)) => {
                let has_new_template = self.users.progress(&pending) != Progress::NoNewTemplate;
                has_new_template.then(|| self.judge_update(&pending))
            }
            _ if judge_state(state) == Outcome::InEffect => Some((Outcome::InEffect, self.describe_old_pods()?)),
            _ => None,
        }
    }

    /// Judges a deploy whose pods Kubernetes replaces. It is failing if a workload has exceeded its progress deadline
    /// or has a new pod in a crash loop, and otherwise in progress.
    fn judge_update(&self, pending: &Deploy) -> (Outcome, Vec<String>) {
        let workloads = self.users.workloads.iter();
        let failures = workloads.clone().filter_map(|workload| {
            let cause = find_missed_deadline(workload).or_else(|| self.find_crash_loop(workload, pending))?;
            Some(format!("the release of {workload} has failed: {cause}"))
        });
        let failures: Vec<_> = failures.collect();
        if failures.is_empty() {
            (Outcome::InProgress, workloads.map(describe_replicas).collect())
        } else {
            (Outcome::Failing, failures)
        }
    }

    fn pods_of(&self, workload: &Workload) -> Vec<&User> {
        let reference = workload.reference();
        let is_own = |user: &&User| {
            let metadata = &user.object.metadata;
            user.kind == "Pod" && metadata.deletion_timestamp.is_none() && owns(&reference, metadata)
        };
        self.all.iter().filter(is_own).collect()
    }

    /// The pods of a bad release may still crash while its fix rolls out, so only the newest template counts.
    fn find_crash_loop(&self, workload: &Workload, pending: &Deploy) -> Option<String> {
        let (replicas, pods) = (workload.replicas(), self.pods_of(workload));
        if !replicas.is_observed || replicas.updated == 0 {
            return None;
        }
        let newest = pods.iter().max_by_key(|pod| creation_second(pod))?;
        let copy = pending.copy_name(&self.map.name_any());
        let is_new = |pod: &User| revision_of(pod) == revision_of(newest) && pod.config_maps.contains(&copy);
        // The deploy may have fixed another `ConfigMap`, which a pod in back-off has yet to read.
        let since = pending.at.max(self.began_at);
        let crashing = pods.iter().find(|pod| is_new(pod) && is_crashing(pod, since))?;
        Some(format!("pod {} keeps crashing", crashing.object.name_any()))
    }

    /// Names the pods that have run since before the last deploy that got no canary.
    fn describe_old_pods(&self) -> Option<Vec<String>> {
        let applied_at = Deploys::read(self.map).ok()?.applied()?.at;
        let settled = self.users.workloads.iter().filter(|it| !is_replacing_pods(it));
        let mut pods: Vec<_> = settled.flat_map(|workload| self.pods_of(workload)).collect();
        pods.retain(|pod| creation_second(pod).is_some_and(|second| second < applied_at.as_second()));
        let namespace = self.map.namespace().unwrap_or_default();
        let commands: BTreeSet<_> = pods
            .iter()
            .map(|pod| restart_command(&namespace, &pod.object))
            .collect();
        (!pods.is_empty()).then(|| {
            vec![format!(
                "these pods were not restarted since a deploy changed ConfigMap {}: {}. If they read it only at \
                 start-up, run:\n  {}",
                self.map.name_any(),
                comma_separated(pods.iter().map(|pod| pod.object.name_any())),
                Vec::from_iter(commands).join("\n  ")
            )]
        })
    }
}

fn is_replacing_pods(workload: &Workload) -> bool {
    workload.replicas().is_updating() && workload.update_blocker().is_none()
}

fn describe_replicas(workload: &Workload) -> String {
    let Replicas {
        desired,
        updated,
        ready,
        ..
    } = workload.replicas();
    let blocker = match workload.update_blocker() {
        None => "",
        Some(UpdateBlocker::Paused) => ", and replaces none while it is paused",
        Some(UpdateBlocker::OnDelete) => ", and replaces only those that you delete",
        Some(UpdateBlocker::Partition) => ", and replaces none below its partition",
    };
    format!("{workload} has {updated} of {desired} pods updated and {ready} ready{blocker}")
}

/// Until its controller has observed the workload, the condition is that of an earlier release.
fn find_missed_deadline(workload: &Workload) -> Option<String> {
    let mut conditions = workload.object.data["status"]["conditions"].as_array()?.iter();
    let has_missed = conditions.any(|it| it["type"] == "Progressing" && it["reason"] == "ProgressDeadlineExceeded");
    (has_missed && workload.replicas().is_observed).then(|| "it has exceeded its progress deadline".to_owned())
}

fn creation_second(pod: &User) -> Option<i64> {
    pod.object.creation_timestamp().map(|time| time.0.as_second())
}

fn revision_of(pod: &User) -> Option<&String> {
    Origin::of(&pod.object.metadata)?.revision
}

/// A crash of a container that started before `deployed_at` says nothing of that deploy.
fn is_crashing(pod: &User, deployed_at: Timestamp) -> bool {
    let has_crashed = |container: &Value| {
        let is_looping = container["state"]["waiting"]["reason"] == "CrashLoopBackOff"
            || container["restartCount"].as_i64() >= Some(RESTARTS_OF_CRASH_LOOP);
        let started_at = container["lastState"]["terminated"]["startedAt"].as_str();
        let started_at = started_at.and_then(|text| text.parse::<Timestamp>().ok());
        is_looping && container["ready"] != true && started_at.is_none_or(|time| time >= deployed_at)
    };
    let status = &pod.object.data["status"];
    let lists = ["initContainerStatuses", "containerStatuses"].into_iter();
    lists
        .filter_map(|list| status[list].as_array())
        .flatten()
        .any(has_crashed)
}
