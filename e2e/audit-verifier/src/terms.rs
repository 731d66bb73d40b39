//! A request's terms (undo window, automatic undo, schedule), which reviewers approve along with its values.

use jiff::{SignedDuration, Span, SpanRelativeTo, Timestamp};
use serde_json::{Value, json};

use super::json::Members as _;

/// The `terms` of an event.
#[derive(Clone, PartialEq)]
pub(super) struct Terms {
    pub(super) undo_window: Option<SignedDuration>,
    pub(super) auto_undo: bool,
    pub(super) publish_at: Option<Timestamp>,
    /// The terms exactly as exported, because the digest covers that form.
    raw: Value,
}

impl Terms {
    pub(super) fn from_json(terms: &Value) -> Result<Self, String> {
        let duration = |text: String| text.parse::<Span>()?.to_duration(SpanRelativeTo::days_are_24_hours());
        let undo_window = terms.optional_text("undoWindow")?.map(duration).transpose();
        let publish_at = terms.optional_text("publishAt")?.map(|text| text.parse()).transpose();
        Ok(Self {
            undo_window: undo_window.map_err(|_| "has an undoWindow that is no duration")?,
            auto_undo: terms.member("autoUndo") == Some(&Value::Bool(true)),
            publish_at: publish_at.map_err(|_| "has a publishAt that is no time")?,
            raw: terms.clone(),
        })
    }

    /// The JSON that is hashed for the digest of a request with these terms and the content digest `content`.
    pub(super) fn digest_input(&self, content: &str) -> Value {
        json!({"content": content, "terms": self.raw})
    }
}
