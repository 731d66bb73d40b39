//! Writes the draft of a key and records the editor as a contributor, who then cannot approve it.

use std::collections::BTreeSet;

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{
    ApplyResult, Context, Lineage, authorize, check_key_is_not_namespace, granting_groups, invalid_field,
};
use crate::apply::inheritance::effect_of_write;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::validation::{ValidationTarget, check_protected, check_verdict_is_current, rules_for_key};
use crate::audit::{AuditAction, AuditChange};
use crate::effect::Edit;
use crate::entry::Draft;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::PutDraft;
use crate::state::{Change, StateView};

use super::put_entry::check_precondition;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PutDraft) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::EditDraft, &lineage, &command.namespace)?;
    check_key_is_not_namespace(context, &command.namespace, &command.key)?;

    let current = context.draft(&command.namespace, &command.key)?;
    let previous_digest = current.as_ref().map(Draft::digest);
    check_precondition(command.expected, previous_digest)?;
    if !command.is_deletion {
        check_value(context, command, &lineage)?;
    } else if context.live_head(&command.namespace, &command.key)?.is_none() {
        Err(Rejection::KeyNotFound {
            namespace: command.namespace.clone(),
            key: command.key.clone(),
        })?;
    }

    let (author, mut contributors) = match current {
        Some(draft) => (draft.author, draft.contributors),
        None => (caller.principal().clone(), BTreeSet::new()),
    };
    // Record the login too, so that removing an alias later does not let the author approve.
    contributors.extend([caller.principal().clone(), caller.login.clone()]);
    if contributors.len() > Draft::MAX_CONTRIBUTORS {
        let limit = Draft::MAX_CONTRIBUTORS;
        Err(invalid_field(
            "draft",
            format!("{limit} people have written to it; delete the draft and create a new one"),
        ))?;
    }

    let draft = Draft {
        namespace: command.namespace.clone(),
        key: command.key.clone(),
        value: command.value.clone(),
        is_deletion: command.is_deletion,
        expected_version: command.expected_version,
        author,
        contributors,
        updated_at: context.time,
        updated_by: caller.principal().clone(),
        revision: context.position.index,
    };

    let change = AuditChange::from_digests(previous_digest, Some(draft.digest()));
    let mut journal = Journal::new(context);
    let groups = granting_groups(&caller.actor, Action::EditDraft, &lineage);
    let event = AuditEventBuilder::new(AuditAction::DraftUpdated, caller.principal(), &command.namespace);
    journal.record_event(event.caller(&caller, groups).key(&command.key).change(change));
    let outcome = Outcome::DraftWritten {
        digest: draft.digest(),
        revision: draft.revision,
    };
    journal.put(Change::PutDraft(Box::new(draft)));
    Ok(journal.finish(outcome))
}

fn check_value<V: StateView>(context: &Context<'_, V>, command: &PutDraft, lineage: &Lineage) -> ApplyResult<(), V> {
    let edit = Edit::single_value(&command.key, Some(&command.value));
    let effect = effect_of_write(context, lineage, &edit, command.verdict.as_ref())?;
    let target = ValidationTarget {
        namespace: &command.namespace,
        lineage,
        live_version: context.live_version(&command.namespace, &command.key)?,
        effect: effect.as_ref(),
    };
    // A draft may violate the schema, but must still not store a secret in plain text.
    check_verdict_is_current(context, &target, command.verdict.as_ref())?;
    let rules = rules_for_key(command.verdict.as_ref(), &command.key);
    check_protected(rules, &command.key, &command.value)?;
    Ok(())
}
