//! Writes a key without review, if the namespace does not require approval. Audited as unreviewed.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::{Caller, check_channel};
use crate::apply::context::{ApplyError, ApplyResult, Context, authorize, granting_groups, live_digest};
use crate::apply::inheritance::effect_of_write;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::validation::rules_for_key;
use crate::apply::workflow::publish::{Lifetime, NewVersion, publish_version};
use crate::apply::workflow::write_rules::{Stage, Write, WriteKind};
use crate::audit::{AuditAction, AuditChange};
use crate::digest::Digest;
use crate::effect::Edit;
use crate::entry::VersionHead;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::{Precondition, PutEntry};
use crate::state::StateView;
use crate::stored_text::StoredText;
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PutEntry) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::Publish, &lineage, &command.namespace)?;
    check_channel(&lineage, &caller, true)?;

    let (keys, verdict) = ([(&command.key, Some(&command.value))], command.verdict.as_ref());
    let write = Write::new(WriteKind::Put(&caller), &command.namespace, &lineage, verdict);
    write.check(context, Stage::Start, &keys)?;

    let live = context.live_head(&command.namespace, &command.key)?;
    check_precondition(command.expected, live_digest(live.as_ref()))?;
    if let Some(live) = live.as_ref().filter(|live| live.digest == Some(command.value.digest()))
        && !is_temporary(context, command, live.number)?
    {
        return Ok(StateUpdate::unchanged(written_outcome(live)));
    }

    write.check(context, Stage::Values, &keys)?;
    let effect = effect_of_write(context, &lineage, &Edit::Values(keys.to_vec()), verdict)?;
    let live_version = live.as_ref().map_or(0, |live| live.number);
    let write = write.with_effect(effect.as_ref(), live_version);
    write.check(context, Stage::Effect, &keys)?;

    let new = NewVersion {
        namespace: &command.namespace,
        key: &command.key,
        live_version,
        value: Some(command.value.clone()),
        published_by: caller.principal(),
        request_id: None,
        approvers: Vec::new(),
        is_sensitive: rules_for_key(verdict, &command.key).is_masked(),
        lifetime: Lifetime::Permanent,
    };
    publish_unreviewed(
        context,
        &caller,
        &write,
        new,
        live.as_ref(),
        &UnreviewedWriteKind::DIRECT,
    )
}

/// Writing a temporary value again makes it permanent.
fn is_temporary<V: StateView>(context: &Context<'_, V>, command: &PutEntry, number: u64) -> ApplyResult<bool, V> {
    let version = context.view.version(&command.namespace, &command.key, number);
    Ok(version
        .map_err(ApplyError::Storage)?
        .is_some_and(|it| it.expiry.is_some()))
}

/// How an unreviewed write appears in the audit log and in webhooks.
pub(crate) struct UnreviewedWriteKind {
    pub(crate) action: AuditAction,
    pub(crate) event: WebhookEvent,
    pub(crate) comment: Option<StoredText>,
}

impl UnreviewedWriteKind {
    /// A direct write or deletion, as opposed to a rollback.
    pub(crate) const DIRECT: Self = Self {
        action: AuditAction::ConfigUnreviewed,
        event: WebhookEvent::Published,
        comment: None,
    };
}

/// Checks an `If-Match` or `If-None-Match` precondition against the `current` digest.
pub(crate) fn check_precondition(expected: Precondition, current: Option<Digest>) -> Result<(), Rejection> {
    let is_met = match expected {
        Precondition::Any => true,
        Precondition::Present => current.is_some(),
        Precondition::Absent => current.is_none(),
        Precondition::Digest(digest) => current == Some(digest),
    };
    if is_met {
        Ok(())
    } else {
        Err(Rejection::PreconditionFailed)
    }
}

/// Checks the last rules of `write`, publishes `new` without review, and records the audit event and webhook deliveries.
pub(crate) fn publish_unreviewed<V: StateView>(
    context: &Context<'_, V>,
    caller: &Caller,
    write: &Write<'_>,
    new: NewVersion<'_>,
    live: Option<&VersionHead>,
    kind: &UnreviewedWriteKind,
) -> ApplyResult<StateUpdate, V> {
    let (lineage, namespace, key) = (write.lineage(), new.namespace, new.key);
    write.check(context, Stage::End, &[(key, new.value.as_ref())])?;

    let mut journal = Journal::new(context);
    let version = publish_version(context, &mut journal, lineage, new)?;
    let change = AuditChange::from_versions(live, &version);
    let groups = granting_groups(&caller.actor, Action::Publish, lineage);
    let event = AuditEventBuilder::new(kind.action, caller.principal(), namespace).caller(caller, groups);
    journal.record_event(event.key(key).change(change).comment(kind.comment.clone()));
    journal.index_for_descendants(write.effect());
    journal.enqueue_webhooks(context, lineage, kind.event)?;
    Ok(journal.finish(written_outcome(&version)))
}

pub(crate) fn written_outcome(version: &VersionHead) -> Outcome {
    Outcome::EntryWritten {
        version: version.number,
        digest: version.digest,
        position: version.position,
    }
}
