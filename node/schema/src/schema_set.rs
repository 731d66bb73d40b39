//! Validates changes against all schemas that apply to a namespace, both its own and inherited ones.
//!
//! A schema validates a `NamespaceDocument`: one JSON object with a property for each key. It can also give a key
//! *rules*, which are `x-confman-*` keywords such as `x-confman-immutable`. A change is rejected only for violations
//! that it introduces, so an existing violation does not block other writes.
//!
//! A *binding* attaches a schema to a namespace, and `bound_at` is the cluster version at which that happened. The
//! schema keeps the meaning that it had then, so that an upgrade does not change which values are valid. It is *bound
//! again*, at the current version, when the namespace's settings change it in any way, even by a new `$comment`.
//!
//! In a binding from cluster version 5 on, `contentMediaType`, `contentEncoding` and `contentSchema` are enforced, and
//! what the schema says about `db.max-size` also applies to other *spellings* of that name, such as `db.maxSize`. From
//! version 6 on, it also applies to the *settings* inside Spring files, such as `db.max-size` in the key
//! `application.yml`. From version 9 on, regular expressions read `\<` as a plain character, as JavaScript does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::cluster_version::{BindingVersion, Feature};
use confman_core::ids::ConfigKey;
use confman_core::schema::{KeyRules, MAX_VIOLATIONS, TOO_MANY_VIOLATIONS_KEYWORD, Violation};
use confman_core::setting_name::to_shown;
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;

use super::compiled::{CompiledSchema, describe_old_binding};
use super::confman;
use super::findings;
use super::key_names::KeyNames;
use super::object::{NamespaceDocument, ParsedValue, ValueForm};
use super::secret_marks::SecretMarks;

/// All schemas that apply to a namespace. Values must satisfy every one of them.
#[derive(Clone, Default)]
pub struct SchemaSet {
    schemas: Vec<Arc<CompiledSchema>>,
    /// The version of each schema's binding, in the same order.
    bound_at: Vec<BindingVersion>,
    /// The Spring applications whose files count like `application.yml`: `orders` stands for `orders.yml`.
    applications: Vec<String>,
}

impl SchemaSet {
    /// Creates a set whose schemas count as bound before cluster version 5: they take key names literally, and do not
    /// look inside text.
    pub fn new(schemas: Vec<Arc<CompiledSchema>>) -> Self {
        Self::from_bindings(schemas.into_iter().map(|schema| (schema, BindingVersion::default())))
    }

    /// Creates a set in which each schema means what it did when it was bound.
    pub fn from_bindings(bindings: impl IntoIterator<Item = (Arc<CompiledSchema>, BindingVersion)>) -> Self {
        // A schema whose regular expressions mean something else from cluster version 9 on is compiled both ways.
        // `meaning_at` picks the one for this binding. The other differences are decided on each call, by `bound_at`.
        let meanings = bindings.into_iter().map(|(schema, at)| (schema.meaning_at(at), at));
        let (schemas, bound_at) = meanings.unzip();
        Self {
            schemas,
            bound_at,
            applications: Vec::new(),
        }
    }

