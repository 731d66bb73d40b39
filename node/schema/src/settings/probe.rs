//! Validates one setting, in a document that has nothing else, and keeps only the faults of that setting.
//!
//! For example, `server.port` with the text `80` is validated as `{"server": {"port": 80}}`. That document lacks all
//! other settings, so errors about its objects, such as a missing `required` member, are ignored.

use jsonschema::error::ValidationErrorKind;
use jsonschema::{ValidationError, Validator};
use serde_json::{Number, Value};

use crate::budget::charge;
use crate::compact::CompactJson;
use crate::fault::Fault;
use crate::metered::{MeteredJson, MeteredNode};
use crate::outline::{Expected, Place};

const STEPS_PER_LEVEL: u64 = 64;

/// Returns the faults of `text` at `place`, once it is converted to the expected type as Spring would.
pub(crate) fn find_faults(validator: &Validator<MeteredJson>, place: &Place, text: &str) -> Vec<Fault> {
    charge(STEPS_PER_LEVEL * place.steps.len() as u64 + text.len() as u64);
    let conversions = if place.expected == Expected::Text {
        [None, None]
    } else {
        [to_number(text), to_boolean(text)]
    };
    for converted in conversions.into_iter().flatten() {
        let faults = validate(validator, place, converted);
        // The outline cannot tell which of several patterns applies, so text may be expected after all.
        if faults.iter().all(|fault| fault.keyword != "type") {
            return faults;
        }
    }
    validate(validator, place, Value::from(text))
}

fn to_number(text: &str) -> Option<Value> {
    let text = text.trim().to_ascii_lowercase();
    if let Some(digits) = text.strip_prefix("0x") {
        return i64::from_str_radix(digits, 16).ok().map(Value::from);
    }
    if let Ok(integer) = text.parse::<i64>() {
        return Some(Value::from(integer));
    }
    Number::from_f64(text.parse().ok()?).map(Value::Number)
}

fn to_boolean(text: &str) -> Option<Value> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Some(Value::Bool(true)),
        "false" | "no" | "off" | "0" => Some(Value::Bool(false)),
        _ => None,
    }
}

fn validate(validator: &Validator<MeteredJson>, place: &Place, value: Value) -> Vec<Fault> {
    let document = CompactJson::from(&place.wrap(value));
    let root = MeteredNode::at_content_depth(document.root(), Some(1));
    let mut faults = Vec::new();
    if validator.is_valid(root) {
        return faults;
    }
    for error in validator.iter_errors(root) {
        if is_about_setting(&error, place.steps.len()) {
            faults.extend(Fault::from_error(document.root(), &error));
        }
    }
    faults
}

/// Returns whether the value at `depth` causes `error` whatever the other settings are.
///
/// That holds for an error on the value itself, unless it depends on an enclosing `if`. It holds for an enclosing
/// `anyOf` or `oneOf` if some alternative refuses the value, and each of the others does so too or has a type error.
fn is_about_setting(error: &ValidationError<'_>, depth: usize) -> bool {
    if error.instance_path().as_str().matches('/').count() == depth {
        return !depends_on_condition(error.evaluation_path().as_str());
    }
    let (ValidationErrorKind::AnyOf { context } | ValidationErrorKind::OneOfNotValid { context }) = error.kind() else {
        return false;
    };
    // An optional object is often written as that object or null.
    let mut is_refused = false;
    for alternative in context {
        if alternative.iter().any(|inner| is_about_setting(inner, depth)) {
            is_refused = true;
        } else if !alternative
            .iter()
            .any(|inner| matches!(inner.kind(), ValidationErrorKind::Type { .. }))
        {
            return false;
        }
    }
    is_refused
}

/// Returns whether `keywords` pass an `if` of an enclosing object, which has not seen that object's other members.
pub(crate) fn depends_on_condition(keywords: &str) -> bool {
    let mut is_conditional = false;
    let mut tokens = keywords.split('/');
    while let Some(token) = tokens.next() {
        match token {
            "then" | "else" => is_conditional = true,
            "properties" | "patternProperties" | "additionalProperties" | "items" if is_conditional => return true,
            "properties" | "patternProperties" => {
                // The next token is a name.
                tokens.next();
            }
            _ => {}
        }
    }
    false
}
