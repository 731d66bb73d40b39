//! From the errors of the validator to violations: comparable, bounded, and without the values.

use std::collections::BTreeMap;

use confman_core::canonical_json::canonical_json;
use confman_core::digest::Digest;
use confman_core::schema::{KeyRules, MAX_VIOLATION_TEXT_BYTES, Violation};
use jsonschema::ValidationError;
use jsonschema::error::{TypeKind, ValidationErrorKind};
use serde_json::Value;

use super::budget::{self, Budget, Exhausted, charge};
use super::compile::CompiledSchema;
use super::metered::{ERROR_BYTES, MeteredNode};
use super::object::NamespaceObject;
use super::pointer::join;

/// Keyword of the violation that says that a value is too large for the schema.
pub(super) const TOO_LARGE: &str = "too-large-for-schema";

/// One violation of a state, and what makes it the same as another one.
pub(super) struct Finding {
    /// Equal for the same violation before and after a change.
    pub(super) identity: Digest,
    pub(super) violation: Violation,
}

/// What one schema finds in an object.
pub(super) enum Findings {
    /// No violation.
    None,
    /// Each violation.
    Listed(Vec<Finding>),
    /// There is one at least, or it would take too long to know; this says so.
    BudgetExceeded(Violation),
}

/// What all schemas together ask of a key.
type RuleLookup<'r> = &'r dyn Fn(&str) -> KeyRules;

/// Judges `object`.
pub(super) fn validate(schema: &CompiledSchema, object: &NamespaceObject, rules: RuleLookup<'_>) -> Findings {
    validate_within(Budget::Quick, schema, object, rules)
        .or_else(|_| validate_within(Budget::Full, schema, object, rules))
        .unwrap_or_else(|why| Findings::BudgetExceeded(too_large_violation(why)))
}

/// True if [`validate`] takes next to no time.
pub(super) fn is_quick(schema: &CompiledSchema, object: &NamespaceObject, rules: RuleLookup<'_>) -> bool {
    validate_within(Budget::Quick, schema, object, rules).is_ok()
}

fn validate_within(
    budget: Budget,
    schema: &CompiledSchema,
    object: &NamespaceObject,
    rules: RuleLookup<'_>,
) -> Result<Findings, &'static str> {
    let (validator, root) = (schema.validator(), MeteredNode::root(object.json()));
    let is_valid = budget.run(|| validator.is_valid(root)).map_err(|Exhausted| {
        "the values are too large to validate against this schema; long strings under repetitions like {900} cost most"
    })?;
    if is_valid {
        return Ok(Findings::None);
    }
    let found = budget.run(|| {
        budget::start_collecting_errors();
        let (mut rules_by_key, mut found) = (BTreeMap::new(), Vec::new());
        for error in validator.iter_errors(root) {
            let key = key_from_pointer(error.instance_path().as_str());
            let look_up_rules = || key.as_deref().map(rules).unwrap_or_default();
            let rules = rules_by_key.entry(key.clone()).or_insert_with(look_up_rules);
            found.extend(to_findings(object, key.as_deref(), rules, &error));
        }
        found
    });
    let found = found.map_err(|Exhausted| "the values violate the schema, and are too large to list the violations")?;
    Ok(if found.is_empty() {
        Findings::None
    } else {
        Findings::Listed(found)
    })
}

fn too_large_violation(message: &str) -> Violation {
    Violation {
        pointer: String::new(),
        keyword: TOO_LARGE.to_owned(),
        message: message.to_owned(),
        choices: BTreeMap::new(),
    }
}

/// The findings of one error in `key`; several where it names several properties, none where a reference stands for the value.
fn to_findings(
    object: &NamespaceObject,
    key: Option<&str>,
    rules: &KeyRules,
    error: &ValidationError<'_>,
) -> Vec<Finding> {
    let pointer = error.instance_path().as_str();
    if let Some((_, form)) = key.and_then(|key| object.get(key)) {
        let is_about_shape = !matches!(error.kind(), ValidationErrorKind::FalseSchema);
        if is_about_shape && form.is_placeholder(rules) {
            return Vec::new();
        }
    }
    let keyword = keyword(error);
    let value = identity_includes_value(error).then(|| {
        let text = canonical_json(&offending_value(object, error));
        charge(text.len() as u64);
        Digest::of(text.as_bytes())
    });
    let faults = match unexpected_properties(object, error) {
        Some(names) => {
            let fault = |name: &String| {
                (
                    join(pointer, name),
                    "is not a property that the schema knows".to_owned(),
                )
            };
            names.iter().map(fault).collect()
        }
        None => vec![(pointer.to_owned(), message(error))],
    };
    let finding = |(pointer, message): (String, String)| {
        let (rule, choices) = (error.schema_path().as_str(), choices(error));
        charge(ERROR_BYTES * (1 + choices.len() as u64) + (pointer.len() + rule.len() + message.len()) as u64);
        let identity = Digest::of_canonical(&(&pointer, rule, &message, value));
        let violation = build_violation(&pointer, &keyword, message, choices, rules);
        Finding { identity, violation }
    };
    faults.into_iter().map(finding).collect()
}

