//! Converts a Kubernetes pod to the planners' `Pod`, classifying it by whether it has run with its configuration, and
//! with what result.

use std::collections::BTreeSet;
use std::net::IpAddr;

use confman_crds::{ROLLOUT_RESTART_ANNOTATION, WorkloadRef};
use confman_translate::pod_template::{self, Reference};
use confman_translate::text::truncate;
use confman_translate::workload::owns;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{
    ContainerStateTerminated, ContainerStatus, Pod as KubernetesPod, PodCondition, PodSpec, PodStatus,
};
use kube::ResourceExt as _;

use crate::controllers::rollout::model::facts::{ContainerExit, Pod, PodState};

/// The kubelet resets a container's back-off after it has run this long.
const BACKOFF_RESET_UPTIME: SignedDuration = SignedDuration::from_mins(10);
/// A container has left its crash loop once it has run twice as long as its previous run, and at least this long.
const MIN_RECOVERY_UPTIME: SignedDuration = SignedDuration::from_mins(1);
/// Exit reasons for which the container is not at fault, such as a reboot of its node.
const NODE_FAULT_REASONS: [&str; 2] = ["Unknown", "ContainerStatusUnknown"];
/// Parts of the kubelet's messages when it evicts a pod for the limit of a volume, a container or the whole pod.
const STORAGE_LIMIT_MESSAGES: [&str; 3] = [
    "exceeds the limit",
    "ephemeral storage limit",
    "exceeds the total limit",
];
/// The exit codes of a container that obeys `SIGTERM`.
const GRACEFUL_EXIT_CODES: [i32; 2] = [0, 143];
/// How long a pod may take to become ready after an in-place resize has restarted one of its containers.
const RESIZE_RECOVERY_PERIOD: SignedDuration = SignedDuration::from_mins(2);
/// A pod that still exists this long after its grace period has ended is not being terminated by any kubelet.
const MAX_TERMINATION_DELAY: SignedDuration = SignedDuration::from_secs(30);
/// A kubelet reports a new pod before it pulls images or mounts volumes.
const MAX_REPORT_DELAY: SignedDuration = SignedDuration::from_secs(30);
/// Limit on a message from the kubelet, the scheduler or a controller that is quoted in the status.
const MAX_DETAIL_BYTES: usize = 400;

/// Converts `pod`. Returns `None` if it terminated for an external reason, or if `workload` does not own it.
pub(crate) fn from_kubernetes(workload: &WorkloadRef, pod: &KubernetesPod, now: Timestamp) -> Option<Pod> {
    let mut status = with_sidecars_as_containers(pod);
    let resized_at = remove_resize_exits(pod, &mut status);
    let deleted = deleted_at(pod);
    let eviction = storage_limit_eviction(&status);
    let has_terminated =
        matches!(status.phase.as_deref(), Some("Failed" | "Succeeded")) && deleted.is_none() && eviction.is_none();
    if has_terminated || !owns(workload, &pod.metadata) {
        return None;
    }

    let created_at = pod.creation_timestamp().map_or(now, |at| at.0);
    let ready = condition(&status, "Ready");
    let ready_changed_at = ready.and_then(|ready| Some(ready.last_transition_time.as_ref()?.0));
    let exits = containers(&status).filter_map(|container| Some((container, last_exit(container, &status)?)));
    let exit = exits.max_by_key(|(_, exit)| run_finished_at(exit));

    let starts = containers(&status).filter_map(running_since);
    let change_times = starts
        .chain(ready_changed_at)
        .filter(|at| !(is_true(ready) && follows_resize(*at, resized_at)))
        .chain(exit.and_then(|(_, exit)| run_finished_at(exit)));

    let (state, message) = match deleted {
        _ if eviction.is_some() => (PodState::Evicted, with_detail("it was evicted", eviction)),
        Some(_) => (PodState::Terminating, terminating_message(pod)),
        None => {
            let classified = classify_pod(&status, ready_changed_at, now);
            excuse_disruption(classified, &status, follows_resize(now, resized_at))
        }
    };

    Some(Pod {
        name: pod.name_any(),
        uid: pod.uid().unwrap_or_default(),
        addresses: own_addresses(pod, &status),
        restart_annotation: pod.annotations().get(ROLLOUT_RESTART_ANNOTATION).cloned(),
        config_maps: pod.spec.as_ref().map_or_default(referenced_config_maps),
        is_lost: is_lost(pod, &status, now) || is_unreported(&status, now),
        is_recovering: false,
        is_scheduled: pod.spec.iter().any(|spec| spec.node_name.is_some()),
        state,
        message,
        is_ready: is_true(ready),
        created_at,
        started_at: latest_start(pod, created_at),
        changed_at: deleted
            .filter(|_| eviction.is_none())
            .or(change_times.max())
            .unwrap_or(created_at),
        last_exit: exit.map(|(container, exit)| ContainerExit {
            started_at: run_started_at(exit).unwrap_or(created_at),
            message: format!("container {} exited ({})", container.name, describe_exit(exit)),
        }),
    })
}