    /// Makes the set read the Spring files of `applications`, such as `orders.yml`, like `application.yml`.
    #[must_use]
    pub fn for_applications<'a>(mut self, applications: impl IntoIterator<Item = &'a str>) -> Self {
        self.applications = applications.into_iter().map(str::to_owned).collect();
        self
    }

    /// Warns about each of `keys` that has Spring settings which go unchecked only because a schema was bound before
    /// cluster version 6.
    pub fn old_binding_warnings<'k>(&self, keys: impl IntoIterator<Item = &'k ConfigKey>) -> Vec<Warning> {
        let feature = Feature::SpringSettings;
        let mut warnings = Vec::new();
        for key in keys {
            let mut old = self.bindings().filter(|(_, bound_at)| !bound_at.has(feature));
            if old.any(|(schema, _)| schema.covers_settings_of(key.as_str(), &self.applications)) {
                let message = describe_old_binding("is not checked as Spring reads it", feature);
                warnings.push(Warning::new(Warning::OLD_SCHEMA_BINDING, key, message));
            }
        }
        warnings
    }

    fn bindings(&self) -> impl Iterator<Item = (&Arc<CompiledSchema>, BindingVersion)> {
        self.schemas.iter().zip(self.bound_at.iter().copied())
    }

    /// Returns false if [`Self::value_warnings`] is empty whatever the values, so that they need not be loaded.
    pub fn may_warn_about_values(&self) -> bool {
        self.schemas
            .iter()
            .any(|schema| schema.summary().ineffective.depends_on_values())
    }

    /// Warns about each key in `object` whose value goes unchecked, because JSON Schema skips keywords that are for
    /// another type.
    ///
    /// For example, the text `"100000"` satisfies `{"maximum": 100}`, since `maximum` applies only to numbers.
    pub fn value_warnings(&self, object: &NamespaceDocument) -> Vec<Warning> {
        let warnings = self.bindings().flat_map(|(schema, bound_at)| {
            // This matches keys with their other spellings, and is `None` in a binding from before cluster version 5.
            let names = schema.key_names(bound_at);
            schema.summary().ineffective.value_warnings(object, names)
        });
        warnings.take(Warning::MAX_LISTED).collect()
    }

    /// Returns whether some schema enforces `contentMediaType` or `contentEncoding`, and so parses text values, for
    /// example as YAML.
    pub fn checks_content(&self) -> bool {
        self.bindings()
            .any(|(schema, bound_at)| schema.checks_content(bound_at))
    }

    /// Says why common parsers would refuse or misread `value`, even if the schemas accept it. Only text with a
    /// `contentMediaType` is examined.
    ///
    /// An example is a number that is followed by a line break. That is valid JSON, but `Integer.parseInt` refuses it.
    pub fn describe_unportable(&self, key: &ConfigKey, value: &ConfigValue) -> Option<String> {
        if !self.checks_content() {
            return None;
        }
        let mut object = NamespaceDocument::default();
        object.replace(key, Some(ParsedValue::from_value(value)));
        let rules = |key: &str| self.key_rules(key);
        self.bindings()
            .filter(|(schema, bound_at)| schema.checks_content(*bound_at))
            .find_map(|(schema, bound_at)| findings::describe_unportable(schema, bound_at, &object, &rules))
    }

    /// Returns the key names of each schema that describes some key as a *structure*, which is an object or array.
    /// Bindings from before cluster version 5 are left out.
    fn names_with_structures(&self) -> Vec<&KeyNames> {
        let names = self
            .bindings()
            .filter_map(|(schema, bound_at)| schema.key_names(bound_at));
        names.filter(|names| names.has_structures()).collect()
    }

    /// Returns false if [`Self::member_warnings`] is empty whatever the keys, so that they need not be listed.
    pub fn may_warn_about_members(&self) -> bool {
        !self.names_with_structures().is_empty()
    }

    /// Warns about `keys` that look like a member of an object or array in a schema, but are keys of their own, which
    /// it does not check.
    ///
    /// Suppose that a schema describes the key `db` as an object with the property `port`. That checks the member
    /// `port` in the value of `db`, but not a separate key `db/port`. Each such structure gets one warning, on the
    /// first of its keys.
    pub fn member_warnings<'k>(&self, keys: impl IntoIterator<Item = &'k ConfigKey>) -> Vec<Warning> {
        let schemas = self.names_with_structures();
        let mut first_members = BTreeMap::new();
        for key in keys {
            // `escaped_structure` returns `db` for `db/port`, unless a name or pattern of the schema covers that key.
            for structure in schemas.iter().filter_map(|names| names.escaped_structure(key.as_str())) {
                first_members.entry(structure).or_insert(key);
            }
        }
        let mut warnings = Vec::new();
        for (structure, key) in first_members.into_iter().take(Warning::MAX_LISTED) {
            let message = format!(
                "is a key of its own, so the schema's keywords inside {} do not check it; list such keys in the top-level \
                 properties by their full names",
                to_shown(structure)
            );
            warnings.push(Warning::new(Warning::INEFFECTIVE_KEYWORD, key, message));
        }
        warnings
    }

    pub fn is_empty(&self) -> bool {
        self.schemas.is_empty()
    }

    /// Returns the approximate memory of the schemas that are not in `counted`, in bytes, and adds their addresses to
    /// it. Sets share schemas, and each must count only once.
    pub fn uncounted_bytes(&self, counted: &mut BTreeSet<usize>) -> usize {
        let schemas = self.schemas.iter();
        let new = schemas.filter(|schema| counted.insert(Arc::as_ptr(schema).addr()));
        new.map(|schema| schema.memory_bytes()).sum()
    }

    pub(super) fn schemas(&self) -> &[Arc<CompiledSchema>] {
        &self.schemas
    }

    /// Returns the keys that the schemas name in `properties`, `required` or a dependency.
    pub fn property_names(&self) -> impl Iterator<Item = &str> {
        let schemas = self.schemas().iter();
        schemas.flat_map(|schema| schema.summary().key_names.listed_names())
    }

    /// Returns the rules of `key` from all schemas combined: a flag such as `immutable` is set if any schema sets it.
    pub fn key_rules(&self, key: &str) -> KeyRules {
        let rules = self
            .bindings()
            .map(|(schema, bound_at)| schema.bound_key_rules(key, bound_at));
        rules.fold(KeyRules::default(), KeyRules::merge)
    }

    pub fn has_rotation_rules(&self) -> bool {
        self.any_rule_matches(|rules| rules.rotation_days.is_some())
    }

    /// True if some key is encrypted or sensitive.
    pub fn has_secrets(&self) -> bool {
        self.any_rule_matches(KeyRules::is_masked)
    }

    /// Returns, for each schema that has secrets, the part that tells which keys are encrypted or sensitive. It can be
    /// kept in memory without the schema.
    pub fn secret_marks(&self) -> Vec<Arc<SecretMarks>> {
        let marks = self.bindings().map(|(schema, bound_at)| schema.secret_marks(bound_at));
        marks.flatten().collect()
    }

    pub fn has_deprecated_keys(&self) -> bool {
        self.any_rule_matches(|rules| rules.deprecated.is_some())
    }

    fn any_rule_matches(&self, predicate: fn(&KeyRules) -> bool) -> bool {
        self.schemas.iter().any(|schema| schema.any_rule_matches(predicate))
    }

    /// Returns true if a change can be validated without loading the other keys, because no keyword is about the
    /// namespace as a whole.
    ///
    /// A top-level `required` makes this false: in a document with only the changed key, the required ones would seem
    /// to be missing.
    pub fn is_property_only(&self) -> bool {
        self.schemas.iter().all(|schema| schema.is_property_only())
    }

    /// Like [`Self::is_property_only`], but allows a top-level `required`. Each violation then still depends on one key
    /// alone: on its value or its absence.
    ///
    /// Validation may need all keys, but whether one key is valid never depends on another. Callers use this to check
    /// fewer combinations of changes. A top-level `anyOf` makes both methods return false.
    pub fn has_independent_keys(&self) -> bool {
        self.schemas.iter().all(|schema| schema.summary().has_independent_keys)
    }

    /// Returns true if validating `object` takes at most about a millisecond per schema, and no validator has been
    /// evicted from the cache, which would mean compiling it again.
    pub fn fits_quick_budget(&self, object: &NamespaceDocument) -> bool {
        let rules = |key: &str| self.key_rules(key);
        self.bindings()
            .all(|(schema, bound_at)| findings::fits_quick_budget(schema, bound_at, object, &rules, &self.applications))
    }

    /// Returns true if changing `key` to its value in `after` is valid regardless of its previous value. False means
    /// that the caller must load the previous value and call [`Self::validate_change`].
    pub fn is_valid_for_any_previous(&self, after: &NamespaceDocument, key: &ConfigKey) -> bool {
        let rules = |key: &str| self.key_rules(key);
        let key_rules = rules(key.as_str());
        // Whether the change breaks one of these three rules depends on the previous value.
        let is_unrestricted =
            !key_rules.immutable && key_rules.deprecated.is_none() && self.secret_ref_violations(after).is_empty();
        // With `None` for the previous document, every violation in `after` counts as new.
        let mut violations = self.bindings().flat_map(|(schema, bound_at)| {
            findings::new_violations(schema, bound_at, None, after, &rules, &self.applications)
        });
        is_unrestricted && violations.next().is_none()
    }

    /// Returns the violations that a change of `key` introduces. If there are none, the change may be published.
    ///
    /// `before` and `after` must contain the whole namespace, or only `key` if [`Self::is_property_only`].
    pub fn validate_change(
        &self,
        before: &NamespaceDocument,
        after: &NamespaceDocument,
        key: &ConfigKey,
    ) -> Vec<Violation> {
        self.validate_changes(before, after, [key])
    }

    /// Like [`Self::validate_change`], for the combined result of changing all of `keys`.
    pub fn validate_changes<'k>(
        &self,
        before: &NamespaceDocument,
        after: &NamespaceDocument,
        keys: impl IntoIterator<Item = &'k ConfigKey>,
    ) -> Vec<Violation> {
        if before == after {
            return Vec::new();
        }
        let mut violations = self.transition_violations(before, after, keys);
        let rules = |key: &str| self.key_rules(key);
        for (schema, bound_at) in self.bindings() {
            violations.extend(findings::new_violations(
                schema,
                bound_at,
                Some(before),
                after,
                &rules,
                &self.applications,
            ));
        }
        limit_violations(violations)
    }

    /// Returns the violations of the immutable, deprecated and secret-reference rules that changing `keys` introduces.
    ///
    /// This part of [`Self::validate_changes`] needs only the changed keys in `before` and `after`, even if a schema
    /// relates keys to each other. It is sufficient on its own if the resulting namespace has no [`Self::violations`].
    pub fn transition_violations<'k>(
        &self,
        before: &NamespaceDocument,
        after: &NamespaceDocument,
        keys: impl IntoIterator<Item = &'k ConfigKey>,
    ) -> Vec<Violation> {
        let rule_violations = keys
            .into_iter()
            .flat_map(|key| self.check_transition(before, after, key));
        // An unchanged value is not a new violation.
        let references = self.secret_ref_violations(after).into_iter();
        let references = references.filter(|(key, _)| before.get(key) != after.get(key));
        rule_violations
            .chain(references.map(|(_, violation)| violation))
            .collect()
    }

    /// Returns the violations in `object`, including those that existed before any change, capped by
    /// `limit_violations`.
    pub fn violations(&self, object: &NamespaceDocument) -> Vec<Violation> {
        let references = self.secret_ref_violations(object).into_iter();
        let mut violations: Vec<_> = references.map(|(_, violation)| violation).collect();
        let rules = |key: &str| self.key_rules(key);
        for (schema, bound_at) in self.bindings() {
            violations.extend(findings::new_violations(
                schema,
                bound_at,
                None,
                object,
                &rules,
                &self.applications,
            ));
        }
        limit_violations(violations)
    }

    /// Rates how clearly the schemas refuse the type of `value`: 2 by naming another, 1 by listing alternatives, of which
    /// it is none, and 0 not at all. A limit such as `maximum` does not count, since another type would only evade it.
    pub fn type_mismatch(&self, key: &ConfigKey, value: &ConfigValue) -> u8 {
        let mut object = NamespaceDocument::default();
        object.replace(key, Some(ParsedValue::from_value(value)));
        let violations = self.violations(&object);
        let of_whole_value = violations.iter().filter(|it| it.pointer.matches('/').count() == 1);
        let ratings = of_whole_value.map(|violation| match violation.keyword.as_str() {
            "type" | confman::SECRET_REF => 2,
            "enum" | "const" | "anyOf" | "oneOf" => 1,
            _ => 0,
        });
        ratings.max().unwrap_or(0)
    }

    /// Checks a change of `key` against its immutable and deprecated rules.
    fn check_transition(
        &self,
        before: &NamespaceDocument,
        after: &NamespaceDocument,
        key: &ConfigKey,
    ) -> Vec<Violation> {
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
        } else if rules.immutable
            && let Some(name) = self.immutable_alias(key)
        {
            // The key is new, and is another spelling of an immutable name, such as `db.maxSize` for `db.max-size`. It
            // could override that key, which `before` need not contain, so only the schema's spelling may be set.
            let message = format!("is set once, and only as {}", to_shown(&name));
            violations.push(key_violation(key.as_str(), confman::IMMUTABLE, message));
        }
        if let (Some(deprecation_message), Some(_)) = (&rules.deprecated, new) {
            let message = format!("is deprecated and takes no new values: {deprecation_message}");
            violations.push(key_violation(key.as_str(), confman::DEPRECATED, message));
        }
        violations
    }

    /// Returns the name that a schema marks as immutable, if `key` is immutable only as another spelling of it.
    fn immutable_alias(&self, key: &ConfigKey) -> Option<String> {
        self.bindings()
            .find_map(|(schema, bound_at)| schema.immutable_alias(key.as_str(), bound_at))
    }

    /// Returns a violation for each key that must hold a secret reference but does not.
    fn secret_ref_violations(&self, object: &NamespaceDocument) -> Vec<(String, Violation)> {
        if !self.any_rule_matches(|rules| rules.secret_ref) {
            return Vec::new();
        }
        let non_references = object.forms().filter(|(_, form)| *form != ValueForm::Reference);
        let offending = non_references.filter(|(key, _)| self.key_rules(key).secret_ref);
        let message = "must be a reference to a secret (vault://…, keyvault://…, k8s://secret/…, env://…) with the type \
                       secret-ref; if this is the secret itself, rotate it, since it may have been stored";
        let violation = |key: &str| key_violation(key, confman::SECRET_REF, message.to_owned());
        offending.map(|(key, _)| (key.to_owned(), violation(key))).collect()
    }
}

/// Builds a violation of `keyword` that points at the top-level `key`.
pub fn key_violation(key: &str, keyword: &str, message: String) -> Violation {
    Violation {
        pointer: super::pointer::join("", key),
        keyword: keyword.to_owned(),
        message,
        choices: BTreeMap::new(),
    }
}

/// Sorts, deduplicates and truncates `violations` to [`MAX_VIOLATIONS`], then adds an entry that counts any omitted
/// ones.
pub fn limit_violations(mut violations: Vec<Violation>) -> Vec<Violation> {
    violations.sort();
    violations.dedup();
    if violations.len() > MAX_VIOLATIONS {
        let omitted = violations.len() - MAX_VIOLATIONS;
        violations.truncate(MAX_VIOLATIONS);
        violations.push(Violation {
            pointer: String::new(),
            keyword: TOO_MANY_VIOLATIONS_KEYWORD.to_owned(),
            message: format!("and {omitted} more"),
            choices: BTreeMap::new(),
        });
    }
    violations
}
