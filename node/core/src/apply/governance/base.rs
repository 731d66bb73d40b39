//! Binds a governance request to the state that it was based on, so that approving it cannot revert later changes.

use crate::apply::context::{ApplyResult, Context};
use crate::cluster::ClusterGovernance;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::entry::ConfigEntry;
use crate::namespace::{ConfigNamespace, SettingsField};
use crate::publish_request::{GovernanceChange, GovernanceContent, Operation, PublishRequest, SettingsScope};
use crate::state::StateView;

/// Computes the digest that an approval of `change` in `namespace` binds to, from the current state. `base_revision`
/// identifies the namespace settings at submission. Single fields, key metadata, identity settings and cluster
/// governance have no revision, so their current digest is included too.
pub(crate) fn content_digest<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
    change: &GovernanceChange,
    base_revision: u64,
) -> ApplyResult<Digest, V> {
    let base_digest = match change {
        GovernanceChange::Settings(change) => fields_digest(namespace, &change.scope),
        // Neither depends on any settings.
        GovernanceChange::StampKey(_) | GovernanceChange::Erasure(_) => None,
        GovernanceChange::Entry { key, meta: _ } => context.entry(&namespace.path, key)?.as_ref().map(meta_digest),
        GovernanceChange::Identity(_) => Some(Digest::of_canonical(&context.cluster()?.identity)),
        GovernanceChange::Cluster(_) => Some(ClusterGovernance::in_force(context.cluster()?, namespace).digest()),
    };
    Ok(Digest::of_canonical(&GovernanceContent {
        cluster_id: &context.cluster()?.cluster_id,
        namespace: &namespace.path,
        operation: Operation::Govern,
        change_digest: Digest::of_canonical(change),
        base_revision,
        base_digest,
    }))
}

fn meta_digest(entry: &ConfigEntry) -> Digest {
    Digest::of_canonical(&entry.meta)
}

/// The digest of the current values of the fields in `scope`; `None` if it has all fields.
fn fields_digest(namespace: &ConfigNamespace, scope: &SettingsScope) -> Option<Digest> {
    // A change of `inherit` is validated against the schema in the request.
    let schema = scope
        .replaces(&SettingsField::Inherit)
        .then_some(&SettingsField::Schema);
    let current = namespace.settings.only(scope.fields()?.iter().chain(schema));
    // Once an object manages the namespace, changes over HTTP no longer apply.
    let claim = namespace.claim.as_ref();
    let claim = claim.filter(|_| matches!(scope, SettingsScope::Fields(_)));
    Some(Digest::of_canonical(&(current, claim)))
}

/// Returns whether every change of the namespace's settings outdates `change`.
pub(crate) fn depends_on_revision(change: &GovernanceChange, cluster_version: u16) -> bool {
    !Feature::ComposableSettings.is_in(cluster_version)
        || matches!(change, GovernanceChange::Settings(change) if change.scope.fields().is_none())
}

/// Returns whether `request` would now weaken an approver rule that it does not list, as when it removes one of two equal
/// rules and the other has gone since.
pub(crate) fn weakens_other_rules(request: &PublishRequest, namespace: &ConfigNamespace) -> bool {
    let Some(change) = request.settings_change().filter(|it| it.scope.fields().is_some()) else {
        return false;
    };
    let (before, after) = (&namespace.settings, change.applied_to(&namespace.settings));
    let weakened = before
        .governance
        .review_rules
        .find_loosenings(&after.governance.review_rules);
    weakened
        .iter()
        .any(|now| change.loosened.iter().all(|listed| listed.what != now.what))
}
