//! Finds rollouts that no operator moves, because their `ConfigNamespace` was deleted. Only the nodes still know them.

use confman_api::ids::NamespacePath;
use confman_api::namespaces::NamespaceView;

use super::finding::Finding;
use crate::client::nodes::NodeConnection;
use crate::concurrent;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};

pub(super) const CHECK_NAME: &str = "rollouts";

pub(super) async fn check(nodes: &NodeConnection, namespaces: &[NamespaceView]) -> Vec<Finding> {
    let owners = namespaces
        .iter()
        .filter(|it| !it.settings.rollout_settings().is_empty());
    let checked = concurrent::all(owners.map(|owner| check_rollout(nodes, &owner.path))).await;
    let mut findings: Vec<_> = checked.into_iter().flatten().collect();
    if findings.is_empty() {
        findings.push(Finding::ok(
            CHECK_NAME,
            "the nodes report no rollout that has lost its ConfigNamespace",
        ));
    }
    findings
}

async fn check_rollout(nodes: &NodeConnection, path: &NamespacePath) -> Option<Finding> {
    let view = match nodes.client.rollout(path).await {
        Ok(view) => view,
        Err(error) if error.is_not_found() => return None,
        Err(_) => {
            return Some(Finding::skipped(
                CHECK_NAME,
                format!("the rollout of {path} cannot be read"),
            ));
        }
    };
    (view.is_orphaned && view.namespace == *path).then(|| {
        let message = format!("the rollout of {path} does not move, because its ConfigNamespace was deleted");
        Finding::warning(CHECK_NAME, message).with_fix(format!(
            "create the ConfigNamespace again. Until then, reviewers move each change: {KUBECTL_CONFMAN} rollout \
             status {}",
            shell_quote(path.as_str())
        ))
    })
}
