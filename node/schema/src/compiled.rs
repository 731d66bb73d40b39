//! A compiled schema: a small summary that reads need, and a much larger validator that only writes need.
//!
//! A schema from a `SchemaCache` does not own its validator, so holding many schemas does not hold many validators.
//!
//! A binding attaches a schema to a namespace, and `bound_at` is the cluster version at which that happened. A schema
//! keeps the meaning that it had then, so that an upgrade does not change which values are valid. One `CompiledSchema`
//! serves all its bindings, which is why many methods take `bound_at`. If translating the regular expressions to
//! JavaScript's meaning changes one of them, the schema is compiled both ways, and `meaning_at` picks one.

use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};

use confman_core::cluster_version::{BindingVersion, Feature};
use confman_core::digest::Digest;
use confman_core::ids::ConfigKey;
use confman_core::schema::KeyRules;
use confman_core::schema_text::StoredSchemaTexts;
use confman_core::setting_name::to_stored;
use confman_core::warning::Warning;
use serde_json::Value;

use super::budget::charge;
use super::compile::{self, KeyRuleTable, SchemaSummary, SizedValidator};
use super::error::{SchemaError, SchemaErrorKind};
use super::key_names::KeyNames;
use super::key_reach::KeyReach;
use super::secret_marks::SecretMarks;
use super::source::SchemaSource;
use super::validator_cache::ValidatorCache;

/// A schema that passed all checks and is ready to validate values.
pub struct CompiledSchema {
    source: SchemaSource,
    summary: SchemaSummary,
    validator: ValidatorHandle,
    /// Finds a validator that the cache has evicted, but that a caller of `pin` still holds.
    pinned: Mutex<Weak<SizedValidator>>,
    document: OnceLock<Value>,
    /// Which keys are secret. The first is for a binding that takes names literally, and the second for one that also
    /// applies them to other spellings.
    secret_marks: [OnceLock<Option<Arc<SecretMarks>>>; 2],
    key_reach: OnceLock<Option<Arc<KeyReach>>>,
    /// What the schema means to a binding without [`Feature::JavaScriptPatterns`], if that differs.
    untranslated: Option<Arc<Self>>,
}

enum ValidatorHandle {
    Owned(Arc<SizedValidator>),
    /// The validator is in this cache under this key, unless it was evicted.
    Cached(Arc<ValidatorCache>, Digest),
}

impl CompiledSchema {
    /// Checks and compiles `text`, which must not reference a stored schema.
    ///
    /// # Errors
    /// If the schema is invalid, would loop or exceed a resource limit, or has a keyword that would be silently
    /// ignored; see [`SchemaErrorKind`](crate::SchemaErrorKind).
    pub fn compile(text: &str) -> Result<Self, SchemaError> {
        Self::compile_with_stored(text, &StoredSchemaTexts::new())
    }

    /// Like [`Self::compile`], with the `stored` schemas that `text` references.
    pub(crate) fn compile_with_stored(text: &str, stored: &StoredSchemaTexts) -> Result<Self, SchemaError> {
        Self::compile_both_meanings(SchemaSource::new(text, stored), |source| {
            let (summary, validator) = compile::compile(&source)?;
            Ok(Self::new(source, summary, ValidatorHandle::Owned(validator)))
        })
    }

    /// Compiles `source`, and leaves its validator in `cache`. `digest` identifies the source.
    pub(super) fn compile_into(
        cache: &Arc<ValidatorCache>,
        digest: Digest,
        source: SchemaSource,
    ) -> Result<Self, SchemaError> {
        Self::compile_both_meanings(source, |source| {
            // No schema's text is a JSON array, so the second key cannot be that of another schema.
            let key = if source.translates_patterns {
                Digest::of_canonical(&("translated", digest))
            } else {
                digest
            };
            let summary = cache.compile_and_insert(key, &source)?;
            Ok(Self::new(
                source,
                summary,
                ValidatorHandle::Cached(Arc::clone(cache), key),
            ))
        })
    }

