//! Cases in which the canary loses readiness during its soak.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::json;

use super::case::{ALSO_GOOD, Case, is_serving};
use super::manifests::{Application, CONTAINER};
use crate::harness::console::format_duration;
use crate::harness::kubectl::{condition, text_at};

const SOAK: Duration = Duration::from_secs(40);

fn application(case: &Case<'_>) -> Application {
    // The long timeout keeps a busy machine from failing the probe.
    let probe = json!({"httpGet": {"path": "/ready", "port": 8080}, "periodSeconds": 1, "failureThreshold": 1, "timeoutSeconds": 10});
    Application::staged(case.name)
        .with_canary_stage(json!({"soak": format!("{}s", SOAK.as_secs())}))
        .with_canary_workload(CONTAINER, json!({"readinessProbe": probe}))
}

pub(super) fn lost_once(case: &Case<'_>) -> anyhow::Result<String> {
    case.deploy(&application(case))?;
    let change = case.publish(ALSO_GOOD, true)?;
    case.await_reason(&change, "Soaking")?;
    case.await_pods(&case.canary, ALSO_GOOD)?;
    std::thread::sleep(SOAK / 4);
    let pod = case.pods(&case.canary).pop().context("the canary has no pod")?;
    let name = text_at(&pod, "/metadata/name");
    case.http_get(&pod, "/unready")?;
    case.wait_until("lost readiness", "pod", name, |pod| !is_serving(pod))?;
    let pod = case.wait_until("readiness", "pod", name, is_serving)?;
    let ready = condition(&pod, "Ready").context("the pod has no Ready condition")?;
    let ready_again: Timestamp = text_at(ready, "/lastTransitionTime").parse()?;

    case.await_config_map(case.name, ALSO_GOOD)?;
    let soaked = Duration::try_from(Timestamp::now().duration_since(ready_again))?;
    anyhow::ensure!(
        soaked >= SOAK,
        "main got the value after an unbroken soak of only {}",
        format_duration(soaked)
    );
    case.await_delivered(&change, ALSO_GOOD)?;
    Ok(format!(
        "delivered; with a soak of {}, main followed {} after the canary was ready again",
        format_duration(SOAK),
        format_duration(soaked)
    ))
}

pub(super) fn lost_repeatedly(case: &Case<'_>) -> anyhow::Result<String> {
    case.deploy(&application(case))?;
    case.expect_undo_in_canary("flap", &["lost readiness"], |_| Ok(()))
}
