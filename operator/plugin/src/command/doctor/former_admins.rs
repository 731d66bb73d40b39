//! Finds former root admins who still have their roles, in this Kubernetes namespace and the cluster's.

use std::collections::BTreeSet;

use confman_crds::ConfmanCluster;
use kube::ResourceExt as _;

use super::finding::Finding;
use crate::client::connection::Connection;
use crate::command::onboard::{AdminBinding, admin_bindings_in};
use crate::text::comma_separated;

/// Finds nothing where the caller may not read `RoleBinding`s.
pub(super) async fn check(connection: &Connection, cluster: &ConfmanCluster) -> Vec<Finding> {
    let (home, mut findings) = (cluster.namespace().unwrap_or_default(), Vec::new());
    for namespace in BTreeSet::from([&home, &connection.namespace]) {
        let bindings = Box::pin(admin_bindings_in(connection, namespace, cluster))
            .await
            .unwrap_or_default();
        let stale: BTreeSet<_> = bindings.iter().flat_map(AdminBinding::stale_names).collect();
        if !stale.is_empty() {
            let message = format!(
                "the root admins' RoleBindings in {namespace} still include {}",
                comma_separated(&stale)
            );
            let fix = format!("kubectl confman --confman {home}/{} enable-review", cluster.name_any());
            findings.push(Finding::warning("former-admins", message).with_fix(fix));
        }
    }
    findings
}
