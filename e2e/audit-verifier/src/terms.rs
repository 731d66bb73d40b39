//! A request's terms (undo, schedule, urgency, expiry, standby), which reviewers approve along with its values.

use jiff::{SignedDuration, Span, SpanRelativeTo, Timestamp};
use serde_json::{Value, json};

use super::json::Members as _;

/// The `terms` of an event.
#[derive(Clone, PartialEq)]
pub(super) struct Terms {
    pub(super) undo_window: Option<SignedDuration>,
    pub(super) auto_undo: bool,
    pub(super) publish_at: Option<Timestamp>,
    /// For a standby change, the longest activation.
    pub(super) expires_after: Option<SignedDuration>,
    pub(super) standby: Option<String>,
    pub(super) available_for: Option<SignedDuration>,
    /// The terms exactly as exported, because the digest covers that form.
    raw: Value,
}

impl Terms {
    pub(super) fn from_json(terms: &Value) -> Result<Self, String> {
        let duration = |text: String| text.parse::<Span>()?.to_duration(SpanRelativeTo::days_are_24_hours());
        let period = |name: &str| -> Result<Option<SignedDuration>, String> {
            let parsed = terms.optional_text(name)?.map(duration).transpose();
            parsed.map_err(|_| format!("has an {name} that is no duration"))
        };
        let publish_at = terms.optional_text("publishAt")?.map(|text| text.parse()).transpose();
        Ok(Self {
            undo_window: period("undoWindow")?,
            auto_undo: terms.member("autoUndo") == Some(&Value::Bool(true)),
            publish_at: publish_at.map_err(|_| "has a publishAt that is no time")?,
            expires_after: period("expiresAfter")?,
            standby: terms.optional_text("standby")?,
            available_for: period("availableFor")?,
            raw: terms.clone(),
        })
    }

    /// The terms that an activation shares with its standby change.
    pub(super) fn without_periods(&self) -> Value {
        let mut shared = self.raw.clone();
        if let Some(members) = shared.as_object_mut() {
            members.remove("expiresAfter");
            members.remove("availableFor");
        }
        shared
    }

    /// The JSON that is hashed for the digest of a request with these terms and the content digest `content`.
    pub(super) fn digest_input(&self, content: &str) -> Value {
        json!({"content": content, "terms": self.raw})
    }
}
