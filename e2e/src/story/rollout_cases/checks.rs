//! Metric checks of a stage, against a real Prometheus.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::case::{ALSO_GOOD, Case, Change, GOOD};
use super::manifests::Application;
use crate::harness::console::{PollResult, format_duration};

/// The highest share of failed requests that the check accepts. The mode `errors` fails half of them.
const MAX_ERROR_RATIO: f64 = 0.05;
/// The longest acceptable time from the first breach or crash to the undo.
pub(super) const MAX_UNDO_TIME: Duration = Duration::from_mins(1);
/// How long a block must last; longer than the three evaluations that fail a stage.
const BLOCK_DURATION: Duration = Duration::from_secs(40);

fn error_ratio_query(workload: &str) -> String {
    error_ratio_of(&format!("workload=\"{workload}\""))
}

fn error_ratio_of(selector: &str) -> String {
    let rate = |metric| format!("sum(rate({metric}{{{selector}}}[15s]))");
    format!("{} / {}", rate("app_errors_total"), rate("app_requests_total"))
}

pub(super) fn error_check(workload: &str) -> Value {
    json!([{"name": "errors", "query": error_ratio_query(workload), "max": MAX_ERROR_RATIO}])
}

pub(super) fn error_check_of_selected_pods() -> Value {
    json!([{"name": "errors", "query": error_ratio_of("pod=~\"$pods\""), "max": MAX_ERROR_RATIO}])
}

pub(super) fn breach_query_of_pod(pod: &str) -> String {
    let ratio = error_ratio_of(&format!("pod=\"{pod}\""));
    format!("{ratio} > {MAX_ERROR_RATIO}")
}

fn application(case: &Case<'_>, soak: &str) -> Application {
    Application::staged(case.name).with_canary_stage(json!({"soak": soak, "checks": error_check(&case.canary)}))
}

/// Waits until the error ratio of `workload` is below (`<`) or above (`>`) the maximum, as `comparison` selects.
pub(super) fn await_ratio(case: &Case<'_>, workload: &str, comparison: &str) -> anyhow::Result<()> {
    let query = format!("{} {comparison} {MAX_ERROR_RATIO}", error_ratio_query(workload));
    let since = Timestamp::now();
    case.wait(&query, || {
        std::thread::sleep(Duration::from_secs(3));
        let first = case.prometheus.first_result(&query, since)?;
        Ok(first.map_or_else(|| PollResult::NotYet("no result".to_owned()), |_| PollResult::Found(())))
    })
}

/// Expects an undo within `MAX_UNDO_TIME` of the first breach that Prometheus recorded, with the query and value in the
/// status and the audit log.
pub(super) fn await_undo_by_check(
    case: &Case<'_>,
    change: &Change,
    workload: &str,
    prefix: &str,
) -> anyhow::Result<String> {
    let query = error_ratio_query(workload);
    let message = case.await_undone(change, &[prefix, &query, &format!("above max {MAX_ERROR_RATIO}")])?;
    let (undone, since_approval) = (Timestamp::now(), change.time_since_approval());
    let value = message
        .split_once("check errors is ")
        .and_then(|(_, rest)| rest.split_once(','));
    let (value, _) = value.with_context(|| format!("the cause has no value: {message}"))?;
    let ratio: f64 = value.parse()?;
    anyhow::ensure!((MAX_ERROR_RATIO..=1.0).contains(&ratio), "{value} is no breach");
    case.ensure_audited(&[&query, &format!("check errors is {value},")])?;

    let breach = case
        .prometheus
        .first_result(&format!("{query} > {MAX_ERROR_RATIO}"), change.approved)?;
    let elapsed = Duration::try_from(undone.duration_since(breach.context("Prometheus recorded no breach")?))?;
    let delay = format_duration(elapsed);
    anyhow::ensure!(elapsed < MAX_UNDO_TIME, "undone only {delay} after the first breach");
    case.await_pods(workload, GOOD)?;
    await_ratio(case, workload, "<")?;
    Ok(format!(
        "undone {delay} after the first breach, {since_approval} after the approval"
    ))
}

pub(super) fn errors_are_undone(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.lock_shared();
    case.deploy(&application(case, "2m"))?;
    await_ratio(case, &case.canary, "<")?;
    let main = case.main_version();
    let change = case.publish("errors", true)?;
    let result = await_undo_by_check(case, &change, &case.canary, "stage canary failed: ")?;
    case.ensure_main_untouched(&main)?;
    Ok(format!("{result}; main untouched"))
}

pub(super) fn good_value_passes(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.lock_shared();
    case.deploy(&application(case, "40s"))?;
    await_ratio(case, &case.canary, "<")?;
    let change = case.publish(ALSO_GOOD, true)?;
    case.await_delivered(&change, ALSO_GOOD)?;
    case.ensure_never(&change, "RolloutBlocked")?;
    Ok(format!("delivered {} after the approval", change.time_since_approval()))
}

/// Publishes `mode`, and expects a lasting block for the `expected` cause. Returns the change and the time until it was blocked.
fn expect_block(case: &Case<'_>, mode: &str, expected: &[&str]) -> anyhow::Result<(Change, String)> {
    let main = case.main_version();
    let change = case.publish(mode, true)?;
    case.await_stalled(&change, "RolloutBlocked", expected)?;
    let blocked = change.time_since_approval();
    case.ensure_stays(&change, "RolloutBlocked", BLOCK_DURATION)?;
    case.ensure_never(&change, "RolloutFailed")?;
    case.ensure_main_untouched(&main)?;
    Ok((change, format!("blocked {blocked} after the approval, and not undone")))
}

pub(super) fn no_data_blocks(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.lock_shared();
    let stage = json!({"deadline": "30s", "checks": error_check("misspelt")});
    case.deploy(&Application::staged(case.name).with_canary_stage(stage))?;
    Ok(expect_block(case, ALSO_GOOD, &["check errors", "no data"])?.1)
}

/// The application fails requests before and after the change. The fix that follows must not be blocked.
pub(super) fn failing_before_blocks(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.lock_shared();
    let failing = application(case, "10s").with_canary_stage(json!({"deadline": "30s"}));
    case.deploy_with(&failing, "errors")?;
    await_ratio(case, &case.canary, ">")?;
    // The operator samples the minute before the change, so the breach must last for more than an instant.
    std::thread::sleep(Duration::from_secs(15));
    let (_, result) = expect_block(case, "errors still", &["check errors", "was failing before the change"])?;
    let fix = case.replace_unfinished(GOOD)?;
    case.await_delivered(&fix, GOOD)?;
    let delivered = fix.time_since_approval();
    Ok(format!("{result}; a fix was delivered in {delivered}"))
}

pub(super) fn unreachable_prometheus_blocks(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.lock_exclusive();
    case.deploy(&application(case, "10s"))?;
    case.prometheus.stop()?;
    let blocked = expect_block(case, ALSO_GOOD, &["Prometheus"]);
    case.prometheus.start()?;
    let (change, result) = blocked?;
    let restarted = change.time_since_approval();
    case.await_delivered(&change, ALSO_GOOD)?;
    Ok(format!(
        "{result}; Prometheus back after {restarted}, delivered after {}",
        change.time_since_approval()
    ))
}
