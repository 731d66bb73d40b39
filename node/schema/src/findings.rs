//! Runs the validator and converts its errors into violations. Violations are bounded in size, never contain the
//! offending value, and can be compared before and after a change.
//!
//! A finding is a violation with its fingerprint. The validator runs on each reading of the namespace, which is its
//! values under the schema's names for the keys (see `readings`). For Spring files, `settings` adds findings, and
//! `file_corrections` removes those that Spring would not have. Work is first tried within the quick budget, and
//! repeated within the full one if that runs out.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::cluster_version::{BindingVersion, Feature};
use confman_core::digest::Digest;
use confman_core::schema::{KeyRules, MAX_VIOLATION_TEXT_BYTES, Violation};
use confman_formats::spring::is_spring_file;
use jsonschema::ValidationError;
use jsonschema::error::ValidationErrorKind;

use super::budget::{self, Budget, BudgetExhausted};
use super::compile::SizedValidator;
use super::compiled::CompiledSchema;
use super::fault::Fault;
use super::file_corrections::FileCorrections;
use super::metered::MeteredNode;
use super::object::{NamespaceDocument, ValueForm};
use super::portability::{self, Search};
use super::readings::Reading;
use super::settings::SettingCheck;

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

impl Finding {
    fn new(fault: Fault, rules: &KeyRules) -> Self {
        Self {
            fingerprint: fault.fingerprint,
            violation: build_violation(fault, rules),
        }
    }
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
    bound_at: BindingVersion,
    before: Option<&NamespaceDocument>,
    after: &NamespaceDocument,
    rules: RuleLookup<'_>,
    applications: &[String],
) -> Vec<Violation> {
    let Ok(validator) = &schema.validator() else {
        return vec![too_large_violation("the schema cannot be compiled again")];
    };

    let validation = Validation {
        schema,
        validator,
        rules,
        bound_at,
        applications,
    };

    let existing = LazyCell::new(|| {
        let found = before.and_then(|before| validation.find(before, u64::MAX).ok());
        let fingerprints = found.into_iter().flatten().map(|finding| finding.fingerprint);
        fingerprints.collect::<BTreeSet<_>>()
    });
    // If there are too many errors to list and none is certain to be new, list them again without the limit.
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
        bound_at: BindingVersion::default(),
        applications: &[],
    };
    let found = validation.find(object, u64::MAX).ok()?;
    Some(found.into_iter().map(|finding| finding.fingerprint).collect())
}

/// Returns true if `object` can be validated within the quick budget.
pub(super) fn fits_quick_budget(
    schema: &CompiledSchema,
    bound_at: BindingVersion,
    object: &NamespaceDocument,
    rules: RuleLookup<'_>,
    applications: &[String],
) -> bool {
    schema.cached_validator().as_deref().is_some_and(|validator| {
        let validation = Validation {
            schema,
            validator,
            rules,
            bound_at,
            applications,
        };
        validation.find_within(Budget::Quick, object, u64::MAX).is_ok()
    })
}

/// Returns the line and cause of the first text in `object` that common parsers refuse. Quotes nothing from it.
pub(super) fn describe_unportable(
    schema: &CompiledSchema,
    bound_at: BindingVersion,
    object: &NamespaceDocument,
    rules: RuleLookup<'_>,
) -> Option<String> {
    let validator = &schema.validator().ok()?;
    let validation = Validation {
        schema,
        validator,
        rules,
        bound_at,
        applications: &[],
    };
    let search = || -> Option<Fault> {
        let _search = Search::start();
        budget::start_collecting_errors(MAX_LISTED_ERRORS);
        for reading in &validation.readings(object) {
            for error in validator.inner.iter_errors(validation.root(reading)) {
                let faults = Fault::from_error(reading.json(), &error);
                if let Some(fault) = faults.into_iter().find(|fault| fault.keyword == portability::KEYWORD) {
                    return Some(fault);
                }
            }
        }
        None
    };
    let found = Budget::Quick
        .run(search)
        .or_else(|_| schema.run_exclusive(|| Budget::Full.run(search)));
    let fault = found.ok().flatten()?;
    Some(format!("line {}: {}", fault.line?, fault.message))
}

