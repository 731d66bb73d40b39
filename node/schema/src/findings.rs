//! Runs the validator and converts its errors into violations. Violations are bounded in size, never contain the
//! offending value, and can be compared before and after a change.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::canonical_json::canonical_json;
use confman_core::digest::Digest;
use confman_core::schema::{KeyRules, MAX_VIOLATION_TEXT_BYTES, Violation};
use jsonschema::ValidationError;
use jsonschema::error::{TypeKind, ValidationErrorKind};

use super::budget::{self, Budget, BudgetExhausted, charge};
use super::compact::JsonRef;
use super::compile::SizedValidator;
use super::compiled::CompiledSchema;
use super::metered::{ERROR_BYTES, MeteredNode};
use super::object::{NamespaceDocument, ValueForm};
use super::pointer::join;

/// The keyword reported when validation exceeds its budget.
const TOO_LARGE_KEYWORD: &str = "too-large-for-schema";
/// The validator holds all errors at once, at about 300 bytes each, and a value can have 500,000. More than this many are
/// collected only if that can decide whether a change is accepted.
const MAX_LISTED_ERRORS: u64 = 50_000;

/// A violation, with a fingerprint that shows whether it already existed before a change.
struct Finding {
    /// A digest that is equal for the same violation before and after a change.
    fingerprint: Digest,
    violation: Violation,
}

/// The stage at which a validation ran out of budget.
enum Exhausted {
    Validating,
    Listing,
}

type RuleLookup<'r> = &'r (dyn Fn(&str) -> KeyRules + Sync);

/// Returns the violations of `schema` in `after` that are not in `before`. If the budget runs out, returns one violation
/// that says so.
pub(super) fn new_violations(
    schema: &CompiledSchema,
    before: Option<&NamespaceDocument>,
    after: &NamespaceDocument,
    rules: RuleLookup<'_>,
) -> Vec<Violation> {
    let Ok(validator) = &schema.validator() else {
        return vec![too_large_violation("the schema cannot be compiled again")];
    };
    let validation = Validation {
        schema,
        validator,
        rules,
    };
    let existing = LazyCell::new(|| {
        let found = before.and_then(|before| validation.find(before, u64::MAX).ok());
        let fingerprints = found.into_iter().flatten().map(|finding| finding.fingerprint);
        fingerprints.collect::<BTreeSet<_>>()
    });
    let found = match validation.find(after, MAX_LISTED_ERRORS) {
        Err(Exhausted::Listing) if !validation.has_new_finding(after, &existing) => validation.find(after, u64::MAX),
        found => found,
    };
    match found {
        Ok(found) => {
            let new = found.into_iter().filter(|it| !existing.contains(&it.fingerprint));
            new.map(|finding| finding.violation).collect()
        }
        Err(Exhausted::Validating) => vec![too_large_violation(
            "the values are too large to validate against this schema; long strings under repetitions like {900} cost most",
        )],
        Err(Exhausted::Listing) => vec![too_large_violation(
            "the values violate the schema, and are too large to list the violations",
        )],
    }
}

/// Returns the fingerprints of all findings in `object`, or `None` if the budget runs out.
#[cfg(test)]
pub(super) fn fingerprints(
    schema: &CompiledSchema,
    object: &NamespaceDocument,
    rules: RuleLookup<'_>,
) -> Option<BTreeSet<Digest>> {
    let validator = &schema.validator().ok()?;
    let validation = Validation {
        schema,
        validator,
        rules,
    };
    let found = validation.find(object, u64::MAX).ok()?;
    Some(found.into_iter().map(|finding| finding.fingerprint).collect())
}

/// Returns true if `object` can be validated within the quick budget.
pub(super) fn fits_quick_budget(schema: &CompiledSchema, object: &NamespaceDocument, rules: RuleLookup<'_>) -> bool {
    schema.cached_validator().as_deref().is_some_and(|validator| {
        let validation = Validation {
            schema,
            validator,
            rules,
        };
        validation.find_within(Budget::Quick, object, u64::MAX).is_ok()
    })
}

/// Validates documents against one schema.
struct Validation<'a> {
    schema: &'a CompiledSchema,
    validator: &'a SizedValidator,
    rules: RuleLookup<'a>,
}

