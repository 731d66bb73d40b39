//! Checks which paths a `ConfigNamespace` object may declare, given its Kubernetes namespace and its existing claim.

use crate::apply::context::{ApplyError, ApplyResult, Context, check_kubernetes_name, invalid_field};
use crate::apply::refusal::Refusal;
use crate::delegation::Delegations;
use crate::ids::NamespacePath;
use crate::namespace::Claim;
use crate::outcome::Rejection;
use crate::state::StateView;
use crate::stored_text;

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
