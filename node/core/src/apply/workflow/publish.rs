//! Writes the next version of a key, a value or a tombstone, and prunes versions that are past retention.

use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::failures::clear_without_rollout;
use crate::apply::journal::Journal;
use crate::apply::refusal::Refusal;
use crate::apply::unsettled::check_not_final_beneath;
use crate::apply::validation::schema_revision;
use crate::digest::Digest;
use crate::entry::{ConfigEntry, Expiry, Version, VersionHead};
use crate::ids::{ConfigKey, NamespacePath, Period, RequestId};
use crate::namespace::{effective_retention, inheritance_chain, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::sweep::{base_of_undo, prune_versions};
use crate::value::ConfigValue;

pub(crate) struct NewVersion<'a> {
    pub(crate) namespace: &'a NamespacePath,
    pub(crate) key: &'a ConfigKey,
    /// Number of the currently live version, 0 for none.
    pub(crate) live_version: u64,
    /// `None` for a tombstone.
    pub(crate) value: Option<ConfigValue>,
    pub(crate) published_by: &'a Principal,
    pub(crate) request_id: Option<&'a RequestId>,
    pub(crate) approvers: Vec<Principal>,
    pub(crate) is_sensitive: bool,
    pub(crate) lifetime: Lifetime,
}

#[derive(Clone, Copy)]
pub(crate) enum Lifetime {
    Permanent,
    ExpiresAfter(Period),
    /// An ending restores the version `original`, for as long as that was to last.
    Restored {
        original: u64,
        expiry: Option<Expiry>,
        /// If `original` is a temporary value that stays, the version beneath it that is undone.
        beneath: Option<u64>,
    },
}

/// Writes the version and makes it live. Version numbers increase by one and are never reused.
pub(crate) fn publish_version<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    lineage: &Lineage,
    new: NewVersion<'_>,
) -> ApplyResult<VersionHead, V> {
    let before = context.entry_with_live_version(new.namespace, new.key, new.live_version)?;
    let last = before.as_ref().map_or(0, |entry| entry.last_version);
    if new.value.as_ref().is_some_and(ConfigValue::is_erased) {
        Err(Refusal::invalid_field("value", stored_text::value_erased(new.key)))?;
    }

    let retention = effective_retention(iter_lineage(lineage));
    let is_temporary = matches!(new.lifetime, Lifetime::ExpiresAfter(_));
    // `returns_to` is the last version that is not temporary. An expiry goes back to it, so retention must keep it.
    let mut returns_to = last;
    if (is_temporary || retention.is_some())
        && let Some(previous) = context
            .view
            .version(new.namespace, new.key, last)
            .map_err(ApplyError::Storage)?
    {
        returns_to = context
            .view
            .returns_to(&previous)
            .map_err(ApplyError::Storage)?
            .unwrap_or(last);
    }
    let (expiry, restores) = match new.lifetime {
        Lifetime::Permanent => (None, None),
        Lifetime::ExpiresAfter(period) => {
            let at = period.end_from(context.time);
            (Some(Expiry { at, returns_to }), None)
        }
        Lifetime::Restored { original, expiry, .. } => (expiry, Some(original)),
    };

    let version = Version {
        namespace: new.namespace.clone(),
        key: new.key.clone(),
        number: last + 1,
        digest: new.value.as_ref().map(ConfigValue::digest),
        value: new.value,
        published_at: context.time,
        published_by: new.published_by.clone(),
        request_id: new.request_id.cloned(),
        approvers: new.approvers,
        position: context.position,
        is_sensitive: new.is_sensitive,
        schema_revision: schema_revision(lineage),
        expiry,
        restores,
    };

    let mut entry = before.unwrap_or_else(|| ConfigEntry::plain(new.namespace, new.key, version.number));
    entry.live = version.value.is_some().then_some(version.number);
    entry.last_version = version.number;
    if let Lifetime::Restored {
        beneath: Some(undone), ..
    } = new.lifetime
    {
        entry.outcomes.add_undo(undone, version.number, entry.oldest_version);
    }
    clear_without_rollout(context.view, &mut entry, &version).map_err(ApplyError::Storage)?;
    let head = version.head();
    journal.put(Change::PutVersion(Box::new(version)));

    if let Some(retention) = retention {
        let mut first_needed = expiry.map_or(returns_to, |expiry| expiry.returns_to);
        if !matches!(new.lifetime, Lifetime::Permanent) {
            let base = context.with_history(|history| {
                base_of_undo(context.view, history, &entry, restores.unwrap_or(last), context.time)
            })?;
            first_needed = first_needed.min(base.unwrap_or(u64::MAX));
        }
        let pruned = prune_versions(context.view, &mut entry, retention, first_needed, context.time);
        journal.put_all(pruned.map_err(ApplyError::Storage)?);
    }

    journal.put(Change::PutEntry(entry));
    journal.put(Change::PutContentRevision {
        path: new.namespace.clone(),
        revision: context.position.index,
    });
    delete_published_draft(context, journal, new.namespace, new.key, head.digest)?;
    Ok(head)
}

/// Deletes the key's draft if it is the change that was just published.
fn delete_published_draft<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    namespace: &NamespacePath,
    key: &ConfigKey,
    published: Option<Digest>,
) -> ApplyResult<(), V> {
    let draft = context.view.draft(namespace, key).map_err(ApplyError::Storage)?;
    if draft.is_some_and(|draft| draft.proposes(published)) {
        journal.put(Change::DeleteDraft {
            namespace: namespace.clone(),
            key: key.clone(),
        });
    }
    Ok(())
}

/// Rejects a key that is live and marked `final` in an ancestor from which this namespace inherits.
pub(crate) fn check_not_final<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    key: &ConfigKey,
) -> ApplyResult<(), V> {
    for ancestor in inheritance_chain(iter_lineage(lineage)).skip(1) {
        let entry = context.non_plain_entry(&ancestor.path, key)?;
        let marked = entry.filter(|entry| entry.meta.is_final);
        if marked.as_ref().is_some_and(|entry| entry.live.is_some()) {
            Err(Rejection::FinalKey {
                key: key.clone(),
                ancestor: ancestor.path.clone(),
            })?;
        }
        check_not_final_beneath(context, lineage, &ancestor.path, key, marked.is_some())?;
    }
    Ok(())
}
