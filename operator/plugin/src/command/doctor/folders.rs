//! Lists the Consul folders that hold an ancestor's nested keys and are also a namespace.

use std::collections::BTreeSet;

use confman_api::namespaces::NamespaceView;
use confman_api::warning::Warning;

use super::finding::Finding;
use crate::client::nodes::NodeConnection;

const CHECK_NAME: &str = "folders";

pub(super) async fn check(nodes: &NodeConnection, namespaces: &[NamespaceView]) -> Vec<Finding> {
    let ancestors: BTreeSet<_> = namespaces.iter().flat_map(|listed| listed.path.ancestors()).collect();
    let mut findings = Vec::new();
    // Both namespaces may report the same folder.
    let mut messages = BTreeSet::new();
    for listed in namespaces {
        if !ancestors.contains(&listed.path) {
            continue;
        }
        // A listing reads no keys, so it lacks these warnings.
        let Ok(namespace) = nodes.client.get_namespace(&listed.path).await else {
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
