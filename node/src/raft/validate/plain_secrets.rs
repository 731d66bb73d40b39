//! Values that were stored in plain text before a schema marked their key as encrypted. Stored versions never change, so people
//! are told which they are and how to replace them.

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::schema::Violation;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;
use confman_schema::{ENCRYPTED, Holding, at_key};
use confman_store::{ReadError, SnapshotView};

/// Versions of one key that are looked at, the newest first.
const MAX_VERSIONS: usize = 20;

pub(super) fn is_plain(value: &ConfigValue) -> bool {
    !value.is_sealed() && value.value_type() != ValueType::SecretRef
}

fn advice(owner: &NamespacePath, versions: &[u64]) -> String {
    let numbers = versions.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
    let noun = if versions.len() == 1 { "version" } else { "versions" };
    format!(
        "is stored in plain text in {owner} ({noun} {numbers}); publish a new value there, which will be encrypted, and revoke \
         the old one, which history and backups keep"
    )
}

pub(super) fn violation(key: &ConfigKey, owner: &NamespacePath, versions: &[u64]) -> Violation {
    at_key(key.as_str(), ENCRYPTED, advice(owner, versions))
}

/// The violation by an open request with a plain value, which could not be published any more.
pub(super) fn in_request(key: &ConfigKey) -> Violation {
    let message = "is a secret, and the request has it in plain text; withdraw it and submit a new value";
    at_key(key.as_str(), ENCRYPTED, message.to_owned())
}

/// An encrypted key whose effective value is plain.
pub(super) struct PlainSecret {
    key: ConfigKey,
    owner: NamespacePath,
    /// The plain ones, oldest first.
    versions: Vec<u64>,
}

impl PlainSecret {
    pub(super) fn violation(&self) -> Violation {
        violation(&self.key, &self.owner, &self.versions)
    }

    pub(super) fn warning(&self) -> Warning {
        let message = format!("the value {}", advice(&self.owner, &self.versions));
        Warning::new(Warning::PLAIN_SECRET, &self.key, message)
    }
}

/// The plain secrets of the view over `layers` under `holding`; no more than a list of warnings holds.
pub(super) fn find(
    state: &SnapshotView<'_>,
    layers: &[NamespacePath],
    holding: &Holding,
) -> Result<Vec<PlainSecret>, ReadError> {
    let mut found = Vec::new();
    for owner in layers.iter().filter(|_| holding.has_secrets()) {
        let keys = state.live_keys(owner, "", super::MOST_KEYS)?.into_iter();
        for key in keys.filter(|key| holding.key_rules(key.as_str()).encrypted) {
            let shown = state
                .effective_version(layers, &key)?
                .filter(|it| it.namespace == *owner);
            if found.len() < Warning::MAX_LISTED && shown.and_then(|it| it.value).as_ref().is_some_and(is_plain) {
                let history = state.versions(owner, &key, None, MAX_VERSIONS)?.items.into_iter().rev();
                let plain = history.filter(|version| version.value.as_ref().is_some_and(is_plain));
                found.push(PlainSecret {
                    versions: plain.map(|version| version.number).collect(),
                    owner: owner.clone(),
                    key,
                });
            }
        }
    }
    Ok(found)
}
