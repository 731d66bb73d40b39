//! Raises the cluster version, which allows the commands and formats of that version in the log.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::staging::upgrade_ledgers;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::outcome::Outcome;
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
    let mut changes = Vec::new();
    if raised.has(Feature::UnsettledChanges) && !cluster.has(Feature::UnsettledChanges) {
        raised.layers_since = Some(context.position.index);
        changes = upgrade_ledgers(context.view).map_err(ApplyError::Storage)?;
    }
    changes.push(Change::PutCluster(raised));
    Ok(StateUpdate { outcome, changes })
}