impl Validation<'_> {
    /// Lists all findings in `object` with the quick budget, and again with the full one if that is exceeded.
    fn find(&self, object: &NamespaceDocument, max_errors: u64) -> Result<Vec<Finding>, Exhausted> {
        self.find_within(Budget::Quick, object, max_errors)
            .or_else(|_| self.find_within(Budget::Full, object, max_errors))
    }

    fn find_within(
        &self,
        budget: Budget,
        object: &NamespaceDocument,
        max_errors: u64,
    ) -> Result<Vec<Finding>, Exhausted> {
        let (validator, root) = (&self.validator.inner, MeteredNode::root(object.json()));
        let is_valid = budget.run(|| validator.is_valid(root));
        if is_valid.map_err(|BudgetExhausted| Exhausted::Validating)? {
            return Ok(Vec::new());
        }
        let found = self.collect(budget, object, max_errors, || validator.iter_errors(root));
        found.map_err(|BudgetExhausted| Exhausted::Listing)
    }

    /// Returns true if `object`, which is invalid, certainly has a finding that is not among the `existing` ones.
    fn has_new_finding(&self, object: &NamespaceDocument, existing: &BTreeSet<Digest>) -> bool {
        let is_placeholder = |(key, form): (&str, ValueForm)| form.is_placeholder(&(self.rules)(key));
        if existing.is_empty() && !object.forms().any(is_placeholder) {
            return true;
        }
        let first_error = || self.validator.inner.validate(MeteredNode::root(object.json())).err();
        let found = self.collect(Budget::Full, object, MAX_LISTED_ERRORS, first_error);
        found.is_ok_and(|found| found.iter().any(|it| !existing.contains(&it.fingerprint)))
    }

    /// Converts the `errors` in `object` into findings.
    fn collect<'e, I: IntoIterator<Item = ValidationError<'e>>>(
        &self,
        budget: Budget,
        object: &NamespaceDocument,
        max_errors: u64,
        errors: impl Fn() -> I + Sync,
    ) -> Result<Vec<Finding>, BudgetExhausted> {
        let list_findings = || {
            budget::start_collecting_errors(max_errors);
            let (mut rules_by_key, mut found) = (BTreeMap::new(), Vec::new());
            for error in errors() {
                let key = key_from_pointer(error.instance_path().as_str());
                let look_up_rules = || key.as_deref().map(self.rules).unwrap_or_default();
                let rules = rules_by_key.entry(key.clone()).or_insert_with(look_up_rules);
                found.extend(to_findings(object, key.as_deref(), rules, &error));
            }
            found
        };
        match budget {
            Budget::Quick => budget.run(list_findings),
            // Even a few errors can take the whole budget, if each copies a large part of the schema.
            Budget::Full => self.schema.run_exclusive(|| budget.run(list_findings)),
        }
    }
}

fn too_large_violation(message: &str) -> Violation {
    Violation {
        pointer: String::new(),
        keyword: TOO_LARGE_KEYWORD.to_owned(),
        message: message.to_owned(),
        choices: BTreeMap::new(),
    }
}

/// Converts one validator error under `key` into findings: one per unexpected property that the error names, or else a
/// single one. Returns none if the key's JSON is only a placeholder for a secret, unless the schema forbids the key.
fn to_findings(
    object: &NamespaceDocument,
    key: Option<&str>,
    rules: &KeyRules,
    error: &ValidationError<'_>,
) -> Vec<Finding> {
    let pointer = error.instance_path().as_str();
    if let Some((_, form)) = key.and_then(|key| object.get(key)) {
        let is_about_value = !matches!(error.kind(), ValidationErrorKind::FalseSchema);
        if is_about_value && form.is_placeholder(rules) {
            return Vec::new();
        }
    }
    let keyword = violated_keyword(error);
    let value = fingerprint_includes_value(error).then(|| {
        let text = canonical_json(&offending_value(object, error));
        charge(text.len() as u64);
        Digest::of(text.as_bytes())
    });
    let problems = match unexpected_properties(object, error) {
        Some(names) => {
            let text = "is not a property that the schema knows";
            let to_problem = |name: &String| (join(pointer, name), text.to_owned());
            names.iter().map(to_problem).collect()
        }
        None => vec![(pointer.to_owned(), describe_error(error))],
    };
    let to_finding = |(pointer, message): (String, String)| {
        let (rule, choices) = (error.schema_path().as_str(), allowed_values_from_error(error));
        charge(ERROR_BYTES * (1 + choices.len() as u64) + (pointer.len() + rule.len() + message.len()) as u64);
        let fingerprint = Digest::of_canonical(&(&pointer, rule, &message, value));
        let violation = build_violation(&pointer, &keyword, message, choices, rules);
        Finding { fingerprint, violation }
    };
    problems.into_iter().map(to_finding).collect()
}

/// Returns the value that `error` is about. If the schema allows no properties, returns the first property's value.
fn offending_value<'o>(object: &'o NamespaceDocument, error: &ValidationError<'_>) -> Option<JsonRef<'o>> {
    let value = object.json().pointer(error.instance_path().as_str())?;
    let first = value.as_object().and_then(|mut members| Some(members.next()?.1));
    first.filter(|_| is_no_properties_error(error)).or(Some(value))
}

/// Returns the properties that `error` reports as unexpected. If a schema allows no properties, the validator names
/// none, so they are read from the object.
fn unexpected_properties(object: &NamespaceDocument, error: &ValidationError<'_>) -> Option<Vec<String>> {
    if let ValidationErrorKind::AdditionalProperties { unexpected }
    | ValidationErrorKind::UnevaluatedProperties { unexpected } = error.kind()
    {
        return Some(unexpected.clone());
    }
    if !is_no_properties_error(error) {
        return None;
    }
    let members = object.json().pointer(error.instance_path().as_str())?.as_object()?;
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

/// Builds the user-facing violation: truncated, and with nothing that could reveal a hidden value.
fn build_violation(
    pointer: &str,
    keyword: &str,
    message: String,
    choices: BTreeMap<String, String>,
    rules: &KeyRules,
) -> Violation {
    let (pointer, message) = match pointer.get(1..).and_then(|rest| rest.split('/').next()) {
        Some(key) if rules.is_masked() => (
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

fn truncate_text(mut text: String) -> String {
    if text.len() > MAX_VIOLATION_TEXT_BYTES {
        let end = '…';
        text.truncate(text.floor_char_boundary(MAX_VIOLATION_TEXT_BYTES - end.len_utf8()));
        text.push(end);
    }
    text
}

/// Returns the config key that `pointer` starts with, unescaped, or `None` for the namespace root.
fn key_from_pointer(pointer: &str) -> Option<String> {
    let token = pointer.strip_prefix('/')?.split('/').next()?;
    Some(token.replace("~1", "/").replace("~0", "~"))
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
