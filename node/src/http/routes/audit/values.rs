//! Loads values from the history and masks the secret ones, for audit pages (`values=true`) and activity.

use confman_api::audit::{ActorType, AuditEventWithValues, AuditValue, OmissionReason};
use confman_api::diff::SettingsDiffView;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, Page, ReadError};
use serde_json::value::RawValue;

use crate::auth::access::is_allowed;
use crate::auth::caller::AuthenticatedCaller;
use crate::http::App;
use crate::http::extract::context::storage_problem;
use crate::validate::Gate;

/// The actions that publish a version of a key. In other events, versions and digests are unchanged or refer to
/// schemas, drafts or governance.
pub(crate) const PUBLISHING_ACTIONS: [AuditAction; 3] = [
    AuditAction::ConfigPublished,
    AuditAction::ConfigUnreviewed,
    AuditAction::ConfigRolledBack,
];

#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError {
    #[error(transparent)]
    State(#[from] ReadError),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
}

/// Adds values to `page`, truncating it once they reach [`limits::AUDIT_PAGE_VALUE_BYTES`]. The caller must be allowed to see the
/// values of every event on the page.
pub(super) async fn add_to_page(
    app: &App,
    caller: AuthenticatedCaller,
    page: Page<AuditEvent, AuditPosition>,
) -> Result<Page<AuditEventWithValues, AuditPosition>, Problem> {
    let loaded = app.read_values(move |gate| Ok(ValueLoader::new(gate).load_page(&caller, page)));
    loaded.await?.map_err(|error| storage_problem(&error))
}

pub(crate) struct ValueLoader<'a, 'r> {
    gate: &'a Gate<'a, 'r>,
    /// Total size of the values read so far. Masked values count too, because they are also read from disk.
    bytes_read: usize,
}

impl<'a, 'r> ValueLoader<'a, 'r> {
    pub(crate) fn new(gate: &'a Gate<'a, 'r>) -> Self {
        Self { gate, bytes_read: 0 }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.bytes_read >= limits::AUDIT_PAGE_VALUE_BYTES.value
    }

    fn load_page(
        mut self,
        caller: &AuthenticatedCaller,
        page: Page<AuditEvent, AuditPosition>,
    ) -> Result<Page<AuditEventWithValues, AuditPosition>, LoadError> {
        let (mut items, mut last) = (Vec::new(), None);
        for event in page.items {
            if self.is_full() {
                return Ok(Page { items, next: last });
            }
            last = Some(AuditPosition {
                index: event.position.index,
                seq: event.seq,
            });
            items.push(self.load_event(caller, event)?);
        }
        Ok(Page { items, next: page.next })
    }

    fn load_event(
        &mut self,
        caller: &AuthenticatedCaller,
        event: AuditEvent,
    ) -> Result<AuditEventWithValues, LoadError> {
        let (previous, new) = match (&event.resource.key, &event.change) {
            (Some(key), Some(change)) if PUBLISHING_ACTIONS.contains(&event.action) => {
                let mut load = |number| self.load_value(&event.resource.namespace, key, number);
                // A deletion has a version, but no digest and no value.
                let previous = change.previous_digest.and(change.previous_version);
                let new = change.new_digest.and(change.new_version);
                (previous.map(&mut load).transpose()?, new.map(load).transpose()?)
            }
            _ => (None, None),
        };
        Ok(AuditEventWithValues {
            actor_type: ActorType::for_principal(&event.actor.principal),
            settings: self.load_settings(caller, &event)?,
            event,
            previous,
            new,
        })
    }

    /// Returns the old and new settings of `event`, for a caller who may read such settings today. A submission has
    /// none, since it changes nothing.
    pub(crate) fn load_settings(
        &mut self,
        caller: &AuthenticatedCaller,
        event: &AuditEvent,
    ) -> Result<Option<SettingsDiffView>, ReadError> {
        let needed = if [AuditAction::IdentityUpdated, AuditAction::ClusterGoverned].contains(&event.action) {
            Action::Govern
        } else {
            Action::ReadPublished
        };
        let view = self.gate.view;
        if event.change.is_none()
            || PUBLISHING_ACTIONS.contains(&event.action)
            || !is_allowed(view.namespaces(), caller, needed, &event.resource.namespace)
        {
            return Ok(None);
        }
        let record = view.settings_record(event.position.index, event.seq)?;
        self.bytes_read += record.as_ref().map_or(0, |it| it.before.len() + it.after.len());
        Ok(record.and_then(|it| SettingsDiffView::from_json(it.before, it.after)))
    }

    /// See [`Gate::is_only_erased`].
    pub(crate) fn is_only_erased(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<bool, ReadError> {
        let version = self.gate.view.version(namespace, key, number)?;
        Ok(version.is_some_and(|version| self.gate.is_only_erased(&version)))
    }

    pub(crate) fn load_value(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<AuditValue, LoadError> {
        let version = self.gate.view.version(namespace, key, number)?;
        let Some((is_secret, value)) =
            version.and_then(|version| Some((self.gate.is_secret(&version), version.value?)))
        else {
            return Ok(AuditValue::Omitted(OmissionReason::Expired));
        };
        if is_secret {
            self.bytes_read += value.canonical_bytes().len();
            return Ok(AuditValue::Omitted(OmissionReason::Secret));
        }
        let json = value.to_json_text();
        self.bytes_read += json.len();
        Ok(AuditValue::Shown {
            value: RawValue::from_string(json)?,
            value_type: value.value_type(),
        })
    }
}
