//! Raises the cluster version, which allows the commands and formats of that version in the log.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::staging::upgrade_ledgers;
use crate::cluster::{ClusterGovernance, ClusterRecord};
use crate::cluster_version::Feature;
use crate::effect::find_deploy_heirs;
use crate::ids::NamespacePath;
use crate::outcome::{Outcome, Rejection};
use crate::ownership::admins_to_keep;
use crate::proposal::RaiseClusterVersion;
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: RaiseClusterVersion,
) -> ApplyResult<StateUpdate, V> {
    let cluster = context.cluster()?;
    let version = cluster.version.max(command.to);
    let outcome = Outcome::ClusterVersionRaised { version };
    if version == cluster.version {
        return Ok(StateUpdate::unchanged(outcome));
    }
    let mut raised = ClusterRecord {
        version,
        ..cluster.clone()
    };
    raised.identity.rules.cluster_version = version;
    if raised.has(Feature::OnlyPeopleApprove) && !cluster.has(Feature::OnlyPeopleApprove) {
        record_exceptions(context, &mut raised)?;
    }
    if raised.has(Feature::MergedKeys) && !cluster.has(Feature::MergedKeys) {
        raised.merged_since = Some(context.position.index);
    }
    let mut changes = Vec::new();
    if raised.has(Feature::UnsettledChanges) && !cluster.has(Feature::UnsettledChanges) {
        raised.layers_since = Some(context.position.index);
        changes = upgrade_ledgers(context.view).map_err(ApplyError::Storage)?;
    }
    changes.push(Change::PutCluster(raised));
    Ok(StateUpdate { outcome, changes })
}

/// Records where the stricter defaults would lock the root admins out or block accepted deploys. No setting changes, so
/// manifests and open requests still match.
fn record_exceptions<V: StateView>(context: &Context<'_, V>, raised: &mut ClusterRecord) -> ApplyResult<(), V> {
    let root = context.namespace(&NamespacePath::root())?;
    let root = root.ok_or(Rejection::ClusterNotInitialised)?;
    let admins = ClusterGovernance::in_force(raised, &root).root_admins;
    raised.identity.rules.kept_admins = admins_to_keep(&admins, &raised.identity);
    if !raised.has_version_3_defaults() {
        raised.unprotected_paths = find_deploy_heirs(context.view).map_err(ApplyError::Storage)?;
    }
    Ok(())
}
