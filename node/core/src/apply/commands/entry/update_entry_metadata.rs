//! Updates a key's metadata. Clearing `final`, removing a pin or overriding a descendant's value needs approval.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, Lineage, authorize, check_length, granting_groups, invalid_field,
};
use crate::apply::governance::{enact, request};
use crate::apply::inheritance::effect_of_edit;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::unsettled::check_reveals_settled_values;
use crate::apply::validation::check_governance_verdict;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::effect::{Edit, Effect};
use crate::entry::{ConfigEntry, EntryMeta};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::UpdateEntryMetadata;
use crate::publish_request::{GovernanceChange, RequestState};
use crate::state::StateView;

use super::put_entry::check_precondition;

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: &UpdateEntryMetadata,
) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;
    validate_metadata(&command.meta)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::Govern, &lineage, &command.namespace)?;
    let entry = context.entry(&command.namespace, &command.key)?;
    let entry = entry.ok_or_else(|| Rejection::KeyNotFound {
        namespace: command.namespace.clone(),
        key: command.key.clone(),
    })?;
    check_precondition(command.expected, Some(Digest::of_canonical(&entry.meta)))?;
    if entry.meta == command.meta {
        return Ok(StateUpdate::unchanged(Outcome::EntryDescribed));
    }
    enact::check_entry_meta(context, &entry, &command.meta)?;
    let mut journal = Journal::new(context);
    let effect = effect_of_final_change(context, command, &entry, &lineage)?;
    if is_loosening(&entry.meta, &command.meta, effect.as_ref()) || disarms_standby(context, command, effect.as_ref())?
    {
        let change = GovernanceChange::Entry {
            key: command.key.clone(),
            meta: command.meta.clone(),
        };
        let options = request::RequestOptions {
            verdict: command.verdict.as_ref(),
            ..request::RequestOptions::default()
        };
        return request::open_governance_request_with(context, journal, &caller, &lineage, change, options);
    }
    let change = enact::write_entry_meta(context, &mut journal, entry, &command.meta);
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let event = AuditEventBuilder::new(AuditAction::EntryDescribed, caller.principal(), &command.namespace);
    journal.record_event(event.caller(&caller, groups).key(&command.key).change(change));
    Ok(journal.finish(Outcome::EntryDescribed))
}

/// Computes the effect of setting or clearing the key's `final` flag and, from cluster version 3 on, checks the
/// leader's verdict on it. Returns `None` if the flag is unchanged.
fn effect_of_final_change<V: StateView>(
    context: &Context<'_, V>,
    command: &UpdateEntryMetadata,
    entry: &ConfigEntry,
    lineage: &Lineage,
) -> ApplyResult<Option<Effect>, V> {
    if entry.meta.is_final == command.meta.is_final {
        return Ok(None);
    }
    let edit = Edit::Final(&command.key, command.meta.is_final);
    check_reveals_settled_values(context, lineage, &edit)?;
    let verdict = command.verdict.as_ref();
    match effect_of_edit(context, lineage, &edit, verdict)? {
        Some(effect) => {
            check_governance_verdict(context, Some(&effect), verdict)?;
            Ok(Some(effect))
        }
        // Compute the effect before cluster version 3 too: overriding a descendant's value of the same key needs
        // approval at every version.
        None => Effect::compute(context.view, lineage, &edit).map_err(ApplyError::Storage),
    }
}

/// Returns whether the key becomes final above a standby change that sets it. Like overriding a value, that needs review.
fn disarms_standby<V: StateView>(
    context: &Context<'_, V>,
    command: &UpdateEntryMetadata,
    effect: Option<&Effect>,
) -> ApplyResult<bool, V> {
    let Some(effect) = effect.filter(|_| command.meta.is_final && context.has(Feature::OneActivation)) else {
        return Ok(false);
    };
    for descendant in effect.descendants() {
        for id in context
            .view
            .open_requests_in(descendant.path())
            .map_err(ApplyError::Storage)?
        {
            let request = context.load_request(&id)?;
            if request.is_standby()
                && request.state == RequestState::Approved
                && request.keys().any(|key| *key == command.key)
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

fn is_loosening(before: &EntryMeta, after: &EntryMeta, effect: Option<&Effect>) -> bool {
    (before.is_final && !after.is_final)
        || !before.pins.is_subset(&after.pins)
        || effect.is_some_and(|effect| !effect.overridden_descendants().is_empty())
}

fn validate_metadata(meta: &EntryMeta) -> Result<(), Rejection> {
    let EntryMeta {
        description,
        tags,
        is_final: _,
        pins,
    } = meta;
    check_length("description", description.as_deref(), EntryMeta::MAX_DESCRIPTION_BYTES)?;
    let check_count = |field: &str, given: usize, limit: usize| {
        let detail = format!("{given} given, the limit is {limit}");
        if given > limit {
            Err(invalid_field(field, detail))
        } else {
            Ok(())
        }
    };
    check_count("tags", tags.len(), EntryMeta::MAX_TAGS)?;
    check_count("pins", pins.len(), EntryMeta::MAX_PINS)?;
    tags.iter().try_for_each(|tag| {
        if tag.is_empty() {
            return Err(invalid_field("tags", "a tag is empty"));
        }
        check_length("tags", Some(tag), EntryMeta::MAX_TAG_BYTES)
    })
}