pub(super) fn references(spec: &PodSpec) -> Vec<Reference> {
    pod_template::config_maps(&serde_json::json!({"spec": spec}))
}

pub(super) fn referenced_config_maps(spec: &PodSpec) -> BTreeSet<String> {
    references(spec).into_iter().map(|reference| reference.name).collect()
}

/// The node controller clears only `Ready` when a node stops reporting. A readiness gate does too, but gives a reason.
fn is_lost(pod: &KubernetesPod, status: &PodStatus, now: Timestamp) -> bool {
    let is_marked = condition(status, "Ready").is_some_and(|ready| ready.status == "False" && ready.reason.is_none());
    let deadline = pod.metadata.deletion_timestamp.as_ref();
    (is_marked && is_true(condition(status, "ContainersReady")))
        || deadline.is_some_and(|deadline| now.duration_since(deadline.0) > MAX_TERMINATION_DELAY)
}

/// Whether a pod was scheduled onto a node whose kubelet has not taken it up. The node controller never marks such a pod.
fn is_unreported(status: &PodStatus, now: Timestamp) -> bool {
    let scheduled = condition(status, "PodScheduled").filter(|scheduled| scheduled.status == "True");
    let scheduled_at = scheduled.and_then(|scheduled| scheduled.last_transition_time.as_ref());
    let is_silent =
        status.start_time.is_none() && condition(status, "Ready").is_none() && containers(status).next().is_none();
    is_silent && scheduled_at.is_some_and(|at| now.duration_since(at.0) > MAX_REPORT_DELAY)
}

/// Returns the kubelet's message if it has evicted the pod for the pod's own storage limit.
fn storage_limit_eviction(status: &PodStatus) -> Option<&str> {
    let message = status.message.as_deref()?;
    let is_for_limit = STORAGE_LIMIT_MESSAGES.iter().any(|part| message.contains(*part));
    (is_for_limit && status.reason.as_deref() == Some("Evicted")).then_some(message)
}

/// Returns when a container last got its configuration. A start that failed counts too, since a value can be the cause.
/// The kubelet reports no time for a missing key, so the pod's creation stands in for it.
fn latest_start(pod: &KubernetesPod, created_at: Timestamp) -> Option<Timestamp> {
    let mut latest = None;
    for container in containers(pod.status.as_ref()?) {
        latest = latest.max(running_since(container));
        let states = container.state.iter().chain(&container.last_state);
        for exit in states.filter_map(|state| state.terminated.as_ref()) {
            latest = latest.max(run_started_at(exit).or_else(|| run_finished_at(exit)));
        }
        if missing_key_message(container).is_some() {
            latest = latest.max(Some(created_at));
        }
    }
    latest
}

fn own_addresses(pod: &KubernetesPod, status: &PodStatus) -> Vec<IpAddr> {
    let has_own_network = pod.spec.as_ref().is_none_or(|spec| spec.host_network != Some(true));
    let addresses = status.pod_ips.iter().flatten().filter(|_| has_own_network);
    addresses.filter_map(|it| it.ip.parse().ok()).collect()
}

/// Formats `summary`, followed by the truncated `detail` from Kubernetes in parentheses.
pub(super) fn with_detail(summary: &str, detail: Option<&str>) -> String {
    match detail {
        Some(detail) => format!("{summary} ({})", truncate(detail, MAX_DETAIL_BYTES)),
        None => summary.to_owned(),
    }
}

