//! Cases in which one ordinary workload has a canary after nothing but `onboard`, however it reads its values.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::json;

use super::case::{ALSO_GOOD, Case, GOOD};
use super::exposure;
use super::journal::{Journal, MODE};
use super::manifests::WORKLOAD_LABEL;
use super::onboarding::{Client, FIRST_REPLICAS, WAIT_TIMEOUT, Workload, has_restarted, onboard_team};

const REPLICAS: usize = 8;
const CRASHES: &str = "exit-after 0";
/// The soak outlasts the start of a pod and the restart of a container on two busy cores.
const TIMING: [&str; 4] = ["--soak", "35s", "--bake", "5s"];

pub(super) fn consul(case: &Case<'_>) -> anyhow::Result<String> {
    onboard_team(case)?;
    undo_and_deliver(case, Client::Consul)
}

pub(super) fn spring(case: &Case<'_>) -> anyhow::Result<String> {
    onboard_team(case)?;
    undo_and_deliver(case, Client::Spring)
}

pub(super) fn environment(case: &Case<'_>) -> anyhow::Result<String> {
    undo_and_deliver(case, Client::Environment)
}

fn undo_and_deliver(case: &Case<'_>, client: Client) -> anyhow::Result<String> {
    let case = &case.with_timeout(WAIT_TIMEOUT);
    let workload = Workload::deployment(case.name, client);
    workload.onboard(case, &TIMING)?;
    workload.scale(case, REPLICAS)?;
    Journal::record(case, |journal| {
        journal.await_pods(MODE, &[(GOOD, REPLICAS)])?;
        let undone = undo_crashing_value(case, journal)?;
        let delivered = deliver_good_value(case, journal, &workload)?;
        Ok(format!(
            "a crash in 1 of {REPLICAS} pods was undone after {undone}; a good value was in all pods after {delivered}"
        ))
    })
}

fn undo_crashing_value(case: &Case<'_>, journal: &Journal<'_>) -> anyhow::Result<String> {
    let change = case.publish_with_defaults(CRASHES)?;
    case.await_undone(&change, &["stage canary", "crash-looping"])?;
    let undone = change.time_since_approval();
    journal.await_pods(MODE, &[(GOOD, REPLICAS)])?;
    journal.ensure_exposed(CRASHES, 1)?;
    Ok(undone)
}

/// During the soak, a pod is added, and the container of a pod other than the canary restarts.
fn deliver_good_value(case: &Case<'_>, journal: &Journal<'_>, workload: &Workload<'_>) -> anyhow::Result<String> {
    let change = case.publish_with_defaults(ALSO_GOOD)?;
    journal.await_pods(MODE, &[(ALSO_GOOD, 1), (GOOD, REPLICAS - 1)])?;
    case.await_reason(&change, "Soaking")?;
    let mut bystanders = case.pods(case.name);
    bystanders.retain(|pod| !has_restarted(pod) && !exposure::has_had(&journal.log(pod), ALSO_GOOD));
    let scaled = REPLICAS + 1;
    workload.scale(case, scaled)?;
    workload.restart_container(case, bystanders.first().context("every pod has restarted")?)?;

    // All pods share one `ConfigMap`, so both new containers start with the change.
    let exposed: usize = match workload.client {
        Client::Consul | Client::Spring => 1,
        Client::Environment => 3,
    };
    journal.await_pods(MODE, &[(ALSO_GOOD, exposed), (GOOD, scaled - exposed)])?;
    case.wait_until("the number of exposed pods", "confignamespace", case.name, |object| {
        object["status"]["watchProgress"]["workloads"][0]["updated"] == exposed
    })?;
    journal.ensure_exposed(ALSO_GOOD, exposed)?;

    journal.await_pods(MODE, &[(ALSO_GOOD, scaled)])?;
    let delivered = change.time_since_approval();
    case.await_reason(&change, "Delivered")?;
    case.ensure_never(&change, "RolloutFailed")?;
    Ok(delivered)
}

/// A `StatefulSet`'s disruption budget forbids the eviction that would make room for a canary.
pub(super) fn disruption_budget(case: &Case<'_>) -> anyhow::Result<String> {
    let case = &case.with_timeout(WAIT_TIMEOUT);
    let workload = Workload {
        kind: "StatefulSet",
        name: case.name,
        client: Client::Environment,
    };
    workload.onboard(case, &["--soak", "10s", "--bake", "5s"])?;
    allow_disruptions(case, 0)?;
    Journal::record(case, |journal| {
        journal.await_pods(MODE, &[(GOOD, FIRST_REPLICAS)])?;
        let change = case.publish_with_defaults(ALSO_GOOD)?;
        case.await_stalled(&change, "RolloutBlocked", &["disruption budget"])?;
        let blocked = change.time_since_approval();
        case.ensure_stays(&change, "RolloutBlocked", Duration::from_secs(10))?;
        journal.ensure_exposed(ALSO_GOOD, 0)?;

        allow_disruptions(case, 1)?;
        case.await_reason(&change, "Soaking")?;
        journal.await_pods(MODE, &[(ALSO_GOOD, 1), (GOOD, FIRST_REPLICAS - 1)])?;
        journal.await_pods(MODE, &[(ALSO_GOOD, FIRST_REPLICAS)])?;
        case.await_reason(&change, "Delivered")?;
        case.ensure_never(&change, "RolloutFailed")?;
        Ok(format!(
            "blocked {blocked} after the approval, delivered after {}",
            change.time_since_approval()
        ))
    })
}

fn allow_disruptions(case: &Case<'_>, count: u32) -> anyhow::Result<()> {
    case.apply(&[json!({
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": case.name},
        "spec": {"maxUnavailable": count, "selector": {"matchLabels": {WORKLOAD_LABEL: case.name}}},
    })])
}
