//! Maps reconcile errors that only a user can fix to the cause of a `Stalled` condition.

use confman_crds::ConfmanCluster;

use crate::error::{Error, NodeClientError, with_causes};
use crate::names::ClusterNames;
use crate::reason::{Cause, Reason};
use crate::runtime::context::{CLUSTER_HOST_ROLE, missing_rbac_message};

/// Returns the cause of the `Stalled` condition for `error`, or `None` if a retry may resolve the error.
pub(super) fn stall_cause(error: &Error, cluster: &ConfmanCluster, operator_namespace: &str) -> Option<Cause> {
    match error {
        Error::Kubernetes { action: _, source } | Error::NodeClient(NodeClientError::Read(source)) => {
            let kube::Error::Api(status) = source.as_ref() else {
                return None;
            };
            let detail = with_causes(error);
            match status.code {
                403 => Some(Reason::Forbidden.with(forbidden_message(&detail, cluster, operator_namespace))),
                400 | 422 => Some(Reason::Invalid.with(detail)),
                _ => None,
            }
        }

        Error::NodeClient(NodeClientError::Missing(_) | NodeClientError::Build(_)) => {
            let names = ClusterNames::for_cluster(cluster);
            let message = format!(
                "{}; delete it to have it recreated: kubectl -n {} delete secret {}",
                with_causes(error),
                names.namespace,
                names.operator_client_secret()
            );
            Some(Reason::DamagedSecret.with(message))
        }
        Error::DamagedSecret { .. } | Error::Certificate(_) => {
            let names = ClusterNames::for_cluster(cluster);
            let message = format!(
                "{}; restore Secret {} in Kubernetes namespace {} from a backup",
                with_causes(error),
                names.ca_secret(),
                names.namespace
            );
            Some(Reason::DamagedSecret.with(message))
        }

        Error::Node { .. }
        | Error::Unsigned { .. }
        | Error::Randomness
        | Error::RolloutMoved
        | Error::Incomplete(_) => None,
    }
}

fn forbidden_message(detail: &str, cluster: &ConfmanCluster, operator_namespace: &str) -> String {
    // Suggest a role only for an RBAC denial. An exceeded quota is also a 403, but no role would fix that.
    if !detail.contains(" cannot ") {
        return detail.to_owned();
    }
    let namespace = ClusterNames::for_cluster(cluster).namespace;
    format!(
        "{} ({detail})",
        missing_rbac_message(&namespace, operator_namespace, CLUSTER_HOST_ROLE)
    )
}
