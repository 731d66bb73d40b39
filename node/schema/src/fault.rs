//! Describes the validator's errors without quoting the offending value, whether they are in a namespace's values or in
//! a file that one of them holds.
//!
//! A `Fault` is one such description. `findings` turns it into the `Violation` that users see. A change is refused only
//! for the faults that it adds, so each fault has a fingerprint by which it is recognized in the values before the
//! change.

use std::collections::BTreeMap;

use confman_core::canonical_json::canonical_json;
use confman_core::digest::Digest;
use jsonschema::ValidationError;
use jsonschema::error::{TypeKind, ValidationErrorKind};
use serde::{Deserialize, Serialize};

use super::budget::charge;
use super::compact::JsonRef;
use super::metered::ERROR_BYTES;
use super::pointer::join;
use super::vocabulary::CONTENT_KEYWORD;

/// A violation before it is masked and truncated.
#[derive(Serialize, Deserialize)]
pub(super) struct Fault {
    pub(super) pointer: String,
    pub(super) keyword: String,
    pub(super) message: String,
    /// For `x-confman-allowed-values`, each allowed value with its description. Otherwise empty.
    pub(super) choices: BTreeMap<String, String>,
    /// The line in the outermost file, if the fault is in one.
    pub(super) line: Option<usize>,
    /// A digest that is equal for the same fault before and after a change. It does not cover the line.
    pub(super) fingerprint: Digest,
}

impl Fault {
    /// Creates a fault of a whole text, which counts as the same for as long as its `cause` is.
    pub(super) fn new(keyword: &str, message: &str, cause: &[u8]) -> Self {
        Self {
            pointer: String::new(),
            keyword: keyword.to_owned(),
            message: message.to_owned(),
            choices: BTreeMap::new(),
            line: None,
            fingerprint: Digest::of_canonical(&(keyword, Digest::of(cause))),
        }
    }

    /// Converts an error in `json` into one fault for each unexpected property that it names, or else a single one.
    pub(super) fn from_error(json: JsonRef<'_>, error: &ValidationError<'_>) -> Vec<Self> {
        if let Some(fault) = Self::from_content_error(error) {
            return vec![fault];
        }
        let pointer = error.instance_path().as_str();
        let rule = error.schema_path().as_str();
        let value = fingerprint_includes_value(error).then(|| {
            let text = canonical_json(&offending_value(json, error));
            charge(text.len() as u64);
            Digest::of(text.as_bytes())
        });
        let problems = match unexpected_properties(json, error) {
            Some(names) => {
                let text = "is not a property that the schema knows";
                let to_problem = |name: &String| (join(pointer, name), text.to_owned());
                names.iter().map(to_problem).collect()
            }
            None => vec![(pointer.to_owned(), describe_error(error))],
        };
        let to_fault = |(pointer, message): (String, String)| {
            let choices = allowed_values_from_error(error);
            charge(ERROR_BYTES * (1 + choices.len() as u64) + (pointer.len() + rule.len() + message.len()) as u64);
            Self {
                fingerprint: Digest::of_canonical(&(&pointer, rule, &message, value)),
                pointer,
                keyword: violated_keyword(error),
                message,
                choices,
                line: None,
            }
        };
        problems.into_iter().map(to_fault).collect()
    }

    /// Wraps a fault in a file as an error of the text that holds the file. A custom error can carry only a message.
    pub(super) fn to_error(&self) -> ValidationError<'static> {
        let message = canonical_json(self);
        charge(ERROR_BYTES + message.len() as u64);
        ValidationError::custom(message)
    }

    /// Reverses [`Self::to_error`], and puts the location of the text before the path in the file.
    fn from_content_error(error: &ValidationError<'_>) -> Option<Self> {
        let ValidationErrorKind::Custom { keyword, message } = error.kind() else {
            return None;
        };
        if keyword != CONTENT_KEYWORD {
            return None;
        }
        let mut fault: Self = serde_json::from_str(message).ok()?;
        let pointer = error.instance_path().as_str();
        let rule = error.schema_path().as_str();
        charge((pointer.len() + rule.len() + message.len()) as u64);
        fault.pointer.insert_str(0, pointer);
        fault.fingerprint = Digest::of_canonical(&(pointer, rule, fault.fingerprint));
        Some(fault)
    }
}

/// Returns the value that `error` is about. If the schema allows no properties, returns the first property's value.
fn offending_value<'o>(json: JsonRef<'o>, error: &ValidationError<'_>) -> Option<JsonRef<'o>> {
    let value = json.pointer(error.instance_path().as_str())?;
    let first = value.as_object().and_then(|mut members| Some(members.next()?.1));
    first.filter(|_| is_no_properties_error(error)).or(Some(value))
}

/// Returns the properties that `error` reports as unexpected. If a schema allows no properties, the validator names
/// none, so they are read from the object.
fn unexpected_properties(json: JsonRef<'_>, error: &ValidationError<'_>) -> Option<Vec<String>> {
    if let ValidationErrorKind::AdditionalProperties { unexpected }
    | ValidationErrorKind::UnevaluatedProperties { unexpected } = error.kind()
    {
        return Some(unexpected.clone());
    }
    if !is_no_properties_error(error) {
        return None;
    }
    let members = json.pointer(error.instance_path().as_str())?.as_object()?;
    Some(members.map(|(name, _)| name.to_owned()).collect())
}

