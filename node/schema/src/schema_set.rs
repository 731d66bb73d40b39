//! The schemas that hold for a namespace, its own and inherited ones, and what they say of a change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::ids::{ConfigKey, RequestId};
use confman_core::schema::{KeyRules, MAX_VIOLATIONS, TOO_MANY, Violation};

use super::compile::CompiledSchema;
use super::confman;
use super::findings::{self, Findings};
use super::object::{NamespaceObject, SchemaValue, ValueForm};

/// All schemas of a namespace; every one of them must hold.
#[derive(Clone, Default)]
pub struct SchemaSet {
    schemas: Vec<Arc<CompiledSchema>>,
}

/// One key of a request that is not published yet. Those of a change set follow each other.
pub struct OpenChange<'a> {
    /// The request.
    pub request: &'a RequestId,
    /// Its key.
    pub key: &'a ConfigKey,
    /// What it would publish; none for a deletion.
    pub held: Option<SchemaValue>,
}

/// What would be broken if the schemas held from now on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breakage {
    /// Violations of the live values.
    pub live: Vec<Violation>,
    /// Requests that could not be published any more.
    pub requests: Vec<RequestBreakage>,
}

/// One request that could not be published any more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestBreakage {
    /// The request.
    pub request: RequestId,
    /// What its publishing would newly violate.
    pub violations: Vec<Violation>,
}

impl SchemaSet {
    /// These schemas.
    pub fn new(schemas: Vec<Arc<CompiledSchema>>) -> Self {
        Self { schemas }
    }

    /// True if nothing holds.
    pub fn is_empty(&self) -> bool {
        self.schemas.is_empty()
    }

    /// What all schemas together ask of `key`.
    pub fn key_rules(&self, key: &str) -> KeyRules {
        let rules = self.schemas.iter().map(|schema| schema.key_rules(key));
        rules.fold(KeyRules::default(), KeyRules::and)
    }

    /// True if some key must be rotated.
    pub fn has_rotation_rules(&self) -> bool {
        let rotates = |schema: &Arc<CompiledSchema>| schema.any_rule(|rules| rules.rotation_days.is_some());
        self.schemas.iter().any(rotates)
    }

    /// True if some key is encrypted or sensitive.
    pub fn has_secrets(&self) -> bool {
        self.schemas.iter().any(|schema| schema.any_rule(KeyRules::is_hidden))
    }

    /// True if some key is deprecated.
    pub fn has_deprecated_keys(&self) -> bool {
        let deprecates = |schema: &Arc<CompiledSchema>| schema.any_rule(|rules| rules.deprecated.is_some());
        self.schemas.iter().any(deprecates)
    }

    /// True if a change of one key can be judged with objects that hold that key alone.
    pub fn is_property_only(&self) -> bool {
        self.schemas.iter().all(|schema| schema.is_property_only())
    }

    /// True if it takes next to no time to judge `object`.
    pub fn is_quick(&self, object: &NamespaceObject) -> bool {
        let rules = |key: &str| self.key_rules(key);
        self.schemas
            .iter()
            .all(|schema| findings::is_quick(schema, object, &rules))
    }

    /// True if `key` may become as in `after`, whatever it was before; false if that is to be looked at.
    pub fn is_valid_for_any_previous(&self, after: &NamespaceObject, key: &ConfigKey) -> bool {
        let rules = |key: &str| self.key_rules(key);
        let key_rules = rules(key.as_str());
        let is_unrestricted =
            !key_rules.immutable && key_rules.deprecated.is_none() && self.secret_ref_violations(after).is_empty();
        let is_satisfied =
            |schema: &Arc<CompiledSchema>| matches!(findings::validate(schema, after, &rules), Findings::None);
        is_unrestricted && self.schemas.iter().all(is_satisfied)
    }

    /// What is violated after a change of `key` and was not before; empty if it may be published.
    ///
    /// Both objects hold the whole namespace, or `key` alone where [`Self::is_property_only`].
    pub fn validate_change(
        &self,
        before: &NamespaceObject,
        after: &NamespaceObject,
        key: &ConfigKey,
    ) -> Vec<Violation> {
        self.validate_changes(before, after, [key])
    }

