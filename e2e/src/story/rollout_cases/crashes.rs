//! Cases with values that crash pods after a delay.

use anyhow::Context as _;
use serde_json::json;

use super::assertions::reason_and_message;
use super::case::{Case, GOOD};
use super::manifests::{Application, CONTAINER};

pub(super) fn slow_crash(case: &Case<'_>) -> anyhow::Result<String> {
    case.deploy(&Application::staged(case.name).with_canary_stage(json!({"soak": null})))?;
    case.expect_undo_in_canary("exit-after 22", &["crash-looping"], |_| Ok(()))
}

pub(super) fn failed_liveness_probe(case: &Case<'_>) -> anyhow::Result<String> {
    let default_probe = json!({"livenessProbe": {"httpGet": {"path": "/live", "port": 8080}}});
    let application = Application::staged(case.name).with_canary_stage(json!({"soak": null}));
    case.deploy(&application.with_canary_workload(CONTAINER, default_probe))?;
    case.expect_undo_in_canary("hang", &["liveness probe"], |_| Ok(()))
}

/// The canary passes its stage, and starts crashing only after the last stage has passed too.
pub(super) fn crash_during_bake(case: &Case<'_>) -> anyhow::Result<String> {
    case.deploy(&Application::staged(case.name).with_rollout(json!({"bake": null})))?;
    let change = case.publish("fragile", true)?;
    case.await_reason(&change, "Baking")?;
    case.await_pods(case.name, "fragile")?;
    case.await_pods(&case.canary, "fragile")?;
    let pod = case.pods(&case.canary).pop().context("the canary has no pod")?;
    case.http_get(&pod, "/break")?;
    let broken = change.time_since_approval();
    case.await_undone(&change, &[&format!("pod {}-", case.canary), "crash-looping"])?;
    let undone = change.time_since_approval();
    for workload in [&case.canary, case.name] {
        case.await_config_map(workload, GOOD)?;
        case.await_pods(workload, GOOD)?;
    }
    Ok(format!(
        "never Delivered; crashing {broken} after the approval, undone after {undone}, both stages back after {}",
        change.time_since_approval()
    ))
}

/// Simulates Stakater Reloader, which reacts to the `ConfigMap` change by editing the pod template just after the
/// operator does.
pub(super) fn reloader_edit(case: &Case<'_>) -> anyhow::Result<String> {
    case.deploy(&Application::staged(case.name).with_canary_stage(json!({"soak": null})))?;
    case.expect_undo_in_canary("exit-after 5", &["crash-looping"], |change| {
        case.wait_until("the restart", "deployment", &case.canary, |canary| {
            canary["metadata"]["generation"] != 1
        })?;
        let variable = "STAKATER_RELOADER_CANARY_CONFIGMAP=3f786850e387550fdab836ed7e6dc881de23001b";
        case.kubectl(&["set", "env", "deployment", &case.canary, variable])?;
        let request = case.watcher.get("publishrequest", &change.request);
        let (reason, _) = reason_and_message(&request, "Delivered");
        anyhow::ensure!(reason != "Undone", "the edit came too late to test anything");
        Ok(())
    })
}
