//! Rules are loosened by two: one admin asks, another one agrees.

use super::{CONFIG_NAMESPACE, Stage};
use crate::harness::console::Look;
use crate::harness::kubectl::is_true;

/// An admin of `/` beside whoever installs.
pub(super) const OTHER_ADMIN: &str = "platform";

/// The admin gives a role to somebody new, and it holds once the other admin of the samples agrees.
///
/// # Errors
/// When it does not wait for them, or they cannot agree.
pub fn loosen(stage: &Stage<'_>) -> anyhow::Result<String> {
    let newcomer = r#"[{"op": "add", "path": "/spec/roles/editor/-", "value": "user:erin"}]"#;
    let patch = [
        "patch",
        "confignamespace",
        CONFIG_NAMESPACE,
        "--type=json",
        "-p",
        newcomer,
    ];
    stage.admin(&patch)?;
    stage.await_condition("confignamespace", CONFIG_NAMESPACE, "GovernancePending")?;
    approve_namespace(stage, CONFIG_NAMESPACE)?;
    Ok(format!("{OTHER_ADMIN} has agreed to one more editor"))
}

/// Waits until a new `ConfigNamespace` is ready. The other admin approves its roles if the cluster asks for that, which depends
/// on the version that the cluster was created with.
pub(super) fn await_new_namespace(stage: &Stage<'_>, name: &str) -> anyhow::Result<()> {
    let is_pending = stage.wait_for("confignamespace", name, |object| {
        Ok(match is_true(object, "GovernancePending") {
            Look::Found(()) => Look::Found(true),
            Look::NotYet(_) => is_true(object, "Ready").map(|()| false),
        })
    })?;
    if is_pending {
        approve_namespace(stage, name)?;
        stage.await_condition("confignamespace", name, "Ready")?;
    }
    Ok(())
}

fn approve_namespace(stage: &Stage<'_>, name: &str) -> anyhow::Result<()> {
    let approve = ["confman", "approve", &format!("namespace/{name}")];
    let line = stage.kubectl.typed(Some(OTHER_ADMIN), &approve);
    let printed = stage.kubectl.agree(stage.console, &line)?;
    anyhow::ensure!(printed.contains("its spec is applied"), "{printed}");
    Ok(())
}
