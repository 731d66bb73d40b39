//! Reduces `Deployment`s, `StatefulSet`s, `DaemonSet`s and their pods to what a rollout needs of them.

use std::collections::BTreeSet;

use confman_api::digest::Digest;
use confman_crds::{ROLLOUT_OPT_IN, ROLLOUT_RESTART, WorkloadKind, WorkloadRef};
use confman_translate::text::cut;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ContainerStatus, Pod as KubernetesPod, PodSpec, PodTemplateSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use kube::ResourceExt as _;
use kube::core::Selector;

use super::model::{Pod, Workload, short};

const PAUSED: &str = "it is paused, so its pods keep the old values. Resume it with kubectl rollout resume";
const ON_DELETE: &str = "its updateStrategy is OnDelete. Delete its pods to give them the change, or use RollingUpdate";
const PARTITIONED: &str = "updateStrategy.rollingUpdate.partition keeps some pods on the old values. Lower it to 0";
/// The kubelet resets a container's back-off after it has run this long.
const RECOVERED: SignedDuration = SignedDuration::from_mins(10);
/// A pod that is unready for no longer than this is taken to be starting.
const STARTING: SignedDuration = SignedDuration::from_mins(1);
/// Reasons for which a container waits for its image.
const NO_IMAGE: [&str; 4] = [
    "ErrImagePull",
    "ImagePullBackOff",
    "ErrImageNeverPull",
    "InvalidImageName",
];
/// Longest text of the kubelet or scheduler that is repeated.
const MAX_DETAIL_BYTES: usize = 256;

pub(super) fn of_deployment(object: Deployment) -> Workload {
    let (spec, status) = (object.spec.unwrap_or_default(), object.status.unwrap_or_default());
    Workload {
        hold: (spec.paused == Some(true)).then_some(PAUSED),
        desired: spec.replicas.unwrap_or(1),
        total: status.replicas.unwrap_or(0),
        updated: status.updated_replicas.unwrap_or(0),
        available: status.available_replicas.unwrap_or(0),
        ..common(
            &object.metadata,
            status.observed_generation,
            spec.selector,
            &spec.template,
        )
    }
}

pub(super) fn of_stateful_set(object: StatefulSet) -> Workload {
    let (spec, status) = (object.spec.unwrap_or_default(), object.status.unwrap_or_default());
    let strategy = spec.update_strategy.unwrap_or_default();
    let partition = strategy.rolling_update.and_then(|update| update.partition);
    let on_delete = (strategy.type_.as_deref() == Some("OnDelete")).then_some(ON_DELETE);
    Workload {
        hold: on_delete.or((partition > Some(0)).then_some(PARTITIONED)),
        desired: spec.replicas.unwrap_or(1),
        total: status.replicas,
        updated: status.updated_replicas.unwrap_or(0),
        available: status.available_replicas.unwrap_or(0),
        ..common(
            &object.metadata,
            status.observed_generation,
            spec.selector,
            &spec.template,
        )
    }
}

pub(super) fn of_daemon_set(object: DaemonSet) -> Workload {
    let (spec, status) = (object.spec.unwrap_or_default(), object.status.unwrap_or_default());
    let strategy = spec.update_strategy.and_then(|strategy| strategy.type_);
    Workload {
        hold: (strategy.as_deref() == Some("OnDelete")).then_some(ON_DELETE),
        desired: status.desired_number_scheduled,
        total: status.current_number_scheduled,
        updated: status.updated_number_scheduled.unwrap_or(0),
        available: status.number_available.unwrap_or(0),
        ..common(
            &object.metadata,
            status.observed_generation,
            spec.selector,
            &spec.template,
        )
    }
}

fn common(
    metadata: &ObjectMeta,
    observed: Option<i64>,
    selector: LabelSelector,
    template: &PodTemplateSpec,
) -> Workload {
    let annotation = |metadata: &ObjectMeta, name: &str| metadata.annotations.as_ref()?.get(name).cloned();
    Workload {
        uid: metadata.uid.clone().unwrap_or_default(),
        opt_in: annotation(metadata, ROLLOUT_OPT_IN),
        config_maps: template.spec.as_ref().map(config_maps).unwrap_or_default(),
        restart: template
            .metadata
            .as_ref()
            .and_then(|of| annotation(of, ROLLOUT_RESTART)),
        template: template_digest(template),
        is_observed: observed >= metadata.generation,
        // The API server has validated it. Pods are also told apart by their owner.
        selector: Selector::try_from(selector).unwrap_or_default().to_string(),
        ..Workload::default()
    }
}

fn template_digest(template: &PodTemplateSpec) -> String {
    let mut metadata = template.metadata.clone().unwrap_or_default();
    metadata.annotations.get_or_insert_default().remove(ROLLOUT_RESTART);
    short(&Digest::of_canonical(&(metadata, &template.spec)).to_string())
}

