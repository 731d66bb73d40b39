//! Checks which paths a `ConfigNamespace` object may declare, given its Kubernetes namespace and its existing claim.

use crate::apply::context::{ApplyError, ApplyResult, Context, check_kubernetes_name, invalid_field};
use crate::apply::refusal::Refusal;
use crate::cluster_version::Feature;
use crate::delegation::Delegations;
use crate::ids::NamespacePath;
use crate::namespace::Claim;
use crate::outcome::Rejection;
use crate::state::StateView;
use crate::stored_text;

/// The most Kubernetes namespaces with a delegation, before [`Feature::ManyDelegations`].
const EARLIER_LIMIT: usize = 256;

/// Checks that the object in `claim` may declare `path`.
///
/// The cluster's own Kubernetes namespace may declare any path, and others only the paths delegated to them. An object
/// may declare just one path: requests refer to it by name, so a second path would receive changes meant for the first.
pub(crate) fn check_may_declare<V: StateView>(
    context: &Context<'_, V>,
    claim: &Claim,
    path: &NamespacePath,
) -> ApplyResult<(), V> {
    let Claim {
        kubernetes_namespace,
        name,
        uid: _,
    } = claim;
    if !context.cluster()?.may_declare(kubernetes_namespace, path) {
        Err(Rejection::NotDelegated {
            kubernetes_namespace: kubernetes_namespace.clone(),
            path: path.clone(),
        })?;
    }
    let claimed = context.view.claimed_path(kubernetes_namespace, name);
    match claimed.map_err(ApplyError::Storage)? {
        Some(other) if other != *path => Err(Refusal::invalid_field(
            "path",
            stored_text::already_declares(claim, &other),
        ))?,
        Some(_) | None => Ok(()),
    }
}

pub(crate) fn check_delegations(delegations: &Delegations, cluster_version: u16) -> Result<(), Rejection> {
    let given = delegations.iter().count();
    let limit = if Feature::ManyDelegations.is_in(cluster_version) {
        Delegations::MAX_KUBERNETES_NAMESPACES
    } else {
        EARLIER_LIMIT
    };
    if given > limit {
        let detail = format!("{given} Kubernetes namespaces given, the limit is {limit}");
        return Err(invalid_field("delegations", detail));
    }
    for (kubernetes_namespace, paths) in delegations.iter() {
        check_kubernetes_name("delegations.kubernetesNamespace", kubernetes_namespace)?;
        let (given, limit) = (paths.len(), Delegations::MAX_PATHS);
        if !(1..=limit).contains(&given) {
            let detail = format!("{given} given for {kubernetes_namespace}, it must be 1 to {limit}");
            return Err(invalid_field("delegations.paths", detail));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_rises_with_cluster_version_nine() {
        let is_accepted = |count: usize, cluster_version: u16| {
            let delegate = |number| (format!("team-{number}"), [NamespacePath::root()].into());
            check_delegations(&(0..count).map(delegate).collect(), cluster_version).is_ok()
        };
        assert!(is_accepted(256, 8) && !is_accepted(257, 8));
        assert!(is_accepted(4096, 9) && !is_accepted(4097, 9));
    }
}