/// Returns the pod's status with native sidecars moved to the regular containers, except while they are still starting.
fn with_sidecars_as_containers(pod: &KubernetesPod) -> PodStatus {
    let mut status = pod.status.clone().unwrap_or_default();
    let is_sidecar = |found: &ContainerStatus| {
        let mut init = pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten());
        let is_starting = running_since(found).is_some() && found.started != Some(true);
        !is_starting && init.any(|it| it.name == found.name && it.restart_policy.as_deref() == Some("Always"))
    };
    let init = status.init_container_statuses.take().unwrap_or_default();
    let (sidecars, init): (Vec<_>, Vec<_>) = init.into_iter().partition(is_sidecar);
    status.init_container_statuses = Some(init);
    status.container_statuses.get_or_insert_default().extend(sidecars);
    status
}

/// Removes the exits that in-place resizes caused, and returns the time of the last one. Kubernetes records no cause in
/// the pod, so these are the graceful exits of a container that restarts on a resize, provided that it has not exited
/// more often than the pod's spec has changed.
fn remove_resize_exits(pod: &KubernetesPod, status: &mut PodStatus) -> Option<Timestamp> {
    let (spec, generation) = (pod.spec.as_ref()?, pod.metadata.generation?);
    let mut resized_at = None;
    for container in status.container_statuses.iter_mut().flatten() {
        let declared = spec.containers.iter().chain(spec.init_containers.iter().flatten());
        let own = declared.filter(|it| it.name == container.name);
        let mut policies = own.flat_map(|it| it.resize_policy.iter().flatten());
        let restarts_on_resize = policies.any(|it| it.restart_policy == "RestartContainer");
        let current = container.state.as_ref().and_then(|state| state.terminated.as_ref());
        let exit_count = i64::from(container.restart_count) + i64::from(current.is_some());
        let exit = current.or_else(|| container.last_state.as_ref()?.terminated.as_ref());
        let exit = exit.filter(|exit| GRACEFUL_EXIT_CODES.contains(&exit.exit_code));
        let finished_at = exit.and_then(run_finished_at);
        if restarts_on_resize && exit_count < generation && finished_at.is_some() {
            resized_at = resized_at.max(finished_at);
            container.state.take_if(|state| state.terminated.is_some());
            container.last_state = None;
        }
    }
    resized_at
}

fn follows_resize(at: Timestamp, resized_at: Option<Timestamp>) -> bool {
    resized_at.is_some_and(|resized_at| at >= resized_at && at.duration_since(resized_at) <= RESIZE_RECOVERY_PERIOD)
}

/// Reclassifies an unready pod that Kubernetes is stopping or resizing, so that it does not count against a change.
fn excuse_disruption(classified: (PodState, String), status: &PodStatus, is_resizing: bool) -> (PodState, String) {
    match (classified.0, disruption(status)) {
        (PodState::Ready, _) => classified,
        (_, Some(cause)) => {
            let message = with_detail("Kubernetes is stopping it", cause.reason.as_deref());
            (PodState::Terminating, message)
        }
        (_, None) if is_stopped_by_kubelet(status) => (PodState::Terminating, "its node is stopping it".to_owned()),
        (PodState::Starting | PodState::LostReadiness, None) if is_resizing => {
            (PodState::Waiting, "it is restarting after a resize".to_owned())
        }
        _ => classified,
    }
}

/// Whether the kubelet is stopping the pod, as for a node shutdown or node pressure. It holds back the phase `Failed`,
/// its reason and `DisruptionTarget` until all containers have ended (`mergePodStatus`). But when a readiness probe fails
/// meanwhile, it derives the reason of `ContainersReady` from the phase that it holds back.
fn is_stopped_by_kubelet(status: &PodStatus) -> bool {
    condition(status, "ContainersReady").is_some_and(|ready| ready.reason.as_deref() == Some("PodFailed"))
}

/// Returns the condition with which the control plane announces a preemption or an eviction. It can outlast the
/// disruption, so it no longer applies once a container has started after it.
fn disruption(status: &PodStatus) -> Option<&PodCondition> {
    let target = condition(status, "DisruptionTarget").filter(|it| it.status == "True")?;
    let earlier_runs = containers(status).filter_map(|container| run_started_at(last_exit(container, status)?));
    let last_start = containers(status).filter_map(running_since).chain(earlier_runs).max();
    let announced_at = target.last_transition_time.as_ref();
    announced_at.is_none_or(|at| last_start <= Some(at.0)).then_some(target)
}