fn config_maps(spec: &PodSpec) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for container in spec.containers.iter().chain(spec.init_containers.iter().flatten()) {
        let all = container.env_from.iter().flatten();
        names.extend(all.filter_map(|from| Some(from.config_map_ref.as_ref()?.name.clone())));
        let single = container.env.iter().flatten().filter_map(|env| env.value_from.as_ref());
        names.extend(single.filter_map(|from| Some(from.config_map_key_ref.as_ref()?.name.clone())));
    }
    for volume in spec.volumes.iter().flatten() {
        names.extend(volume.config_map.iter().map(|source| source.name.clone()));
        let sources = volume.projected.iter().flat_map(|of| of.sources.iter().flatten());
        names.extend(sources.filter_map(|source| Some(source.config_map.as_ref()?.name.clone())));
    }
    names
}

/// `pod`, if it belongs to `workload` and is not ending. A main `Deployment` often selects the canary's pods too.
pub(super) fn of_pod(workload: &WorkloadRef, pod: &KubernetesPod, now: Timestamp) -> Option<Pod> {
    let (kind, name) = match workload.kind {
        WorkloadKind::Deployment => {
            let hash = pod.labels().get("pod-template-hash")?;
            ("ReplicaSet", format!("{}-{hash}", workload.name))
        }
        WorkloadKind::StatefulSet => ("StatefulSet", workload.name.clone()),
        WorkloadKind::DaemonSet => ("DaemonSet", workload.name.clone()),
    };
    let is_own = pod
        .owner_references()
        .iter()
        .any(|of| of.kind == kind && of.name == name);
    let status = pod.status.clone().unwrap_or_default();
    let has_ended = matches!(status.phase.as_deref(), Some("Failed" | "Succeeded"));
    if !is_own || has_ended || pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    let containers = || {
        let lists = [&status.init_container_statuses, &status.container_statuses];
        lists.into_iter().flatten().flatten()
    };
    let condition = |type_: &str| status.conditions.iter().flatten().find(|found| found.type_ == type_);
    let crash = containers().find_map(|container| crash(container, now));
    let unscheduled = condition("PodScheduled").filter(|scheduled| scheduled.status == "False");
    let mut reasons = containers().filter_map(|found| found.state.as_ref()?.waiting.as_ref()?.reason.as_deref());
    let unready = condition("Ready").is_none_or(|ready| ready.status != "True").then(|| {
        let unscheduled = unscheduled.map(|found| detailed("not scheduled", found.message.as_deref()));
        let why = crash.clone().or(unscheduled).or_else(|| containers().find_map(waiting));
        why.unwrap_or_else(|| "not ready".to_owned())
    });
    Some(Pod {
        name: pod.name_any(),
        uid: pod.uid().unwrap_or_default(),
        restart: pod.annotations().get(ROLLOUT_RESTART).cloned(),
        unready,
        crash,
        is_young: pod
            .creation_timestamp()
            .is_some_and(|at| now.duration_since(at.0) < STARTING),
        lacks_node_or_image: unscheduled.is_some() || reasons.any(|reason| NO_IMAGE.contains(&reason)),
    })
}

fn detailed(what: &str, detail: Option<&str>) -> String {
    match detail {
        Some(detail) => format!("{what} ({})", cut(detail, MAX_DETAIL_BYTES)),
        None => what.to_owned(),
    }
}

fn waiting(container: &ContainerStatus) -> Option<String> {
    let waiting = container.state.as_ref()?.waiting.as_ref()?;
    let what = format!("container {} is in {}", container.name, waiting.reason.as_deref()?);
    Some(detailed(&what, waiting.message.as_deref()))
}

