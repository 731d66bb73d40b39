//! Cases with pods that read over HTTP: `spec.watch` protects them without a projection or a restart.

use serde_json::{Value, json};

use super::assertions::ensure_contains;
use super::case::{Case, EDITOR, GOOD, PUBLISHER, manifest_file};
use super::checks::{await_ratio, await_undo_by_check, error_check};
use super::manifests::{self, Application};
use crate::harness::kubectl::text_at;

/// The UID and the restart count of each pod.
fn pod_identities(case: &Case<'_>) -> Vec<[Value; 2]> {
    let identity = |pod: &Value| {
        [
            pod["metadata"]["uid"].clone(),
            pod["status"]["containerStatuses"][0]["restartCount"].clone(),
        ]
    };
    case.pods(case.name).iter().map(|pod| identity(pod)).collect()
}

pub(super) fn errors_are_undone(case: &Case<'_>) -> anyhow::Result<String> {
    let _prometheus = case.prometheus.lock_shared();
    let mut application = Application::watched(case.name);
    application.spec["watch"]["checks"] = error_check(case.name);
    case.deploy(&application)?;
    await_ratio(case, case.name, "<")?;
    let (workload, before) = (case.main_version(), pod_identities(case));
    let change = case.publish("errors", true)?;
    let result = await_undo_by_check(case, &change, case.name, "watch failed: ")?;
    let after = pod_identities(case);
    anyhow::ensure!(after == before, "the pods went from {before:?} to {after:?}");
    case.ensure_main_untouched(&workload)?;
    Ok(format!("{result}; no pod restarted"))
}

pub(super) fn crash_is_undone(case: &Case<'_>) -> anyhow::Result<String> {
    case.deploy(&Application::watched(case.name))?;
    let workload = case.main_version();
    let change = case.publish("exit-after 0", true)?;
    let pod = format!("pod {}-", case.name);
    let expected = ["watch failed: ", &pod, "crash-looping"];
    case.await_undone(&change, &expected)?;
    let undone = change.time_since_approval();
    case.ensure_audited(&expected)?;
    case.await_pods(case.name, GOOD)?;
    case.ensure_main_untouched(&workload)?;
    Ok(format!(
        "undone {undone} after the approval, pods healthy after {}",
        change.time_since_approval()
    ))
}

/// `autoUndo` without a trigger must produce a warning. Every other case asserts that its requests have none.
pub(super) fn undo_without_trigger_warns(case: &Case<'_>) -> anyhow::Result<String> {
    const CODE: &str = "AutoUndoWithoutTrigger";
    case.apply_namespace(&json!({"projections": [{"configMapName": case.name, "format": "keys"}]}))?;
    let manifest = manifest_file(case.demo, &[manifests::config_set(case.name, GOOD, true)])?;
    let diff = ["confman", "diff", "-f", &manifest.path().display().to_string()];
    // The exit code only says whether there is a difference, so it is ignored.
    let diff = case.demo.kubectl.command(Some(EDITOR), &diff).output()?;
    let diff = String::from_utf8_lossy(&[diff.stdout, diff.stderr].concat()).into_owned();

    let request = case.submit(GOOD, true)?;
    let status = &request["status"];
    let warning = &status["warnings"][0];
    anyhow::ensure!(warning["code"] == CODE, "the request has no such warning: {status}");
    let message = text_at(warning, "/message");
    let review = case.kubectl_as(PUBLISHER, &["confman", "review", text_at(&request, "/metadata/name")])?;
    for (command, output) in [("diff -f", diff), ("review", review)] {
        let unwrapped = output.split_whitespace().collect::<Vec<_>>().join(" ");
        ensure_contains(command, &unwrapped, &[message])?;
    }
    case.wait_until(CODE, "configset", case.name, |set| {
        set["status"]["warnings"][0]["code"] == CODE
    })?;
    Ok(format!("status, diff -f and review warn: {message}"))
}