/// Validates documents against one schema.
struct Validation<'a> {
    schema: &'a CompiledSchema,
    validator: &'a SizedValidator,
    rules: RuleLookup<'a>,
    bound_at: BindingVersion,
    applications: &'a [String],
}

impl Validation<'_> {
    fn checks_content(&self) -> bool {
        self.schema.checks_content(self.bound_at)
    }

    fn root<'o>(&self, reading: &'o Reading<'_>) -> MeteredNode<'o> {
        MeteredNode::at_content_depth(reading.json(), self.checks_content().then_some(0))
    }

    /// This must run within a budget.
    fn readings<'o>(&self, object: &'o NamespaceDocument) -> Vec<Reading<'o>> {
        match self.schema.key_names(self.bound_at) {
            Some(names) => Reading::find_all(object.entries(), names, self.schema.is_property_only()),
            None => vec![Reading::as_stored(object.entries())],
        }
    }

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
        let validator = &self.validator.inner;
        let find_invalid = || {
            let mut readings = self.readings(object);
            readings.retain(|reading| !validator.is_valid(self.root(reading)));
            readings
        };
        let validate = || budget.run(find_invalid);
        // A parsed file takes many times the memory of its text, so full validations that parse files run one at a
        // time.
        let invalid = if budget == Budget::Full && self.checks_content() {
            self.schema.run_exclusive(validate)
        } else {
            validate()
        };
        let invalid = invalid.map_err(|BudgetExhausted| Exhausted::Validating)?;
        let in_settings = self.find_in_settings(budget, object);
        let mut findings = in_settings.map_err(|BudgetExhausted| Exhausted::Validating)?;
        if invalid.is_empty() {
            return Ok(findings);
        }
        let found = self.collect(budget, object, &invalid, max_errors, |root| validator.iter_errors(root));
        findings.extend(found.map_err(|BudgetExhausted| Exhausted::Listing)?);
        Ok(findings)
    }

    /// Lists the findings in the settings that Spring reads from `object`.
    fn find_in_settings(&self, budget: Budget, object: &NamespaceDocument) -> Result<Vec<Finding>, BudgetExhausted> {
        if !self.bound_at.has(Feature::SpringSettings) {
            return Ok(Vec::new());
        }
        let mut covered = Vec::new();
        for (key, value) in object.entries() {
            if self.schema.covers_settings_of(key, self.applications)
                && matches!(object.get(key), Some((_, ValueForm::Plain(_))))
            {
                covered.push((&**key, value.root()));
            }
        }
        if covered.is_empty() {
            return Ok(Vec::new());
        }
        let list_findings = || {
            budget::start_collecting_errors(u64::MAX);
            let mut found = Vec::new();
            for &(key, value) in &covered {
                let rules = (self.rules)(key);
                let check = SettingCheck::new(self.schema, self.validator, key, &rules);
                for fault in check.run(value, self.applications) {
                    found.push(Finding::new(fault, &rules));
                }
            }
            found
        };
        match budget {
            Budget::Quick => budget.run(list_findings),
            Budget::Full => self.schema.run_exclusive(|| budget.run(list_findings)),
        }
    }

    fn reads_as_spring_file(&self, key: &str) -> bool {
        self.bound_at.has(Feature::SpringSettings) && is_spring_file(key, self.applications.iter().map(String::as_str))
    }

    /// Returns `None` unless `key` is read as a Spring file. This must run within a budget.
    fn file_corrections(&self, object: &NamespaceDocument, key: &str) -> Option<FileCorrections> {
        if !self.reads_as_spring_file(key) {
            return None;
        }
        let summary = self.schema.summary();
        let mut roots = Vec::new();
        for file in summary.setting_scope.file_schemas(&summary.key_names, key) {
            if file.is_for(&summary.key_names, key) {
                roots.extend(file.roots.iter().map(|(id, root)| (id.as_str(), *root)));
            }
        }
        let (value, _) = object.get(key)?;
        FileCorrections::find(self.validator, &roots, key, value.root())
    }

    /// Returns true if `object`, which is invalid, certainly has a finding that is not among the `existing` ones.
    ///
    /// It looks only at the first error of each reading, so `false` means that the caller must list them all.
    fn has_new_finding(&self, object: &NamespaceDocument, existing: &BTreeSet<Digest>) -> bool {
        // An error is no finding if it is about the placeholder of a secret, or if `file_corrections` removes it. If no
        // key allows for that and nothing was wrong before, any error is a new finding.
        let may_be_excused =
            |(key, form): (&str, ValueForm)| form.is_placeholder(&(self.rules)(key)) || self.reads_as_spring_file(key);
        if existing.is_empty() && !object.forms().any(may_be_excused) {
            return true;
        }
        let Ok(readings) = Budget::Full.run(|| self.readings(object)) else {
            return false;
        };
        let found = self.collect(Budget::Full, object, &readings, MAX_LISTED_ERRORS, |root| {
            self.validator.inner.validate(root).err()
        });
        found.is_ok_and(|found| found.iter().any(|it| !existing.contains(&it.fingerprint)))
    }

    /// Converts the `errors` in the `readings` of `object` into findings.
    fn collect<'e, I: IntoIterator<Item = ValidationError<'e>>>(
        &self,
        budget: Budget,
        object: &NamespaceDocument,
        readings: &'e [Reading<'_>],
        max_errors: u64,
        errors: impl Fn(MeteredNode<'e>) -> I + Sync,
    ) -> Result<Vec<Finding>, BudgetExhausted> {
        let list_findings = || {
            budget::start_collecting_errors(max_errors);
            let (mut rules_by_key, mut found) = (BTreeMap::new(), Vec::new());
            let mut corrections_by_key = BTreeMap::new();
            for reading in readings {
                for error in errors(self.root(reading)) {
                    let key = reading.key_at(error.instance_path().as_str());
                    let look_up_rules = || key.as_deref().map_or_default(self.rules);
                    let rules = rules_by_key.entry(key.clone()).or_insert_with(look_up_rules);
                    let mut faults = to_faults(object, reading, key.as_deref(), rules, &error);
                    if let Some(key) = &key
                        && faults.iter().any(|fault| fault.line.is_some())
                    {
                        let find = || self.file_corrections(object, key).unwrap_or_default();
                        let corrections: &mut FileCorrections =
                            corrections_by_key.entry(key.clone()).or_insert_with(find);
                        faults.retain(|fault| !corrections.satisfies(fault));
                        faults.append(&mut corrections.faults);
                    }
                    found.extend(faults.into_iter().map(|fault| Finding::new(fault, rules)));
                }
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

/// Converts one validator error under `key` into faults: one per unexpected property that the error names, or else a
/// single one. Returns none if the key's JSON is only a placeholder for a secret, unless the schema forbids the key.
fn to_faults(
    object: &NamespaceDocument,
    reading: &Reading<'_>,
    key: Option<&str>,
    rules: &KeyRules,
    error: &ValidationError<'_>,
) -> Vec<Fault> {
    if let Some((_, form)) = key.and_then(|key| object.get(key)) {
        let is_about_value = !matches!(error.kind(), ValidationErrorKind::FalseSchema);
        if is_about_value && form.is_placeholder(rules) {
            return Vec::new();
        }
    }
    Fault::from_error(reading.json(), error)
        .into_iter()
        .filter(|fault| key.is_some() || !reading.ignores(fault))
        .map(|fault| reading.locate(fault))
        .collect()
}

/// Builds the user-facing violation: truncated, and with nothing that could reveal a hidden value.
fn build_violation(mut fault: Fault, rules: &KeyRules) -> Violation {
    if rules.is_masked()
        && let Some(key) = fault.pointer.split('/').nth(1)
    {
        fault.pointer = format!("/{key}");
        fault.message = format!("does not satisfy {}; the value is hidden", fault.keyword);
    }
    if let Some(line) = fault.line {
        fault.message = format!("line {line}: {}", fault.message);
    }
    Violation {
        pointer: truncate_text(fault.pointer),
        keyword: fault.keyword,
        message: truncate_text(fault.message),
        choices: fault.choices,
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
