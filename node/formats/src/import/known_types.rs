//! Gives imported text the type that its key is known to have, for the node and the plugin alike.
//!
//! A dotenv file cannot tell `50` from `"50"`, and no format can mark a secret reference. Without this step, an import
//! would turn such keys into text.

use confman_core::ids::ConfigKey;
use confman_core::value::{ConfigValue, ValueType};

use super::{Entry, ImportResult};
use crate::format::Format;
use crate::message::Message;
use crate::options::NumberMode;
use crate::value::find_respelled_numbers;
use crate::write::to_flat_text;

/// The effective value of an imported key.
#[derive(Clone, Debug)]
pub struct LiveValue {
    pub value_type: ValueType,
    /// `None` for a secret, or if it cannot be the imported value.
    pub value: Option<ConfigValue>,
}

impl ImportResult {
    /// Converts each text to the type of its `live` value, if it can be read as one, unless the schemas prefer another.
    /// `mismatch` is 0 for a value whose type they accept, and greater the more clearly they refuse it.
    ///
    /// Returns a warning for each number that is stored with other digits than it was written with.
    pub fn apply_known_types(
        &mut self,
        live: impl Fn(&ConfigKey) -> Option<LiveValue>,
        mismatch: impl Fn(&ConfigKey, &ConfigValue) -> u8,
    ) -> Vec<Message> {
        let mut messages = Vec::new();
        for (key, entry) in &mut self.entries {
            if entry.value.value_type() != ValueType::String {
                continue;
            }
            let text = to_flat_text(&entry.value);
            let live = live(key);
            let live_type = live.as_ref().map(|live| live.value_type);
            let live_value = live.and_then(|live| live.value);
            if let Some(same) = live_value.filter(|value| is_unchanged(value, &text, entry.format)) {
                entry.value = same;
                continue;
            }

            let mut candidates = other_readings(entry, &text, live_type, self.numbers);
            if candidates.is_empty() {
                continue;
            }
            // Among those that fit the schemas equally well, the first wins: the live type, and then text.
            candidates.insert(0, entry.value.clone());
            candidates.sort_by_key(|value| Some(value.value_type()) != live_type);
            if let Some(chosen) = candidates.into_iter().min_by_key(|value| mismatch(key, value)) {
                entry.value = chosen;
            }

            if self.numbers.is_none() && entry.value.json_string().is_none() && changes_digits(&text) {
                let message = Message::warning("a number is stored in its shortest form, as 1.1 for 1.10")
                    .suggest("numbers", "text", "keeps such numbers as text, as written")
                    .suggest("numbers", "number", "reads them as decimal numbers");
                messages.push(message.for_key(key.as_str()));
            }
        }
        messages
    }
}

/// Returns whether `text` is what exporting `live` to `format` produces.
fn is_unchanged(live: &ConfigValue, text: &str, format: Format) -> bool {
    let has_no_type = live.json_string().is_some() || !format.is_typed();
    let is_same_file = is_verbatim(format) && live.canonical_bytes() == text.as_bytes();
    is_same_file || (has_no_type && to_flat_text(live) == text)
}

/// Returns whether the values of `format` are files, of which every byte counts.
fn is_verbatim(format: Format) -> bool {
    matches!(format, Format::Raw | Format::ConfigMap | Format::Consul)
}

fn changes_digits(json: &str) -> bool {
    !find_respelled_numbers(json).is_empty()
}

/// Returns the values other than text that `text` can stand for, and that the entry's format cannot express.
fn other_readings(
    entry: &Entry,
    text: &str,
    live_type: Option<ValueType>,
    numbers: Option<NumberMode>,
) -> Vec<ConfigValue> {
    let mut readings: Vec<ConfigValue> = ConfigValue::from_reference(text).into_iter().collect();

    // Many words are valid base64, so only the live value can say that this one is meant as such.
    if live_type == Some(ValueType::Binary) && !is_verbatim(entry.format) {
        readings.extend(ConfigValue::from_base64(text).ok());
    }

    if !entry.format.is_typed() {
        // Python and .NET write `True`.
        let boolean = ["true", "false"]
            .into_iter()
            .find(|word| text.eq_ignore_ascii_case(word));
        let json = ConfigValue::from_json_text(boolean.unwrap_or(text)).ok();
        readings.extend(json.filter(|value| {
            let loses_bytes = is_verbatim(entry.format) && to_flat_text(value) != text;
            let loses_digits = numbers == Some(NumberMode::Text) && changes_digits(text);
            value.value_type() != ValueType::String && !loses_bytes && !loses_digits
        }));
    }
    readings
}
