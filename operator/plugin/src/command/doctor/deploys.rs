//! Lists the deploys that a protected descendant blocks, and those that are accepted without the approval that they would
//! need today.

use confman_api::namespaces::NamespaceView;

use super::finding::Finding;
use crate::client::nodes::NodeConnection;
use crate::objects::deploys::read_warnings;

const CHECK_NAME: &str = "deploys";

pub(super) async fn check(nodes: &NodeConnection, namespaces: &[NamespaceView]) -> Vec<Finding> {
    let Ok(warnings) = Box::pin(read_warnings(nodes, namespaces)).await else {
        let why = "the namespaces that accept deploys cannot be read";
        return vec![Finding::skipped(CHECK_NAME, why)];
    };
    let mut findings = Vec::new();
    for warning in &warnings {
        findings.push(Finding::from_node_warning(CHECK_NAME, &warning.message));
    }
    findings
}
