//! Lists the parts of a row that an erasure can name as places.
//!
//! A place is one value or text of one stored row, such as the reason of a request; it is unrelated to the module
//! `places`. The nodes sometimes store a person's text after words of their own, as in the comment of an audit event.
//! Only the person's text, which is the end of the whole, can be erased.

use super::Row;
use crate::audit::step_text;
use crate::erasure::{Part, looks_like_marker};
use crate::ids::ConfigKey;
use crate::outcome::Outcome;
use crate::publish_request::PublishRequest;
use crate::state::StateView;
use crate::value::ConfigValue;

impl Row {
    /// The request that the row is, or that it repeats as a stored response.
    pub(super) fn request(&self) -> Option<&PublishRequest> {
        if let Self::Request(request) = self {
            Some(request)
        } else if let Self::Idempotency(record) = self
            && let Outcome::Request(request) = &record.outcome
        {
            Some(request)
        } else {
            None
        }
    }

    /// Whether `part` exists and is not erased.
    pub(crate) fn has_part<V: StateView>(&mut self, view: &V, part: &Part) -> Result<bool, V::Error> {
        let has_value = self.value_parts().iter().any(|(found, ..)| found == part);
        Ok(has_value || self.text_parts(view)?.iter().any(|(found, _)| found == part))
    }

    pub(super) fn value_parts(&mut self) -> Vec<(Part, ConfigKey, &mut ConfigValue)> {
        let revision = if let Self::Draft(draft) = self {
            Some(draft.revision)
        } else {
            None
        };
        let mut parts = Vec::new();
        for (key, value) in self.values_mut() {
            let part = revision.map_or_else(|| Part::Value(key.clone()), Part::Draft);
            parts.push((part, key, value));
        }
        parts
    }

    /// Lists the end of each text that can still be erased.
    pub(super) fn text_parts<V: StateView>(&mut self, view: &V) -> Result<Vec<(Part, String)>, V::Error> {
        let mut parts = Vec::new();
        for (part, whole) in self.texts(view)? {
            parts.extend(self.erasable_end(&part, &whole).map(|end| (part, end)));
        }
        Ok(parts)
    }

    /// The end of `whole` that can still be erased. The words before it, which say what has happened, stay.
    pub(super) fn erasable_end(&self, part: &Part, whole: &str) -> Option<String> {
        self.without_own_words(part, whole)
            .filter(|end| whole.ends_with(end.as_str()) && !looks_like_marker(end))
    }

    fn without_own_words(&self, part: &Part, whole: &str) -> Option<String> {
        if let Self::Event(event) = self {
            let detail = event.detail();
            return detail.text.or(detail.note);
        }
        if let Part::Step(index) = part {
            let request = self.request()?;
            return step_text(request, request.steps.get(*index)?).map(str::to_owned);
        }
        Some(whole.to_owned())
    }
}
