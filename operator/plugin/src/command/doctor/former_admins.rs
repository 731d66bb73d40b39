//! Finds former root admins who still have their roles, in this Kubernetes namespace and the cluster's.

use std::collections::BTreeSet;

use confman_crds::ConfmanCluster;
use kube::ResourceExt as _;

use super::finding::Finding;
use crate::client::connection::Connection;
use crate::command::onboard::{AdminBinding, admin_bindings_in};
use crate::concurrent;
use crate::optional::or_warn;
use crate::text::comma_separated;

/// Finds nothing where the caller may not read `RoleBinding`s.
pub(super) async fn check(connection: &Connection, cluster: Option<&ConfmanCluster>) -> Vec<Finding> {
    let Some(cluster) = cluster else {
        return Vec::new();
    };
    let (home, mut findings) = (cluster.namespace().unwrap_or_default(), Vec::new());
    let namespaces = BTreeSet::from([&home, &connection.namespace]);
    let found = concurrent::all(namespaces.iter().map(|it| admin_bindings_in(connection, it, cluster))).await;
    for (namespace, bindings) in namespaces.iter().zip(found) {
        let bindings = or_warn("findings on former root admins", bindings).unwrap_or_default();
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
