//! Describes the deploys of adopted `ConfigMap`s, for `status` and `rollout status`, and reads the nodes' warnings about them.

use confman_api::client::ClientError;
use confman_api::deploy::DeployScopes;
use confman_api::ids::NamespacePath;
use confman_api::namespaces::NamespaceView;
use confman_api::warning::Warning;
use confman_crds::{ConfigNamespace, DeployStatus};

use crate::client::nodes::NodeConnection;
use crate::concurrent;
use crate::text::sanitize;

pub(crate) fn of(object: &ConfigNamespace) -> &[DeployStatus] {
    object.status.as_ref().map_or(&[], |status| &status.deploys)
}

pub(crate) fn describe(deploy: &DeployStatus) -> String {
    let DeployStatus {
        config_map_name,
        state,
        message,
    } = deploy;
    sanitize(&format!("{config_map_name} ({state:?}): {message}")).replace('\n', " ")
}

pub(crate) fn render<'a>(deploys: impl IntoIterator<Item = &'a DeployStatus>) -> Option<String> {
    let lines: Vec<_> = deploys.into_iter().map(describe).collect();
    (!lines.is_empty()).then(|| format!("Deploys:\n  {}\n", lines.join("\n  ")))
}

fn accepts_deploys(namespace: &NamespaceView) -> bool {
    !DeployScopes::from_labels(&namespace.settings.labels).0.is_empty()
}

/// Returns the nearest of `namespaces`, which are ordered by path, whose deploys `path` would inherit.
pub(crate) fn find_deploying_ancestor(namespaces: &[NamespaceView], path: &NamespacePath) -> Option<NamespacePath> {
    for ancestor in namespaces.iter().rev().filter(|it| path.is_below(&it.path)) {
        if accepts_deploys(ancestor) {
            return Some(ancestor.path.clone());
        }
        if !ancestor.settings.governance.inherit {
            break;
        }
    }
    None
}

/// Returns the warnings about the deploys of `namespaces`.
pub(crate) async fn read_warnings(
    nodes: &NodeConnection,
    namespaces: &[NamespaceView],
) -> Result<Vec<Warning>, ClientError> {
    let codes = [
        Warning::DEPLOYS_BLOCKED,
        Warning::DEPLOYS_BLOCKED_BY_REVIEW,
        Warning::UNAPPROVED_DEPLOYS,
    ];
    let mut warnings = Vec::<Warning>::new();
    let accepting = namespaces.iter().filter(|listed| accepts_deploys(listed));
    // A listing reads no requests, so it lacks these warnings.
    for namespace in concurrent::all(accepting.map(|it| nodes.client.get_namespace(&it.path))).await {
        let effective = namespace?.and_then(|namespace| namespace.effective);
        warnings.extend(effective.into_iter().flat_map(|effective| effective.warnings));
    }
    warnings.retain(|warning| codes.contains(&warning.code.as_str()));
    Ok(warnings)
}