/// How `container` fails for good. Its termination message is left out: it may quote secrets, and this goes into the audit log.
fn crash(container: &ContainerStatus, now: Timestamp) -> Option<String> {
    let state = container.state.as_ref()?;
    let reason = state.waiting.as_ref().and_then(|waiting| waiting.reason.as_deref());
    if reason == Some("CreateContainerConfigError") {
        // The kubelet gives the same reason while its cache is cold, or a Secret is missing.
        let message = state.waiting.as_ref()?.message.as_deref()?;
        return waiting(container)
            .filter(|_| message.contains("couldn't find key") && message.contains("in ConfigMap"));
    }
    let before = container.last_state.as_ref().and_then(|last| last.terminated.as_ref());
    let (last, exits) = match &state.terminated {
        // An init container that has done its work.
        Some(ended) if ended.exit_code == 0 => return None,
        Some(ended) => (ended, container.restart_count + 1),
        None => (before?, container.restart_count),
    };
    let ended = last.finished_at.as_ref();
    let is_recent = ended.is_none_or(|ended| now.duration_since(ended.0) < RECOVERED);
    (reason == Some("CrashLoopBackOff") || (exits >= 2 && is_recent)).then(|| {
        let (name, reason, code) = (
            &container.name,
            last.reason.as_deref().unwrap_or("Error"),
            last.exit_code,
        );
        format!("container {name} is crash-looping ({reason}, exit code {code})")
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const NOW: &str = "2026-01-01T12:00:00Z";

    fn pod(owner: &str, container: &Value) -> Option<Pod> {
        let mut status = json!({"name": "app", "image": "", "imageID": "", "ready": false, "restartCount": 0});
        for (name, value) in container.as_object().expect("fields") {
            status[name] = value.clone();
        }
        let pod = json!({"metadata": {"name": "p", "labels": {"pod-template-hash": "abc"},
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": owner, "uid": "u"}]},
            "status": {"containerStatuses": [status]}});
        let shop = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "shop".to_owned(),
        };
        let pod = serde_json::from_value(pod).expect("a pod");
        of_pod(&shop, &pod, NOW.parse().expect("a time"))
    }

    #[test]
    fn a_crash_loop_is_told_from_one_restart_and_from_a_slow_start() {
        let ended = |at: &str| json!({"terminated": {"exitCode": 1, "finishedAt": at}});
        let waits = |reason: &str, message: &str| json!({"waiting": {"reason": reason, "message": message}});
        let runs = json!({"running": {}});
        let config = |message| json!({"state": waits("CreateContainerConfigError", message)});
        for (container, crashes) in [
            (
                json!({"state": waits("CrashLoopBackOff", ""), "lastState": ended(NOW), "restartCount": 1}),
                true,
            ),
            (json!({"state": ended(NOW), "restartCount": 1}), true),
            (json!({"state": runs, "lastState": ended(NOW), "restartCount": 2}), true),
            (config("couldn't find key port in ConfigMap apps/shop"), true),
            (json!({"state": ended(NOW)}), false),
            (
                json!({"state": runs, "lastState": ended(NOW), "restartCount": 1}),
                false,
            ),
            (
                json!({"state": runs, "lastState": ended("2026-01-01T09:00:00Z"), "restartCount": 9}),
                false,
            ),
            (config("failed to sync configmap cache: timed out"), false),
            (json!({"state": waits("ImagePullBackOff", "")}), false),
        ] {
            let pod = pod("shop-abc", &container).expect("it is the Deployment's");
            assert_eq!(pod.crash.is_some(), crashes, "{container}");
            assert!(pod.unready.is_some(), "{container}");
        }
        assert!(
            pod("shop-canary-abc", &json!({})).is_none(),
            "it is another Deployment's"
        );
    }

    #[test]
    fn a_missing_image_and_a_changed_template_are_noticed() {
        for (reason, lacks) in [
            ("ImagePullBackOff", true),
            ("ErrImagePull", true),
            ("ContainerCreating", false),
        ] {
            let pod =
                pod("shop-abc", &json!({"state": {"waiting": {"reason": reason}}})).expect("it is the Deployment's");
            assert_eq!(pod.lacks_node_or_image, lacks, "{reason}");
        }
        let template = |metadata: Value, image: &str| {
            let template = json!({"metadata": metadata, "spec": {"containers": [{"name": "a", "image": image}]}});
            let object = json!({"spec": {"selector": {}, "template": template}});
            of_deployment(serde_json::from_value(object).expect("a Deployment")).template
        };
        let restarted = json!({"annotations": {ROLLOUT_RESTART: "7-b"}});
        assert_eq!(template(json!({}), "v1"), template(restarted, "v1"));
        assert_ne!(template(json!({}), "v1"), template(json!({}), "v2"));
    }

    #[test]
    fn config_maps_are_found_wherever_a_pod_can_use_them() {
        let spec = json!({"containers": [{"name": "a", "envFrom": [{"configMapRef": {"name": "all"}}]}],
            "initContainers": [{"name": "b", "env": [{"name": "A", "valueFrom": {"configMapKeyRef": {"name": "one", "key": "a"}}}]}],
            "volumes": [{"name": "c", "configMap": {"name": "files"}},
                {"name": "d", "projected": {"sources": [{"configMap": {"name": "projected"}}]}}]});
        let found = config_maps(&serde_json::from_value(spec).expect("a pod"));
        assert_eq!(Vec::from_iter(found), ["all", "files", "one", "projected"]);
    }

    #[test]
    fn workloads_that_do_not_replace_their_pods_say_so() {
        let with = |name: &str, value: Value| json!({"spec": {"selector": {}, "template": {}, name: value}});
        let set =
            |strategy| of_stateful_set(serde_json::from_value(with("updateStrategy", strategy)).expect("a set")).hold;
        assert_eq!(set(json!({"type": "OnDelete"})), Some(ON_DELETE));
        assert_eq!(set(json!({"rollingUpdate": {"partition": 2}})), Some(PARTITIONED));
        assert_eq!(set(json!({"rollingUpdate": {"partition": 0}})), None);
        let daemons = serde_json::from_value(with("updateStrategy", json!({"type": "OnDelete"}))).expect("a set");
        assert_eq!(of_daemon_set(daemons).hold, Some(ON_DELETE));
        let paused = serde_json::from_value(with("paused", json!(true))).expect("a Deployment");
        assert_eq!(of_deployment(paused).hold, Some(PAUSED));
    }
}
