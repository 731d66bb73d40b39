//! Lists the parts of a row that an erasure can name as places.

use std::collections::BTreeMap;

use super::Row;
use crate::audit::step_text;
use crate::erasure::{Part, looks_like_marker};
use crate::ids::ConfigKey;
use crate::outcome::Outcome;
use crate::publish_request::PublishRequest;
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
    pub(crate) fn has_part(&mut self, part: &Part) -> bool {
        self.value_parts().iter().any(|(found, ..)| found == part) || self.text_parts().contains_key(part)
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

    /// The end of each text that can still be erased. The words before it, which say what has happened, stay.
    pub(super) fn text_parts(&mut self) -> BTreeMap<Part, String> {
        let texts = self.named_texts_mut().into_iter();
        let texts: Vec<(Part, String)> = texts.map(|(part, text)| (part, text.clone())).collect();
        let mut parts = BTreeMap::new();
        for (part, whole) in texts {
            if let Some(end) = self.without_own_words(&part, &whole)
                && whole.ends_with(&end)
                && !looks_like_marker(&end)
            {
                parts.insert(part, end);
            }
        }
        parts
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
