//! Takes the deploys of a namespace's adopted `ConfigMap`s to the pods and into the history (docs/adr/0047).
//!
//! This runs at the start of each reconcile of the rollout controller, so that it never writes beside the planner. Whatever
//! the pods need of it works without the nodes. Its status is in each `ConfigMap`, and is stored before the nodes are asked.

mod execute;
pub(super) mod observe;
pub(super) mod plan;
mod readers;
#[cfg(test)]
mod tests;

use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::ids::NamespacePath;
use confman_crds::{ConfigNamespace, WorkloadStatus};

use crate::error::Error;
use crate::runtime::context::Context;

/// A `ConfigNamespace` with its accepted settings.
pub(super) struct DeployOwner<'a> {
    pub object: &'a ConfigNamespace,
    pub path: &'a NamespacePath,
    /// The workloads of its rollout, as the last reconcile saw them.
    pub workloads: &'a [WorkloadStatus],
    /// `None` while the nodes are down, or the object does not claim its path.
    pub nodes: Option<&'a OperatorClient>,
    pub is_below_floor: bool,
    pub context: &'a Context,
}

/// Returns when to look again.
pub(super) async fn reconcile(owner: &DeployOwner<'_>) -> Result<Option<Duration>, Error> {
    let observed = Box::pin(observe::observe(owner)).await?;
    let mut delays = Vec::new();
    let mut results = Vec::new();
    for (map, planned) in observed.maps.iter().zip(plan::plan(&observed)) {
        delays.extend(planned.requeue(observed.now));
        results.push(Box::pin(execute::execute(owner, map, planned)).await);
    }
    for map in &observed.unreadable {
        results.push(Box::pin(execute::sync_copies(owner, map, None)).await);
    }
    for (projection, map) in &observed.unadopted {
        results.push(Box::pin(execute::record_first_content(owner, projection, map)).await);
    }
    for original in &observed.deleted {
        results.push(Box::pin(execute::recreate_if_used(owner, original)).await);
    }
    results.into_iter().collect::<Result<(), _>>()?;
    Ok(delays.into_iter().min())
}