fn classify_pod(status: &PodStatus, ready_changed_at: Option<Timestamp>, now: Timestamp) -> (PodState, String) {
    if let Some(crash) = containers(status).find_map(|container| crash_message(container, status, now)) {
        return (PodState::Crashing, crash);
    }
    if is_true(condition(status, "Ready")) {
        return (PodState::Ready, String::new());
    }
    if let Some(blocker) = external_blocker(status) {
        return (PodState::Waiting, blocker);
    }
    let mut init = status.init_container_statuses.iter().flatten();
    if let Some(running) = init.find(|container| running_since(container).is_some()) {
        let message = format!("it is waiting for init container {}", running.name);
        return (PodState::Starting, message);
    }
    let main_containers = || status.container_statuses.iter().flatten();
    let earlier_runs = main_containers().filter_map(|container| run_started_at(last_exit(container, status)?));
    let first_start = main_containers().filter_map(running_since).chain(earlier_runs).min();
    // A `Ready` transition after the first container start means that the pod was ready once. If it never was, the
    // condition last changed before its containers started.
    if first_start.is_some_and(|start| ready_changed_at > Some(start)) {
        (PodState::LostReadiness, "it has lost readiness".to_owned())
    } else {
        (PodState::Starting, "not ready".to_owned())
    }
}

/// Returns the reason why an unready pod cannot become ready, if that is something other than the behaviour of its own
/// containers.
fn external_blocker(status: &PodStatus) -> Option<String> {
    if let Some(scheduled) = condition(status, "PodScheduled").filter(|it| it.status == "False") {
        return Some(with_detail("not scheduled", scheduled.message.as_deref()));
    }
    // A lost node or a readiness gate clears only `Ready`, and leaves `ContainersReady` true.
    if is_true(condition(status, "ContainersReady")) {
        let detail = condition(status, "Ready").and_then(|ready| ready.message.as_deref());
        let summary = "its containers are ready, but its node or a readiness gate is not";
        return Some(with_detail(summary, detail));
    }
    let waiting = containers(status).filter(|container| last_exit(container, status).is_none());
    let mut waiting = waiting.filter_map(|container| Some((container, container.state.as_ref()?.waiting.as_ref()?)));
    let has_started = |container| running_since(container).is_some() || last_exit(container, status).is_some();
    // `PodInitializing` is no blocker while an init container runs. Otherwise it means that the container is waiting
    // for its own image.
    let is_initializing = status.init_container_statuses.iter().flatten().any(has_started);
    let is_blocking = |reason: Option<&str>| !is_initializing || reason != Some("PodInitializing");
    if let Some((container, waiting)) = waiting.find(|(_, it)| is_blocking(it.reason.as_deref())) {
        let reason = waiting.reason.as_deref().unwrap_or("Waiting");
        let summary = format!("container {} is in {reason}", container.name);
        return Some(with_detail(&summary, waiting.message.as_deref()));
    }
    (!containers(status).any(has_started)).then(|| "no container has started".to_owned())
}

/// Describes a crash loop or a missing `ConfigMap` key. Omits the container's termination message, because it may
/// contain secrets and this text reaches the audit log.
fn crash_message(container: &ContainerStatus, status: &PodStatus, now: Timestamp) -> Option<String> {
    let (name, state) = (&container.name, container.state.as_ref()?);
    let reason = state.waiting.as_ref().and_then(|waiting| waiting.reason.as_deref());
    if reason == Some("CreateContainerConfigError") {
        let message = missing_key_message(container)?;
        let summary = format!("container {name} is in CreateContainerConfigError");
        return Some(with_detail(&summary, Some(message)));
    }
    let exit = last_exit(container, status)?;
    let exit_count = container.restart_count + i32::from(state.terminated.is_some());
    // Only a short last run indicates a loop, so that restarts of long ago do not count.
    let last_run_duration = run_finished_at(exit).zip(run_started_at(exit));
    let last_run_duration = last_run_duration.map_or(SignedDuration::ZERO, |(end, start)| end.duration_since(start));
    let recovery_uptime = last_run_duration
        .saturating_mul(2)
        .clamp(MIN_RECOVERY_UPTIME, BACKOFF_RESET_UPTIME);
    let has_recovered = running_since(container).is_some_and(|since| now.duration_since(since) > recovery_uptime);
    let is_looping = exit_count >= 2 && last_run_duration < BACKOFF_RESET_UPTIME && !has_recovered;
    let is_backing_off = reason == Some("CrashLoopBackOff") && container.restart_count > 0;
    (is_looping || is_backing_off).then(|| format!("container {name} is crash-looping ({})", describe_exit(exit)))
}

