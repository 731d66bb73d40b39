//! Encrypts the secrets in stored rows with the current key, and keeps their digests.
//!
//! The leader calls this for the rows of a re-encryption (`tasks/sweep.rs`). Nothing is stored here: the envelopes go
//! into the `SweepRows` command of the sweep's next step.

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::sweep::Row;
use confman_core::value::ConfigValue;
use confman_store::SnapshotView;
use confman_validate::is_plain_text;

use super::{ValidationError, Validator};
use crate::secrets::KeyPath;

/// Keeps a step with a large change set within the size of an ordinary write.
const MAX_ENVELOPE_BYTES_PER_ROW: usize = 512 << 10;

/// The secrets of one row, each with its key.
pub(crate) struct RowSecrets {
    namespace: NamespacePath,
    pub(crate) values: Vec<(ConfigKey, ConfigValue)>,
}

impl Validator {
    /// Finds the values of `row` that are encrypted or should be. Returns `None` if it is outside the subtree `scope`.
    ///
    /// A plain value is included only if the schemas of its own namespace mark it as encrypted. Those of descendants do
    /// not count, because encrypting the value would also remove it from its own namespace's `ConfigMap`s.
    pub(crate) fn row_secrets(
        &self,
        view: &SnapshotView<'_>,
        scope: &NamespacePath,
        row: &mut Row,
    ) -> Result<Option<RowSecrets>, ValidationError> {
        let Some(namespace) = row.namespace_within(view, scope)? else {
            return Ok(None);
        };
        let active = self.active_schemas(view, &namespace)?;
        let is_secret = |key: &ConfigKey, value: &ConfigValue| {
            value.is_encrypted() || (is_plain_text(value) && active.schema_set.key_rules(key.as_str()).encrypted)
        };
        let values = row.values_mut().into_iter().filter(|(key, it)| is_secret(key, it));
        let values = values.map(|(key, value)| (key, value.clone())).collect();
        Ok(Some(RowSecrets { namespace, values }))
    }

    /// Adds new `envelopes` for the secrets of `row` that are not encrypted with the current key. Returns false if one
    /// of them fails to encrypt, and the sweep then counts the row as skipped.
    ///
    /// Secrets beyond `MAX_ENVELOPE_BYTES_PER_ROW` get no envelope in this call, which is not a failure.
    pub(crate) fn reencrypt_row(
        &self,
        view: &SnapshotView<'_>,
        scope: &NamespacePath,
        row: &mut Row,
        envelopes: &mut Vec<(ConfigKey, ConfigValue)>,
    ) -> Result<bool, ValidationError> {
        let Some(RowSecrets { namespace, values }) = self.row_secrets(view, scope, row)? else {
            return Ok(true);
        };
        let (current, mut bytes, mut is_complete) = (self.secrets.current_key_name(), 0, true);
        for (key, value) in values {
            let is_current = value.is_encrypted() && value.protection().map(|it| &it.key_id) == current.as_ref();
            if is_current || bytes >= MAX_ENVELOPE_BYTES_PER_ROW {
                continue;
            }
            let (namespace, key) = (&namespace, &key);
            match self.secrets.reencrypt(KeyPath { namespace, key }, &value) {
                Ok(envelope) => {
                    bytes += envelope.canonical_bytes().len();
                    envelopes.push((key.clone(), envelope));
                }
                Err(_) => is_complete = false,
            }
        }
        Ok(is_complete)
    }
}
