//! Refuses a cluster that is too old to serve, and names the step that upgrades it. Other modules may therefore assume
//! the features of [`MIN_SERVING_VERSION`].

use confman_api::cluster::ClusterStatusView;
use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_crds::ConfmanCluster;
use kube::ResourceExt as _;

use crate::failure::{Failure, FailureKind};

/// The reason with which the operator reports such a cluster.
pub(crate) const TOO_OLD_REASON: &str = "ClusterVersionTooOld";

/// A cluster that has no version yet passes, since it may be starting.
pub(crate) fn check_object(cluster: &ConfmanCluster) -> Result<(), Failure> {
    let is_too_old = cluster
        .status
        .as_ref()
        .is_some_and(|status| match status.cluster_version {
            Some(version) => version < i32::from(MIN_SERVING_VERSION),
            None => status.conditions.iter().any(|it| it.reason == TOO_OLD_REASON),
        });
    if !is_too_old {
        return Ok(());
    }
    let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
    Err(too_old(
        &format!("ConfmanCluster {namespace}/{name}"),
        &format!(
            "set its spec.image to the node image of this release. `kubectl -n {namespace} describe confmancluster \
             {name}` shows the progress"
        ),
    ))
}

/// Like [`check_object`], for the nodes at `urls`, without Kubernetes.
pub(crate) fn check_nodes(urls: &str, status: &ClusterStatusView) -> Result<(), Failure> {
    if status.cluster_version >= MIN_SERVING_VERSION {
        return Ok(());
    }
    Err(too_old(
        &format!("the cluster at {urls}"),
        "stop all nodes and start them with confman-node of this release",
    ))
}

fn too_old(subject: &str, step: &str) -> Failure {
    FailureKind::Runtime.with_message(format!(
        "{subject} is too old for this plugin, which needs cluster version {MIN_SERVING_VERSION}.\nTake a backup, then \
         {step}; see docs/operations/upgrading.md"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn object_is_refused_by_its_version_or_else_by_the_operators_reason() {
        let conditions = json!([{"type": "Ready", "status": "False", "reason": TOO_OLD_REASON, "message": "",
            "lastTransitionTime": "2026-01-02T03:04:05Z"}]);
        for (status, is_refused) in [
            (Value::Null, false),
            (json!({}), false),
            (json!({"clusterVersion": MIN_SERVING_VERSION - 1}), true),
            (json!({"conditions": conditions}), true),
            (
                json!({"clusterVersion": MIN_SERVING_VERSION, "conditions": conditions}),
                false,
            ),
            (json!({"clusterVersion": MIN_SERVING_VERSION + 1}), false),
        ] {
            let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "status": status,
                "metadata": {"name": "demo", "namespace": "config"}, "spec": {"image": "node", "rootAdmins": ["user:ada"]}});
            let refusal = check_object(&serde_json::from_value(cluster).expect("a cluster")).err();
            assert_eq!(refusal.is_some(), is_refused, "{status}");
            assert!(refusal.is_none_or(|it| it.message.contains("Take a backup, then set its spec.image")));
        }
    }

    #[test]
    fn nodes_are_refused_only_below_the_minimum() {
        let check = |version: u16| {
            let status = json!({"clusterId": "c1", "clusterVersion": version, "nodeId": "1", "term": 1,
                "committedIndex": 9, "members": []});
            check_nodes("http://node", &serde_json::from_value(status).expect("a status"))
        };
        assert_eq!(check(MIN_SERVING_VERSION), Ok(()));
        let message = check(MIN_SERVING_VERSION - 1).expect_err("it is too old").message;
        assert!(message.contains("Take a backup, then stop all nodes"), "{message}");
    }
}
