//! What a change does to the settings of a namespace, a key or the cluster. Audit events have only digests of settings,
//! so a [`SettingsRecord`] is stored beside each event that changes them or asks to.

use serde::Serialize;
use serde_json::Value;

use crate::cluster::ClusterGovernance;
use crate::digest::Digest;
use crate::namespace::ConfigNamespace;
use crate::publish_request::{GovernanceChange, PublishRequest, Subject};
pub use crate::state::SettingsRecord;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::value::ConfigValue;

const INLINE_SCHEMA: &str = "/governance/schema/inline";
/// The most that a record keeps of the changed parts of a schema, on each side.
const MAX_SCHEMA_BYTES: usize = 32 * 1024;

/// The old and new settings as JSON, without the members that are equal. A list is kept whole, an inline schema is
/// parsed, and settings that do not exist are `null`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsDiff {
    pub before: Value,
    pub after: Value,
}

impl SettingsDiff {
    pub(crate) fn between<T: Serialize>(before: Option<&T>, after: Option<&T>) -> Self {
        let [mut before, mut after] = [before, after].map(|it| serde_json::to_value(it).unwrap_or_default());
        // Most changes leave the schema alone, and so need not parse it.
        drop_equal_members(&mut before, &mut after);
        parse_schema(&mut before);
        parse_schema(&mut after);
        drop_equal_members(&mut before, &mut after);
        Self { before, after }
    }

    /// What publishing `request` in `namespace` would change now. `None` if it is not about settings.
    pub fn requested<V: StateView>(
        view: &V,
        request: &PublishRequest,
        namespace: &ConfigNamespace,
    ) -> Result<Option<Self>, V::Error> {
        let Subject::Governance(change) = &request.subject else {
            return Ok(None);
        };
        Ok(match change.as_ref() {
            GovernanceChange::Settings(change) => {
                let after = change.applied_to(&namespace.settings);
                let after = (!request.deletes_namespace()).then_some(&*after);
                Some(Self::between(Some(&namespace.settings), after))
            }
            GovernanceChange::Entry { key, meta } => {
                let entry = view.entry(&namespace.path, key)?;
                Some(Self::between(entry.as_ref().map(|it| &it.meta), Some(meta)))
            }
            GovernanceChange::Identity(identity) => {
                let cluster = view.cluster()?;
                Some(Self::between(cluster.as_ref().map(|it| &it.identity), Some(identity)))
            }
            GovernanceChange::Cluster(change) => {
                let before = view.cluster()?.map(|it| ClusterGovernance::in_force(&it, namespace));
                Some(Self::between(before.as_ref(), Some(&change.governance)))
            }
            GovernanceChange::StampKey(_) | GovernanceChange::Erasure(_) => None,
        })
    }

    pub(crate) fn into_record(self, index: u64, seq: u32) -> SettingsRecord {
        let [before, after] = [self.before, self.after].map(|mut side| {
            hide_webhook_credentials(&mut side);
            if let Some(schema) = side.pointer_mut(INLINE_SCHEMA) {
                let text = schema.to_string();
                if text.len() > MAX_SCHEMA_BYTES {
                    *schema = stored_text::too_large_to_keep(&fingerprint(&text)).as_str().into();
                }
            }
            side.to_string()
        });
        SettingsRecord {
            index,
            seq,
            before,
            after,
        }
    }
}

fn drop_equal_members(before: &mut Value, after: &mut Value) {
    let (Value::Object(before), Value::Object(after)) = (before, after) else {
        return;
    };
    before.retain(|name, old| match after.get_mut(name) {
        Some(new) if new == old => {
            after.remove(name);
            false
        }
        Some(new) => {
            drop_equal_members(old, new);
            true
        }
        None => true,
    });
}

/// A schema stays text if parsing could lose part of it, such as a repeated member.
fn parse_schema(settings: &mut Value) {
    if let Some(schema) = settings.pointer_mut(INLINE_SCHEMA)
        && let Some(text) = schema.as_str()
        && ConfigValue::from_json_text(text).is_ok()
        && let Ok(parsed) = serde_json::from_str(text)
    {
        *schema = parsed;
    }
}

/// A token that was pasted into a URL or a header must not stay readable once it is removed from the settings.
fn hide_webhook_credentials(settings: &mut Value) {
    let targets = settings.get_mut("webhooks").and_then(Value::as_array_mut);
    for target in targets.into_iter().flatten() {
        if let Some(Value::String(url)) = target.get_mut("url") {
            let origin: Vec<&str> = url.split(['/', '?']).take(3).collect();
            *url = stored_text::hidden_url(&origin.join("/"), &fingerprint(url)).into();
        }
        if let Some(Value::Object(headers)) = target.get_mut("headers") {
            for value in headers.values_mut() {
                *value = stored_text::hidden_header(&fingerprint(&value.to_string()))
                    .as_str()
                    .into();
            }
        }
    }
}

/// Tells two hidden texts apart.
fn fingerprint(text: &str) -> StoredText {
    stored_text::fingerprint(&Digest::of(text.as_bytes()).hex())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn with_schema(text: &str) -> Value {
        json!({"description": "Shop", "governance": {"inherit": true, "schema": {"inline": text}}})
    }

    #[test]
    fn reformatted_schema_differs_only_in_what_it_says() {
        let before = with_schema(r#"{"properties":{"a":{"maximum":5,"type":"integer"},"b":true}}"#);
        let after = with_schema("{\n \"properties\": {\"b\": true, \"a\": {\"type\": \"integer\", \"maximum\": 6}}\n}");
        let diff = SettingsDiff::between(Some(&before), Some(&after));
        let only = |it: u8| json!({"governance": {"schema": {"inline": {"properties": {"a": {"maximum": it}}}}}});
        assert_eq!((diff.before, diff.after), (only(5), only(6)));
    }

    #[test]
    fn hidden_texts_have_the_released_fingerprint() {
        let schema = json!({"title": "x".repeat(MAX_SCHEMA_BYTES)}).to_string();
        let mut after = with_schema(&schema);
        after["webhooks"] = json!([{"url": "https://chat.example/a", "headers": {"x-key": "b"}}]);
        let record = SettingsDiff::between(None, Some(&after)).into_record(1, 0);
        for (words, hidden) in [
            ("too large to keep", schema.as_str()),
            ("https://chat.example/…", "https://chat.example/a"),
            ("…", r#""b""#),
        ] {
            let expected = format!(r#""{words} ({:.6})""#, Digest::of(hidden.as_bytes()).hex());
            assert!(record.after.contains(&expected), "{expected} in {record:?}");
        }
    }

    #[test]
    fn record_keeps_no_large_schema_and_no_webhook_credential() {
        let mut after = with_schema(&json!({"title": "x".repeat(MAX_SCHEMA_BYTES)}).to_string());
        after["webhooks"] = json!([{"url": "https://chat.example?token=hunter2", "headers": {"x-key": "hunter2"}}]);
        let record = SettingsDiff::between(None, Some(&after)).into_record(1, 0);
        assert_eq!(record.before, "null");
        assert!(record.after.contains("https://chat.example/…"), "{record:?}");
        assert!(
            record.after.len() < 400 && !record.after.contains("hunter2"),
            "{record:?}"
        );
    }
}
