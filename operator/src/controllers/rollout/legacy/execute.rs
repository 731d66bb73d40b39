//! Stores the progress of a projection, and then performs its steps.

use confman_crds::RolloutStatus;

use super::events;
use super::observed::Observed;
use super::plan::{record_restart, record_undo};
use crate::config_map;
use crate::controllers::rollout::execute::{delete_pod, restart_denial, set_restart_annotation, undo_request};
use crate::controllers::rollout::model::facts::Step;
use crate::controllers::rollout::observe::RolloutOwner;
use crate::controllers::rollout::plan::config_maps::record_blocked;
use crate::controllers::rollout::status::RolloutProgress;
use crate::error::Error;

/// Stores `status` and performs the `steps` of a rollout, storing the status again after each.
pub(super) async fn execute_rollout(
    owner: &RolloutOwner<'_>,
    observed: &Observed<'_>,
    mut status: RolloutStatus,
    steps: Vec<Step>,
    progress: &mut RolloutProgress,
) -> Result<(), Error> {
    let (context, namespace) = (owner.context, owner.namespace());
    progress.store_rollout(&status, owner).await?;
    let events = observed
        .stored_status
        .as_ref()
        .map(|old| events::rollout_events(old, &status));
    for event in events.unwrap_or_default() {
        context.publish_event(owner.object, event).await;
    }

    let mut is_denied = false;
    for step in steps {
        match step {
            // After a denied `ConfigMap` write, skip further writes and restarts: pods would restart with the wrong
            // content. Undos still proceed.
            Step::Write(_) | Step::Restart { .. } | Step::DeletePod { .. } if is_denied => continue,
            // A projection's rollout moves no readers.
            Step::Move(_) | Step::Evict { .. } | Step::DeleteCopy(_) => {}

            Step::Write(write) => {
                if let Err(error) = config_map::write(owner.object, write, context).await {
                    record_blocked(&mut status, config_map::classify_denial(error, owner.object, context)?);
                    is_denied = true;
                }
            }

            Step::Restart {
                workload,
                uid,
                restart_annotation,
            } => {
                let patched = set_restart_annotation(&namespace, &workload, &uid, &restart_annotation, context).await;
                let denial = restart_denial(&workload.to_string(), patched)?;
                record_restart(&mut status, &workload, denial.as_deref());
            }
            Step::DeletePod { workload, name, uid } => {
                let deleted = delete_pod(&namespace, &name, uid, context).await;
                let denial = restart_denial(&format!("pod {name}"), deleted)?;
                record_restart(&mut status, &workload, denial.as_deref());
            }

            Step::Undo { id, digest, cause } => {
                let rejection = undo_request(owner, &id, digest, &cause).await?;
                record_undo(&mut status, id.as_str(), rejection.as_deref());
            }
        }

        progress.store_rollout(&status, owner).await?;
    }

    Ok(())
}
