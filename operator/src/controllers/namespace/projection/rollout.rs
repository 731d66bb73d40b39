//! Rolls a projection out in stages: each has its own `ConfigMap`, and its workloads are restarted at its turn.
//!
//! Progress is written to `status.rollouts` before anything is done about it, and every other write is idempotent. So the
//! operator may stop between any two writes.

mod execute;
mod history;
mod model;
mod observe;
mod plan;
#[cfg(test)]
mod simulation;
mod stage;
#[cfg(test)]
mod tests;
mod workload;

use std::time::Duration;

use confman_api::client::CourierClient;
use confman_api::projection::Projection as Files;
use confman_crds::{ConfigNamespace, Projection};
use confman_translate::rollout::Stage;

pub(super) use self::execute::Progress;
pub(super) use self::model::snapshots;
use crate::controllers::namespace::model::Trouble;
use crate::error::Error;
use crate::runtime::context::Context;

/// Takes the next step towards `live`. Gives what is wrong, and when to take the next one.
pub(super) async fn roll_out(
    (owner, projection, stages): (&ConfigNamespace, &Projection, &[Stage]),
    live: &Files,
    progress: &mut Progress,
    courier: &CourierClient,
    context: &Context,
) -> Result<(Vec<Trouble>, Option<Duration>), Error> {
    let old = progress.of(&projection.config_map_name).cloned();
    let mut observed = match observe::observe((owner, projection, stages), live, old, courier, context).await? {
        Ok(observed) => observed,
        Err(trouble) => {
            progress
                .block((&projection.config_map_name, &trouble), owner, context)
                .await?;
            return Ok((vec![trouble], None));
        }
    };
    // Pods are listed only for the stages that the plan gives a turn, and each answer may give the next stage one.
    let mut plan = plan::plan(&observed);
    while observe::add_pods(&mut observed, &plan.status, context).await? {
        plan = plan::plan(&observed);
    }
    let again = plan.again;
    Ok((
        execute::execute(plan, &observed, progress, courier, context).await?,
        again,
    ))
}
