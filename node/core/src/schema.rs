//! Schema limits, violations and per-key rules, as plain data. The engine that evaluates schemas is in `node/schema`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::value::{ConfigValue, ValueType};

/// Maximum violations in one response. An extra one with the keyword [`TOO_MANY_VIOLATIONS_KEYWORD`] indicates that there are more.
pub const MAX_VIOLATIONS: usize = 50;
/// Maximum size of a schema's text at cluster version 1.
pub const MAX_SCHEMA_BYTES: usize = 256 * 1024;
/// Maximum size of a schema's text from cluster version 2 on, and of all stored schemas that it refers to together.
pub const MAX_SCHEMA_BYTES_V2: usize = 1024 * 1024;
/// Maximum stored schemas that one schema may refer to, directly or indirectly.
pub(crate) const MAX_REFERENCED_SCHEMAS: usize = 32;
/// Deepest nesting of JSON in a schema.
pub const MAX_SCHEMA_DEPTH: usize = 32;
/// Maximum subschemas of a schema at cluster version 1, including the root.
pub const MAX_SUBSCHEMAS: usize = 2_000;
/// Maximum regular expressions (`pattern`, `patternProperties`) in a schema at cluster version 1.
pub const MAX_PATTERNS: usize = 200;
/// Longest regular expression at cluster version 1, in bytes.
pub const MAX_PATTERN_BYTES: usize = 1_024;
/// Largest compiled regular expression in bytes; repetitions like `(\pL{100}){100}` exceed it.
pub const MAX_COMPILED_PATTERN_BYTES: usize = 256 * 1024;
/// Maximum values in one `x-confman-allowed-values`.
pub const MAX_ALLOWED_VALUES: usize = 500;
/// Maximum size in bytes of an allowed value's description, and of the advice in `x-confman-deprecated`.
pub const MAX_DESCRIPTION_BYTES: usize = 1_024;
/// Largest `x-confman-rotation-days`: a hundred years.
pub const MAX_ROTATION_DAYS: u32 = 36_500;
/// Longest message and longest pointer of a violation, in bytes; longer ones are cut and end in `…`.
pub const MAX_VIOLATION_TEXT_BYTES: usize = 512;
/// Keyword of the extra violation which reports that there are more than [`MAX_VIOLATIONS`].
pub const TOO_MANY_VIOLATIONS_KEYWORD: &str = "too-many-violations";

pub(crate) const fn max_schema_bytes(version: u16) -> usize {
    if version < 2 {
        MAX_SCHEMA_BYTES
    } else {
        MAX_SCHEMA_BYTES_V2
    }
}

/// A schema rule that a value violates. Never contains the value itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Violation {
    /// A JSON pointer (RFC 6901) into the namespace's values, so its first token is the key. Empty for the namespace as
    /// a whole. Stops at the key if the value is encrypted or sensitive.
    pub pointer: String,
    /// The violated keyword, such as `required` or `x-confman-immutable`.
    pub keyword: String,
    pub message: String,
    /// For `x-confman-allowed-values`, the allowed values and their descriptions; otherwise empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub choices: BTreeMap<String, String>,
}

/// The `x-confman-*` keywords that a schema sets on one key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a keyword of its own")]
pub struct KeyRules {
    /// `x-confman-encrypted`: the value is a reference, or is encrypted before it enters the log.
    pub encrypted: bool,
    /// `x-confman-sensitive`: masked in diffs, audit, webhooks and logs.
    pub sensitive: bool,
    /// `x-confman-secret-ref`: the value must be a reference.
    pub secret_ref: bool,
    /// `x-confman-immutable`: the value can be set only once.
    pub immutable: bool,
    /// `x-confman-deprecated`: reads warn and new writes are rejected, with this advice.
    pub deprecated: Option<String>,
    /// `x-confman-rotation-days`: the age in days at which the live version is reported as due for rotation.
    pub rotation_days: Option<u32>,
}

impl KeyRules {
    /// Combines two sets of rules: every flag of either, the shorter rotation period, and both deprecation notices.
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        Self {
            encrypted: self.encrypted || other.encrypted,
            sensitive: self.sensitive || other.sensitive,
            secret_ref: self.secret_ref || other.secret_ref,
            immutable: self.immutable || other.immutable,
            deprecated: merge_advice(self.deprecated, other.deprecated),
            rotation_days: [self.rotation_days, other.rotation_days].into_iter().flatten().min(),
        }
    }

    /// Returns whether the value must be masked, because it is encrypted or sensitive.
    pub fn is_masked(&self) -> bool {
        self.encrypted || self.sensitive
    }

    /// Returns whether `value` already has the protection that these rules require for storage.
    pub fn is_protected(&self, value: &ConfigValue) -> bool {
        let is_reference = value.value_type() == ValueType::SecretRef;
        if self.encrypted {
            is_reference || value.is_encrypted()
        } else {
            !self.sensitive || is_reference || value.protection().is_some()
        }
    }
}

/// Joins two deprecation notices, or keeps only the longer one if it contains the other.
fn merge_advice(first: Option<String>, second: Option<String>) -> Option<String> {
    match (first, second) {
        (Some(first), Some(second)) if first.contains(&second) => Some(first),
        (Some(first), Some(second)) if second.contains(&first) => Some(second),
        (Some(first), Some(second)) => Some(format!("{first}; {second}")),
        (first, second) => first.or(second),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(deprecated: Option<&str>, rotation_days: Option<u32>) -> KeyRules {
        KeyRules {
            deprecated: deprecated.map(str::to_owned),
            rotation_days,
            ..KeyRules::default()
        }
    }

    #[test]
    fn combined_rules_keep_every_flag() {
        let marks = |encrypted, sensitive, secret_ref, immutable| KeyRules {
            encrypted,
            sensitive,
            secret_ref,
            immutable,
            ..KeyRules::default()
        };
        assert_eq!(
            marks(true, false, true, false).merge(marks(false, true, true, false)),
            marks(true, true, true, false)
        );
        assert_eq!(
            marks(false, false, false, false).merge(marks(false, false, false, true)),
            marks(false, false, false, true)
        );
        assert_eq!(KeyRules::default().merge(KeyRules::default()), KeyRules::default());
    }

    #[test]
    fn shorter_rotation_period_wins() {
        let both = |first, second| rules(None, first).merge(rules(None, second)).rotation_days;
        assert_eq!(both(Some(90), Some(30)), Some(30));
        assert_eq!(both(None, Some(30)), Some(30));
        assert_eq!(both(None, None), None);
    }

    #[test]
    fn deprecation_advice_merges_without_duplicates() {
        let both = |first, second| rules(first, None).merge(rules(second, None)).deprecated;
        assert_eq!(both(Some("use a"), Some("use b")).as_deref(), Some("use a; use b"));
        assert_eq!(both(Some("use a"), Some("use a")).as_deref(), Some("use a"));
        assert_eq!(
            both(Some("use a; use b"), Some("use b")).as_deref(),
            Some("use a; use b")
        );
        assert_eq!(both(None, Some("use b")).as_deref(), Some("use b"));
    }

    #[test]
    fn violation_round_trips_and_rejects_unknown_fields() -> Result<(), serde_json::Error> {
        let text = r#"{"pointer":"/port","keyword":"type","message":"not a number"}"#;
        let violation: Violation = serde_json::from_str(text)?;
        assert_eq!(serde_json::to_string(&violation)?, text);
        assert!(serde_json::from_str::<Violation>(r#"{"pointer":"","keyword":"","message":"","value":1}"#).is_err());
        Ok(())
    }
}
