//! Finds the schema violations that a change adds to the effective views of its namespace and descendants.
//!
//! Violations that a view has already do not refuse a change. While other changes are
//! [unsettled](confman_core::unsettled::Unsettled), applications can get views other than the published one.
//! `relations.rs` checks those for schemas that relate several keys. For a schema that judges each key alone
//! (`is_property_only`), it is enough to compare each new value with the last good one, which lies beneath the
//! unsettled changes.

use std::collections::BTreeMap;

use confman_core::effect::{Edit, KeyEffect, Origin, ViewEffect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::schema::{MAX_VIOLATION_TEXT_BYTES, Violation};
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::{History, Withheld};
use confman_core::validation_error::TakesLong;
use confman_core::value::ConfigValue;
use confman_schema::{
    DEPRECATED, ENCRYPTED, IMMUTABLE, NamespaceDocument, ParsedValue, PinnedValidators, SENSITIVE, SchemaSet,
    Stopwatch, limit_violations,
};

use super::deadline::check_deadline;
use super::plain_secrets;
use super::relations::{Delivery, Intent, Relations, RolloutFindings};
use super::served::{ServedViews, Unpublished, Values};
use super::view_schemas::ViewSchemas;
use super::{MayRead, ValidationError, Validator};

/// Keyword of the placeholder violation that stands in for all violations in descendants that the caller may not read.
const DESCENDANT_SCHEMA: &str = "descendant-schema";

/// The kind of transition that is being validated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ValidationPurpose {
    /// An edit that writes new values.
    Write,
    /// An edit that restores earlier values, which is allowed even for deprecated keys.
    Undo,
    /// The reverse of the edit, to check whether it could be undone later.
    LaterUndo,
}

#[derive(Default)]
pub(super) struct ViolationReport {
    pub(super) violations: Vec<Violation>,
    /// Whether any violation concerns an immutable key or a secret, which rules out an undo.
    pub(super) forbids_undo: bool,
    pub(super) rollouts: RolloutFindings,
}

/// A key's effective value before or after the edit.
#[derive(Clone)]
struct ViewValue {
    parsed: ParsedValue,
    /// Whether the value is already stored, and is neither encrypted nor a secret reference.
    is_plain: bool,
}

/// Compares each affected view before and after an edit, and collects the new violations.
pub(super) struct ViolationFinder<'a, V> {
    validator: &'a Validator,
    state: &'a V,
    purpose: ValidationPurpose,
    new_values: BTreeMap<&'a ConfigKey, &'a ConfigValue>,
    /// Caches values, so that each is parsed and decrypted once however many views include it.
    value_cache: BTreeMap<(&'a NamespacePath, &'a ConfigKey, u64), Option<ViewValue>>,
    pinned: PinnedValidators,
    views: ServedViews<'a, V>,
    /// Set if the edit is also validated in the views that unsettled changes lead to.
    publication: Option<Publication<'a>>,
    findings: RolloutFindings,
}

/// The edit as `relations.rs` needs it, to apply it to views other than the published one.
struct Publication<'a> {
    /// The view of the edited namespace.
    source: &'a ViewEffect,
    edit: Unpublished<'a>,
    intent: Intent<'a>,
}

impl<'a, V: Snapshot> ViolationFinder<'a, V> {
    pub(super) fn new(validator: &'a Validator, state: &'a V, edit: &Edit<'a>, purpose: ValidationPurpose) -> Self {
        Self {
            validator,
            state,
            purpose,
            new_values: edit.new_values().collect(),
            value_cache: BTreeMap::new(),
            pinned: PinnedValidators::new(validator.limits.pinned_schema_bytes),
            views: ServedViews::new(validator, state),
            publication: None,
            findings: RolloutFindings::default(),
        }
    }

    /// Also validates the views that unsettled changes lead to. `source` is the view of the edited namespace.
    pub(super) fn include_unsettled(&mut self, source: &'a ViewEffect, edit: &Edit<'a>, intent: Intent<'a>) {
        let edit = intent.unpublished(source.path(), edit);
        self.publication = Some(Publication { source, edit, intent });
    }