    /// Compiles `source` as it is written, and again with translated patterns if that can make a difference.
    fn compile_both_meanings(
        mut source: SchemaSource,
        compile_one: impl Fn(SchemaSource) -> Result<Self, SchemaError>,
    ) -> Result<Self, SchemaError> {
        let untranslated = compile_one(source.clone());
        let may_differ = match &untranslated {
            Ok(schema) => schema.summary.has_untranslated_pattern,
            Err(error) => matches!(error.defect, SchemaErrorKind::Pattern { .. }),
        };
        if !may_differ {
            return untranslated;
        }

        // A schema that compiles as it is written may be bound already, so it must keep compiling.
        source.translates_patterns = true;
        let mut schema = match compile_one(source) {
            Ok(schema) => schema,
            Err(error) => return untranslated.or(Err(error)),
        };

        schema.untranslated = untranslated.ok().map(Arc::new);
        schema.summary.cluster_version = match &schema.untranslated {
            Some(earlier) => earlier.cluster_version(),
            None => Feature::JavaScriptPatterns.version(),
        };
        Ok(schema)
    }

    fn new(source: SchemaSource, summary: SchemaSummary, validator: ValidatorHandle) -> Self {
        Self {
            source,
            summary,
            validator,
            pinned: Mutex::default(),
            document: OnceLock::new(),
            secret_marks: Default::default(),
            key_reach: OnceLock::new(),
            untranslated: None,
        }
    }

    /// Returns the schema with the meaning that its patterns have in a binding of that version.
    pub fn meaning_at(self: &Arc<Self>, bound_at: BindingVersion) -> Arc<Self> {
        Arc::clone(self.earlier_meaning(bound_at).unwrap_or(self))
    }

    fn earlier_meaning(&self, bound_at: BindingVersion) -> Option<&Arc<Self>> {
        self.untranslated
            .as_ref()
            .filter(|_| !bound_at.has(Feature::JavaScriptPatterns))
    }

    /// The lowest cluster version at which every member can compile this schema.
    pub fn cluster_version(&self) -> u16 {
        self.summary.cluster_version
    }

    /// Digest of the canonical text.
    pub fn digest(&self) -> Digest {
        self.summary.digest
    }

    /// The schema as JSON. It is parsed on first use, and a cache does not count its memory.
    pub fn document(&self) -> &Value {
        self.document
            .get_or_init(|| compile::parse_root(&self.source).unwrap_or_default())
    }

    /// Returns the combined `x-confman-*` rules of all subschemas that apply unconditionally to exactly the name `key`.
    /// A [`SchemaSet`](crate::SchemaSet) also knows its other spellings.
    pub fn key_rules(&self, key: &str) -> KeyRules {
        KeyRuleTable::merged_rules(&self.summary.rule_tables, key)
    }

    /// Returns `None` if the schema can concern any key. The result can be kept without the schema.
    pub fn key_reach(&self) -> Option<Arc<KeyReach>> {
        let build = || KeyReach::new(&self.summary).map(Arc::new);
        self.key_reach.get_or_init(build).clone()
    }

    /// Returns `None` if the schema marks no key as secret.
    pub(super) fn secret_marks(&self, bound_at: BindingVersion) -> Option<Arc<SecretMarks>> {
        let names = self.key_names(bound_at);
        let build = || {
            let has_secrets = self.any_rule_matches(KeyRules::is_masked);
            has_secrets.then(|| Arc::new(SecretMarks::new(&self.summary, names)))
        };
        let [literal, with_spellings] = &self.secret_marks;
        let cell = if names.is_some() { with_spellings } else { literal };
        cell.get_or_init(build).clone()
    }

    /// Returns `None` if a binding of that version takes names literally.
    pub(super) fn key_names(&self, bound_at: BindingVersion) -> Option<&KeyNames> {
        bound_at
            .has(Feature::SchemaSpellings)
            .then_some(&self.summary.key_names)
    }

    pub(super) fn checks_content(&self, bound_at: BindingVersion) -> bool {
        bound_at.has(Feature::SchemaContent) && self.summary.has_content
    }

