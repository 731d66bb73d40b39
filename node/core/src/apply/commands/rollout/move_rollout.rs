//! Moves a rollout for the operator. It can only choose who gets published changes first, and never passes a stage that
//! waits for a reviewer.
//!
//! The operator watches pods and metrics, and sends each conclusion as a `RolloutStep`. `Fail` fails the running
//! changes, whereas `Blame` fails only those that it names. `Requeue` returns running changes to the queue without
//! failing them, and `Retry` queues the failed ones again. `Report` and `AwaitPods` only store what the rollout waits
//! for. `moving` explains the terms, and has the moves that reviewers can cause too.
//!
//! The rollout lists its unfinished changes, each identified by the log index of its publish. A change is queued,
//! running, paused for an urgent one, or failed. `Start` begins an [attempt](crate::rollout::Attempt), `Select` chooses
//! its pods, and `Advance` enters the next position. After the bake, `Advance` or `Finish` accepts the changes.
//!
//! The leader checks schemas before it proposes a step, and attaches the result as `command.batch`. For `Start`, those
//! are the changes to start. For `Blame` and at the end of a bake, they are the changes that may keep running.
//!
//! Failing takes two calls. `end_all` only notes an outcome for the audit log and webhooks. `fail` then marks the
//! changes as failed and takes them from their readers. The other changes that readers have either go on, or return to
//! the queue through `step_back`. `fail_some` is `fail`, followed by `step_back` unless the leader has found the others
//! valid.

use std::collections::BTreeSet;

use super::adopt::adopt;
use super::moving::{MovingRollout, refuse};
use super::outcome;
use super::retry::check_not_frozen;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, check_kubernetes_name, check_length, invalid_field};
use crate::apply::journal::AuditEventBuilder;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::deploy::DeployRecord;
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::proposal::{MoveRollout, RolloutResult, RolloutStep};
use crate::rollout::{Batch, ChangeState, Choice, Rollout, SelectedPod};
use crate::rollout_settings::{PodCount, ReaderStageRules};
use crate::stamp::ReviewStatement;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

