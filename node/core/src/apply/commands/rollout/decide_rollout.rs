//! Promotes or aborts a rollout for a reviewer. Neither needs the operator.
//!
//! An abort fails changes and takes them from the applications that have them. A promotion moves the running changes to
//! their next stage, or starts queued ones. With `is_full` it goes straight to the bake, and with `is_retry` it starts
//! failed changes instead. Changes are identified by the log index of their publish. An activation keeps the readers
//! that it has reached even if it fails.
//!
//! The leader checks schemas first and attaches `command.batch`: the changes to start, or those that may keep running
//! after an abort.

use std::collections::BTreeSet;

use super::legacy;
use super::moving::{MovingRollout, WAY_OUT, refuse};
use super::retry::check_not_frozen;
use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, authorize, check_length, granting_groups};
use crate::apply::journal::{AuditEventBuilder, name_in_event};
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::ids::NamespacePath;
use crate::namespace::{is_authorized, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal};
use crate::proposal::{DecideRollout, RolloutDecision, RolloutResult};
use crate::rollout::{Choice, Promotion, Rollout, WithheldChange};
use crate::rollout_settings::RolloutScope;
use crate::stamp::ReviewStatement;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::unsettled::Unsettled;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DecideRollout) -> ApplyResult<StateUpdate, V> {
    let (path, comment) = (&command.namespace, command.comment.as_deref());
    let caller = context.authenticated_caller(&command.actor, path)?;
    authorize(&caller.actor, Action::Publish, &context.existing_lineage(path)?, path)?;
    check_length("comment", comment, ReviewStatement::MAX_COMMENT_BYTES)?;
    let mut moving = MovingRollout::load(context, path)?.with_validated(command.batch.as_ref());
    command.revision.map_or(Ok(()), |it| moving.check_revision(it))?;
    let reason = StoredText::comment_of(command);
    let is_legacy = !context.has(Feature::UnsettledChanges);
    let description = match command.decision {
        RolloutDecision::Abort if is_legacy => legacy::abort(context, &mut moving, &caller, reason.as_ref())?,
        RolloutDecision::Abort => abort(&mut moving, command, &caller, reason.as_ref())?,
        RolloutDecision::Promote { is_full, is_retry } => {
            let is_person = context
                .cluster()?
                .identity
                .check_person(&caller.login, &caller.actor.groups);
            is_person.map_err(|reason| Rejection::NotHuman {
                principal: caller.login.clone(),
                detail: reason.to_string(),
            })?;
            let promotion = if is_legacy {
                legacy::promote(context, &mut moving, command, &caller, (is_full, is_retry))?
            } else {
                promote(&mut moving, command, &caller, (is_full, is_retry))?
            };
            promotion.followed_by(reason.as_ref())
        }
    };
    let groups = granting_groups(&caller.actor, Action::Publish, &moving.lineage);
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, caller.principal(), path).caller(&caller, groups);
    moving.finish(Some((event, description)))
}

/// Returns the change that `command` names, if it names one.
fn find_named<'m, V: StateView>(
    moving: &'m MovingRollout<'_, '_, V>,
    command: &DecideRollout,
) -> Result<Option<&'m WithheldChange>, Rejection> {
    let Some(id) = &command.request_id else { return Ok(None) };
    if let Some(named) = moving.rollout.find(id) {
        return Ok(Some(named));
    }
    // `find` misses a change whose keys all have a later temporary value. Such a change can still be aborted, since
    // readers would get it when those values end.
    if command.decision == RolloutDecision::Abort
        && moving.context.has(Feature::HiddenChanges)
        && let Some(hidden) = moving.rollout.find_unfinished(id)
    {
        return Ok(Some(hidden));
    }
    let path = &command.namespace;
    Err(refuse(
        if moving.rollout.covered.iter().any(|change| change.has_id(id)) {
            format!("later changes have replaced all keys of {id}; end or undo those first")
        } else {
            format!("{id} is not in the rollout of {path}; `kubectl confman rollout status {path}` lists its changes")
        },
    ))
}