    pub(super) fn bound_key_rules(&self, key: &str, bound_at: BindingVersion) -> KeyRules {
        if bound_at.has(Feature::SchemaSpellings) {
            self.rules_of_all_spellings(key)
        } else {
            self.key_rules(key)
        }
    }

    fn rules_of_all_spellings(&self, key: &str) -> KeyRules {
        self.merge_spellings(key, |name| self.key_rules(name))
    }

    /// Returns the rules of a setting inside a file. It is no key, so `additionalProperties` does not apply to it.
    pub(super) fn setting_rules(&self, setting: &str) -> KeyRules {
        self.merge_spellings(setting, |name| {
            let tables = &self.summary.rule_tables;
            charge((tables.len() * name.len()) as u64);
            let rules = tables.iter().filter_map(|table| table.named_rules(name));
            rules.fold(KeyRules::default(), KeyRules::merge)
        })
    }

    fn merge_spellings(&self, key: &str, rules_of: impl Fn(&str) -> KeyRules) -> KeyRules {
        if self.summary.rule_tables.is_empty() {
            return KeyRules::default();
        }
        self.summary.key_names.merge_spellings(key, rules_of)
    }

    /// Returns the schema's name for `key`, if the key is immutable only as another spelling of that name.
    pub(super) fn immutable_alias(&self, key: &str, bound_at: BindingVersion) -> Option<String> {
        let names = self.key_names(bound_at)?;
        let own = names.own_name(key);
        if self.key_rules(&own).immutable {
            return None;
        }
        let mut aliases = names.aliases(&own).into_iter();
        aliases.find(|alias| to_stored(alias) != key && self.key_rules(alias).immutable)
    }

    /// Returns whether keywords for another spelling reach `key`, which they do not in a binding from before cluster version 5.
    pub fn has_other_spelling_of(&self, key: &str) -> bool {
        let names = &self.summary.key_names;
        let own = names.own_name(key);
        !names.aliases(&own).is_empty()
            || names.may_hold_listed(&own)
            || self.rules_of_all_spellings(key) != self.key_rules(key)
    }

    /// Builds the warning that a schema has `problem` until it is bound again.
    pub fn old_binding_warning(problem: &str) -> Option<Warning> {
        Self::missing_feature_warning(problem, Feature::SchemaSpellings)
    }

    /// Like [`Self::old_binding_warning`], for a binding that lacks `feature`.
    pub fn missing_feature_warning(problem: &str, feature: Feature) -> Option<Warning> {
        schema_warning(Warning::OLD_SCHEMA_BINDING, describe_old_binding(problem, feature))
    }

    /// Returns whether a binding with `Feature::SpringSettings` checks more of `key` than an earlier one. Files that are
    /// named after one of `applications` count like `application.yml`.
    pub fn covers_settings_of(&self, key: &str, applications: &[String]) -> bool {
        self.summary
            .setting_scope
            .covers(&self.summary.key_names, key, applications)
    }

    /// Returns true if each key can be validated on its own, because no keyword relates several keys.
    pub fn is_property_only(&self) -> bool {
        self.summary.is_property_only
    }

    /// Returns why a `contentSchema` does not compile. Such a schema must not be bound anew, but earlier releases
    /// accepted it, so it is not an error of [`Self::compile`].
    pub fn content_error(&self) -> Option<&SchemaError> {
        self.summary.content_error.as_ref()
    }

    /// Describes each keyword or format that was meant as a check, but is misspelt or misplaced.
    pub fn misspellings(&self) -> &[String] {
        &self.summary.ineffective.misspellings
    }

