//! Finds values that were stored in plain text before a schema marked their key as encrypted. The violations and
//! warnings list the affected versions, and explain how to encrypt them.

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::schema::{KeyRules, Violation};
use confman_core::snapshot::Snapshot;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;
use confman_schema::{ENCRYPTED, SchemaSet, key_violation};

/// Maximum versions checked per key, newest first.
const MAX_VERSIONS: usize = 20;

pub fn is_plain_text(value: &ConfigValue) -> bool {
    !value.is_encrypted() && value.value_type() != ValueType::SecretRef
}

fn remediation_message(owner: &NamespacePath, versions: &[u64]) -> String {
    let numbers = versions.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
    let noun = if versions.len() == 1 { "version" } else { "versions" };
    format!(
        "is stored in plain text in {owner} ({noun} {numbers}); once a schema that applies to {owner} marks it, encrypt them with \
         `kubectl confman encryption-keys reencrypt {owner}`, and rotate the secret, which older backups keep"
    )
}

pub(super) fn stored_value_violation(key: &ConfigKey, owner: &NamespacePath, versions: &[u64]) -> Violation {
    key_violation(key.as_str(), ENCRYPTED, remediation_message(owner, versions))
}

/// Builds the violation for an open request that has a secret in plain text, and so can no longer be published.
pub(super) fn request_violation(key: &ConfigKey) -> Violation {
    let message = "is a secret, and the request has it in plain text; withdraw it and submit a new value";
    key_violation(key.as_str(), ENCRYPTED, message.to_owned())
}

/// A key marked as encrypted whose effective value is stored in plain text.
pub(super) struct PlainSecret {
    key: ConfigKey,
    owner: NamespacePath,
    /// The plain-text versions, oldest first.
    versions: Vec<u64>,
}

impl PlainSecret {
    pub(super) fn to_violation(&self) -> Violation {
        stored_value_violation(&self.key, &self.owner, &self.versions)
    }

    pub(super) fn to_warning(&self) -> Warning {
        let message = format!("the value {}", remediation_message(&self.owner, &self.versions));
        Warning::new(Warning::PLAIN_SECRET, &self.key, message)
    }
}

/// Finds the keys that `owner` contributes to the view over `layers` whose values are stored without the protection
/// that their rules require. Keys for which `rules_of` returns `None` are skipped.
pub(super) fn find_unprotected<V: Snapshot>(
    state: &V,
    layers: &[NamespacePath],
    owner: &NamespacePath,
    rules_of: impl Fn(&str) -> Option<KeyRules>,
) -> Result<Vec<ConfigKey>, V::Error> {
    let mut found = Vec::new();
    for key in state.live_keys(owner, "", super::MAX_KEYS)? {
        if let Some(rules) = rules_of(key.as_str()).filter(KeyRules::is_masked)
            && let Some(effective) = state.effective_version(layers, &key)?
            && effective.namespace == *owner
            && effective.value.is_some_and(|value| !rules.is_protected(&value))
        {
            found.push(key);
        }
    }
    Ok(found)
}

/// Finds the plain-text secrets in the view over `layers`, up to `Warning::MAX_LISTED`.
pub(super) fn find<V: Snapshot>(
    state: &V,
    layers: &[NamespacePath],
    schema_set: &SchemaSet,
) -> Result<Vec<PlainSecret>, V::Error> {
    let mut found = Vec::new();
    let encrypted_only = |key: &str| Some(schema_set.key_rules(key)).filter(|rules| rules.encrypted);
    for owner in layers.iter().filter(|_| schema_set.has_secrets()) {
        let keys = find_unprotected(state, layers, owner, encrypted_only)?;
        found.extend(keys.into_iter().map(|key| (owner.clone(), key)));
    }
    let described = found.into_iter().take(Warning::MAX_LISTED).map(|(owner, key)| {
        let history = state.newest_versions(&owner, &key, MAX_VERSIONS)?.into_iter();
        let plain = history.rev().filter(|it| it.value.as_ref().is_some_and(is_plain_text));
        let versions = plain.map(|version| version.number).collect();
        Ok(PlainSecret { key, owner, versions })
    });
    described.collect()
}