    /// Returns the new violations in every view. A descendant's violations are listed only if `may_read` allows that
    /// namespace; the others are replaced by one placeholder.
    pub(super) fn run(
        mut self,
        schemas: &ViewSchemas<'a>,
        may_read: MayRead<'_>,
    ) -> Result<ViolationReport, ValidationError<V::Error>> {
        let (started, mut report, mut has_hidden) = (Stopwatch::start(), ViolationReport::default(), false);
        // Results by schema set, shared by views without overrides. The edited namespace's violations are not repeated
        // for descendants.
        let mut without_overrides = BTreeMap::<usize, Vec<Violation>>::new();
        let mut own = None::<Vec<Violation>>;

        for (view, schema_set, set) in schemas.views() {
            if own.is_some() {
                check_deadline(started)?;
            }

            let is_shared = schema_set.is_property_only() && view.has_no_overrides();
            let mut violations = match without_overrides.get(&set).filter(|_| is_shared) {
                Some(cached) => cached.clone(),
                None => self.validate_view(view, schema_set)?,
            };
            self.allow_replacing_failed_values(&mut violations)?;
            if is_shared {
                without_overrides.entry(set).or_insert_with(|| violations.clone());
            }

            if !violations.is_empty() {
                let layers: Vec<_> = view.layers().map(|layer| layer.path.clone()).collect();
                self.validator
                    .mask_violations(self.state, &layers, schema_set, &mut violations)?;
            }

            report.forbids_undo |= violations.iter().any(forbids_undo);
            // Deprecation forbids only writing a key in the edited namespace, not inheriting it.
            violations.retain(|it| it.keyword != DEPRECATED || (own.is_none() && self.is_written(view, it)));

            // The first view is that of the edited namespace.
            let Some(own) = &own else {
                own = Some(violations);
                continue;
            };
            violations.retain(|it| {
                !own.iter()
                    .any(|own| (&own.pointer, &own.keyword) == (&it.pointer, &it.keyword))
            });
            if violations.is_empty() {
                continue;
            }

            if may_read(view.path()) {
                let named = violations.into_iter().map(|it| prefix_with_namespace(it, view.path()));
                report.violations.extend(named);
            } else {
                has_hidden = true;
            }
        }
        report.violations.extend(has_hidden.then(hidden_descendant_violation));

        // The namespace's own violations come first, and are already bounded.
        let own = own.unwrap_or_default();
        let has_capacity = own.len() < confman_core::schema::MAX_VIOLATIONS;
        report.violations = if has_capacity {
            limit_violations([own, report.violations].concat())
        } else {
            own
        };

        report.forbids_undo |= self.findings.has_hidden_violation;
        report.rollouts = self.findings;
        Ok(report)
    }

    /// Returns `true` if `violation` concerns a key that gets a new value in `view`.
    fn is_written(&self, view: &ViewEffect, violation: &Violation) -> bool {
        let mut written = view.keys().filter(|key| key.after().is_some_and(Origin::is_new));
        // The pointer can continue into a file.
        let key_pointer = format!("/{}", violation.pointer.split('/').nth(1).unwrap_or_default());
        self.purpose == ValidationPurpose::Write
            && written.any(|key| confman_core::json::pointer_token(key.key().as_str()) == key_pointer)
    }

