//! Raises the cluster version, which allows the commands and formats of that version in the log.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::cluster::ClusterRecord;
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
    let raised = ClusterRecord {
        version,
        ..cluster.clone()
    };
    Ok(StateUpdate {
        outcome,
        changes: vec![Change::PutCluster(raised)],
    })
}
