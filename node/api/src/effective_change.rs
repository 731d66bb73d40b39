//! Response types that show a change as applications will see it: the effective value before and after, and the
//! namespace that each comes from.

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::text::is_invisible;
use confman_core::value::{ConfigValue, ValueType};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::diff::present;

/// Largest value, as JSON, that a `ChangedValueView` includes. The request's diff shows larger ones.
const MAX_VALUE_BYTES: usize = 1024;
/// Number of characters at which a value is truncated in the one-line summary.
const MAX_SUMMARY_CHARS: usize = 60;

/// The change of one key in one namespace's effective view.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct EffectiveChangeView {
    /// The namespace whose view changes.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The effective value before; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<ChangedValueView>,
    /// The effective value after; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<ChangedValueView>,
    /// The old and new value on one line, without control characters.
    #[schema(example = "30 (from /environments) → 3")]
    pub summary: String,
}

/// An effective value and its origin.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ChangedValueView {
    /// The namespace that owns the value.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Version of the key in `namespace`; absent for the proposed value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// The value, as any JSON. Absent for secrets, binary values, values over 1 KiB, and versions that are no longer
    /// retained.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// True if the value is a secret.
    pub sensitive: bool,
}

/// The old or new effective value of a change, before it is rendered as a [`ChangedValueView`].
#[derive(Clone, Debug)]
pub struct EffectiveValue {
    /// The namespace that owns the value.
    pub namespace: NamespacePath,
    /// Version of the key in `namespace`; `None` for the proposed value.
    pub version: Option<u64>,
    /// The value itself; `None` if the version is no longer retained.
    pub value: Option<ConfigValue>,
    /// True if the value must be masked.
    pub is_secret: bool,
}

impl EffectiveValue {
    /// Returns the value as JSON text, or `None` if it is secret, binary or no longer retained.
    fn visible_json(&self) -> Option<String> {
        let value = self.value.as_ref().filter(|_| !self.is_secret)?;
        (value.value_type() != ValueType::Binary).then(|| value.to_json_text())
    }

    fn to_view(&self) -> ChangedValueView {
        let json = self.visible_json().filter(|json| json.len() <= MAX_VALUE_BYTES);
        ChangedValueView {
            namespace: self.namespace.clone(),
            version: self.version,
            value: json.and_then(|json| RawValue::from_string(json).ok()),
            sensitive: self.is_secret,
        }
    }

    fn summarize(&self, seen_from: &NamespacePath) -> String {
        let text = match (self.visible_json(), &self.value) {
            (Some(json), _) => truncate_for_summary(&json),
            (None, _) if self.is_secret => "(secret)".to_owned(),
            (None, Some(bytes)) => format!("({} bytes)", bytes.canonical_bytes().len()),
            (None, None) => "(not retained)".to_owned(),
        };
        if self.namespace == *seen_from {
            text
        } else {
            format!("{text} (from {})", self.namespace)
        }
    }
}

fn truncate_for_summary(json: &str) -> String {
    let to_printable = |it: char| {
        if it.is_control() || is_invisible(it) {
            char::REPLACEMENT_CHARACTER
        } else {
            it
        }
    };
    let ellipsis = json.chars().nth(MAX_SUMMARY_CHARS).map(|_| '…');
    let start = json.chars().take(MAX_SUMMARY_CHARS).map(to_printable);
    start.chain(ellipsis).collect()
}

impl EffectiveChangeView {
    /// Builds the change of `key` as seen from `namespace`.
    pub fn new(
        namespace: &NamespacePath,
        key: &ConfigKey,
        before: Option<&EffectiveValue>,
        after: Option<&EffectiveValue>,
    ) -> Self {
        let summarize_side =
            |side: Option<&EffectiveValue>| side.map_or("(none)".to_owned(), |it| it.summarize(namespace));
        Self {
            namespace: namespace.clone(),
            key: key.clone(),
            before: before.map(EffectiveValue::to_view),
            after: after.map(EffectiveValue::to_view),
            summary: format!("{} → {}", summarize_side(before), summarize_side(after)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn effective_value(namespace: &str, json: &str, is_secret: bool) -> EffectiveValue {
        EffectiveValue {
            namespace: NamespacePath::parse(namespace).expect("a path"),
            version: Some(1),
            value: Some(ConfigValue::from_json_text(json).expect("JSON")),
            is_secret,
        }
    }

    fn change(before: Option<&EffectiveValue>, after: Option<&EffectiveValue>) -> EffectiveChangeView {
        let namespace = NamespacePath::parse("/env/prod").expect("a path");
        EffectiveChangeView::new(&namespace, &ConfigKey::parse("k").expect("a key"), before, after)
    }

    #[test]
    fn summary_names_origin_only_if_inherited() {
        let inherited = effective_value("/env", "30", false);
        let own = effective_value("/env/prod", "3", false);
        assert_eq!(change(Some(&inherited), Some(&own)).summary, "30 (from /env) → 3");
        assert_eq!(change(Some(&own), None).summary, "3 → (none)");
    }

    #[test]
    fn secret_appears_in_neither_summary_nor_value() {
        let view = change(None, Some(&effective_value("/env", "\"hunter2\"", true)));
        assert_eq!(view.summary, "(none) → (secret) (from /env)");
        assert!(!serde_json::to_string(&view).expect("JSON").contains("hunter2"));
    }

    #[test]
    fn summary_truncates_and_replaces_control_characters() {
        let text = format!("\"\u{202e}\u{9b}{}\"", "é".repeat(2000));
        let view = change(Some(&effective_value("/env/prod", &text, false)), None);
        assert_eq!(view.summary, format!("\"\u{fffd}\u{fffd}{}… → (none)", "é".repeat(57)));
        assert!(view.before.is_some_and(|before| before.value.is_none()));
    }
}
