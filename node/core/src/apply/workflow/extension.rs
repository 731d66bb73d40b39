//! Moves the end of an activation. That publishes nothing, so it enters no rollout and replaces no version.
//!
//! Activating a standby change again extends its activation, provided that readers still get its values. If a later
//! change has replaced one of them and has not failed, the caller publishes a new activation instead.

use std::collections::BTreeSet;

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath, Timestamp};
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::publish_request::PublishRequest;
use crate::state::{Change, StateView};
use crate::stored_text::StoredText;
use crate::unsettled::{History, Layer, Stack, Withheld};
use crate::value::ConfigValue;
use crate::webhook::WebhookEvent;

/// An activation that can be extended: its values are still the newest ones, apart from later changes that have failed.
pub(crate) struct Extension {
    activation: PublishRequest,
    /// The versions that show its end to readers.
    versions: BTreeSet<(ConfigKey, u64)>,
}

impl Extension {
    /// Returns `None` if the values of `standby` have to be published again.
    pub(crate) fn find<V: StateView>(
        view: &V,
        standby: &PublishRequest,
        lineage: &Lineage,
    ) -> Result<Option<Self>, V::Error> {
        if !view.has(Feature::OneActivation)? {
            return Ok(None);
        }
        let last = standby.last_activation().map(|id| view.request(id)).transpose()?;
        let Some(activation) = last.flatten().filter(PublishRequest::awaits_expiry) else {
            return Ok(None);
        };
        let mut history = History::new(view);
        let withheld = Withheld::by(lineage.iter().rev());
        let mut versions = BTreeSet::new();
        for change in activation.changes() {
            let layer = match history.stack(&standby.namespace, change.key, &withheld)? {
                Some(stack) => first_served_layer(stack),
                None => history.top(&standby.namespace, change.key)?,
            };
            if change.is_unchanged && layer.digest == change.value.map(ConfigValue::digest) {
                continue;
            }
            if Some(layer.original) != change.published_version {
                return Ok(None);
            }
            versions.extend([layer.original, layer.number].map(|number| (change.key.clone(), number)));
        }
        Ok(Some(Self { activation, versions }))
    }

    /// Lets the activation last until `end`, unless it does already. `note` goes into the audit log.
    pub(crate) fn apply<V: StateView>(
        self,
        context: &Context<'_, V>,
        lineage: &Lineage,
        end: Timestamp,
        note: StoredText,
    ) -> ApplyResult<StateUpdate, V> {
        let mut activation = Box::new(self.activation);
        if activation.expires_at() >= Some(end) {
            return Ok(StateUpdate::unchanged(Outcome::Request(activation)));
        }
        let state = activation.temporary.get_or_insert_default();
        (state.extended_until, state.failure) = (Some(end), None);

        let mut journal = Journal::new(context);
        let namespace = &activation.namespace;
        write_end(context, &mut journal, namespace, self.versions, end)?;
        // Stored audit chains have a comment for this, and replay must reproduce their hashes.
        let event = AuditEventBuilder::new(AuditAction::RequestCommented, &Principal::nodes(), namespace);
        journal.record_event(event.for_request(&activation).comment(note));
        journal.enqueue_webhooks(context, lineage, WebhookEvent::Published)?;
        journal.put(Change::PutRequest(activation.clone()));
        Ok(journal.finish(Outcome::Request(activation)))
    }
}

/// Writes a new `end` into these temporary `versions`.
pub(crate) fn write_end<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    namespace: &NamespacePath,
    versions: BTreeSet<(ConfigKey, u64)>,
    end: Timestamp,
) -> ApplyResult<(), V> {
    for (key, number) in versions {
        let stored = context.view.version(namespace, &key, number);
        let Some(mut version) = stored.map_err(ApplyError::Storage)? else {
            continue;
        };
        if let Some(expiry) = &mut version.expiry {
            expiry.at = end;
        }
        journal.put(Change::PutVersion(Box::new(version)));
        // The store keeps a second copy of the live version, which it writes with the entry.
        let entry = context.entry(namespace, &key)?;
        journal.put_all(entry.filter(|entry| entry.live == Some(number)).map(Change::PutEntry));
    }
    // Rendered views show the end, and are cached by this revision.
    journal.put(Change::PutContentRevision {
        path: namespace.clone(),
        revision: context.position.index,
    });
    Ok(())
}

/// Skips the failed changes. An activation keeps its readers even if it has failed.
fn first_served_layer(stack: Stack) -> Layer {
    for (layer, unsettled) in stack.unsettled {
        if !unsettled.change.has_failed() || unsettled.change.is_activation() {
            return layer;
        }
    }
    stack.settled
}
