//! Says what the canary of a workload cannot detect or do, for `onboard` and `doctor`.

use confman_crds::{ConfigNamespace, WorkloadKind};
use confman_translate::workload::{Replicas, Workload};
use serde_json::{Value, json};

pub(crate) struct Limit {
    pub(crate) message: String,
    pub(crate) fix: String,
}

/// `restarts` says whether a change replaces the pods of `workload`.
pub(crate) fn find(workload: &Workload, restarts: bool) -> Vec<Limit> {
    let spec = workload.spec();
    let containers = spec["template"]["spec"]["containers"].as_array();
    let containers = containers.map_or_default(Vec::as_slice);
    let replicas = workload.replicas();
    let mut limits = Vec::new();
    match containers.iter().find(|it| it["readinessProbe"].is_object()) {
        None => limits.extend(containers.first().map(|first| missing_probe(workload, first))),
        Some(probed) => limits.extend(unready_standby(workload, replicas, probed)),
    }
    if replicas.desired == 1 && restarts && !workload.reloads() {
        limits.extend(single_replica(workload, spec));
    }
    limits
}

/// Says what counts as a failure, unless a rollout or the watch of `object` has a metric check.
pub(crate) fn without_metric_check(path: &str, object: Option<&ConfigNamespace>) -> Option<String> {
    let has_check = object.is_some_and(|it| lists_check(&json!([it.spec.rollout, it.spec.watch, it.spec.projections])));
    (!has_check).then(|| {
        format!(
            "{path} has no metric check, so only crashes and the readiness probe count against a change. To catch \
             wrong answers too, add `checks` to a stage"
        )
    })
}

fn lists_check(settings: &Value) -> bool {
    let members = settings.as_object().into_iter().flat_map(serde_json::Map::values);
    let mut nested = members.chain(settings.as_array().into_iter().flatten());
    settings["checks"][0].is_object() || nested.any(lists_check)
}

fn port_of(container: &Value) -> String {
    let port = container["ports"][0]["containerPort"].as_i64();
    port.map_or_else(|| "PORT".to_owned(), |port| port.to_string())
}

fn missing_probe(workload: &Workload, container: &Value) -> Limit {
    Limit {
        message: format!("{workload} has no readiness probe, so a broken canary gets traffic and counts as ready"),
        fix: format!(
            "add this to container {}, with a path that needs the configuration: `readinessProbe: {{httpGet: {{path: /, port: {}}}}}`",
            container["name"].as_str().unwrap_or_default(),
            port_of(container)
        ),
    }
}

/// One look cannot tell a standby from a pod that is down, so the message leaves that open.
fn unready_standby(workload: &Workload, replicas: Replicas, container: &Value) -> Option<Limit> {
    let Replicas { ready, desired, .. } = replicas;
    let is_settled = workload.kind != WorkloadKind::DaemonSet && !replicas.is_updating() && replicas.total == desired;
    (is_settled && (1..desired).contains(&ready)).then(|| Limit {
        message: format!(
            "{workload} has {ready} of {desired} pods ready. A standby that is never ready fails as a canary, and \
             blocks ordinary changes"
        ),
        fix: format!(
            "if it has a standby, route to the leader by a label, and use a probe that both pass: `readinessProbe: \
             {{tcpSocket: {{port: {}}}}}`",
            port_of(container)
        ),
    })
}

fn single_replica(workload: &Workload, spec: &Value) -> Option<Limit> {
    match workload.kind {
        WorkloadKind::Rollout => Some(Limit {
            message: format!(
                "{workload} has one replica, which blocks ordinary changes. An urgent change, an activation or an undo \
                 replaces its only pod"
            ),
            fix: "set this in its spec: `replicas: 2`".to_owned(),
        }),
        WorkloadKind::Deployment if spec["strategy"]["type"] != "Recreate" => {
            (spec["minReadySeconds"].as_i64().unwrap_or(0) == 0).then(|| Limit {
                message: format!(
                    "{workload} has one replica and no minReadySeconds, so a canary that is ready for a moment \
                     replaces the only good pod"
                ),
                fix: "add this to its spec: `minReadySeconds: 15`".to_owned(),
            })
        }
        // These stop the old pod first, so waiting for the new one saves nothing.
        WorkloadKind::Deployment | WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_comes_with_the_line_to_add() {
        for (kind, replicas, ready, has_probe, line) in [
            (WorkloadKind::Deployment, 2, 2, true, None),
            (WorkloadKind::Deployment, 2, 2, false, Some("path: /, port: 80")),
            (WorkloadKind::Deployment, 1, 1, true, Some("minReadySeconds: 15")),
            (WorkloadKind::StatefulSet, 1, 1, true, None),
            (WorkloadKind::StatefulSet, 2, 1, true, Some("tcpSocket: {port: 80}")),
            (WorkloadKind::Rollout, 1, 1, true, Some("replicas: 2")),
        ] {
            let container = json!({"ports": [{"containerPort": 80}], "readinessProbe": has_probe.then(|| json!({}))});
            let object = json!({"metadata": {"name": "web"},
                "spec": {"replicas": replicas, "template": {"spec": {"containers": [container]}}},
                "status": {"replicas": replicas, "updatedReplicas": replicas, "readyReplicas": ready}});
            let object = serde_json::from_value(object).expect("a workload");
            let workload = Workload { kind, object };
            let limits = find(&workload, true);
            assert_eq!(limits.len(), usize::from(line.is_some()), "{workload} {line:?}");
            assert!(
                limits.iter().zip(line).all(|(limit, line)| limit.fix.contains(line)),
                "{line:?}"
            );
        }
    }
}