/// Returns the kubelet's message if `container` cannot start for lack of a `ConfigMap` key. The reason alone does not
/// tell, since it is the same while the kubelet's cache is cold or a Secret is missing.
fn missing_key_message(container: &ContainerStatus) -> Option<&str> {
    let waiting = container.state.as_ref()?.waiting.as_ref()?;
    let message = waiting.message.as_deref()?;
    let lacks_key = message.contains("couldn't find key") && message.contains("in ConfigMap");
    (lacks_key && waiting.reason.as_deref() == Some("CreateContainerConfigError")).then_some(message)
}

/// Returns the last exit of `container`, ignoring a completed init container and exits caused by the node.
fn last_exit<'a>(container: &'a ContainerStatus, status: &PodStatus) -> Option<&'a ContainerStateTerminated> {
    let current = container.state.as_ref()?.terminated.as_ref();
    let exit = current.or_else(|| container.last_state.as_ref()?.terminated.as_ref())?;
    let mut init = status.init_container_statuses.iter().flatten();
    let is_completed_init = exit.exit_code == 0 && init.any(|init| init.name == container.name);
    let reason = exit.reason.as_deref();
    let is_node_fault = reason.is_some_and(|reason| NODE_FAULT_REASONS.contains(&reason));
    (!is_completed_init && !is_node_fault).then_some(exit)
}

fn describe_exit(exit: &ContainerStateTerminated) -> String {
    let reason = exit.reason.as_deref().unwrap_or("Error");
    format!("{reason}, exit code {}", exit.exit_code)
}

fn terminating_message(pod: &KubernetesPod) -> String {
    match pod.finalizers() {
        [] => "it is terminating".to_owned(),
        finalizers => with_detail("it is terminating, and has finalizers", Some(&finalizers.join(", "))),
    }
}

/// Returns when deletion began; `deletionTimestamp` is the end of the grace period.
fn deleted_at(pod: &KubernetesPod) -> Option<Timestamp> {
    let end = pod.metadata.deletion_timestamp.as_ref()?.0;
    let grace = SignedDuration::from_secs(pod.metadata.deletion_grace_period_seconds.unwrap_or(0));
    Some(end.checked_sub(grace).unwrap_or(end))
}

fn containers(status: &PodStatus) -> impl Iterator<Item = &ContainerStatus> {
    let lists = [&status.init_container_statuses, &status.container_statuses];
    lists.into_iter().flatten().flatten()
}

fn condition<'a>(status: &'a PodStatus, type_: &str) -> Option<&'a PodCondition> {
    status.conditions.iter().flatten().find(|found| found.type_ == type_)
}

fn is_true(condition: Option<&PodCondition>) -> bool {
    condition.is_some_and(|condition| condition.status == "True")
}

fn running_since(container: &ContainerStatus) -> Option<Timestamp> {
    Some(container.state.as_ref()?.running.as_ref()?.started_at.as_ref()?.0)
}

/// Returns when the exited container had started; `None` if it failed to start, for which the kubelet reports the Unix
/// epoch.
fn run_started_at(exit: &ContainerStateTerminated) -> Option<Timestamp> {
    Some(exit.started_at.as_ref()?.0).filter(|at| *at > Timestamp::UNIX_EPOCH)
}

fn run_finished_at(exit: &ContainerStateTerminated) -> Option<Timestamp> {
    exit.finished_at.as_ref().map(|at| at.0)
}

#[cfg(test)]
mod tests {
    use confman_crds::WorkloadKind;
    use serde_json::{Value, json};

