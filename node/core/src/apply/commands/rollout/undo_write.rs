//! Undoes a direct write whose rollout or watch failed, in a namespace with `workflow.autoUndo`.
//!
//! The operator names the write by one key and the version that it wrote. A deploy is a direct write of several keys,
//! which are undone together. The undo writes new versions: undoing version 4 publishes the value of version 3 as
//! version 5.

use std::collections::BTreeSet;

use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::commands::entry::put_entry::written_outcome;
use crate::apply::commands::request::undo_rollout::{check_is_monitored, check_restores_no_secret};
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_length, load_retained_version};
use crate::apply::inheritance::effect_of_write;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::publish::{NewVersion, publish_version};
use crate::apply::workflow::restoration::{Restoration, plan_restorations};
use crate::apply::workflow::undo::{allows_late_undo, check_unchanged_since, undo_unavailable};
use crate::apply::workflow::write_rules::{Stage, Write, WriteKind};
use crate::audit::AuditAction;
use crate::deploy::{DeployProgress, DeployRecord, written_together};
use crate::effect::Edit;
use crate::entry::Version;
use crate::namespace::{effective_workflow, iter_lineage};
use crate::proposal::UndoWrite;
use crate::rollout::was_untested;
use crate::stamp::ReviewStatement;
use crate::state::StateView;
use crate::stored_text::StoredText;
use crate::unsettled::History;
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &UndoWrite) -> ApplyResult<StateUpdate, V> {
    let (namespace, key, verdict) = (&command.namespace, &command.key, command.verdict.as_ref());
    check_length("cause", Some(&command.cause), ReviewStatement::MAX_COMMENT_BYTES)?;
    let lineage = context.existing_lineage(namespace)?;
    check_is_monitored(context, &lineage, namespace)?;

    // A repeated command is a no-op. Either the last version is an undo that went back to before this write, or the
    // write was undone while a temporary value hid it, which only the key's `outcomes` record.
    let last = load_retained_version(context, namespace, key, context.last_version(namespace, key)?)?;
    // If `last` is an undo, it has taken back the versions from this one on. Before cluster version 5, `restores` is
    // unset, and an undo takes back exactly one version.
    let first_undone = last.restores.map_or(last.number - 1, |restored| restored + 1);
    let entry = context.non_plain_entry(namespace, key)?;
    let is_undone_beneath = entry.is_some_and(|entry| entry.outcomes.undone_by(command.version).is_some());
    if is_undone_beneath || (last.is_undo_of_direct_write() && (first_undone..last.number).contains(&command.version)) {
        return Ok(StateUpdate::unchanged(written_outcome(&last.head())));
    }

    let workflow = effective_workflow(iter_lineage(&lineage));
    let mut window = workflow
        .auto_undo_window()
        .ok_or_else(|| undo_unavailable("workflow.autoUndo is off"))?;
    check_unchanged_since(
        context,
        &mut History::new(context.view),
        namespace,
        key,
        command.version,
    )?;

    let written = load_retained_version(context, namespace, key, command.version)?;
    if !written.is_direct_write() {
        Err(undo_unavailable(format!(
            "version {} of {key} is not a direct write",
            written.number
        )))?;
    }

    // A write that its rollout has not finished with, or has accepted untested, can be undone for longer.
    if allows_late_undo(context, &lineage, written.position.index)? {
        window = workflow.effective_max_undo_window();
    }
    // If root admins have set the log's time back since the write, the window ends no later than that reset.
    let resets = &context.cluster()?.time_resets;
    let end = resets.corrected(written.position.index, window.end_from(written.published_at));
    if context.time >= end {
        Err(undo_unavailable(format!("its undo window ended at {end}")))?;
    }

    // An applied deploy had reached the pods of its `ConfigMap` before it was published, without a canary.
    let deploy = DeployRecord::of_version(context.view, &written).map_err(ApplyError::Storage)?;
    if let Some(deploy) = deploy
        && deploy.is_applied(context.view).map_err(ApplyError::Storage)?
    {
        Err(undo_unavailable(
            "no rollout delivered this deploy; deploy the earlier content again",
        ))?;
    }

    take_back(context, &lineage, &written, &StoredText::text_of(command), verdict)
}

/// Restores what the direct write of `written` replaced, in all of its keys.
pub(super) fn take_back<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    written: &Version,
    cause: &StoredText,
    verdict: Option<&Verdict>,
) -> ApplyResult<StateUpdate, V> {
    let (namespace, operator) = (&written.namespace, Caller::operator());
    let bases = written_together(context.view, written)
        .map_err(ApplyError::Storage)?
        .versions;
    let mut history = History::new(context.view);
    for (key, base) in &bases {
        check_unchanged_since(context, &mut history, namespace, key, base + 1)?;
        check_restores_no_secret(context, namespace, key, *base, verdict)?;
    }
    // If a later temporary value covers a key, `value` is what the key returns to afterwards, and `written` is that
    // temporary value, which the undo publishes again.
    let restorations = plan_restorations(context, namespace, bases.iter().map(|(key, base)| (key, *base)))?;
    let keys: Vec<_> = bases.keys().zip(restorations.iter().map(Restoration::value)).collect();

    let write = Write::new(WriteKind::UndoWrite(written), namespace, lineage, verdict);
    write.check(context, Stage::Start, &keys)?;
    write.check(context, Stage::Values, &keys)?;
    let effect = effect_of_write(context, lineage, &Edit::Values(keys.clone()), verdict)?;
    let write = write.with_effect(effect.as_ref(), context.live_version(namespace, &written.key)?);
    write.check(context, Stage::Effect, &keys)?;
    write.check(context, Stage::End, &keys)?;

    let mut journal = Journal::new(context);
    let mut last = written.head();
    for (key, restoration) in bases.keys().zip(&restorations) {
        let live = context.live_head(namespace, key)?;
        let new = NewVersion {
            namespace,
            key,
            live_version: live.map_or(0, |live| live.number),
            value: restoration.written().and_then(|version| version.value.clone()),
            published_by: operator.principal(),
            request_id: None,
            approvers: Vec::new(),
            is_sensitive: restoration.written().is_some_and(|version| version.is_sensitive),
            lifetime: restoration.lifetime,
        };
        last = publish_version(context, &mut journal, lineage, new)?;
        let event = AuditEventBuilder::new(AuditAction::ConfigRolledBack, operator.principal(), namespace)
            .caller(&operator, BTreeSet::new())
            .key(key)
            .change(restoration.to_audit_change(live.as_ref(), &last));
        journal.record_event(event.comment(cause.clone()));
        journal.enqueue_webhooks(context, lineage, WebhookEvent::RolledBack)?;
    }
    journal.index_for_descendants(effect.as_ref());
    // `undone_row` makes the deploy count as failed. A deploy that a rollout has tested and accepted gets no such row,
    // and still counts as delivered after its undo.
    if let Some(deploy) = DeployRecord::of_version(context.view, written).map_err(ApplyError::Storage)?
        && (deploy.progress(context.view).map_err(ApplyError::Storage)? != DeployProgress::Delivered
            || was_untested(context.view, namespace, deploy.index).map_err(ApplyError::Storage)?)
    {
        journal.put_all(deploy.undone_row(context.position.index));
    }
    Ok(journal.finish(written_outcome(&last)))
}