    /// Warns about the keywords that cannot apply to any value, if this schema is bound at `bound_at`.
    pub fn warnings(&self, bound_at: BindingVersion) -> Vec<Warning> {
        if let Some(earlier) = self.earlier_meaning(bound_at) {
            let problem = r"a pattern is not read as in JavaScript, where \< and \> are angle brackets";
            let mut warnings = earlier.warnings(bound_at);
            warnings.extend(Self::missing_feature_warning(problem, Feature::JavaScriptPatterns));
            return warnings;
        }

        let mut warnings = Vec::new();
        if self.summary.has_content && !bound_at.has(Feature::SchemaContent) {
            let problem = "contentMediaType, contentEncoding and contentSchema are not enforced";
            warnings.extend(Self::old_binding_warning(problem));
        }
        if self.summary.key_names.has_slash && !bound_at.has(Feature::SchemaSpellings) {
            warnings.extend(Self::old_binding_warning(
                "names with slashes do not apply to nested keys",
            ));
        }
        if let Some(name) = self.key_names(bound_at).and_then(KeyNames::find_listed_twice) {
            let message = format!(
                "{name} is also listed with a broken bar, under which required does not find it; use only slashes"
            );
            warnings.extend(schema_warning(Warning::INEFFECTIVE_KEYWORD, message));
        }
        let broken = self
            .content_error()
            .map(|error| format!("a contentSchema does not compile: {error}"));
        for message in broken
            .iter()
            .chain(self.misspellings())
            .chain(&self.summary.ineffective.messages)
        {
            warnings.extend(schema_warning(Warning::INEFFECTIVE_KEYWORD, message.clone()));
        }
        warnings
    }

    pub(super) fn summary(&self) -> &SchemaSummary {
        &self.summary
    }

    /// Returns the validator, rebuilding it if it was evicted.
    pub(super) fn validator(&self) -> Result<Arc<SizedValidator>, SchemaError> {
        match &self.validator {
            ValidatorHandle::Owned(validator) => Ok(Arc::clone(validator)),
            ValidatorHandle::Cached(cache, key) => self
                .cached_validator()
                .map_or_else(|| cache.get_or_rebuild(*key, &self.source), Ok),
        }
    }

    pub(super) fn cached_validator(&self) -> Option<Arc<SizedValidator>> {
        let pinned = || self.pinned.lock().unwrap_or_else(PoisonError::into_inner).upgrade();
        match &self.validator {
            ValidatorHandle::Owned(validator) => Some(Arc::clone(validator)),
            ValidatorHandle::Cached(cache, key) => cache.get(*key).or_else(pinned),
        }
    }

    /// Returns `validator`, or an equal one that is already pinned. It stays usable for as long as someone holds it.
    pub(super) fn pin(&self, validator: Arc<SizedValidator>) -> Arc<SizedValidator> {
        let mut pinned = self.pinned.lock().unwrap_or_else(PoisonError::into_inner);
        let validator = pinned.upgrade().unwrap_or(validator);
        *pinned = Arc::downgrade(&validator);
        validator
    }

    /// Runs `work` through [`ValidatorCache::run_exclusive`], if this schema belongs to a cache.
    pub(super) fn run_exclusive<T: Send>(&self, work: impl Fn() -> T + Sync) -> T {
        match &self.validator {
            ValidatorHandle::Owned(_) => work(),
            ValidatorHandle::Cached(cache, _) => cache.run_exclusive(work),
        }
    }

    /// Approximate memory, excluding the validator.
    pub(super) fn memory_bytes(&self) -> usize {
        let tables = self.summary.rule_tables.iter().map(|table| table.memory_bytes);
        let names = self.summary.key_names.memory_bytes() + self.summary.ineffective.memory_bytes;
        size_of::<Self>()
            + self.source.memory_bytes()
            + names
            + self.summary.setting_scope.memory_bytes
            + tables.sum::<usize>()
            + self.untranslated.as_deref().map_or(0, Self::memory_bytes)
    }

    pub(super) fn any_rule_matches(&self, predicate: fn(&KeyRules) -> bool) -> bool {
        self.summary
            .rule_tables
            .iter()
            .flat_map(KeyRuleTable::rules)
            .any(predicate)
    }
}

pub(super) fn describe_old_binding(problem: &str, feature: Feature) -> String {
    format!(
        "{problem}, because the schema was bound before cluster version {}; from that version on, bind it again with \
         any change, such as a new \"$comment\"",
        feature.version()
    )
}

/// Builds a warning about a schema as a whole. Its key names the setting.
fn schema_warning(code: &str, message: String) -> Option<Warning> {
    Some(Warning::new(code, &ConfigKey::parse("schema").ok()?, message))
}
