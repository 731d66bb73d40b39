//! Rules are loosened by two: one admin asks, another one agrees.

use super::{CONFIG_NAMESPACE, Stage};

/// An admin of `/` beside whoever installs.
const OTHER_ADMIN: &str = "platform";

/// The admin gives a role to somebody new, and it holds once the other admin of the samples agrees.
///
/// # Errors
/// When it does not wait for them, or they cannot agree.
pub fn loosen(stage: &Stage<'_>) -> anyhow::Result<String> {
    let (console, kubectl) = (stage.console, &stage.kubectl);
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
    let address = format!("namespace/{CONFIG_NAMESPACE}");
    let line = kubectl.typed(Some(OTHER_ADMIN), &["confman", "approve", &address]);
    let printed = kubectl.agree(console, &line)?;
    anyhow::ensure!(printed.contains("its spec is applied"), "{printed}");
    Ok(format!("{OTHER_ADMIN} has agreed to one more editor"))
}
