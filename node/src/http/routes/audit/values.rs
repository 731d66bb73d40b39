//! Adds values from the history to a page of audit events (`values=true`).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use confman_api::audit::{ActorType, AuditEventWithValues, AuditValue, OmissionReason};
use confman_api::history::is_value_hidden;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::effect::inheriting_descendants;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use confman_schema::SchemaSet;
use confman_store::{AuditPosition, Page, SnapshotView};
use serde_json::value::RawValue;

use crate::http::App;
use crate::http::extract::context::storage_problem;
use crate::validate::Validator;

/// The actions that publish a version of a key. In other events, versions and digests are unchanged or refer to
/// schemas, drafts or governance.
const PUBLISHING_ACTIONS: [AuditAction; 3] = [
    AuditAction::ConfigPublished,
    AuditAction::ConfigUnreviewed,
    AuditAction::ConfigRolledBack,
];

/// Adds values to `page`, truncating it once they reach [`limits::AUDIT_PAGE_VALUE_BYTES`]. The caller must be allowed to see the
/// values of every event on the page.
pub(super) async fn add_to_page(
    app: &App,
    page: Page<AuditEvent, AuditPosition>,
) -> Result<Page<AuditEventWithValues, AuditPosition>, Problem> {
    let validator = app.validator().clone();
    app.read_blocking(move |view| {
        let loader = ValueLoader {
            view,
            validator: &validator,
            schemas: BTreeMap::new(),
            bytes_read: 0,
        };
        Ok(loader.load_page(page))
    })
    .await?
}

struct ValueLoader<'a, 'r> {
    view: &'a SnapshotView<'r>,
    validator: &'a Validator,
    /// The result of [`masking_schemas`] for each namespace seen so far.
    schemas: BTreeMap<NamespacePath, Vec<SchemaSet>>,
    /// Total size of the values read so far. Masked values count too, because they are also read from disk.
    bytes_read: usize,
}

impl ValueLoader<'_, '_> {
    fn load_page(
        mut self,
        page: Page<AuditEvent, AuditPosition>,
    ) -> Result<Page<AuditEventWithValues, AuditPosition>, Problem> {
        let (mut items, mut last) = (Vec::new(), None);
        for event in page.items {
            if self.bytes_read >= limits::AUDIT_PAGE_VALUE_BYTES.value {
                return Ok(Page { items, next: last });
            }
            last = Some(AuditPosition {
                index: event.position.index,
                seq: event.seq,
            });
            items.push(self.load_event(event)?);
        }
        Ok(Page { items, next: page.next })
    }

    fn load_event(&mut self, event: AuditEvent) -> Result<AuditEventWithValues, Problem> {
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
            event,
            previous,
            new,
        })
    }

    fn load_value(&mut self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<AuditValue, Problem> {
        let version = self.view.version(namespace, key, number);
        let version = version.map_err(|error| storage_problem(&error))?;
        let Some((is_secret, value)) = version.and_then(|version| Some((is_value_hidden(&version), version.value?)))
        else {
            return Ok(AuditValue::Omitted(OmissionReason::Expired));
        };
        if is_secret || self.is_secret_now(namespace, key)? {
            self.bytes_read += value.canonical_bytes().len();
            return Ok(AuditValue::Omitted(OmissionReason::Secret));
        }
        let json = value.to_json_text();
        self.bytes_read += json.len();
        Ok(AuditValue::Shown {
            value: RawValue::from_string(json).map_err(|error| storage_problem(&error))?,
            value_type: value.value_type(),
        })
    }

    fn is_secret_now(&mut self, namespace: &NamespacePath, key: &ConfigKey) -> Result<bool, Problem> {
        let schemas = match self.schemas.entry(namespace.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(masking_schemas(self.view, self.validator, namespace)?),
        };
        Ok(schemas.iter().any(|set| set.key_rules(key.as_str()).is_masked()))
    }
}

/// Returns the schemas that can mark a key of `namespace` as secret: its own, and those of the descendants that inherit
/// from it.
fn masking_schemas(
    view: &SnapshotView<'_>,
    validator: &Validator,
    namespace: &NamespacePath,
) -> Result<Vec<SchemaSet>, Problem> {
    let descendants = inheriting_descendants(view, namespace).map_err(|error| storage_problem(&error))?;
    let with_schema = descendants
        .iter()
        .filter(|descendant| descendant.settings.governance.schema.is_some());
    std::iter::once(namespace)
        .chain(with_schema.map(|descendant| &descendant.path))
        .map(|path| validator.schema_set(path).map_err(|error| storage_problem(&error)))
        .collect()
}
