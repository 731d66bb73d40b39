//! Metric checks of a stage, against a real Prometheus.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::case::{ALSO_GOOD, Case, Change, GOOD};
use super::manifests::Application;
use crate::harness::console::{Look, seconds};

/// The highest share of failed requests that the check accepts. The mode `errors` fails half of them.
const MAX: f64 = 0.05;
/// From the first breach to the undo.
const UNDO_LIMIT: Duration = Duration::from_mins(1);
/// Longer than the three evaluations that fail a stage.
const HOLD: Duration = Duration::from_secs(40);

fn error_ratio(workload: &str) -> String {
    let rate = |metric| format!("sum(rate({metric}{{workload=\"{workload}\"}}[15s]))");
    format!("{} / {}", rate("app_errors_total"), rate("app_requests_total"))
}

/// A list with one check, of the error ratio of `workload`.
pub(super) fn error_check(workload: &str) -> Value {
    json!([{"name": "errors", "query": error_ratio(workload), "max": MAX}])
}

fn application(case: &Case<'_>, soak: &str) -> Application {
    Application::staged(case.name).canary_stage(json!({"soak": soak, "checks": error_check(&case.canary)}))
}

/// Waits until the error ratio of `workload` satisfies `comparison` with the maximum.
pub(super) fn await_ratio(case: &Case<'_>, workload: &str, comparison: &str) -> anyhow::Result<()> {
    let query = format!("{} {comparison} {MAX}", error_ratio(workload));
    let since = Timestamp::now();
    case.wait(&query, || {
        std::thread::sleep(Duration::from_secs(3));
        let first = case.prometheus.first_result(&query, since)?;
        Ok(first.map_or_else(|| Look::NotYet("no result".to_owned()), |_| Look::Found(())))
    })
}

/// Expects the undo within the limit of the first breach that Prometheus recorded, with query and value in status and audit log.
pub(super) fn await_undo_by_check(
    case: &Case<'_>,
    change: &Change,
    workload: &str,
    prefix: &str,
) -> anyhow::Result<String> {
    let query = error_ratio(workload);
    let message = case.await_undone(change, &[prefix, &query, &format!("above max {MAX}")])?;
    let (undone, since_approval) = (Timestamp::now(), change.age());
    let value = message
        .split_once("check errors is ")
        .and_then(|(_, rest)| rest.split_once(','));
    let (value, _) = value.with_context(|| format!("the cause has no value: {message}"))?;
    anyhow::ensure!((MAX..=1.0).contains(&value.parse()?), "{value} is no breach");
    case.ensure_audited(&[&query, &format!("check errors is {value},")])?;

    let breach = case
        .prometheus
        .first_result(&format!("{query} > {MAX}"), change.approved)?;
    let took = Duration::try_from(undone.duration_since(breach.context("Prometheus recorded no breach")?))?;
    anyhow::ensure!(
        took < UNDO_LIMIT,
        "undone only {} after the first breach",
        seconds(took)
    );
    case.await_pods(workload, GOOD)?;
    await_ratio(case, workload, "<")?;
    Ok(format!(
        "undone {} after the first breach, {since_approval} after the approval",
        seconds(took)
    ))
}

pub(super) fn errors_are_undone(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.share();
    case.deploy(&application(case, "2m"))?;
    await_ratio(case, &case.canary, "<")?;
    let main = case.main_version();
    let change = case.publish("errors", true)?;
    let result = await_undo_by_check(case, &change, &case.canary, "stage canary failed: ")?;
    case.ensure_main_untouched(&main)?;
    Ok(format!("{result}; main untouched"))
}

pub(super) fn good_value_passes(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.share();
    case.deploy(&application(case, "40s"))?;
    await_ratio(case, &case.canary, "<")?;
    let change = case.publish(ALSO_GOOD, true)?;
    case.await_delivered(&change, ALSO_GOOD)?;
    case.ensure_never(&change, "RolloutBlocked")?;
    Ok(format!("delivered {} after the approval", change.age()))
}

/// Publishes `mode`, and expects a lasting block for the `expected` cause. Returns the change and the time until it was blocked.
fn expect_block(case: &Case<'_>, mode: &str, expected: &[&str]) -> anyhow::Result<(Change, String)> {
    let main = case.main_version();
    let change = case.publish(mode, true)?;
    case.await_stalled(&change, "RolloutBlocked", expected)?;
    let blocked = change.age();
    case.ensure_stays(&change, "RolloutBlocked", HOLD)?;
    case.ensure_never(&change, "RolloutFailed")?;
    case.ensure_main_untouched(&main)?;
    Ok((change, format!("blocked {blocked} after the approval, and not undone")))
}

pub(super) fn no_data_blocks(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.share();
    let stage = json!({"deadline": "30s", "checks": error_check("misspelt")});
    case.deploy(&Application::staged(case.name).canary_stage(stage))?;
    Ok(expect_block(case, ALSO_GOOD, &["check errors", "no data"])?.1)
}

/// The application fails requests before and after the change. The fix that follows must not be blocked.
pub(super) fn failing_before_blocks(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.share();
    case.deploy_with(
        &application(case, "10s").canary_stage(json!({"deadline": "30s"})),
        "errors",
    )?;
    await_ratio(case, &case.canary, ">")?;
    // The operator samples the minute before the change, so the breach must last for more than an instant.
    std::thread::sleep(Duration::from_secs(15));
    let (_, result) = expect_block(case, "errors still", &["check errors", "was failing before the change"])?;
    let fix = case.publish(GOOD, true)?;
    case.await_delivered(&fix, GOOD)?;
    Ok(format!("{result}; a fix was delivered in {}", fix.age()))
}

pub(super) fn unreachable_prometheus_blocks(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.reserve();
    case.deploy(&application(case, "10s"))?;
    case.prometheus.stop()?;
    let blocked = expect_block(case, ALSO_GOOD, &["Prometheus"]);
    case.prometheus.start()?;
    let (change, result) = blocked?;
    let restarted = change.age();
    case.await_delivered(&change, ALSO_GOOD)?;
    Ok(format!(
        "{result}; Prometheus back after {restarted}, delivered after {}",
        change.age()
    ))
}