    use super::PodState::{Crashing, LostReadiness, Ready, Starting, Terminating, Waiting};
    use super::*;

    fn ago(seconds: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 - seconds).expect("in range")
    }

    fn container(name: &str, restarts: i32, state: &Value, last: &Value) -> Value {
        json!({"name": name, "image": "", "imageID": "", "ready": false, "restartCount": restarts, "state": state, "lastState": last})
    }

    fn running(since: i64) -> Value {
        json!({"running": {"startedAt": ago(since)}})
    }

    fn terminated(from: i64, to: i64, reason: &str) -> Value {
        let code = i32::from(reason != "Completed");
        json!({"terminated": {"exitCode": code, "reason": reason, "startedAt": ago(from), "finishedAt": ago(to)}})
    }

    fn waiting(reason: &str, message: &str) -> Value {
        json!({"waiting": {"reason": reason, "message": message}})
    }

    fn ready(status: &str, since: i64) -> Value {
        json!({"type": "Ready", "status": status, "lastTransitionTime": ago(since)})
    }

    fn manifest(status: &Value) -> Value {
        json!({"metadata": {"name": "p", "creationTimestamp": ago(9000), "labels": {"pod-template-hash": "abc"},
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "shop-abc", "uid": "u",
                "controller": true}]},
            "status": status})
    }

    fn pod_of(workload: &str, manifest: Value) -> Option<Pod> {
        let workload = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: workload.to_owned(),
        };
        from_kubernetes(&workload, &serde_json::from_value(manifest).expect("a pod"), ago(0))
    }

    fn pod(status: &Value) -> Pod {
        pod_of("shop", manifest(status)).expect("it is the Deployment's")
    }

    #[test]
    fn crash_loop_requires_two_recent_exits() {
        let (none, config) = (json!({}), |message| waiting("CreateContainerConfigError", message));
        let backs_off = waiting("CrashLoopBackOff", "");
        let completed = |from, to| terminated(from, to, "Completed");
        let missing_key = config("couldn't find key port in ConfigMap apps/shop");
        for (restarts, state, last, expected) in [
            (1, &backs_off, &terminated(9, 8, "Error"), Crashing),
            (1, &terminated(9, 8, "Error"), &terminated(12, 11, "Error"), Crashing),
            (1, &completed(40, 1), &completed(80, 41), Crashing),
            (2, &running(5), &terminated(40, 18, "OOMKilled"), Crashing),
            (2, &running(200), &terminated(500, 210, "Error"), Crashing),
            (0, &missing_key, &none, Crashing),
            (0, &terminated(9, 8, "Error"), &none, Starting),
            (1, &running(5), &terminated(9, 8, "Error"), Starting),
            (9, &running(5), &terminated(8000, 8, "Error"), Starting),
            (2, &running(70), &terminated(90, 85, "Error"), Starting),
            (2, &running(5), &terminated(90, 85, "Unknown"), Starting),
            (0, &config("failed to sync configmap cache: timed out"), &none, Waiting),
            (0, &waiting("ImagePullBackOff", ""), &none, Waiting),
            (0, &waiting("ContainerCreating", ""), &none, Waiting),
        ] {
            let status = json!({"containerStatuses": [container("app", restarts, state, last)]});
            assert_eq!(pod(&status).state, expected, "{status}");
        }
    }

    #[test]
    fn lost_readiness_differs_from_slow_start_and_lost_node() {
        let app = json!([container("app", 0, &running(100), &json!({}))]);
        let containers_ready = json!({"type": "ContainersReady", "status": "True"});
        for (conditions, expected, changed) in [
            (json!([ready("True", 90)]), Ready, 90),
            (json!([ready("False", 103)]), Starting, 100),
            (json!([ready("False", 20)]), LostReadiness, 20),
            (json!([ready("False", 20), containers_ready]), Waiting, 20),
        ] {
            let pod = pod(&json!({"conditions": conditions, "containerStatuses": app}));
            assert_eq!((pod.state, pod.changed_at), (expected, ago(changed)), "{conditions}");
        }
    }

    #[test]
    fn running_init_container_counts_as_starting() {
        let (none, initializing) = (json!({}), waiting("PodInitializing", ""));
        for (init, app, expected) in [
            (&running(50), &initializing, Starting),
            (&initializing, &initializing, Waiting),
            (&terminated(50, 40, "Completed"), &waiting("ErrImagePull", ""), Waiting),
            (&terminated(50, 40, "Completed"), &initializing, Waiting),
        ] {
            let status = json!({"initContainerStatuses": [container("init", 0, init, &none)],
                "containerStatuses": [container("app", 0, app, &none)]});
            let pod = pod(&status);
            assert_eq!((pod.state, pod.last_exit.is_some()), (expected, false), "{status}");
        }
    }

    #[test]
    fn hanging_init_container_is_named() {
        let none = json!({});
        let init = [
            container("fetch", 0, &terminated(60, 55, "Completed"), &none),
            container("migrate", 0, &running(50), &none),
        ];
        let app = container("app", 0, &waiting("PodInitializing", ""), &none);
        let pod = pod(&json!({"initContainerStatuses": init, "containerStatuses": [app]}));
        assert_eq!(pod.message, "it is waiting for init container migrate");
    }

    #[test]
    fn disruption_excuses_a_pod_until_it_starts_again() {
        let (killed, earlier) = (terminated(100, 5, "Error"), terminated(110, 105, "Error"));
        for (is_target, is_ready, restarts, state, expected) in [
            ("True", "False", 0, &running(100), Terminating),
            ("True", "False", 1, &killed, Terminating),
            ("True", "True", 0, &running(100), Ready),
            ("False", "False", 0, &running(100), LostReadiness),
            ("True", "False", 2, &terminated(9, 8, "Error"), Crashing),
        ] {
            let target = json!({"type": "DisruptionTarget", "status": is_target, "reason": "PreemptionByScheduler",
                "lastTransitionTime": ago(20)});
            let status = json!({"conditions": [ready(is_ready, 10), target],
                "containerStatuses": [container("app", restarts, state, &earlier)]});
            assert_eq!(pod(&status).state, expected, "{status}");
        }
    }

    #[test]
    fn pod_that_the_kubelet_stops_is_excused_while_it_drains() {
        for (reason, expected) in [("PodFailed", Terminating), ("ContainersNotReady", LostReadiness)] {
            let unready =
                |name| json!({"type": name, "status": "False", "reason": reason, "lastTransitionTime": ago(5)});
            let status = json!({"phase": "Running", "conditions": [unready("Ready"), unready("ContainersReady")],
                "containerStatuses": [container("app", 0, &running(100), &json!({}))]});
            assert_eq!(pod(&status).state, expected, "{reason}");
        }
    }

    #[test]
    fn pod_that_the_kubelet_has_stopped_is_left_out() {
        let target = json!({"type": "DisruptionTarget", "status": "True", "reason": "TerminationByKubelet"});
        for (phase, reason, exit) in [
            ("Failed", Some("Terminated"), "Error"),
            ("Succeeded", None, "Completed"),
        ] {
            let status = json!({"phase": phase, "reason": reason, "conditions": [target, ready("False", 5)],
                "containerStatuses": [container("app", 0, &terminated(100, 1, exit), &json!({}))]});
            assert!(pod_of("shop", manifest(&status)).is_none(), "{phase}");
        }
    }

    #[test]
    fn start_time_is_the_latest_attempt_to_run_a_container() {
        let none = json!({});
        let config = |message| waiting("CreateContainerConfigError", message);
        let earlier = terminated(60, 50, "Error");
        for (state, last, expected) in [
            (running(5), &earlier, Some(5)),
            (terminated(9, 8, "Error"), &earlier, Some(9)),
            (waiting("CrashLoopBackOff", ""), &earlier, Some(60)),
            (terminated(ago(0).as_second(), 8, "StartError"), &none, Some(8)),
            (
                config("couldn't find key port in ConfigMap apps/shop"),
                &none,
                Some(9000),
            ),
            (config("failed to sync configmap cache: timed out"), &none, None),
            (waiting("ContainerCreating", ""), &none, None),
        ] {
            let status = json!({"containerStatuses": [container("app", 0, &state, last)]});
            assert_eq!(pod(&status).started_at, expected.map(ago), "{status}");
        }
    }

    #[test]
    fn restart_for_a_resize_is_no_interruption() {
        let (restart, stopped) = ("RestartContainer", "Completed");
        for (policy, restarts, reason, exited, readiness, expected) in [
            (restart, 1, stopped, 30, ready("False", 30), (Waiting, 29, false)),
            (restart, 2, stopped, 30, ready("True", 20), (Ready, 9000, false)),
            (restart, 1, stopped, 200, ready("False", 200), (Starting, 199, false)),
            (restart, 1, stopped, 200, ready("True", 10), (Ready, 10, false)),
            (restart, 3, stopped, 30, ready("True", 20), (Crashing, 20, true)),
            (restart, 1, "OOMKilled", 30, ready("True", 20), (Ready, 20, true)),
            ("NotRequired", 1, stopped, 30, ready("True", 20), (Ready, 20, true)),
        ] {
            let app = container("app", restarts, &running(exited - 1), &terminated(300, exited, reason));
            let mut resized = manifest(&json!({"conditions": [readiness], "containerStatuses": [app]}));
            resized["metadata"]["generation"] = json!(3);
            resized["spec"] = json!({"containers": [{"name": "app",
                "resizePolicy": [{"resourceName": "memory", "restartPolicy": policy}]}]});
            let pod = pod_of("shop", resized.clone()).expect("it is the Deployment's");
            let found = (pod.state, pod.changed_at, pod.last_exit.is_some());
            assert_eq!(found, (expected.0, ago(expected.1), expected.2), "{resized}");
        }
    }

    #[test]
    fn native_sidecar_can_crash_but_starts_no_deadline() {
        let (none, initializing) = (json!({}), waiting("PodInitializing", ""));
        let backs_off = waiting("CrashLoopBackOff", "");
        for (restarts, state, last, has_started, expected) in [
            (0, &running(500), &none, true, Waiting),
            (0, &running(500), &none, false, Starting),
            (1, &backs_off, &terminated(9, 8, "Completed"), false, Crashing),
        ] {
            let mut sidecar = container("proxy", restarts, state, last);
            sidecar["started"] = json!(has_started);
            let app = container("app", 0, &initializing, &none);
            let mut pod = manifest(&json!({"initContainerStatuses": [sidecar], "containerStatuses": [app]}));
            pod["spec"] = json!({"containers": [], "initContainers": [{"name": "proxy", "restartPolicy": "Always"}]});
            assert_eq!(pod_of("shop", pod).map(|pod| pod.state), Some(expected), "{state}");
        }
    }

    #[test]
    fn only_eviction_for_own_limit_counts() {
        for (message, expected) in [
            (
                "Usage of EmptyDir volume \"cache\" exceeds the limit \"1Mi\". ",
                Some(PodState::Evicted),
            ),
            (
                "Container app exceeded its local ephemeral storage limit \"1Mi\". ",
                Some(PodState::Evicted),
            ),
            (
                "Pod ephemeral local storage usage exceeds the total limit of containers 1Mi. ",
                Some(PodState::Evicted),
            ),
            ("Pod was rejected: The node had condition: [DiskPressure]. ", None),
            (
                "The node was low on resource: memory. Container limiter was using 9Mi, request is 0",
                None,
            ),
        ] {
            let pod = manifest(&json!({"phase": "Failed", "reason": "Evicted", "message": message}));
            assert_eq!(pod_of("shop", pod).map(|pod| pod.state), expected, "{message}");
        }
    }

    #[test]
    fn unscheduled_and_terminating_pods_report_cause() {
        let unscheduled = json!({"type": "PodScheduled", "status": "False", "message": "0/3 nodes are available"});
        let pending = pod(&json!({"conditions": [unscheduled]}));
        assert_eq!(pending.message, "not scheduled (0/3 nodes are available)");
        let mut deleted = manifest(&json!({"phase": "Failed"}));
        assert!(pod_of("shop", deleted.clone()).is_none(), "it was evicted");
        deleted["metadata"]["deletionTimestamp"] = json!(ago(-20));
        deleted["metadata"]["deletionGracePeriodSeconds"] = json!(30);
        assert!(pod_of("shop-canary", deleted.clone()).is_none());
        let deleted = pod_of("shop", deleted).expect("it still takes its name");
        assert_eq!((deleted.state, deleted.changed_at), (Terminating, ago(10)));
    }
}
