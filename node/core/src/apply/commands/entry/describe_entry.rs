//! Says something about a key beside its value; what clears `final` or a pin, or replaces values below, is decided by others.

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::context::{Context, Step, Stop, check_length, check_may, granting_groups, invalid};
use crate::apply::governance::{change, enact};
use crate::apply::journal::{Journal, Transition};
use crate::audit::AuditAction;
use crate::digest::Digest;
use crate::entry::{ConfigEntry, EntryMeta};
use crate::namespace::{each, inherited};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::DescribeEntry;
use crate::publish_request::GovernanceChange;
use crate::state::StateView;

use super::put_entry::check_expected;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DescribeEntry) -> Step<Accepted, V> {
    let caller = context.authenticated(&command.actor, &command.namespace)?;
    check_meta(&command.meta)?;
    let lineage = context.existing_lineage(&command.namespace)?;
    check_may(&caller.actor, Action::Govern, &lineage, &command.namespace)?;
    let entry = context.entry(&command.namespace, &command.key)?;
    let entry = entry.ok_or_else(|| Rejection::KeyNotFound {
        namespace: command.namespace.clone(),
        key: command.key.clone(),
    })?;
    check_expected(command.expected, Some(Digest::of_canonical(&entry.meta)))?;
    if entry.meta == command.meta {
        return Ok(Accepted::unchanged(Outcome::EntryDescribed));
    }
    enact::check_pins(context, &entry, &command.meta)?;
    let mut journal = Journal::new(context);
    if loosens(context, &entry, &command.meta)? {
        let change = GovernanceChange::Entry {
            key: command.key.clone(),
            meta: command.meta.clone(),
        };
        return change::ask(context, journal, &caller, &lineage, change);
    }
    let change = enact::describe(context, &mut journal, entry, &command.meta);
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let transition = Transition::new(AuditAction::EntryDescribed, caller.principal(), &command.namespace);
    journal.record(transition.by(&caller, groups).key(&command.key).change(change));
    Ok(journal.accept(Outcome::EntryDescribed))
}

fn loosens<V: StateView>(context: &Context<'_, V>, entry: &ConfigEntry, meta: &EntryMeta) -> Step<bool, V> {
    let before = &entry.meta;
    let lets_go = (before.is_final && !meta.is_final) || !before.pins.is_subset(&meta.pins);
    Ok(lets_go || (meta.is_final && !before.is_final && is_replaced_below(context, entry)?))
}

/// True if a namespace below has a value of its own, which would not be seen any more: people there have agreed to that one.
fn is_replaced_below<V: StateView>(context: &Context<'_, V>, entry: &ConfigEntry) -> Step<bool, V> {
    for below in context.view.namespaces_below(&entry.namespace).map_err(Stop::Fault)? {
        if context.live(&below.path, &entry.key)?.is_none() {
            continue;
        }
        let lineage = context.lineage(&below.path)?;
        if inherited(each(&lineage)).any(|above| above.path == entry.namespace) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn check_meta(meta: &EntryMeta) -> Result<(), Rejection> {
    let EntryMeta {
        description,
        tags,
        is_final: _,
        pins,
    } = meta;
    check_length("description", description.as_deref(), EntryMeta::MAX_DESCRIPTION_BYTES)?;
    let too_many = |field: &str, given: usize, limit: usize| {
        let detail = format!("{given} given, the limit is {limit}");
        if given > limit {
            Err(invalid(field, detail))
        } else {
            Ok(())
        }
    };
    too_many("tags", tags.len(), EntryMeta::MAX_TAGS)?;
    too_many("pins", pins.len(), EntryMeta::MAX_PINS)?;
    tags.iter().try_for_each(|tag| {
        if tag.is_empty() {
            return Err(invalid("tags", "a tag is empty"));
        }
        check_length("tags", Some(tag), EntryMeta::MAX_TAG_BYTES)
    })
}
