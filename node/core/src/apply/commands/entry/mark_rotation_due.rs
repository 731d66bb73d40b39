//! Records that a live value is due for rotation under its schema and notifies webhooks, once per version.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, live_digest};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::{AuditAction, AuditChange};
use crate::entry::ConfigEntry;
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::proposal::MarkRotationDue;
use crate::state::{Change, StateView};
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &MarkRotationDue) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    let MarkRotationDue {
        namespace,
        key,
        version,
    } = command;
    let lineage = context.existing_lineage(namespace)?;
    let is_unreported = |entry: &ConfigEntry| entry.live == Some(*version) && entry.rotation_noted != *version;
    let Some(entry) = context.entry(namespace, key)?.filter(is_unreported) else {
        return Ok(StateUpdate::unchanged(Outcome::RotationNoted));
    };
    let digest = live_digest(context.live_head(namespace, key)?.as_ref());
    let mut journal = Journal::new(context);
    journal.put(Change::PutEntry(ConfigEntry {
        rotation_noted: *version,
        ..entry
    }));
    let audit_change = AuditChange {
        previous_version: Some(*version),
        new_version: Some(*version),
        previous_digest: digest,
        new_digest: digest,
        rests_on: None,
        undoes: None,
    };
    let event = AuditEventBuilder::new(AuditAction::RotationDue, &Principal::nodes(), namespace);
    journal.record_event(event.key(key).change(audit_change));
    journal.enqueue_webhooks(context, &lineage, WebhookEvent::RotationDue)?;
    Ok(journal.finish(Outcome::RotationNoted))
}
