//! Stores the next revision of a schema. The revision has no effect until a namespace binds it.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, authorize, granting_groups};
use crate::apply::governance::rules::{check_schema_length, check_schema_references};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::{AuditAction, AuditChange};
use crate::digest::Digest;
use crate::namespace::SchemaReference;
use crate::outcome::Outcome;
use crate::proposal::PutSchema;
use crate::schema_access::{latest_schema, schema_owner};
use crate::state::{Change, StateView, StoredSchema};

use super::put_namespace::check_revision;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PutSchema) -> ApplyResult<StateUpdate, V> {
    let owner = schema_owner(context.view, &command.path).map_err(ApplyError::Storage)?;
    let caller = context.authenticated_caller(&command.actor, &owner)?;
    check_schema_length(context, "schema", &command.text)?;
    let lineage = context.lineage(&owner)?;
    authorize(&caller.actor, Action::Govern, &lineage, &owner)?;

    let last_revision = context
        .view
        .last_schema_revision(&command.path)
        .map_err(ApplyError::Storage)?;
    let previous = latest_schema(context.view, &command.path).map_err(ApplyError::Storage)?;
    let previous_revision = previous.as_ref().map(|previous| previous.reference.revision);
    check_revision(
        &format!("schema {}", command.path),
        previous_revision.unwrap_or(0),
        command.expected_revision,
    )?;

    let reference = |revision| SchemaReference {
        path: command.path.clone(),
        revision,
    };
    let stored_outcome = |revision| Outcome::SchemaStored {
        path: command.path.clone(),
        revision,
    };
    if previous.as_ref().is_some_and(|previous| previous.text == command.text) {
        return Ok(StateUpdate::unchanged(stored_outcome(last_revision)));
    }
    check_schema_references(context, &caller.actor, &command.text)?;

    let change = AuditChange {
        previous_version: previous_revision,
        new_version: Some(last_revision + 1),
        previous_digest: previous.map(|previous| Digest::of(previous.text.as_bytes())),
        new_digest: Some(Digest::of(command.text.as_bytes())),
        rests_on: None,
        undoes: None,
    };
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);

    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::SchemaStored, caller.principal(), &command.path);
    journal.record_event(event.caller(&caller, groups).change(change));
    journal.put(Change::PutSchema(Box::new(StoredSchema {
        reference: reference(last_revision + 1),
        text: command.text.clone(),
        stored_by: caller.principal().clone(),
        stored_at: context.time,
        team_path: (owner != command.path).then_some(owner),
    })));
    Ok(journal.finish(stored_outcome(last_revision + 1)))
}
