//! Converts each kind of workload to the `Workload` that the planners use.

mod strategy;

use std::collections::{BTreeMap, BTreeSet};

use confman_crds::{RELOAD_ANNOTATION, ROLLOUT_OPT_IN_ANNOTATION, ROLLOUT_RESTART_ANNOTATION};
use confman_translate::pod_template::Reference;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{PodSpec, PodTemplateSpec, Probe};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use kube::core::{DynamicObject, Selector};
use serde::Deserialize as _;
use serde_json::{Value, json};

use self::strategy::Rounding;
use super::pod::{references, with_detail};
use crate::controllers::rollout::model::facts::Workload;
use crate::template_digest::without_restarts;

const PAUSED_MESSAGE: &str = "it is paused, so its pods keep the old values. Resume it with kubectl rollout resume";
const ON_DELETE_MESSAGE: &str =
    "its updateStrategy is OnDelete. Delete its pods to give them the change, or use RollingUpdate";
const PARTITIONED_MESSAGE: &str =
    "updateStrategy.rollingUpdate.partition keeps some pods on the old values. Lower it to 0";
/// Allowance for the kubelet's first backoff and a container's start.
const CONTAINER_RESTART_SECONDS: u32 = 10;

pub(crate) fn from_deployment(object: Deployment) -> Workload {
    let (spec, status) = (object.spec.unwrap_or_default(), object.status.unwrap_or_default());
    let mut conditions = status.conditions.iter().flatten();
    let replica_failure = conditions.find(|found| found.type_ == "ReplicaFailure" && found.status == "True");
    let observed_generation = status.observed_generation;
    Workload {
        max_unavailable: strategy::of_deployment(&json!(spec.strategy), spec.replicas.unwrap_or(1)),
        create_error: replica_failure.map(|found| with_detail("ReplicaFailure", found.message.as_deref())),
        update_blocker: (spec.paused == Some(true)).then_some(PAUSED_MESSAGE),
        desired: spec.replicas.unwrap_or(1),
        total: status.replicas.unwrap_or(0),
        updated: status.updated_replicas.unwrap_or(0),
        available: status.available_replicas.unwrap_or(0),
        ..common_fields(&object.metadata, observed_generation, spec.selector, &spec.template)
    }
}

pub(super) fn from_stateful_set(object: StatefulSet) -> Workload {
    let (spec, status) = (object.spec.unwrap_or_default(), object.status.unwrap_or_default());
    let max_unavailable = strategy::of_set(&json!(spec.update_strategy), spec.replicas.unwrap_or(1), Rounding::Down);
    let strategy = spec.update_strategy.unwrap_or_default();
    let partition = strategy.rolling_update.and_then(|update| update.partition);
    let on_delete = (strategy.type_.as_deref() == Some("OnDelete")).then_some(ON_DELETE_MESSAGE);
    let observed_generation = status.observed_generation;
    Workload {
        update_blocker: on_delete.or((partition > Some(0)).then_some(PARTITIONED_MESSAGE)),
        desired: spec.replicas.unwrap_or(1),
        max_unavailable: Some(max_unavailable.max(1)),
        is_ordered: spec.pod_management_policy.as_deref() != Some("Parallel"),
        total: status.replicas,
        updated: status.updated_replicas.unwrap_or(0),
        available: status.available_replicas.unwrap_or(0),
        ..common_fields(&object.metadata, observed_generation, spec.selector, &spec.template)
    }
}

pub(super) fn from_daemon_set(object: DaemonSet) -> Workload {
    let (spec, status) = (object.spec.unwrap_or_default(), object.status.unwrap_or_default());
    let max_unavailable = strategy::of_set(
        &json!(spec.update_strategy),
        status.desired_number_scheduled,
        Rounding::Up,
    );
    let strategy = spec.update_strategy.and_then(|strategy| strategy.type_);
    let observed_generation = status.observed_generation;
    Workload {
        update_blocker: (strategy.as_deref() == Some("OnDelete")).then_some(ON_DELETE_MESSAGE),
        max_unavailable: Some(max_unavailable),
        desired: status.desired_number_scheduled,
        total: status.current_number_scheduled,
        updated: status.updated_number_scheduled.unwrap_or(0),
        available: status.number_available.unwrap_or(0),
        ..common_fields(&object.metadata, observed_generation, spec.selector, &spec.template)
    }
}