const MAX_SELECTED_PODS: usize = 2_000;
const MAX_NAMED_PODS: usize = 10;
/// One for each IP family.
const MAX_POD_ADDRESSES: usize = 2;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &MoveRollout) -> ApplyResult<StateUpdate, V> {
    // These two steps concern rollouts that the operator has run by itself, so they need no stored rollout and ignore
    // the revision. `Record` audits how one has ended, and `Adopt` has the nodes take them over.
    if let RolloutStep::Record(ended) = &command.step {
        return outcome::record(context, command, ended);
    }
    if let RolloutStep::Adopt { up_to } = command.step {
        return adopt(context, &command.namespace, up_to);
    }

    // `with_validated` matters only at the end of a bake. It decides whether a change that a temporary value hides
    // returns to the queue, or is accepted with the others.
    let mut moving = MovingRollout::load(context, &command.namespace)?.with_validated(command.batch.as_ref());
    moving.check_revision(command.revision)?;
    let index = context.position.index;
    // This error applies only to the steps that need an attempt, which unwrap it with `position?`.
    let position = moving.position().ok_or_else(|| refuse("no change is being rolled out"));
    let cause = StoredText::text_of(&command.step);

    let description = match &command.step {
        // The leader attaches no batch if none can start. Only urgent changes and undos can start during an attempt.
        RolloutStep::Start if position.is_ok() && command.batch.is_none() => {
            Err(refuse("an earlier change is still being rolled out"))?
        }
        RolloutStep::Start => {
            // The default choice is the operator's: queued changes that a stage can test, and no failed ones.
            let batch = moving.check_batch(command.batch.as_ref(), Choice::default())?;
            if !moving.rollout.can_start(&batch) {
                Err(refuse("an earlier change is still being rolled out"))?;
            }
            moving.start(&batch, 0)
        }
        RolloutStep::Select { pods } => {
            let limit = moving.plan.reader_stages(position?).map(max_pods);
            let limit = limit.sum::<usize>().min(MAX_SELECTED_PODS);
            select(&mut moving.rollout, pods, limit, index)?
        }
        RolloutStep::Advance => {
            let position = position?;
            if let Some(stage) = moving.manual_stage() {
                Err(refuse(format!(
                    "stage {} waits for a reviewer to promote it",
                    stage.name
                )))?;
            }
            moving.enter_stage(position + 1)
        }

        RolloutStep::Fail { .. } => {
            check_length("cause", Some(cause.as_str()), ReviewStatement::MAX_COMMENT_BYTES)?;
            position?;
            fail(&mut moving, &cause)?
        }
        RolloutStep::Finish { results } => {
            if position? < moving.plan.stages.len() {
                Err(refuse("the bake has not begun"))?;
            }
            end_bake(&mut moving, results)?
        }
        RolloutStep::Blame { changes, .. } => blame(&mut moving, changes, &cause, command.batch.as_ref())?,
        RolloutStep::Requeue { .. } => {
            check_length("cause", Some(cause.as_str()), ReviewStatement::MAX_COMMENT_BYTES)?;
            position?;
            let changes = moving.describe(&moving.rollout.served());
            moving.rollout.step_back(index);
            stored_text::queued_again(&changes, &cause)
        }

        RolloutStep::Retry => retry(&mut moving)?,
        RolloutStep::AwaitPods { is_waiting } => {
            if let Some(attempt) = &mut moving.rollout.attempt {
                attempt.awaits_pods = *is_waiting;
            }
            return moving.finish(None);
        }
        RolloutStep::Report {
            ends_at,
            has_soaked,
            blocked,
        } => {
            check_length("blocked", blocked.as_deref(), ReviewStatement::MAX_COMMENT_BYTES)?;
            let had_soaked = moving
                .rollout
                .attempt
                .as_ref()
                .is_some_and(|attempt| attempt.has_soaked);
            moving.rollout.blocked.clone_from(blocked);
            if let Some(attempt) = &mut moving.rollout.attempt {
                (attempt.ends_at, attempt.has_soaked) = (*ends_at, *has_soaked);
            }
            if *has_soaked && !had_soaked {
                return moving.finish_soak();
            }
            return moving.finish(None);
        }
        // Both have returned above.
        RolloutStep::Record(_) | RolloutStep::Adopt { .. } => return moving.finish(None),
    };

    let event = AuditEventBuilder::new(
        AuditAction::NamespaceUpdated,
        &Principal::operator(),
        &command.namespace,
    );
    moving.finish(Some((event, description)))
}

/// Accepts the running changes, unless a trial is among them: a deploy that was merged into a temporary value, and must
/// not make it permanent.
///
/// The operator normally withdraws a trial after the last stage, so one gets this far only if the operator has lost
/// track of it, as after a restore. The trial then fails, and the other changes return to the queue.
fn end_bake<V: StateView>(
    moving: &mut MovingRollout<'_, '_, V>,
    results: &[(u64, RolloutResult)],
) -> ApplyResult<StoredText, V> {
    let running = moving.rollout.changes.iter().filter(|change| change.is_running());
    let trials = DeployRecord::trials(moving.context.view, running).map_err(ApplyError::Storage)?;
    let trials: BTreeSet<_> = trials.into_iter().map(|trial| trial.index).collect();
    if !trials.is_empty() {
        let cause = &stored_text::only_a_trial();
        moving.end_all(&trials, RolloutResult::Failed, cause);
        let description = moving.fail(&trials, cause)?;
        moving.rollout.step_back(moving.context.position.index);
        return Ok(description);
    }
    let description = moving.accept(&moving.rollout.running());
    // `accept` has noted each change as succeeded, but the operator may know that no pod tested it.
    for (index, result) in results {
        moving.qualify_outcome(*index, *result);
    }
    Ok(description)
}