    /// Returns the violations that the edit adds to one namespace's view. It takes the first of four ways that applies.
    ///
    /// These are: the result of `relations.rs`, a comparison with the last good values, a comparison of only the
    /// changed keys, and one of the whole view. Rules about the change itself, such as that of an immutable key, always
    /// compare with the published values (`transition_violations`).
    fn validate_view(
        &mut self,
        view: &'a ViewEffect,
        schema_set: &SchemaSet,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        if schema_set.is_empty() {
            return Ok(Vec::new());
        }

        let (mut before, mut after, mut violations) = (Vec::new(), Vec::new(), Vec::new());
        for change in view.keys().filter(|key| key.changes_origin()) {
            let (key, (old, new)) = (change.key(), self.old_and_new_origins(change));
            let new_value = self.load_value(key, new)?;
            if let Some(origin) = new.filter(|_| new_value.as_ref().is_some_and(|it| it.is_plain))
                && schema_set.key_rules(key.as_str()).encrypted
            {
                violations.push(plain_secrets::stored_value_violation(
                    key,
                    &origin.namespace,
                    &[origin.version],
                ));
            }
            after.push((key, new_value.map(|it| it.parsed)));
            before.push((key, self.load_value(key, old)?.map(|it| it.parsed)));
        }

        let relations = self.check_relations(view, schema_set)?;
        let last_good = self.last_good_values(view, schema_set)?;
        if before == after && relations.is_none() && last_good.is_empty() {
            return Ok(violations);
        }

        let keys: Vec<_> = before.iter().map(|(key, _)| *key).collect();
        let object_with = |values: &[(&ConfigKey, Option<ParsedValue>)]| {
            NamespaceDocument::default().with_parsed(values.iter().cloned())
        };
        let (only_before, only_after) = (object_with(&before), object_with(&after));

        // Unsettled changes can turn this view into others, and those have been checked already.
        if let Some(mut found) = relations {
            found.extend(schema_set.transition_violations(&only_before, &only_after, keys));
            violations.extend(limit_violations(found));
            return Ok(violations);
        }

        // A written key is unsettled, so the new values are compared with the last good ones.
        if !last_good.is_empty() {
            self.validator.pin_validators(&mut self.pinned, schema_set)?;
            let mut found = Vec::new();
            for values in last_good {
                let baseline = only_before.with_parsed(values);
                found.extend(self.validator.new_violations(schema_set, &baseline, &only_after, &[])?);
            }
            if before != after {
                found.extend(schema_set.transition_violations(&only_before, &only_after, keys));
            }
            violations.extend(limit_violations(found));
            return Ok(violations);
        }

        // Schemas about single keys need only the changed keys.
        if schema_set.is_property_only() {
            self.validator.pin_validators(&mut self.pinned, schema_set)?;
            violations.extend(
                self.validator
                    .new_violations(schema_set, &only_before, &only_after, &keys)?,
            );
            return Ok(violations);
        }

        // Other schemas need the whole view. Its object is reused, so the edit is taken out again afterwards.
        let object = self.views.object.load(view.layers().map(|layer| &layer.path))?;
        let stored = after
            .into_iter()
            .map(|(key, parsed)| (key, object.replace(key, parsed)));
        let stored: Vec<_> = stored.collect();

        self.validator.pin_validators(&mut self.pinned, schema_set)?;
        self.validator.defer_if_slow(schema_set, object)?;
        // Most changes leave the view valid, and then the previous view need not be validated.
        violations.extend(if schema_set.violations(object).is_empty() {
            limit_violations(schema_set.transition_violations(&only_before, &only_after, keys))
        } else {
            self.validator
                .new_violations(schema_set, &object.with_parsed(before), object, &keys)?
        });

        for (key, parsed) in stored {
            object.replace(key, parsed);
        }
        Ok(violations)
    }

    /// Returns whether a violation is new unless the last good view has it. An activation, undo or expiry was approved
    /// earlier, and is compared with what it replaces.
    fn compares_with_last_good(&self, publication: &Publication<'_>) -> bool {
        let is_staged = matches!(publication.intent.delivery, Delivery::Ordinary | Delivery::Urgent);
        is_staged && self.purpose == ValidationPurpose::Write
    }