/// Converts a `Rollout` of Argo Rollouts. `referenced` is the Deployment that its `workloadRef` names.
pub(super) fn from_argo_rollout(object: &DynamicObject, referenced: Option<Deployment>) -> Workload {
    let spec = &object.data["spec"];
    let status = &object.data["status"];
    let count = |value: &Value| i32::deserialize(value).ok();
    let (selector, template) = match referenced.and_then(|deployment| deployment.spec) {
        Some(referenced) => (referenced.selector, referenced.template),
        None => (
            LabelSelector::default(),
            PodTemplateSpec::deserialize(&spec["template"]).unwrap_or_default(),
        ),
    };
    let selector = LabelSelector::deserialize(&spec["selector"]).unwrap_or(selector);
    let observed_generation = status["observedGeneration"].as_str().and_then(|text| text.parse().ok());
    Workload {
        desired: count(&spec["replicas"]).unwrap_or(1),
        max_unavailable: Some(strategy::of_argo_rollout(
            &spec["strategy"],
            count(&spec["replicas"]).unwrap_or(1),
        )),
        total: count(&status["replicas"]).unwrap_or(0),
        updated: count(&status["updatedReplicas"]).unwrap_or(0),
        available: count(&status["availableReplicas"]).unwrap_or(0),
        ..common_fields(&object.metadata, observed_generation, selector, &template)
    }
}

fn common_fields(
    metadata: &ObjectMeta,
    observed_generation: Option<i64>,
    selector: LabelSelector,
    template: &PodTemplateSpec,
) -> Workload {
    let annotation = |metadata: &ObjectMeta, name: &str| metadata.annotations.as_ref()?.get(name).cloned();
    let references = template.spec.as_ref().map(references).unwrap_or_default();
    let mounted = references.iter().filter(|reference| reference.is_refreshed);
    let read_at_start = references.iter().filter(|reference| reference.is_read_at_start);
    Workload {
        uid: metadata.uid.clone().unwrap_or_default(),
        opted_in_to: annotation(metadata, ROLLOUT_OPT_IN_ANNOTATION),
        config_maps: references.iter().map(|reference| reference.name.clone()).collect(),
        mounted: mounted.map(|reference| reference.name.clone()).collect(),
        read_at_start: read_at_start.map(|reference| reference.name.clone()).collect(),
        reloads: annotation(metadata, RELOAD_ANNOTATION).as_deref() == Some("true"),
        visible_keys: visible_keys(&references),
        has_reader_variables: template.spec.as_ref().is_some_and(has_reader_variables),
        restart_annotation: template
            .metadata
            .as_ref()
            .and_then(|template_metadata| annotation(template_metadata, ROLLOUT_RESTART_ANNOTATION)),
        template_digest: without_restarts(template),
        min_default_soak_seconds: template.spec.as_ref().map_or(0, seconds_for_two_liveness_kills),
        declared_start_seconds: template.spec.as_ref().map_or(0, declared_start_seconds),
        has_init_containers: template
            .spec
            .iter()
            .flat_map(|spec| &spec.init_containers)
            .any(|list| !list.is_empty()),
        is_generation_observed: observed_generation >= metadata.generation,
        // The conversion cannot fail for a selector that the API server has validated. Even if the default matched too
        // many pods, they are also filtered by owner.
        selector: Selector::try_from(selector).unwrap_or_default().to_string(),
        ..Workload::default()
    }
}

/// Returns the seconds that the slowest liveness probe needs to kill a hung container twice, using Kubernetes' defaults
/// for unset fields. A hung container also ignores SIGTERM, so each kill includes the termination grace period.
fn seconds_for_two_liveness_kills(spec: &PodSpec) -> u32 {
    let until_killed = |probe: &Probe| {
        let timeout = probe.timeout_seconds.unwrap_or(1);
        let period = probe.period_seconds.unwrap_or(10).max(timeout);
        let failing = i64::from(period) * i64::from(probe.failure_threshold.unwrap_or(3));
        let grace = probe
            .termination_grace_period_seconds
            .or(spec.termination_grace_period_seconds);
        (failing + i64::from(probe.initial_delay_seconds.unwrap_or(0))).saturating_add(grace.unwrap_or(30))
    };
    let containers = spec.containers.iter().chain(spec.init_containers.iter().flatten());
    let slowest = containers.flat_map(|it| &it.liveness_probe).map(until_killed).max();
    slowest.map_or(0, |seconds| {
        let once = u32::try_from(seconds).unwrap_or(u32::MAX);
        once.saturating_add(CONTAINER_RESTART_SECONDS).saturating_mul(2)
    })
}