/// Fails the running changes. Activations are blamed only if nothing else is running, and otherwise go on.
fn fail<V: StateView>(moving: &mut MovingRollout<'_, '_, V>, cause: &StoredText) -> ApplyResult<StoredText, V> {
    let others = moving
        .rollout
        .indexes(|change| change.is_running() && !change.is_activation());
    let blamed = if others.is_empty() {
        moving.rollout.running()
    } else {
        others
    };
    moving.end_all(&blamed, RolloutResult::Failed, cause);
    if moving.context.has(Feature::UnsettledChanges) {
        moving.fail(&blamed, cause)
    } else {
        moving.legacy_fail(cause)
    }
}

/// Fails the named `changes`, whether they are running or not. `validated` has the changes that the leader found valid
/// without them.
fn blame<V: StateView>(
    moving: &mut MovingRollout<'_, '_, V>,
    changes: &BTreeSet<u64>,
    cause: &StoredText,
    validated: Option<&Batch>,
) -> ApplyResult<StoredText, V> {
    check_length("cause", Some(cause.as_str()), ReviewStatement::MAX_COMMENT_BYTES)?;
    let blamed = moving
        .rollout
        .indexes(|change| changes.contains(&change.index) && !change.has_failed());
    if blamed.is_empty() {
        Err(refuse("none of these changes is being rolled out"))?;
    }
    moving.end_all(&blamed, RolloutResult::Failed, cause);
    moving.fail_some(&blamed, cause, validated)
}

/// Queues the failed changes again, for a later `Start`. Activations are left out, because only a reviewer can resume
/// one.
fn retry<V: StateView>(moving: &mut MovingRollout<'_, '_, V>) -> ApplyResult<StoredText, V> {
    let failed = moving
        .rollout
        .indexes(|change| change.has_failed() && !change.is_activation());
    if moving.context.has(Feature::UnsettledChanges) {
        check_not_frozen(moving, &failed)?;
    }
    for change in moving
        .rollout
        .changes
        .iter_mut()
        .filter(|change| failed.contains(&change.index))
    {
        change.state = ChangeState::Queued;
    }
    Ok(stored_text::failed_changes_queued())
}

/// The most pods that `stage` can select.
fn max_pods(stage: &ReaderStageRules) -> usize {
    match stage.pod_count() {
        None => 0,
        Some(PodCount::Number(number)) if stage.per_workload => usize::from(number) * stage.health.workloads.len(),
        Some(PodCount::Number(number)) => number.into(),
        Some(PodCount::Percent(_)) => MAX_SELECTED_PODS,
    }
}

/// Replaces the pods that get the running changes, and restarts the soak if they differ. It changes nothing once every
/// reader gets them.
fn select(rollout: &mut Rollout, pods: &[SelectedPod], limit: usize, index: u64) -> Result<StoredText, Rejection> {
    if pods.len() > limit {
        let detail = format!("{} given, the stages so far allow {limit}", pods.len());
        return Err(invalid_field("pods", detail));
    }
    for pod in pods {
        check_kubernetes_name("pods.name", &pod.name)?;
        check_kubernetes_name("pods.uid", &pod.uid)?;
        if pod.addresses.len() > MAX_POD_ADDRESSES {
            return Err(invalid_field("pods.addresses", "a pod has at most two"));
        }
    }
    if let Some(attempt) = rollout
        .attempt
        .as_mut()
        .filter(|it| it.pods != pods && !it.is_for_everyone)
    {
        // A new pod may have taken over a lost pod's address, and must return to the last good values.
        if attempt.pods.iter().any(|pod| !pods.contains(pod)) {
            rollout.switched_at = index;
        }
        (attempt.pods, attempt.selected_at) = (pods.to_vec(), index);
        (attempt.ends_at, attempt.has_soaked) = (None, false);
    }
    let names = pods.iter().take(MAX_NAMED_PODS).map(|pod| pod.name.as_str());
    Ok(stored_text::pods_selected(pods.len(), names))
}
