//! Writes a key without review, if the namespace does not require approval. Audited as unreviewed.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::{Caller, check_channel};
use crate::apply::context::{
    ApplyError, ApplyResult, Context, Lineage, authorize, check_key_is_not_namespace, granting_groups, live_digest,
};
use crate::apply::folders::check_folder_owners;
use crate::apply::inheritance::{check_effect_needs_no_approval, check_not_frozen, effect_of_write};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::unsettled::{
    check_overrides_no_activation, check_replaces_no_activation, check_reveals_settled_values,
};
use crate::apply::validation::{ValidationTarget, check_protected, check_verdict};
use crate::apply::workflow::publish::{Lifetime, NewVersion, check_not_final, publish_version};
use crate::apply::workflow::terms::reject_hold;
use crate::audit::{AuditAction, AuditChange};
use crate::digest::Digest;
use crate::effect::Edit;
use crate::entry::VersionHead;
use crate::hold::Hold;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{approver_rules, effective_workflow, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::{Precondition, PutEntry};
use crate::publish_request::PublishingOptions;
use crate::state::StateView;
use crate::stored_text::StoredText;
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PutEntry) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::Publish, &lineage, &command.namespace)?;
    check_channel(&lineage, &caller, true)?;
    check_no_approval_needed(&lineage, &command.namespace, &command.key)?;
    check_key_is_not_namespace(context, &command.namespace, &command.key)?;

    let live = context.live_head(&command.namespace, &command.key)?;
    check_precondition(command.expected, live_digest(live.as_ref()))?;
    if let Some(live) = live.as_ref().filter(|live| live.digest == Some(command.value.digest()))
        && !is_temporary(context, command, live.number)?
    {
        return Ok(StateUpdate::unchanged(written_outcome(live)));
    }

    check_not_final(context, &lineage, &command.key)?;
    let edit = Edit::single_value(&command.key, Some(&command.value));
    let effect = effect_of_write(context, &lineage, &edit, command.verdict.as_ref())?;
    check_effect_needs_no_approval(context, effect.as_ref(), &caller)?;
    let target = ValidationTarget {
        namespace: &command.namespace,
        lineage: &lineage,
        live_version: live.as_ref().map_or(0, |live| live.number),
        effect: effect.as_ref(),
    };
    let rules = check_verdict(context, &target, command.verdict.as_ref())?;
    check_protected(&rules, &command.key, &command.value)?;

    let new = NewVersion {
        namespace: &command.namespace,
        key: &command.key,
        live_version: target.live_version,
        value: Some(command.value.clone()),
        published_by: caller.principal(),
        request_id: None,
        approvers: Vec::new(),
        is_sensitive: rules.is_masked(),
        lifetime: Lifetime::Permanent,
    };
    publish_unreviewed(
        context,
        &caller,
        &target,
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

/// Rejects a direct write to a namespace whose workflow requires approval, or of a key that has an approver rule.
pub(crate) fn check_no_approval_needed(
    lineage: &Lineage,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> Result<(), Rejection> {
    let cause = if effective_workflow(iter_lineage(lineage)).require_approval {
        String::new()
    } else if let Some((_, rule)) = approver_rules(lineage).find(|(_, rule)| rule.matches(key)) {
        format!("workflow.approvers requires {rule}")
    } else {
        return Ok(());
    };
    Err(Rejection::ApprovalRequired {
        namespace: namespace.clone(),
        cause,
    })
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

/// Publishes `new` without review, unless a freeze applies, and records the audit event and webhook deliveries.
pub(crate) fn publish_unreviewed<V: StateView>(
    context: &Context<'_, V>,
    caller: &Caller,
    target: &ValidationTarget<'_>,
    new: NewVersion<'_>,
    live: Option<&VersionHead>,
    kind: &UnreviewedWriteKind,
) -> ApplyResult<StateUpdate, V> {
    let ValidationTarget { lineage, effect, .. } = *target;
    reject_hold(context.find_hold(|now| Hold::find(None, lineage, now)))?;
    check_not_frozen(context, None, effect, caller)?;
    let mut journal = Journal::new(context);
    let (namespace, key) = (new.namespace, new.key);
    check_folder_owners(
        context,
        namespace,
        [(key, new.value.as_ref())],
        PublishingOptions::default(),
    )?;
    check_reveals_settled_values(context, lineage, &Edit::single_value(key, new.value.as_ref()))?;
    if live.is_none() && new.value.is_some() {
        check_overrides_no_activation(context, lineage, key)?;
    }
    let version = publish_version(context, &mut journal, lineage, new)?;
    check_replaces_no_activation(context, namespace, key, version.number - 1)?;
    let change = AuditChange::from_versions(live, &version);
    let groups = granting_groups(&caller.actor, Action::Publish, lineage);
    let event = AuditEventBuilder::new(kind.action, caller.principal(), namespace).caller(caller, groups);
    journal.record_event(event.key(key).change(change).comment(kind.comment.clone()));
    journal.index_for_descendants(effect);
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
