//! Whether an object may have a path: by where in Kubernetes it is, and by what it has already.

use crate::apply::context::{ApplyError, ApplyResult, Context, check_kubernetes_name, invalid_field};
use crate::delegation::Delegations;
use crate::ids::NamespacePath;
use crate::namespace::Claim;
use crate::outcome::Rejection;
use crate::state::StateView;

/// The cluster's own Kubernetes namespace may declare every path, each other one what is delegated to it; and an object declares
/// one path, since requests name the object: of two, one would get what is meant for the other.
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
        Some(other) if other != *path => Err(invalid_field("path", format!("{claim} already declares {other}")))?,
        Some(_) | None => Ok(()),
    }
}

/// Refuses delegations that break a limit, or that are for nothing.
pub(crate) fn check_delegations(delegations: &Delegations) -> Result<(), Rejection> {
    let (given, limit) = (delegations.iter().count(), Delegations::MAX_KUBERNETES_NAMESPACES);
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
