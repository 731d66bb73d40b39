//! Loosening governance takes two admins: one requests it and the other approves.

use super::{CONFIG_NAMESPACE, DemoContext};
use crate::harness::console::PollResult;
use crate::harness::kubectl::check_condition;

/// A root admin other than the installing user.
pub(super) const OTHER_ADMIN: &str = "platform";

/// Grants a role to a new user, and checks that it applies only after the samples' other admin approves.
///
/// # Errors
/// If the change does not wait for approval, or cannot be approved.
pub fn loosen_governance(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let newcomer = r#"[{"op": "add", "path": "/spec/roles/editor/-", "value": "user:erin"}]"#;
    let kind = "confignamespace";
    demo.run_as_admin(&["patch", kind, CONFIG_NAMESPACE, "--type=json", "-p", newcomer])?;
    demo.await_condition(kind, CONFIG_NAMESPACE, "GovernancePending")?;
    approve_namespace(demo, CONFIG_NAMESPACE)?;
    Ok(format!("{OTHER_ADMIN} approved the new editor"))
}

/// Waits until a new `ConfigNamespace` is ready. The other admin approves its roles if the cluster requires that, which
/// depends on the version that the cluster was created with.
pub(super) fn await_new_namespace(demo: &DemoContext<'_>, name: &str) -> anyhow::Result<()> {
    let is_pending = demo.wait_for("confignamespace", name, |object| {
        Ok(match check_condition(object, "GovernancePending") {
            PollResult::Found(()) => PollResult::Found(true),
            PollResult::NotYet(_) => check_condition(object, "Ready").map(|()| false),
        })
    })?;
    if is_pending {
        approve_namespace(demo, name)?;
        demo.await_condition("confignamespace", name, "Ready")?;
    }
    Ok(())
}

fn approve_namespace(demo: &DemoContext<'_>, name: &str) -> anyhow::Result<()> {
    let printed = demo.approve_as(OTHER_ADMIN, &format!("namespace/{name}"))?;
    anyhow::ensure!(printed.contains("its spec is applied"), "{printed}");
    Ok(())
}
