//! Issues an API key. The node that received the request generates the key and shows it once; only its hash is stored.

use crate::access::Action;
use crate::api_key::ApiKeyRecord;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, authorize, granting_groups, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::namespace::admin_end;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::IssueApiKey;
use crate::state::{Change, StateView};
use crate::stored_text::StoredText;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &IssueApiKey) -> ApplyResult<StateUpdate, V> {
    let namespace = command.key.governing_namespace();
    let caller = context.authenticated_caller(&command.actor, &namespace)?;
    let lineage = context.lineage(&namespace)?;
    authorize(&caller.actor, Action::Govern, &lineage, &namespace)?;
    let key = ApiKeyRecord {
        created_by: caller.principal().clone(),
        created_at: context.time,
        revoked_at: None,
        ..command.key.clone()
    };
    key.validate()
        .map_err(|error| invalid_field(error.field, error.to_string()))?;
    // Whoever issues a key knows its text, and so has every role that names it.
    if let Some(end) = admin_end(&lineage, &caller.actor)
        && key.expires_at.is_none_or(|expiry| expiry > end)
    {
        let detail = format!(
            "the key would outlast your temporary role; let it expire by {end}, or ask a permanent admin to issue it"
        );
        Err(invalid_field("expiresAt", detail))?;
    }
    if context.view.api_key(&key.name).map_err(ApplyError::Storage)?.is_some() {
        Err(Rejection::ApiKeyNameTaken { name: key.name.clone() })?;
    }
    let outcome = Outcome::ApiKeyIssued { name: key.name.clone() };
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::ApiKeyIssued, caller.principal(), &namespace);
    journal.record_event(event.caller(&caller, groups).comment(StoredText::text_of(&key)));
    journal.put(Change::PutApiKey(Box::new(key)));
    Ok(journal.finish(outcome))
}
