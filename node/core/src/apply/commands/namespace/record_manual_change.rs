//! Audits a pause or hand edit of a `ConfigMap`. As for a deploy, a nonce row makes the report count only once.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, check_kubernetes_name, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::digest::Digest;
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::proposal::RecordManualChange;
use crate::rollout::direct_write_id;
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};
use crate::stored_text;

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: &RecordManualChange,
) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    check_kubernetes_name("configMap", &command.config_map)?;
    let nonce = format!("manual-change-{}", Digest::of_canonical(command).hex());
    if context.view.nonce(&nonce).map_err(ApplyError::Storage)?.is_some() {
        return Ok(StateUpdate::unchanged(Outcome::ManualChangeRecorded));
    }
    let claimed = context.view.claimed_path(&command.kubernetes_namespace, &command.owner);
    let path = claimed.map_err(ApplyError::Storage)?.ok_or_else(|| {
        invalid_field(
            "owner",
            "it has claimed no path; report again once it is declared".to_owned(),
        )
    })?;

    let comment = stored_text::manual_change(command).truncated(ReviewStatement::MAX_COMMENT_BYTES);
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &Principal::operator(), &path);
    let mut journal = Journal::new(context);
    journal.record_event(event.comment(comment));
    journal.put_all(direct_write_id(context.position.index).map(|request_id| Change::PutNonce { nonce, request_id }));
    Ok(journal.finish(Outcome::ManualChangeRecorded))
}
