//! Reduces a workload to the facts that the planners use.

use std::collections::{BTreeMap, BTreeSet};

use confman_crds::{ROLLOUT_OPT_IN_ANNOTATION, ROLLOUT_RESTART_ANNOTATION, WorkloadKind};
use confman_translate::pod_template::Reference;
use confman_translate::workload::template_digest::without_restarts;
use confman_translate::workload::{UpdateBlocker, Workload};
use k8s_openapi::api::core::v1::{PodSpec, Probe};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::core::Selector;

use super::pod::{references, with_detail};
use crate::controllers::rollout::model::facts;

const PAUSED_MESSAGE: &str = "it is paused, so its pods keep the old values. Resume it with kubectl rollout resume";
const ON_DELETE_MESSAGE: &str =
    "its updateStrategy is OnDelete. Delete its pods to give them the change, or use RollingUpdate";
const PARTITIONED_MESSAGE: &str =
    "updateStrategy.rollingUpdate.partition keeps some pods on the old values. Lower it to 0";
/// Allowance for the kubelet's first backoff and a container's start.
const CONTAINER_RESTART_SECONDS: u32 = 10;

pub(crate) fn describe(workload: &Workload) -> facts::Workload {
    let (metadata, template, replicas) = (&workload.object.metadata, &workload.template(), workload.replicas());
    // The pods of a `Rollout` are evicted, whatever it does with its template.
    let update_blocker = workload
        .update_blocker()
        .filter(|_| workload.kind != WorkloadKind::Rollout);
    let annotation = |metadata: &ObjectMeta, name: &str| metadata.annotations.as_ref()?.get(name).cloned();
    let references = template.spec.as_ref().map_or_default(references);
    let mounted = references.iter().filter(|reference| reference.is_refreshed);
    let read_at_start = references.iter().filter(|reference| reference.is_read_at_start);

    facts::Workload {
        uid: metadata.uid.clone().unwrap_or_default(),
        opted_in_to: annotation(metadata, ROLLOUT_OPT_IN_ANNOTATION),

        config_maps: references.iter().map(|reference| reference.name.clone()).collect(),
        mounted: mounted.map(|reference| reference.name.clone()).collect(),
        read_at_start: read_at_start.map(|reference| reference.name.clone()).collect(),
        reloads: workload.reloads(),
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

        update_blocker: update_blocker.map(|blocker| match blocker {
            UpdateBlocker::Paused => PAUSED_MESSAGE,
            UpdateBlocker::OnDelete => ON_DELETE_MESSAGE,
            UpdateBlocker::Partition => PARTITIONED_MESSAGE,
        }),
        create_error: workload
            .replica_failure()
            .map(|message| with_detail("ReplicaFailure", Some(message))),
        max_unavailable: workload.max_unavailable(),
        max_surge: workload.max_surge(),
        is_ordered: workload.is_ordered(),

        is_generation_observed: replicas.is_observed,
        desired: replicas.desired,
        total: replicas.total,
        updated: replicas.updated,
        available: replicas.available,

        // The conversion cannot fail for a selector that the API server has validated. Even if the default matched too
        // many pods, they are also filtered by owner.
        selector: Selector::try_from(workload.selector()).unwrap_or_default().to_string(),
        ..facts::Workload::default()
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
    use serde_json::{Value, json};

    use super::*;

    fn of_kind(kind: WorkloadKind, spec: &Value) -> facts::Workload {
        let object = serde_json::from_value(json!({"metadata": {}, "spec": spec})).expect("an object");
        describe(&Workload { kind, object })
    }

    fn deployment(annotations: &Value, container: &Value) -> facts::Workload {
        let mut container = container.clone();
        container["name"] = json!("app");
        let template = json!({"metadata": {"annotations": annotations}, "spec": {"containers": [container]}});
        of_kind(WorkloadKind::Deployment, &json!({"template": template}))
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
        let blocker = |kind, name: &str, value: Value| of_kind(kind, &json!({name: value})).update_blocker;
        let set = |strategy| blocker(WorkloadKind::StatefulSet, "updateStrategy", strategy);
        assert_eq!(set(json!({"type": "OnDelete"})), Some(ON_DELETE_MESSAGE));
        assert_eq!(
            set(json!({"rollingUpdate": {"partition": 2}})),
            Some(PARTITIONED_MESSAGE)
        );
        assert_eq!(set(json!({"rollingUpdate": {"partition": 0}})), None);
        let daemons = blocker(WorkloadKind::DaemonSet, "updateStrategy", json!({"type": "OnDelete"}));
        assert_eq!(daemons, Some(ON_DELETE_MESSAGE));
        assert_eq!(
            blocker(WorkloadKind::Deployment, "paused", json!(true)),
            Some(PAUSED_MESSAGE)
        );
        assert_eq!(blocker(WorkloadKind::Rollout, "paused", json!(true)), None);
    }
}
