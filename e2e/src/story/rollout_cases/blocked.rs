//! Cases in which a good value cannot reach a running pod. The rollout must block, and never undo the value.

use std::time::Duration;

use serde_json::json;

use super::assertions::ensure_contains;
use super::case::{ALSO_GOOD, Case, is_condition_true, manifest_file};
use super::manifests::{Application, CONTAINER, POD_SPEC, WORKLOAD_LABEL};
use crate::harness::console::PollResult;

const DEADLINE: Duration = Duration::from_secs(25);

fn application(case: &Case<'_>) -> Application {
    Application::staged(case.name).with_canary_stage(json!({"deadline": format!("{}s", DEADLINE.as_secs())}))
}

/// Publishes a good value, expects the `expected` cause to block it beyond the deadline, and expects its delivery after `unblock`.
fn expect_block(
    case: &Case<'_>,
    expected: &[&str],
    unblock: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<String> {
    let main = case.main_version();
    let change = case.publish(ALSO_GOOD, true)?;
    case.await_stalled(&change, "RolloutBlocked", expected)?;
    let blocked = change.time_since_approval();
    case.ensure_stays(&change, "RolloutBlocked", DEADLINE)?;
    case.ensure_main_untouched(&main)?;
    unblock()?;
    let unblocked = change.time_since_approval();
    case.await_delivered(&change, ALSO_GOOD)?;
    case.ensure_never(&change, "RolloutFailed")?;
    Ok(format!(
        "blocked {blocked} after the approval, cause removed after {unblocked}, delivered after {}",
        change.time_since_approval()
    ))
}

/// The quota is too small for the surge pod. A priority class limits the quota to the canary.
pub(super) fn full_quota(case: &Case<'_>) -> anyhow::Result<String> {
    let metadata = json!({"name": case.name});
    let scope = json!({"scopeName": "PriorityClass", "operator": "In", "values": [case.name]});
    let quota = json!({"hard": {"pods": "1"}, "scopeSelector": {"matchExpressions": [scope]}});
    case.apply(&[
        json!({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": metadata, "value": 0}),
        json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata, "spec": quota}),
    ])?;
    case.deploy(&application(case).with_canary_workload(POD_SPEC, json!({"priorityClassName": case.name})))?;
    expect_block(case, &["exceeded quota"], || {
        case.kubectl(&["delete", "resourcequota", case.name]).map(drop)
    })
}

pub(super) fn admission_denial(case: &Case<'_>) -> anyhow::Result<String> {
    const DENIAL: &str = "no new pods during the audit";
    let application = application(case);
    case.deploy(&application)?;
    let (version, metadata) = ("admissionregistration.k8s.io/v1", json!({"name": case.name}));
    let policy = json!({
        "matchConstraints": {
            "resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["CREATE"]}],
            "objectSelector": {"matchLabels": {WORKLOAD_LABEL: case.canary}},
        },
        "validations": [{"expression": "false", "message": DENIAL}],
    });
    let binding = json!({"policyName": case.name, "validationActions": ["Deny"]});
    case.apply(&[
        json!({"apiVersion": version, "kind": "ValidatingAdmissionPolicy", "metadata": metadata, "spec": policy}),
        json!({"apiVersion": version, "kind": "ValidatingAdmissionPolicyBinding", "metadata": metadata,
            "spec": binding}),
    ])?;

    let mut pod = application.workloads[0]["spec"]["template"].clone();
    (pod["apiVersion"], pod["kind"], pod["metadata"]["name"]) = (json!("v1"), json!("Pod"), json!(case.name));
    let pod = manifest_file(case.demo, &[pod])?;
    let dry_run = ["create", "--dry-run=server", "-f", &pod.path().display().to_string()];
    case.wait("the policy to take effect", || {
        Ok(match case.kubectl(&dry_run) {
            Err(error) if error.to_string().contains(DENIAL) => PollResult::Found(()),
            other => PollResult::NotYet(format!("{other:?}")),
        })
    })?;
    expect_block(case, &[DENIAL], || {
        case.kubectl(&["delete", "validatingadmissionpolicybinding", case.name])
            .map(drop)
    })
}

/// The node loses the label that the canary selects; the running pod stays.
pub(super) fn unschedulable_pod(case: &Case<'_>) -> anyhow::Result<String> {
    let label = |label: &str| case.kubectl(&["label", "nodes", "--all", label]).map(drop);
    label("pool=canary")?;
    case.deploy(&application(case).with_canary_workload(POD_SPEC, json!({"nodeSelector": {"pool": "canary"}})))?;
    label("pool-")?;
    expect_block(case, &["node affinity/selector"], || label("pool=canary"))
}

pub(super) fn missing_volume(case: &Case<'_>) -> anyhow::Result<String> {
    const SECRET: &str = "certificates";
    let create = || case.kubectl(&["create", "secret", "generic", SECRET]).map(drop);
    create()?;
    let volumes = json!({"volumes": [{"name": "tls", "secret": {"secretName": SECRET}}]});
    let mounts = json!({"volumeMounts": [{"name": "tls", "mountPath": "/tls"}]});
    let application = application(case)
        .with_canary_workload(POD_SPEC, volumes)
        .with_canary_workload(CONTAINER, mounts);
    case.deploy(&application)?;
    case.kubectl(&["delete", "secret", SECRET])?;
    expect_block(case, &[&format!("secret \"{SECRET}\" not found")], create)
}

/// The application ignores SIGTERM, so its `StatefulSet` waits for the whole grace period.
pub(super) fn terminating_pod(case: &Case<'_>) -> anyhow::Result<String> {
    let application = application(case)
        .with_canary_stage(json!({"workloads": [{"kind": "StatefulSet", "name": case.canary}]}))
        .with_canary_workload("", json!({"kind": "StatefulSet"}))
        .with_canary_workload("/spec", json!({"serviceName": case.canary}))
        .with_canary_workload(POD_SPEC, json!({"terminationGracePeriodSeconds": 3600}));
    case.deploy(&application)?;
    let pod = format!("{}-0", case.canary);
    expect_block(case, &[&pod, "terminating"], || {
        case.kubectl(&["delete", "pod", &pod, "--grace-period=0", "--force"])
            .map(drop)
    })
}

pub(super) fn zero_replicas(case: &Case<'_>) -> anyhow::Result<String> {
    case.deploy(&Application::staged(case.name).with_canary_workload("/spec", json!({"replicas": 0})))?;
    let change = case.publish(ALSO_GOOD, true)?;
    ensure_contains("the message", &case.await_reason(&change, "Untested")?, &["canary"])?;
    let elapsed = change.time_since_approval();
    case.wait_until("Ready and Delivered", "configset", case.name, |set| {
        is_condition_true(set, "Ready") && is_condition_true(set, "Delivered")
    })?;
    case.await_pods(case.name, ALSO_GOOD)?;
    Ok(format!("Untested {elapsed} after the approval"))
}