/// Fails the change that `command` names. Without a name, it fails the running changes, or else the paused or queued
/// ones.
fn abort<V: StateView>(
    moving: &mut MovingRollout<'_, '_, V>,
    command: &DecideRollout,
    caller: &Caller,
    reason: Option<&StoredText>,
) -> ApplyResult<StoredText, V> {
    let named = find_named(moving, command)?;
    let changes = moving.rollout.changes_to_abort(command.request_id.as_ref());
    if changes.is_empty() {
        let activation = moving.rollout.changes.iter().find(|change| change.is_activation());
        Err(refuse(match named.or(activation) {
            Some(change) if change.is_activation() => format!(
                "{} activates a standby change, which an abort never removes; end it with `kubectl confman undo {}`",
                change.name(),
                change.id()
            ),
            Some(change) => format!("{} has failed already; {WAY_OUT}", change.name()),
            None => format!("no change is being rolled out; {WAY_OUT}"),
        }))?;
    }
    if moving.rollout.scope == RolloutScope::Watch {
        Err(refuse(format!(
            "{} has only a watch, which cannot withhold {}; {WAY_OUT}",
            command.namespace,
            moving.describe(&changes)
        )))?;
    }
    if !changes.is_disjoint(&moving.rollout.running()) {
        moving.check_bake_is_not_over()?;
    }

    let by = name_in_event(moving.context, caller.principal());
    moving.note_decided(&changes);
    // `end_all` only notes the outcome for the audit log. `fail_some` takes the changes from their readers, and queues
    // the other served changes again unless the leader has found them valid alone.
    moving.end_all(&changes, RolloutResult::Aborted, &stored_text::decided_by(&by));
    let cause = stored_text::aborted_by(&by).followed_by(reason);
    moving.fail_some(&changes, &cause, command.batch.as_ref())
}

/// What a promotion moves.
enum Move {
    /// The running changes leave the stage at this position.
    Advance(usize),
    /// An activation leaves the stage at `position` alone, because it has failed or shares its attempt.
    Resume {
        activations: BTreeSet<u64>,
        position: usize,
        has_soaked: bool,
    },
    /// These changes enter the first stage.
    Start(BTreeSet<u64>),
}

/// Decides what a promotion moves. A failed activation that the command names resumes from the stage that it had
/// reached. Any other failed change needs a retry.
///
/// Otherwise the attempt under way advances. If there is none, or the command retries or names a change that is not
/// running, the changes that the leader has validated start.
fn choose_move<V: StateView>(
    moving: &MovingRollout<'_, '_, V>,
    command: &DecideRollout,
    is_retry: bool,
) -> ApplyResult<Move, V> {
    let (rollout, path) = (&moving.rollout, &command.namespace);
    let named = find_named(moving, command)?;
    // Activating a standby change again adds an activation of the same keys.
    let with_extensions = |named: &WithheldChange| {
        rollout.indexes(|other| other.is_activation() && other.state == named.state && other.shares_key_with(named))
    };

    if let Some(change) = named.filter(|change| change.has_failed()) {
        // Only an activation has `kept_by`: the attempt that records its stage, and the readers that keep it.
        if let Some(reached) = &change.kept_by {
            let position = moving.plan.position(reached.stage.as_deref()).unwrap_or(0);
            return Ok(Move::Resume {
                activations: with_extensions(change),
                position,
                has_soaked: true,
            });
        }
        if !is_retry {
            Err(Unsettled::in_rollout(path, change).refuse("only a retry starts a failed change"))?;
        }
    }

    // Unless it retries or names a change that is not running, a promotion moves the attempt that is under way.
    if let Some(position) = moving
        .position()
        .filter(|_| !is_retry && named.is_none_or(WithheldChange::is_running))
    {
        return Ok(
            match named.filter(|change| change.is_activation() && rollout.running() != with_extensions(change)) {
                Some(change) => Move::Resume {
                    activations: with_extensions(change),
                    position,
                    has_soaked: moving.has_soaked(),
                },
                None => Move::Advance(position),
            },
        );
    }

    // Only an urgent change may start while another is running.
    let overtakes = named.is_some_and(|change| change.is_urgent && (change.is_queued() || change.has_failed()));
    if let Some(running) = rollout
        .changes
        .iter()
        .find(|change| change.is_running())
        .filter(|_| !overtakes)
    {
        Err(Unsettled::in_rollout(path, running).refuse("another change is being rolled out"))?;
    }
    if is_retry && named.is_none() && moving.context.has(Feature::LastingFailures) {
        check_retries_no_replaced_change(rollout, path)?;
    }

    let choice = Choice {
        is_retry,
        is_manual: true,
        named: command.request_id.as_ref(),
    };
    let changes = moving.check_batch(command.batch.as_ref(), choice)?;
    check_not_frozen(moving, &changes)?;
    Ok(Move::Start(changes))
}

