//! Lists the Consul folders that hold an ancestor's nested keys and are also a namespace.

use std::collections::BTreeSet;

use confman_api::namespaces::NamespaceView;
use confman_api::warning::Warning;

use super::finding::Finding;
use crate::client::nodes::NodeConnection;
use crate::concurrent;

const CHECK_NAME: &str = "folders";

pub(super) async fn check(nodes: &NodeConnection, namespaces: &[NamespaceView]) -> Vec<Finding> {
    let ancestors: BTreeSet<_> = namespaces.iter().flat_map(|listed| listed.path.ancestors()).collect();
    let mut findings = Vec::new();
    // Both namespaces may report the same folder.
    let mut messages = BTreeSet::new();
    let parents = namespaces.iter().filter(|listed| ancestors.contains(&listed.path));
    // A listing reads no keys, so it lacks these warnings.
    let views = concurrent::all(parents.clone().map(|it| nodes.client.get_namespace(&it.path))).await;
    for (listed, view) in parents.zip(views) {
        let Ok(namespace) = view else {
            findings.push(Finding::skipped(CHECK_NAME, format!("{} cannot be read", listed.path)));
            continue;
        };
        let effective = namespace.and_then(|namespace| namespace.effective);
        for warning in effective.into_iter().flat_map(|effective| effective.warnings) {
            if warning.code == Warning::SHARED_FOLDER {
                messages.insert(warning.message);
            }
        }
    }
    for message in &messages {
        findings.push(Finding::from_node_warning(CHECK_NAME, message));
    }
    findings
}