/// Returns true if `error` comes from `additionalProperties: false` with no other property keyword next to it.
fn is_no_properties_error(error: &ValidationError<'_>) -> bool {
    let parent = error.schema_path().as_str().strip_suffix("/additionalProperties");
    // Exclude a property that is itself named `additionalProperties` and has the schema `false`.
    let is_property = parent.is_some_and(|parent| parent.ends_with("/properties"))
        && error.instance_path().as_str().ends_with("/additionalProperties");
    matches!(error.kind(), ValidationErrorKind::FalseSchema) && parent.is_some() && !is_property
}

/// Returns true if a different value at the same location counts as a different violation. Returns false for the
/// namespace root, whose value differs after every change, and for errors that name the exact fault, such as a missing
/// or extra property.
fn fingerprint_includes_value(error: &ValidationError<'_>) -> bool {
    let names_fault = matches!(
        error.kind(),
        ValidationErrorKind::Required { .. }
            | ValidationErrorKind::AdditionalProperties { .. }
            | ValidationErrorKind::UnevaluatedProperties { .. }
            | ValidationErrorKind::PropertyNames { .. }
            | ValidationErrorKind::MinProperties { .. }
            | ValidationErrorKind::MaxProperties { .. }
            | ValidationErrorKind::MinItems { .. }
            | ValidationErrorKind::MaxItems { .. }
    );
    !error.instance_path().as_str().is_empty() && !names_fault
}

fn violated_keyword(error: &ValidationError<'_>) -> String {
    if is_no_properties_error(error) {
        return "additionalProperties".to_owned();
    }
    if matches!(error.kind(), ValidationErrorKind::FalseSchema) {
        return "false".to_owned();
    }
    // Some keywords share an error kind, so the schema path is needed to distinguish them.
    let last = error.schema_path().as_str().rsplit('/').next();
    let last = last.filter(|last| ["dependencies", "dependentRequired", "minContains", "maxContains"].contains(last));
    last.unwrap_or(error.kind().keyword()).to_owned()
}

fn allowed_values_from_error(error: &ValidationError<'_>) -> BTreeMap<String, String> {
    let ValidationErrorKind::Custom { message, .. } = error.kind() else {
        return BTreeMap::new();
    };
    serde_json::from_str(message).unwrap_or_default()
}

/// Describes `error` from the schema and property names only. The message never contains the value.
fn describe_error(error: &ValidationError<'_>) -> String {
    match error.kind() {
        ValidationErrorKind::Required { property } => format!("{property} is required"),
        ValidationErrorKind::Type { kind } => match kind {
            TypeKind::Single(expected) => format!("is not of type {expected}"),
            TypeKind::Multiple(expected) => {
                let expected: Vec<_> = expected.iter().map(|expected| expected.to_string()).collect();
                format!("is not of type {}", expected.join(" or "))
            }
        },

        ValidationErrorKind::Pattern { pattern } => format!("does not match {pattern:?}"),
        ValidationErrorKind::Format { format } => format!("is not a valid {format}"),
        ValidationErrorKind::Enum { options } => format!("is not one of {options}"),
        ValidationErrorKind::Constant { expected_value } => format!("is not {expected_value}"),

        ValidationErrorKind::Minimum { limit } => format!("is less than {limit}"),
        ValidationErrorKind::Maximum { limit } => format!("is greater than {limit}"),
        ValidationErrorKind::ExclusiveMinimum { limit } => format!("is not greater than {limit}"),
        ValidationErrorKind::ExclusiveMaximum { limit } => format!("is not less than {limit}"),
        ValidationErrorKind::MultipleOf { multiple_of } => format!("is not a multiple of {multiple_of}"),

        ValidationErrorKind::MinLength { limit } => format!("has fewer than {limit} characters"),
        ValidationErrorKind::MaxLength { limit } => format!("has more than {limit} characters"),
        ValidationErrorKind::MinItems { limit } => format!("has fewer than {limit} items"),
        ValidationErrorKind::MaxItems { limit } => format!("has more than {limit} items"),
        ValidationErrorKind::MinProperties { limit } => format!("has fewer than {limit} properties"),
        ValidationErrorKind::MaxProperties { limit } => format!("has more than {limit} properties"),
        ValidationErrorKind::UniqueItems => "has an item twice".to_owned(),
        ValidationErrorKind::Contains => "does not contain as many of the items as it must".to_owned(),

        ValidationErrorKind::AnyOf { .. } => "satisfies none of the alternatives of anyOf".to_owned(),
        ValidationErrorKind::OneOfNotValid { .. } => "satisfies none of the alternatives of oneOf".to_owned(),
        ValidationErrorKind::OneOfMultipleValid { .. } => "satisfies several alternatives of oneOf".to_owned(),
        ValidationErrorKind::Not { .. } => "satisfies what the schema excludes with not".to_owned(),
        ValidationErrorKind::FalseSchema => "is not allowed here".to_owned(),

        ValidationErrorKind::PropertyNames { error } => {
            let name = error.instance().as_str().unwrap_or_default();
            format!("the name {name:?} {}", describe_error(error))
        }
        ValidationErrorKind::Custom { .. } => "not one of the allowed values".to_owned(),
        ValidationErrorKind::AdditionalItems { limit } => format!("has more than {limit} items"),

        kind @ (ValidationErrorKind::AdditionalProperties { .. }
        | ValidationErrorKind::BacktrackLimitExceeded { .. }
        | ValidationErrorKind::RegexEngineFailure { .. }
        | ValidationErrorKind::ContentEncoding { .. }
        | ValidationErrorKind::ContentMediaType { .. }
        | ValidationErrorKind::FromUtf8 { .. }
        | ValidationErrorKind::UnevaluatedItems { .. }
        | ValidationErrorKind::UnevaluatedProperties { .. }
        | ValidationErrorKind::Referencing(_)) => format!("does not satisfy {}", kind.keyword()),
    }
}
