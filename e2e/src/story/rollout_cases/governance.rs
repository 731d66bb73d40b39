//! Removing a rollout takes two admins.

use serde_json::json;

use super::assertions::{ensure_contains, reason_and_message};
use super::case::{ALSO_GOOD, Case, is_condition_true};
use super::manifests::{self, Application};

/// Gets the `ClusterRole` `confman-governor`, but has no Confman role.
const GOVERNOR: &str = "mallory";
const REMOVAL: &str = r#"[{"op": "remove", "path": "/spec/projections/0/rollout"}]"#;

pub(super) fn removal_needs_two_admins(case: &Case<'_>) -> anyhow::Result<String> {
    let application = Application::staged(case.name).with_canary_stage(json!({"soak": "1m"}));
    case.deploy(&application)?;
    let remove = ["patch", "confignamespace", case.name, "--type=json", "-p", REMOVAL];
    let ensure_in_force = |mode| case.expect_undo_in_canary(mode, &["crash-looping"], |_| Ok(()));

    let user = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": GOVERNOR});
    case.apply(&[manifests::role_binding(GOVERNOR, "confman-governor", &user)])?;
    case.kubectl_as(GOVERNOR, &remove)?;
    let stalled = case.wait_until("Stalled", "confignamespace", case.name, |object| {
        is_condition_true(object, "Stalled")
    })?;
    let (reason, message) = reason_and_message(&stalled, "Stalled");
    case.log(&format!("{reason}: {message}"));
    ensure_contains("the refusal", message, &[GOVERNOR])?;
    ensure_in_force("exit-after 0")?;

    case.apply_namespace(&application.spec)?;
    case.kubectl(&remove)?;
    let pending = case.wait_until("GovernancePending", "confignamespace", case.name, |object| {
        is_condition_true(object, "GovernancePending")
    })?;
    ensure_in_force("exit-after 1")?;

    case.approve_governance(&pending)?;
    let generations =
        || [&case.canary, case.name].map(|name| case.watcher.get("deployment", name)["metadata"]["generation"].clone());
    let before = generations();
    case.publish(ALSO_GOOD, false)?;
    case.await_config_map(case.name, ALSO_GOOD)?;
    anyhow::ensure!(generations() == before, "the removed rollout restarted a workload");
    Ok(
        "the rollout undid a bad value after a governor's removal and after one admin's; a second admin ended it"
            .to_owned(),
    )
}
