//! The step of the sweep that ends the roles and webhooks of deleted `ConfigNamespace` objects, once their grace period
//! is over. It also records when a restored or adopted cluster has no claim left whose object is missing.

use confman_api::client::OperatorClient;
use confman_api::ids::NamespacePath;
use confman_api::internal::{EndingGrants, ReleaseNamespace};
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_translate::namespace_path;
use kube::ResourceExt as _;
use serde_json::json;

use crate::error::Error;
use crate::grace::{awaits_objects, with_grace};
use crate::names::ClusterNames;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::runtime::context::Context;
use crate::runtime::{conditions, patch};

/// `has_all_objects` says that this sweep has found the object of every claim.
pub(super) async fn settle(
    context: &Context,
    cluster: &ConfmanCluster,
    client: &OperatorClient,
    has_all_objects: bool,
) -> Result<(), Error> {
    let status = client.get_governance_status().await;
    let ending = status.map_err(Error::node("list the ending roles"))?.ending_grants;
    let is_awaiting = awaits_objects(cluster);
    if is_awaiting && has_all_objects && ending.is_empty() {
        return record_check(context, cluster).await;
    }

    let names = ClusterNames::for_cluster(cluster);
    for EndingGrants { path, claim, is_due } in ending {
        let is_heir = |object: &ConfigNamespace| may_take_over(object, &names, &path);
        // A cluster that awaits its objects keeps the grants, which need not wait.
        if !is_awaiting && (!is_due || context.stores.namespaces.find(is_heir).is_some()) {
            continue;
        }

        let release = ReleaseNamespace {
            path,
            claim,
            grace: None,
        };
        let release = with_grace(&release, cluster, client, context).await?;
        let (path, claim, ends) = (&release.path, &release.claim, release.grace.is_some());
        match classify_response(
            client.release_namespace(&release).await,
            "end the roles of a deleted object",
        )? {
            CommandResult::Accepted(_) => tracing::info!(%path, %claim, ends, "settled the roles of a missing object"),
            CommandResult::Refused(reason, message) => {
                tracing::warn!(%path, %claim, reason, message, "its object is gone, and its roles stay");
            }
        }
    }
    Ok(())
}

/// Whether `object` is about to claim `path`, perhaps after an approval. One that the nodes have refused is not.
fn may_take_over(object: &ConfigNamespace, cluster: &ClusterNames, path: &NamespacePath) -> bool {
    let status = object.status.as_ref();
    let is_stalled = status.is_some_and(|status| conditions::is_true(&status.conditions, "Stalled"));
    namespace_path(&object.spec).is_ok_and(|own| own == *path)
        && ClusterNames::referred_to_by(object) == *cluster
        && object.metadata.deletion_timestamp.is_none()
        && !is_stalled
}

async fn record_check(context: &Context, cluster: &ConfmanCluster) -> Result<(), Error> {
    let names = ClusterNames::for_cluster(cluster);
    let api = context.namespaced_api::<ConfmanCluster>(&names.namespace);
    let checked = json!({"status": {"claimsCheckedFor": cluster.uid()}});
    patch::try_patch_status(&api, &names.cluster, checked).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unrefused_object_for_the_same_path_and_cluster_may_take_over() {
        let object = |cluster: &str, path: &str, condition: &str| -> ConfigNamespace {
            let condition = json!({"type": condition, "status": "True", "reason": "Any", "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z"});
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
                "metadata": {"name": "heir", "namespace": "apps"}, "status": {"conditions": [condition]},
                "spec": {"clusterRef": {"name": cluster}, "path": path}});
            serde_json::from_value(object).expect("a namespace")
        };
        let heir = object("demo", "/shop", "Reconciling");
        let cluster = ClusterNames::referred_to_by(&heir);
        let path = NamespacePath::parse("/shop").expect("a path");
        assert!(may_take_over(&heir, &cluster, &path));
        for other in [
            object("demo", "/shop", "Stalled"),
            object("demo", "/other", "Reconciling"),
            object("other", "/shop", "Reconciling"),
        ] {
            assert!(!may_take_over(&other, &cluster, &path));
        }
    }
}