    /// As [`Self::validate_change`], for the combined result of changing all of `keys`.
    pub fn validate_changes<'k>(
        &self,
        before: &NamespaceObject,
        after: &NamespaceObject,
        keys: impl IntoIterator<Item = &'k ConfigKey>,
    ) -> Vec<Violation> {
        if before == after {
            return Vec::new();
        }
        let mut violations = self.transition_violations(before, after, keys);
        let rules = |key: &str| self.key_rules(key);
        for schema in &self.schemas {
            match findings::validate(schema, after, &rules) {
                Findings::None => {}
                Findings::BudgetExceeded(violation) => violations.push(violation),
                Findings::Listed(found) => {
                    let existing = match findings::validate(schema, before, &rules) {
                        Findings::None | Findings::BudgetExceeded(_) => BTreeSet::new(),
                        Findings::Listed(existing) => existing.into_iter().map(|finding| finding.identity).collect(),
                    };
                    let new = found
                        .into_iter()
                        .filter(|finding| !existing.contains(&finding.identity));
                    violations.extend(new.map(|finding| finding.violation));
                }
            }
        }
        limit_violations(violations)
    }

    /// The part of [`Self::validate_changes`] that needs only the changed `keys` in the objects, even under a schema that relates keys
    /// to each other. It is all of it if the whole result has no [`Self::violations`].
    pub fn transition_violations<'k>(
        &self,
        before: &NamespaceObject,
        after: &NamespaceObject,
        keys: impl IntoIterator<Item = &'k ConfigKey>,
    ) -> Vec<Violation> {
        let rule_violations = keys
            .into_iter()
            .flat_map(|key| self.check_transition(before, after, key));
        // The same value that was there before is no new violation.
        let references = self.secret_ref_violations(after).into_iter();
        let references = references.filter(|(key, _)| before.get(key) != after.get(key));
        rule_violations
            .chain(references.map(|(_, violation)| violation))
            .collect()
    }

    /// Every violation of `object` as it is.
    pub fn violations(&self, object: &NamespaceObject) -> Vec<Violation> {
        let mut violations: Vec<_> = self
            .secret_ref_violations(object)
            .into_iter()
            .map(|(_, violation)| violation)
            .collect();
        let rules = |key: &str| self.key_rules(key);
        for schema in &self.schemas {
            match findings::validate(schema, object, &rules) {
                Findings::None => {}
                Findings::BudgetExceeded(violation) => violations.push(violation),
                Findings::Listed(found) => violations.extend(found.into_iter().map(|finding| finding.violation)),
            }
        }
        limit_violations(violations)
    }

    /// What would break if these schemas were bound: live values, and requests that wait.
    pub fn find_breakage(&self, live: &NamespaceObject, open: &[OpenChange<'_>]) -> Breakage {
        let requests = open
            .chunk_by(|one, next| one.request == next.request)
            .filter_map(|changes| {
                let after = live.with_changes(changes.iter().map(|change| (change.key, change.held.clone())));
                let violations = self.validate_changes(live, &after, changes.iter().map(|change| change.key));
                let request = changes.first()?.request.clone();
                (!violations.is_empty()).then_some(RequestBreakage { request, violations })
            });
        Breakage {
            live: self.violations(live),
            requests: requests.collect(),
        }
    }

    /// True if `violation` is about changing a key, and not about the value that results.
    pub fn is_transition_violation(violation: &Violation) -> bool {
        [confman::IMMUTABLE, confman::DEPRECATED].contains(&violation.keyword.as_str())
    }

    /// What the rules of the key say of the change itself: set once, and no new writes of what is deprecated.
    fn check_transition(&self, before: &NamespaceObject, after: &NamespaceObject, key: &ConfigKey) -> Vec<Violation> {
        let (old, new) = (before.get(key.as_str()), after.get(key.as_str()));
        if old == new {
            return Vec::new();
        }
        let rules = self.key_rules(key.as_str());
        let mut violations = Vec::new();
        if rules.immutable && old.is_some() {
            let change = if new.is_some() { "changed" } else { "deleted" };
            let message = format!("is set once: it has a value, which cannot be {change}");
            violations.push(key_violation(key.as_str(), confman::IMMUTABLE, message));
        }
        if let (Some(advice), Some(_)) = (&rules.deprecated, new) {
            let message = format!("is deprecated and takes no new values: {advice}");
            violations.push(key_violation(key.as_str(), confman::DEPRECATED, message));
        }
        violations
    }

    /// Keys that must hold a reference and do not.
    fn secret_ref_violations(&self, object: &NamespaceObject) -> Vec<(String, Violation)> {
        if !self
            .schemas
            .iter()
            .any(|schema| schema.any_rule(|rules| rules.secret_ref))
        {
            return Vec::new();
        }
        let non_references = object.entries().filter(|(_, _, form)| *form != ValueForm::Reference);
        let offending = non_references.filter(|(key, ..)| self.key_rules(key).secret_ref);
        let message = "must be a reference to a secret (vault://…, keyvault://…, k8s://secret/…, env://…), not a value";
        offending
            .map(|(key, ..)| {
                (
                    key.to_owned(),
                    key_violation(key, confman::SECRET_REF, message.to_owned()),
                )
            })
            .collect()
    }
}

/// A violation of `keyword` by the whole value of `key`.
pub fn key_violation(key: &str, keyword: &str, message: String) -> Violation {
    Violation {
        pointer: super::pointer::join("", key),
        keyword: keyword.to_owned(),
        message,
        choices: BTreeMap::new(),
    }
}

/// In order, each once, at most [`MAX_VIOLATIONS`]; one more says how many are left out.
pub fn limit_violations(mut violations: Vec<Violation>) -> Vec<Violation> {
    violations.sort();
    violations.dedup();
    if violations.len() > MAX_VIOLATIONS {
        let omitted = violations.len() - MAX_VIOLATIONS;
        violations.truncate(MAX_VIOLATIONS);
        violations.push(Violation {
            pointer: String::new(),
            keyword: TOO_MANY.to_owned(),
            message: format!("and {omitted} more"),
            choices: BTreeMap::new(),
        });
    }
    violations
}