/// Adds up what the probes of all containers allow for a start, since sidecars start one after the other.
fn declared_start_seconds(spec: &PodSpec) -> u32 {
    let seconds = |value: Option<i32>, default: u32| value.map_or(default, i32::unsigned_abs);
    let mut parts = Vec::new();
    for container in spec.containers.iter().chain(spec.init_containers.iter().flatten()) {
        if let Some(probe) = &container.startup_probe {
            parts.push(seconds(probe.period_seconds, 10).saturating_mul(seconds(probe.failure_threshold, 3)));
            parts.push(seconds(probe.initial_delay_seconds, 0));
        }
        if let Some(probe) = &container.readiness_probe {
            parts.push(seconds(probe.period_seconds, 10).saturating_mul(seconds(probe.success_threshold, 1)));
            parts.push(seconds(probe.initial_delay_seconds, 0));
        }
    }
    parts.into_iter().fold(0, u32::saturating_add)
}

fn visible_keys(references: &[Reference]) -> BTreeMap<String, BTreeSet<String>> {
    let mut visible = BTreeMap::<_, BTreeSet<_>>::new();
    for reference in references {
        let keys = reference.visible_keys.iter().flatten().cloned();
        visible.entry(reference.name.clone()).or_default().extend(keys);
    }
    for whole in references.iter().filter(|reference| reference.visible_keys.is_none()) {
        visible.remove(&whole.name);
    }
    visible
}

fn has_reader_variables(spec: &PodSpec) -> bool {
    let containers = spec.containers.iter().chain(spec.init_containers.iter().flatten());
    let mut variables = containers.flat_map(|container| container.env.iter().flatten());
    variables.any(|variable| variable.name == "CONFMAN_URL")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn deployment(annotations: &Value, container: &Value) -> Workload {
        let mut container = container.clone();
        container["name"] = json!("app");
        let template = json!({"metadata": {"annotations": annotations}, "spec": {"containers": [container]}});
        let object = json!({"spec": {"selector": {}, "template": template}});
        from_deployment(serde_json::from_value(object).expect("a Deployment"))
    }

    #[test]
    fn restart_markers_do_not_change_template_digest() {
        let env = |name: &str| json!({"env": [{"name": name, "value": "1"}]});
        let none = json!({});
        for (annotations, container, is_same) in [
            (json!({ROLLOUT_RESTART_ANNOTATION: "7-b"}), none.clone(), true),
            (
                json!({"reloader.stakater.com/last-reloaded-from": "{}"}),
                none.clone(),
                true,
            ),
            (json!({"kubectl.kubernetes.io/restartedAt": "now"}), none.clone(), true),
            (json!({"autopilot.gke.io/warden-version": "33"}), none.clone(), true),
            (none.clone(), env("STAKATER_SHOP_CONFIGMAP"), true),
            (none.clone(), env("WORKERS"), false),
            (none.clone(), json!({"image": "v2"}), false),
            (json!({"checksum/config": "a"}), none.clone(), false),
        ] {
            let is_unchanged =
                deployment(&annotations, &container).template_digest == deployment(&none, &none).template_digest;
            assert_eq!(is_unchanged, is_same, "{annotations} {container}");
        }
    }

    #[test]
    fn liveness_seconds_covers_two_probe_failures() {
        let slow = json!({"initialDelaySeconds": 60, "periodSeconds": 30, "failureThreshold": 5});
        for (probe, seconds) in [(Value::Null, 0), (json!({}), 140), (slow, 500)] {
            let workload = deployment(&json!({}), &json!({"livenessProbe": probe}));
            assert_eq!(workload.min_default_soak_seconds, seconds, "{probe}");
        }
    }

    #[test]
    fn paused_on_delete_or_partitioned_workload_is_blocked() {
        let with = |name: &str, value: Value| json!({"spec": {"selector": {}, "template": {}, name: value}});
        let set = |strategy| {
            from_stateful_set(serde_json::from_value(with("updateStrategy", strategy)).expect("a set")).update_blocker
        };
        assert_eq!(set(json!({"type": "OnDelete"})), Some(ON_DELETE_MESSAGE));
        assert_eq!(
            set(json!({"rollingUpdate": {"partition": 2}})),
            Some(PARTITIONED_MESSAGE)
        );
        assert_eq!(set(json!({"rollingUpdate": {"partition": 0}})), None);
        let daemons = serde_json::from_value(with("updateStrategy", json!({"type": "OnDelete"}))).expect("a set");
        assert_eq!(from_daemon_set(daemons).update_blocker, Some(ON_DELETE_MESSAGE));
        let paused = serde_json::from_value(with("paused", json!(true))).expect("a Deployment");
        assert_eq!(from_deployment(paused).update_blocker, Some(PAUSED_MESSAGE));
    }
}