/// The value that an error is about; where no property is allowed, that of the first one.
fn offending_value<'o>(object: &'o NamespaceObject, error: &ValidationError<'_>) -> Option<&'o Value> {
    let value = object.json().pointer(error.instance_path().as_str())?;
    let first = value.as_object().and_then(|members| members.values().next());
    first.filter(|_| allows_no_property(error)).or(Some(value))
}

/// The properties that an error names as unexpected. Where a schema allows none at all, the validator names none.
fn unexpected_properties(object: &NamespaceObject, error: &ValidationError<'_>) -> Option<Vec<String>> {
    if let ValidationErrorKind::AdditionalProperties { unexpected }
    | ValidationErrorKind::UnevaluatedProperties { unexpected } = error.kind()
    {
        return Some(unexpected.clone());
    }
    if !allows_no_property(error) {
        return None;
    }
    let members = object.json().pointer(error.instance_path().as_str())?.as_object()?;
    Some(members.keys().cloned().collect())
}

/// True for `additionalProperties: false` beside no other keyword for properties.
fn allows_no_property(error: &ValidationError<'_>) -> bool {
    let parent = error.schema_path().as_str().strip_suffix("/additionalProperties");
    // Not a property of that name whose schema is false.
    let is_property = parent.is_some_and(|parent| parent.ends_with("/properties"))
        && error.instance_path().as_str().ends_with("/additionalProperties");
    matches!(error.kind(), ValidationErrorKind::FalseSchema) && parent.is_some() && !is_property
}

/// The violation as people see it: cut to its limits, and without what would tell a hidden value.
fn build_violation(
    pointer: &str,
    keyword: &str,
    message: String,
    choices: BTreeMap<String, String>,
    rules: &KeyRules,
) -> Violation {
    let (pointer, message) = match pointer.get(1..).and_then(|rest| rest.split('/').next()) {
        Some(key) if rules.is_hidden() => (
            format!("/{key}"),
            format!("does not satisfy {keyword}; the value is hidden"),
        ),
        Some(_) | None => (pointer.to_owned(), message),
    };
    Violation {
        pointer: truncate_text(pointer),
        keyword: keyword.to_owned(),
        message: truncate_text(message),
        choices,
    }
}

/// At most [`MAX_VIOLATION_TEXT_BYTES`], on a whole character.
fn truncate_text(mut text: String) -> String {
    if text.len() > MAX_VIOLATION_TEXT_BYTES {
        let end = '…';
        text.truncate(text.floor_char_boundary(MAX_VIOLATION_TEXT_BYTES - end.len_utf8()));
        text.push(end);
    }
    text
}

/// First token of a pointer, unescaped; none for the namespace.
fn key_from_pointer(pointer: &str) -> Option<String> {
    let token = pointer.strip_prefix('/')?.split('/').next()?;
    Some(token.replace("~1", "/").replace("~0", "~"))
}

/// Whether another value at the same place would be another violation. Not for the namespace as a whole, which changes
/// with every change, and not where the fault is named exactly: a property too many or one that is missing.
fn identity_includes_value(error: &ValidationError<'_>) -> bool {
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

fn keyword(error: &ValidationError<'_>) -> String {
    if allows_no_property(error) {
        return "additionalProperties".to_owned();
    }
    if matches!(error.kind(), ValidationErrorKind::FalseSchema) {
        return "false".to_owned();
    }
    // Some keywords share a kind of error; the place in the schema names the right one.
    let last = error.schema_path().as_str().rsplit('/').next();
    let last = last.filter(|last| ["dependencies", "dependentRequired", "minContains", "maxContains"].contains(last));
    last.unwrap_or(error.kind().keyword()).to_owned()
}

fn choices(error: &ValidationError<'_>) -> BTreeMap<String, String> {
    let ValidationErrorKind::Custom { message, .. } = error.kind() else {
        return BTreeMap::new();
    };
    serde_json::from_str(message).unwrap_or_default()
}

/// What is wrong, in words of the schema only: never with the value.
fn message(error: &ValidationError<'_>) -> String {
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
            format!("the name {name:?} {}", message(error))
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
