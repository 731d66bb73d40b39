//! Parses and checks the seven `x-confman-*` keywords, and turns them into per-key rules.

use std::collections::BTreeMap;

use confman_core::canonical_json::canonical_json;
use confman_core::schema::{KeyRules, MAX_ALLOWED_VALUES, MAX_DESCRIPTION_BYTES, MAX_ROTATION_DAYS};
use jsonschema::paths::Location;
use jsonschema::{Keyword, ValidationError};
use serde_json::{Map, Value};

use super::budget::charge;
use super::compact::JsonKind;
use super::error::{SchemaError, SchemaErrorKind, truncate_for_error};
use super::metered::{MeteredJson, MeteredNode};
use super::pointer::join;

/// The only `x-confman-*` keyword that may appear at any depth of a value, not only on a key.
pub(super) const ALLOWED_VALUES: &str = "x-confman-allowed-values";
/// The keyword that marks a key as accepting no new values.
pub const DEPRECATED: &str = "x-confman-deprecated";
pub const ENCRYPTED: &str = "x-confman-encrypted";
/// The keyword that marks a key as settable only once.
pub const IMMUTABLE: &str = "x-confman-immutable";
const ROTATION_DAYS: &str = "x-confman-rotation-days";
pub const SECRET_REF: &str = "x-confman-secret-ref";
pub const SENSITIVE: &str = "x-confman-sensitive";

/// Returns true if `name` starts with `x-confman`. Ignores case and treats `_` as `-`, so that a misspelt keyword is
/// rejected rather than ignored.
pub(super) fn is_confman_keyword(name: &str) -> bool {
    name.get(..9)
        .is_some_and(|start| start.to_ascii_lowercase().replace('_', "-") == "x-confman")
}

/// Checks the `x-confman-*` keywords of one subschema and returns the rules that they define.
pub(super) fn parse_key_rules(members: &Map<String, Value>, pointer: &str) -> Result<KeyRules, SchemaError> {
    let mut rules = KeyRules::default();
    for (name, value) in members.iter().filter(|(name, _)| is_confman_keyword(name)) {
        let keyword_pointer = join(pointer, name);
        let type_error = |wanted| {
            let keyword = name.clone();
            SchemaError::new(&keyword_pointer, SchemaErrorKind::Shape { keyword, wanted })
        };
        let flag = || value.as_bool().ok_or_else(|| type_error("true or false"));
        match name.as_str() {
            ENCRYPTED => rules.encrypted = flag()?,
            SENSITIVE => rules.sensitive = flag()?,
            SECRET_REF => rules.secret_ref = flag()?,
            IMMUTABLE => rules.immutable = flag()?,
            DEPRECATED => {
                let message = value.as_str().filter(|message| is_valid_description(message));
                let wanted = "a string of 1 to 1024 bytes that says what to use instead";
                rules.deprecated = Some(message.ok_or_else(|| type_error(wanted))?.to_owned());
            }
            ROTATION_DAYS => {
                let days = value.as_u64().and_then(|days| u32::try_from(days).ok());
                let days = days.filter(|days| (1..=MAX_ROTATION_DAYS).contains(days));
                rules.rotation_days = Some(days.ok_or_else(|| type_error("a whole number of days from 1 to 36500"))?);
            }
            ALLOWED_VALUES => {
                parse_allowed_values(value)
                    .ok_or_else(|| type_error("an object of 1 to 500 values, each with its description"))?;
            }
            unknown => Err(SchemaError::new(
                &keyword_pointer,
                SchemaErrorKind::UnknownKeyword(truncate_for_error(unknown)),
            ))?,
        }
    }
    Ok(rules)
}

fn is_valid_description(text: &str) -> bool {
    (1..=MAX_DESCRIPTION_BYTES).contains(&text.len())
}

/// Parses `x-confman-allowed-values` into a map from value to description. Returns `None` if it is malformed.
fn parse_allowed_values(value: &Value) -> Option<BTreeMap<String, String>> {
    let members = value.as_object()?;
    if !(1..=MAX_ALLOWED_VALUES).contains(&members.len()) {
        return None;
    }
    let choices = members.iter().map(|(value, text)| {
        let text = text.as_str().filter(|text| text.len() <= MAX_DESCRIPTION_BYTES)?;
        Some((value.clone(), text.to_owned()))
    });
    choices.collect()
}

/// Returns the first `x-confman-*` keyword in `members` that satisfies `predicate`.
pub(super) fn find_keyword(members: &Map<String, Value>, predicate: fn(&str) -> bool) -> Option<&str> {
    let mut names = members.keys().map(String::as_str);
    names.find(|name| is_confman_keyword(name) && predicate(name))
}

/// Implements `x-confman-allowed-values` for the validator. The error message carries the allowed values as JSON.
struct AllowedValues {
    choices: BTreeMap<String, String>,
    json: String,
}

impl<'i> Keyword<'i, MeteredJson> for AllowedValues {
    fn validate(&self, instance: MeteredNode<'i>) -> Result<(), ValidationError<'i>> {
        if self.is_valid(instance) {
            return Ok(());
        }
        charge(self.json.len() as u64);
        Err(ValidationError::custom(&self.json))
    }

    fn is_valid(&self, instance: MeteredNode<'i>) -> bool {
        let value = instance.read();
        match value.kind() {
            JsonKind::String(text) => self.choices.contains_key(text),
            // Compare the canonical form, which users see: `0.000001`, not `1e-6`.
            JsonKind::Null | JsonKind::Bool(_) | JsonKind::Number(_) => {
                self.choices.contains_key(&canonical_json(&value))
            }
            JsonKind::Array(_) | JsonKind::Object(_) => false,
        }
    }
}

pub(super) fn compile_allowed_values<'a>(
    _parent: &'a Map<String, Value>,
    value: &'a Value,
    _location: Location,
) -> Result<Box<dyn for<'i> Keyword<'i, MeteredJson>>, ValidationError<'a>> {
    let choices = parse_allowed_values(value).ok_or_else(|| ValidationError::schema("not a map of values"))?;
    let json = value.to_string();
    Ok(Box::new(AllowedValues { choices, json }))
}