/// Only a retry that names a failed change sends its values while a fix waits.
fn check_retries_no_replaced_change(rollout: &Rollout, path: &NamespacePath) -> Result<(), Rejection> {
    for failed in rollout.changes.iter().filter(|change| change.has_failed()) {
        if let Some(fix) = rollout.fix_of(failed) {
            return Err(refuse(format!(
                "a retry would send {} again, which {} replaces; run `kubectl confman rollout promote {path} --request {}`, \
                 or name the change to retry with --request",
                failed.name(),
                fix.name(),
                fix.id()
            )));
        }
    }
    Ok(())
}

/// Makes the move that `choose_move` picks, and returns its description. If that skips a soak and no other person has
/// asked for it yet, it only records the request.
fn promote<V: StateView>(
    moving: &mut MovingRollout<'_, '_, V>,
    command: &DecideRollout,
    caller: &Caller,
    (is_full, is_retry): (bool, bool),
) -> ApplyResult<StoredText, V> {
    let (context, bake) = (moving.context, moving.plan.stages.len());
    let chosen = choose_move(moving, command, is_retry)?;
    // A full promotion jumps to the bake. From the bake, any promotion moves one further, which accepts the changes.
    let next = |position: usize| if is_full { bake.max(position + 1) } else { position + 1 };
    let (changes, skips_soak) = match &chosen {
        Move::Advance(position) => (
            moving.rollout.running(),
            !moving.has_soaked() || next(*position) > position + 1,
        ),
        Move::Resume {
            activations,
            position,
            has_soaked,
        } => (activations.clone(), !has_soaked || next(*position) > position + 1),
        Move::Start(changes) => (changes.clone(), is_full),
    };

    // Skipping a soak takes two people, unless the owner asks. The first one's promotion is only recorded.
    let mut promoters = vec![name_in_event(context, caller.principal())];
    if skips_soak && !context.cluster()?.identity.is_owner(&caller.login) {
        let identity = &context.cluster()?.identity;
        let is_other = |first: &Principal| {
            first != caller.principal()
                && !(context.has(Feature::Namesakes) && identity.may_be_same_person(first, &caller.login))
        };
        let Some(first) = first_promoter(moving, &changes, is_full)?.filter(is_other) else {
            let description = stored_text::skip_requested(&moving.describe(&changes));
            let login = Some(Actor {
                ip: None,
                ..command.actor.clone()
            });
            moving.rollout.promotion = Some(Promotion {
                by: caller.principal().clone(),
                login,
                is_full,
                changes,
            });
            return Ok(description);
        };
        promoters.insert(0, name_in_event(context, &first));
    }

    moving.note_decided(&changes);
    let moved = match chosen {
        Move::Advance(position) => moving.enter_stage(next(position)),
        Move::Resume { position, .. } if position == bake => moving.accept(&changes),
        Move::Resume { position, .. } => {
            moving.rollout.resume_activations(&changes, context.position.index);
            moving.enter_stage(next(position))
        }
        // When two people override a failure, the bake is skipped, because it would only fail again.
        Move::Start(_) if is_full && is_retry && moving.rollout.attempt.is_none() => moving.accept(&changes),
        Move::Start(_) => moving.start(&changes, if is_full { bake } else { 0 }),
    };
    Ok(stored_text::promoted_by(&moved, &promoters))
}

/// Returns the person who has asked for the same promotion. Like an approver, they count only if they are still a person
/// and a publisher.
fn first_promoter<V: StateView>(
    moving: &MovingRollout<'_, '_, V>,
    changes: &BTreeSet<u64>,
    is_full: bool,
) -> Result<Option<Principal>, Rejection> {
    let asked = moving.rollout.promotion.as_ref();
    let Some(first) = asked.filter(|first| first.is_full == is_full && first.changes == *changes) else {
        return Ok(None);
    };
    let identity = &moving.context.cluster()?.identity;
    let login = first.login.clone().unwrap_or_else(|| Actor::new(first.by.clone()));
    let person = identity.resolve_actor(&login);
    let counts = identity.check_person(&login.principal, &person.groups).is_ok()
        && is_authorized(iter_lineage(&moving.lineage), &person, Action::Publish)
        && person.principal == identity.resolve_person(&first.by);
    Ok(counts.then_some(person.principal))
}
