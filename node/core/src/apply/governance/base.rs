//! Binds a governance request to the state that it was based on, so that approving it cannot revert later changes.

use crate::apply::context::{ApplyResult, Context};
use crate::cluster::ClusterGovernance;
use crate::digest::Digest;
use crate::entry::ConfigEntry;
use crate::ids::NamespacePath;
use crate::outcome::Rejection;
use crate::publish_request::{GovernanceChange, GovernanceContent, Operation};
use crate::state::StateView;

/// Computes the digest that an approval of `change` binds to, from the current state. `base_revision` identifies the
/// namespace settings that the change is based on. Key metadata, identity settings and cluster governance have no
/// revision, so their current digest is included instead.
pub(crate) fn content_digest<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    change: &GovernanceChange,
    base_revision: u64,
) -> ApplyResult<Digest, V> {
    let base_digest = match change {
        // `base_revision` already identifies the settings, and adding a stamp key does not depend on the existing keys.
        GovernanceChange::Settings(_) | GovernanceChange::StampKey(_) => None,
        GovernanceChange::Entry { key, meta: _ } => context.entry(namespace, key)?.as_ref().map(meta_digest),
        GovernanceChange::Identity(_) => Some(Digest::of_canonical(&context.cluster()?.identity)),
        GovernanceChange::Cluster(_) => {
            let root = context.namespace(namespace)?.ok_or(Rejection::ClusterNotInitialised)?;
            Some(ClusterGovernance::in_force(context.cluster()?, &root).digest())
        }
    };
    Ok(Digest::of_canonical(&GovernanceContent {
        cluster_id: &context.cluster()?.cluster_id,
        namespace,
        operation: Operation::Govern,
        change_digest: Digest::of_canonical(change),
        base_revision,
        base_digest,
    }))
}

fn meta_digest(entry: &ConfigEntry) -> Digest {
    Digest::of_canonical(&entry.meta)
}
