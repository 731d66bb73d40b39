//! An incident in a namespace that has both HTTP and `ConfigMap` readers.
//!
//! A harmful value is baking, and pods die. A kill switch is activated, the harm is aborted, and an urgent fix follows.
//! The switch must stay on in every pod until it is ended.

use anyhow::Context as _;
use jiff::Timestamp;

use super::assertions::reason_and_message;
use super::case::{ALSO_GOOD, Case, EDITOR, GOOD, PUBLISHER};
use super::journal::{Journal, MODE, SWITCH, readings};
use super::manifests::KEY;
use super::on_call::submit_and_approve;
use super::onboarding::{Client, FIRST_REPLICAS, WAIT_TIMEOUT, Workload, has_restarted};
use crate::story::govern::OTHER_ADMIN;

const PODS: usize = 2 * FIRST_REPLICAS;
const HARM: &str = "leaks memory";
const ON: &str = "engaged";
/// The bake outlasts the drill.
const TIMING: [&str; 4] = ["--soak", "5s", "--bake", "20m"];

pub(super) fn switch_outlasts_abort_and_fix(case: &Case<'_>) -> anyhow::Result<String> {
    let case = &case.with_timeout(WAIT_TIMEOUT);
    let workloads = [
        Workload::deployment("drill-env", Client::Environment),
        Workload::deployment("drill-http", Client::Consul),
    ];
    for workload in &workloads {
        workload.onboard(case, &TIMING)?;
    }
    let options = ["--standby", case.name, "--expires-after", "1h"];
    let standby = submit_and_approve(case, Some(EDITOR), PUBLISHER, ("SWITCH", ON), &options)?;
    case.wait_until("Standby", "publishrequest", &standby.request, |request| {
        reason_and_message(request, "Ready").0 == "Standby"
    })?;
    Journal::record(case, |journal| handle_incident(case, journal, &workloads))
}

fn handle_incident(case: &Case<'_>, journal: &Journal<'_>, workloads: &[Workload<'_>]) -> anyhow::Result<String> {
    journal.await_pods(MODE, &[(GOOD, PODS)])?;
    let harm = case.publish_with_defaults(HARM)?;
    case.await_reason(&harm, "Baking")?;
    journal.await_pods(MODE, &[(HARM, PODS)])?;
    kill_one_pod_each(case, workloads)?;

    case.kubectl_as(PUBLISHER, &["confman", "activate", case.name, "--for", "30m"])?;
    journal.await_pods(SWITCH, &[(ON, PODS)])?;
    let switched = Timestamp::now();
    kill_one_pod_each(case, workloads)?;
    journal.await_pods(MODE, &[(HARM, PODS)])?;

    case.kubectl_as(
        PUBLISHER,
        &["confman", "rollout", "abort", case.name, "-m", "Pods are dying"],
    )?;
    journal.await_pods(MODE, &[(GOOD, PODS)])?;
    let aborted = Timestamp::now();

    let fix = submit_and_approve(case, None, OTHER_ADMIN, (KEY, ALSO_GOOD), &["--urgent"])?;
    journal.await_pods(MODE, &[(ALSO_GOOD, PODS)])?;
    let fixed = fix.time_since_approval();
    case.await_reason(&fix, "Baking")?;
    journal.await_pods(SWITCH, &[(ON, PODS)])?;
    ensure_switch_stayed_on(journal, switched)?;

    case.kubectl_as(PUBLISHER, &["confman", "activate", case.name, "--end"])?;
    journal.await_pods(SWITCH, &[("unset", PODS)])?;
    journal.await_pods(MODE, &[(ALSO_GOOD, PODS)])?;
    case.ensure_never(&fix, "RolloutFailed")?;
    for (pod, log) in journal.logs()? {
        let is_back = readings(&log, MODE)
            .iter()
            .any(|&(time, mode)| time > aborted && mode == HARM);
        anyhow::ensure!(!is_back, "{pod} got the aborted value again");
    }
    Ok(format!(
        "the abort reached both kinds of reader, the fix took {fixed}, and the switch stayed on until it was ended"
    ))
}

/// Acts as the kernel would on a leak. No pod dies twice, because a crash loop would be undone before anyone aborts.
fn kill_one_pod_each(case: &Case<'_>, workloads: &[Workload<'_>]) -> anyhow::Result<()> {
    for workload in workloads {
        let pod = case.pods(workload.name).into_iter().find(|pod| !has_restarted(pod));
        let pod = pod.context("every pod has restarted")?;
        workload.restart_container(case, &pod)?;
    }
    Ok(())
}

/// Fails if a pod has lost the switch, or has started without it since all pods had it.
fn ensure_switch_stayed_on(journal: &Journal<'_>, since: Timestamp) -> anyhow::Result<()> {
    for (pod, log) in journal.logs()? {
        let switches = readings(&log, SWITCH);
        anyhow::ensure!(switches.iter().all(|&(_, value)| value == ON), "{pod} lost the switch");
        // Of each read, the application logs the switch before the mode.
        if let Some((started, _)) = readings(&log, MODE).pop_first()
            && started > since
        {
            let had_switch = switches.first().is_some_and(|&(time, _)| time <= started);
            anyhow::ensure!(had_switch, "{pod} started without the switch");
        }
    }
    Ok(())
}
