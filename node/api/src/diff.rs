//! Response types for the diff between two values.

use confman_core::diff::{Diff, DiffContent, DiffEntry};
use confman_core::digest::Digest;
use confman_core::value::ConfigValue;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

/// The difference between two values. `entries` is a JSON Patch (RFC 6902), unless the diff is truncated or masked or a
/// value is binary.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DiffView {
    /// The changes; empty if the values are equal.
    pub entries: Vec<DiffEntryView>,
    /// Whether there are more entries than are listed.
    pub truncated: bool,
    /// Whether the content is sensitive, so that the diff shows only that something changed.
    pub masked: bool,
}

/// One change in a diff.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DiffEntryView {
    /// `add`, `remove` or `replace`.
    #[schema(example = "replace")]
    pub op: String,
    /// JSON Pointer (RFC 6901) to the changed part; empty for the whole value.
    #[serde(rename = "path")]
    #[schema(example = "/limits/0/perMinute")]
    pub pointer: String,
    /// The old content: any JSON. Absent for an addition, for binary values and if the diff is masked.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub before: Option<Box<RawValue>>,
    /// The new content: any JSON. Absent for a removal, for binary values and if the diff is masked.
    #[serde(
        rename = "value",
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "present"
    )]
    #[schema(value_type = Option<Value>)]
    pub after: Option<Box<RawValue>>,
    /// Size and digest of the old value, if it is binary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_binary: Option<BinaryView>,
    /// Size and digest of the new value, if it is binary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_binary: Option<BinaryView>,
    /// True if the old value is a secret reference, which looks like text in JSON.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub before_secret_ref: bool,
    /// True if the new value is a secret reference.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub after_secret_ref: bool,
}

/// The size and digest of a binary value, without its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BinaryView {
    /// Size in bytes.
    pub size: usize,
    /// Digest of the value.
    #[schema(value_type = String)]
    pub digest: Digest,
}

/// The old and new settings of a namespace, a key or the cluster, without the members that are equal. A list is given
/// whole, and an inline schema as JSON. For a past change, the paths and header values of webhooks are hidden, and so
/// are the changed parts of a schema beyond 32 KiB.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct SettingsDiffView {
    /// The old settings; `null` if the namespace did not exist.
    #[schema(value_type = Value)]
    pub before: Box<RawValue>,
    /// The new settings; `null` if the namespace is deleted.
    #[schema(value_type = Value)]
    pub after: Box<RawValue>,
}

impl SettingsDiffView {
    /// Builds the view from two JSON texts, or returns `None` if one is not JSON.
    pub fn from_json(before: String, after: String) -> Option<Self> {
        Some(Self {
            before: RawValue::from_string(before).ok()?,
            after: RawValue::from_string(after).ok()?,
        })
    }

    /// Lists the differences, or returns `None` if a side is missing or too large.
    pub fn to_diff(&self) -> Option<DiffView> {
        let parse = |side: &RawValue| {
            ConfigValue::from_json_text(side.get())
                .ok()
                .filter(|_| side.get() != "null")
        };
        let (before, after) = (parse(&self.before)?, parse(&self.after)?);
        let found = confman_core::diff::diff(Some(&before), Some(&after), false);
        Some(DiffView::from_diff(found, false))
    }
}

/// A `deserialize_with` helper that deserializes a field that is present as `Some`, even if it is `null`.
pub(crate) fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

impl DiffView {
    /// Builds the view of `diff`. `masked` says whether its content was hidden as sensitive.
    pub fn from_diff(diff: Diff, masked: bool) -> Self {
        Self {
            entries: diff.entries.into_iter().map(DiffEntryView::from_entry).collect(),
            truncated: diff.truncated,
            masked,
        }
    }
}

impl DiffEntryView {
    fn from_entry(entry: DiffEntry) -> Self {
        let before_secret_ref = matches!(entry.before, Some(DiffContent::SecretRef(_)));
        let after_secret_ref = matches!(entry.after, Some(DiffContent::SecretRef(_)));
        let (before, before_binary) = split_content(entry.before);
        let (after, after_binary) = split_content(entry.after);
        Self {
            op: entry.op.name().to_owned(),
            pointer: entry.pointer,
            before,
            after,
            before_binary,
            after_binary,
            before_secret_ref,
            after_secret_ref,
        }
    }
}

/// Returns the content as either JSON or the summary of a binary value.
fn split_content(content: Option<DiffContent>) -> (Option<Box<RawValue>>, Option<BinaryView>) {
    match content {
        None => (None, None),
        Some(DiffContent::Json(text) | DiffContent::SecretRef(text)) => (RawValue::from_string(text).ok(), None),
        Some(DiffContent::Binary { size, digest }) => (None, Some(BinaryView { size, digest })),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::diff::diff;

    use super::*;

    #[test]
    fn null_and_absent_differ_in_json() {
        let value = |text| ConfigValue::from_json_text(text).expect("JSON");
        let (before, after) = (value("{\"a\":null,\"b\":1}"), value("{\"a\":1e21}"));
        let view = DiffView::from_diff(diff(Some(&before), Some(&after), false), false);
        let text = serde_json::to_string(&view).expect("a view serialises");
        let expected = "{\"entries\":[{\"op\":\"replace\",\"path\":\"/a\",\"before\":null,\"value\":1e+21},\
                        {\"op\":\"remove\",\"path\":\"/b\",\"before\":1}],\"truncated\":false,\"masked\":false}";
        assert_eq!(text, expected);
        let back: DiffView = serde_json::from_str(&text).expect("and parses");
        assert_eq!(back.entries[0].before.as_ref().map(|raw| raw.get()), Some("null"));
        assert!(back.entries[1].after.is_none());
    }

    #[test]
    fn secret_reference_differs_from_the_same_text() {
        let reference = ConfigValue::from_reference("env://A").expect("a reference");
        let text = ConfigValue::from_text("env://A").expect("text");
        let view = DiffView::from_diff(diff(Some(&reference), Some(&text), false), false);
        assert!(view.entries[0].before_secret_ref);
        assert!(!view.entries[0].after_secret_ref);
    }

    #[test]
    fn binary_diff_shows_size_and_digest() {
        let bytes = ConfigValue::from_bytes(vec![1, 2, 3]).expect("small");
        let view = DiffView::from_diff(diff(None, Some(&bytes), false), false);
        let digest = bytes.digest();
        assert_eq!(view.entries[0].after_binary, Some(BinaryView { size: 3, digest }));
        assert!(view.entries[0].after.is_none());
    }
}