    /// For schemas about single keys, returns the last good values of the written keys that are unsettled.
    fn last_good_values(
        &mut self,
        view: &'a ViewEffect,
        schemas: &SchemaSet,
    ) -> Result<Vec<Values<'a>>, ValidationError<V::Error>> {
        let Some(publication) = self.publication.as_ref().filter(|_| schemas.is_property_only()) else {
            return Ok(Vec::new());
        };
        if !self.compares_with_last_good(publication) {
            return Ok(Vec::new());
        }
        let changed = view.keys().filter(|key| key.changes_origin()).map(KeyEffect::key);
        let written = changed.filter(|key| publication.edit.writes(key));
        let providers = view.layers().map(|layer| &layer.path).collect();
        let withheld = Withheld::by(publication.source.lineage().iter().rev());
        self.views.last_good_values(providers, written, &withheld)
    }

    /// Returns the violations in all views that `view` can become, or `None` if its published one is all that matters.
    fn check_relations(
        &mut self,
        view: &ViewEffect,
        schemas: &SchemaSet,
    ) -> Result<Option<Vec<Violation>>, ValidationError<V::Error>> {
        let Some(publication) = self.publication.as_ref().filter(|_| !schemas.is_property_only()) else {
            return Ok(None);
        };
        self.validator.pin_validators(&mut self.pinned, schemas)?;
        let compares_with_last_good = self.compares_with_last_good(publication);
        let mut relations = Relations {
            views: &mut self.views,
            findings: &mut self.findings,
            schemas,
            effect: view,
            source: publication.source.path(),
            edit: &publication.edit,
            delivery: publication.intent.delivery,
            missing: publication.intent.missing,
            beyond_last_good: Vec::new(),
        };
        relations.check(compares_with_last_good)
    }

    /// An immutable key is not fixed to a value that has failed, since applications do not have that value.
    fn allow_replacing_failed_values(&self, violations: &mut Vec<Violation>) -> Result<(), ValidationError<V::Error>> {
        let has_immutable = violations.iter().any(|violation| violation.keyword == IMMUTABLE);
        let Some(Publication { source, .. }) = self.publication.as_ref().filter(|_| has_immutable) else {
            return Ok(());
        };
        let withheld = Withheld::by(source.lineage().iter().rev());
        let mut history = History::new(self.state);
        for key in source.keys().map(KeyEffect::key) {
            if history.has_only_failed_values(source.lineage(), key, &withheld)? {
                let pointer = confman_core::json::pointer_token(key.as_str());
                violations.retain(|violation| violation.keyword != IMMUTABLE || violation.pointer != pointer);
            }
        }
        Ok(())
    }

    /// Returns the origins of the old and the new value, swapped when validating a later undo.
    fn old_and_new_origins(&self, change: &'a KeyEffect) -> (Option<&'a Origin>, Option<&'a Origin>) {
        match self.purpose {
            ValidationPurpose::Write | ValidationPurpose::Undo => (change.before(), change.after()),
            ValidationPurpose::LaterUndo => (change.after(), change.before()),
        }
    }

    fn load_value(
        &mut self,
        key: &'a ConfigKey,
        origin: Option<&'a Origin>,
    ) -> Result<Option<ViewValue>, ValidationError<V::Error>> {
        let Some(origin) = origin else {
            return Ok(None);
        };
        let id = (&origin.namespace, key, origin.version);
        if let Some(cached) = self.value_cache.get(&id) {
            return Ok(cached.clone());
        }
        let parse = |value: &ConfigValue| {
            let meter = &mut self.views.object.meter;
            Ok::<_, TakesLong>(ViewValue {
                parsed: self.validator.schema_value(&origin.namespace, key, value, meter)?,
                is_plain: !origin.is_new() && plain_secrets::is_plain_text(value),
            })
        };
        let loaded = if origin.is_new() {
            self.new_values.get(key).copied().map(parse).transpose()?
        } else {
            let version = self.state.version(&origin.namespace, key, origin.version)?;
            version
                .and_then(|version| version.value)
                .as_ref()
                .map(parse)
                .transpose()?
        };
        self.value_cache.insert(id, loaded.clone());
        Ok(loaded)
    }
}

impl Validator {
    fn new_violations(
        &self,
        schema_set: &SchemaSet,
        before: &NamespaceDocument,
        after: &NamespaceDocument,
        keys: &[&ConfigKey],
    ) -> Result<Vec<Violation>, TakesLong> {
        self.defer_if_slow(schema_set, after)?;
        self.defer_if_slow(schema_set, before)?;
        Ok(schema_set.validate_changes(before, after, keys.iter().copied()))
    }
}

pub(super) fn forbids_undo(violation: &Violation) -> bool {
    [IMMUTABLE, ENCRYPTED, SENSITIVE].contains(&violation.keyword.as_str())
}

fn prefix_with_namespace(violation: Violation, path: &NamespacePath) -> Violation {
    let mut message = format!("in {path}: {}", violation.message);
    message.truncate(message.floor_char_boundary(NamespacePath::MAX_BYTES + MAX_VIOLATION_TEXT_BYTES));
    Violation { message, ..violation }
}

fn hidden_descendant_violation() -> Violation {
    Violation {
        pointer: String::new(),
        keyword: DESCENDANT_SCHEMA.to_owned(),
        message:
            "a namespace that inherits the change would violate its schema; a dry run (kubectl confman diff -f) shows \
                  which to those who may read it"
                .to_owned(),
        choices: BTreeMap::new(),
    }
}
