//! Finds rollouts that no operator moves, because their `ConfigNamespace` was deleted. Only the nodes still know them.

use confman_api::ids::NamespacePath;

use super::finding::Finding;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};

const CHECK_NAME: &str = "rollouts";

pub(super) async fn check(nodes: Option<&NodeConnection>) -> Vec<Finding> {
    let Some(nodes) = nodes else {
        return vec![Finding::skipped(CHECK_NAME, "this check needs the nodes")];
    };
    let Ok(namespaces) = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await else {
        return vec![Finding::skipped(
            CHECK_NAME,
            "the nodes do not list the config namespaces for you",
        )];
    };
    let mut findings = Vec::new();
    for namespace in &namespaces {
        if !namespace.settings.rollout_settings().is_empty() {
            findings.extend(check_rollout(nodes, &namespace.path).await);
        }
    }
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
