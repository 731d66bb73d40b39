//! Decides which version an undo or expiry writes for each of its keys.
//!
//! Usually that is the value which the undone change replaced. But a later temporary value may hide the key. Suppose
//! that version 4 is undone while the temporary version 5 is live. The undo then writes the value of version 5 again as
//! version 6, and records that version 4, beneath it, is undone. When the temporary value expires, the key returns to
//! version 3.

use super::publish::Lifetime;
use crate::apply::context::{ApplyError, ApplyResult, Context, check_not_erased, load_retained_version};
use crate::audit::AuditChange;
use crate::cluster_version::Feature;
use crate::entry::{Expiry, Version, VersionHead};
use crate::ids::{ConfigKey, NamespacePath};
use crate::state::StateView;
use crate::unsettled::History;
use crate::value::ConfigValue;

/// What an undo does to one key.
pub(crate) struct Restoration {
    /// What the key returns to; `None` if it did not exist.
    pub(crate) version: Option<Version>,
    /// A later temporary value, which stays until it ends.
    covering: Option<Version>,
    pub(crate) lifetime: Lifetime,
    /// The version that the written one repeats, for `restsOn` in the audit event.
    rests_on: Option<u64>,
}

impl Restoration {
    /// The value that the undo restores, now or once a covering value has ended.
    pub(crate) fn value(&self) -> Option<&ConfigValue> {
        self.version.as_ref()?.value.as_ref()
    }

    /// The version whose value the undo publishes again.
    pub(crate) fn written(&self) -> Option<&Version> {
        self.covering.as_ref().or(self.version.as_ref())
    }

    pub(crate) fn to_audit_change(&self, live: Option<&VersionHead>, written: &VersionHead) -> AuditChange {
        let undoes = if let Lifetime::Restored { beneath, .. } = self.lifetime {
            beneath
        } else {
            None
        };
        AuditChange {
            rests_on: self.rests_on,
            undoes,
            ..AuditChange::from_versions(live, written)
        }
    }
}

/// Loads what an undo restores, given each key's version before the undone change.
pub(crate) fn plan_restorations<'k, V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    bases: impl Iterator<Item = (&'k ConfigKey, u64)>,
) -> ApplyResult<Vec<Restoration>, V> {
    let mut history = History::new(context.view);
    let mut restorations = Vec::new();
    let mut is_new_rule = false;
    for (key, base) in bases {
        let restoration = plan_restoration(context, &mut history, namespace, key, base)?;
        let is_temporary = matches!(restoration.lifetime, Lifetime::Restored { expiry: Some(_), .. });
        is_new_rule |= is_temporary || context.last_version(namespace, key)? != base + 1;
        restorations.push(restoration);
    }
    // Leave `restsOn` out if cluster version 4 would have written the same undo, as in the stored audit chains
    // that replay must reproduce.
    for restoration in restorations.iter_mut().filter(|_| !is_new_rule) {
        restoration.rests_on = None;
    }
    Ok(restorations)
}

fn plan_restoration<V: StateView>(
    context: &Context<'_, V>,
    history: &mut History<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    base: u64,
) -> ApplyResult<Restoration, V> {
    let mut layer = history.restored(namespace, key, base).map_err(ApplyError::Storage)?;
    let version = (layer.number > 0).then(|| load_retained_version(context, namespace, key, layer.number));
    let version = version.transpose()?;
    version.iter().try_for_each(check_not_erased)?;

    let mut covering = None;
    if context.has(Feature::HiddenChanges) {
        let top = history.top(namespace, key).map_err(ApplyError::Storage)?;
        if top.temporary.is_some() && top.original > base + 1 {
            covering = Some(load_retained_version(context, namespace, key, top.number)?);
            layer = top;
        }
    }
    let written = covering.as_ref().or(version.as_ref());
    let mut expiry = layer.temporary.and(written.and_then(|written| written.expiry));
    if let Some(Expiry { returns_to, .. }) = &mut expiry
        && context.has(Feature::HiddenChanges)
    {
        *returns_to = history
            .permanent_up_to(namespace, key, base)
            .map_err(ApplyError::Storage)?
            .number;
    }
    let lifetime = if context.has(Feature::UnsettledChanges) {
        Lifetime::Restored {
            original: layer.original,
            expiry,
            beneath: covering.is_some().then_some(base + 1),
        }
    } else {
        Lifetime::Permanent
    };
    Ok(Restoration {
        version,
        covering,
        lifetime,
        rests_on: Some(layer.original),
    })
}
