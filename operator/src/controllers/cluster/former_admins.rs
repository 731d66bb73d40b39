//! Ends the Kubernetes rights of replaced root admins.
//!
//! When an upgrade drops someone from `cluster.admins`, the chart keeps their right to review in the `RoleBinding`
//! `CLUSTER-former-admins`, since their approval may be needed for that very edit. It also lets the operator delete that
//! binding.

use std::collections::BTreeSet;

use confman_api::principal::Principal;
use confman_crds::ConfmanCluster;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::ResourceExt as _;

use crate::error::Error;
use crate::names::ClusterNames;
use crate::runtime::context::Context;
use crate::runtime::deletion::{delete, with_uid};

/// Deletes the binding once none of its subjects is among the `root_admins` in force.
pub(super) async fn unbind(
    cluster: &ConfmanCluster,
    root_admins: &BTreeSet<Principal>,
    context: &Context,
) -> Result<(), Error> {
    let names = ClusterNames::for_cluster(cluster);
    let name = format!("{}-former-admins", names.cluster);
    let api = context.namespaced_api::<RoleBinding>(&names.namespace);
    let binding = match api.get(&name).await {
        // Without the chart's cluster, the operator may lack the right to look.
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => return Ok(()),
        found => found.map_err(Error::kubernetes("read the former admins"))?,
    };
    let mut subjects = binding.subjects.iter().flatten();
    if subjects.any(|subject| root_admins.contains(&Principal::from_kubernetes_username(&subject.name))) {
        return Ok(());
    }
    delete(&api, &name, with_uid(binding.uid()), "unbind the former admins").await
}
