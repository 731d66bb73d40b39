//! The schema violations that an effect adds to the effective views of its namespace and its descendants.

use std::collections::BTreeMap;
use std::time::Instant;

use confman_api::limits;
use confman_core::effect::{Edit, KeyEffect, Origin, ViewEffect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::outcome::Rejection;
use confman_core::schema::{MAX_VIOLATION_TEXT_BYTES, Violation};
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_schema::{DEPRECATED, ENCRYPTED, IMMUTABLE, NamespaceObject, SchemaSet, SchemaValue, limit_violations};
use confman_store::SnapshotView;

use super::plain_secrets;
use super::view_object::ViewObject;
use super::view_schemas::ViewSchemas;
use super::{Judge, JudgeError, MayRead};

/// Keyword of the one violation that stands for those of all descendants that the reader may not know of.
const DESCENDANT_SCHEMA: &str = "descendant-schema";

/// What is validated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The edit, which writes new values.
    Write,
    /// The edit, which puts earlier values back. Deprecated keys allow that.
    Undo,
    /// The undo that could follow the edit.
    LaterUndo,
}

#[derive(Default)]
pub(super) struct Found {
    pub(super) violations: Vec<Violation>,
    /// One of them is about an immutable or encrypted key.
    pub(super) forbids_undo: bool,
}

/// A value that a view shows before or after the edit.
#[derive(Clone)]
struct Shown {
    held: SchemaValue,
    /// It is stored, and neither encrypted nor a reference.
    is_plain: bool,
}

pub(super) struct Validator<'a, 'v> {
    judge: &'a Judge,
    state: &'a SnapshotView<'v>,
    purpose: Purpose,
    new_values: BTreeMap<&'a ConfigKey, &'a ConfigValue>,
    /// Parsed and decrypted once, however many views show them.
    shown: BTreeMap<(&'a NamespacePath, &'a ConfigKey, u64), Option<Shown>>,
    whole: ViewObject<'a, 'v>,
}

impl<'a, 'v> Validator<'a, 'v> {
    pub(super) fn new(judge: &'a Judge, state: &'a SnapshotView<'v>, edit: &Edit<'a>, purpose: Purpose) -> Self {
        Self {
            judge,
            state,
            purpose,
            new_values: edit.new_values().collect(),
            shown: BTreeMap::new(),
            whole: ViewObject::new(judge, state),
        }
    }

    /// The new violations of every view. Those of descendants say where, if the reader `may_read` them.
    pub(super) fn run(mut self, schemas: &ViewSchemas<'a>, may_read: MayRead<'_>) -> Result<Found, JudgeError> {
        let (started, mut found, mut has_unnamed) = (Instant::now(), Found::default(), false);
        // By schema set. What the edited namespace reports is not repeated for each descendant.
        let mut without_overrides = BTreeMap::<usize, Vec<Violation>>::new();
        let mut own = None::<Vec<Violation>>;
        for (view, holding, set) in schemas.views() {
            if own.is_some() {
                check_deadline(started)?;
            }
            let is_shared = holding.is_property_only() && view.has_no_overrides();
            let mut violations = match without_overrides.get(&set).filter(|_| is_shared) {
                Some(known) => known.clone(),
                None => self.of_view(view, holding)?,
            };
            if is_shared {
                without_overrides.entry(set).or_insert_with(|| violations.clone());
            }
            found.forbids_undo |= violations.iter().any(forbids_undo);
            // Deprecation is about writing a key under that schema, not about inheriting it.
            violations.retain(|it| it.keyword != DEPRECATED || (own.is_none() && self.is_written(view, it)));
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
                let named = violations.into_iter().map(|it| in_descendant(it, view.path()));
                found.violations.extend(named);
            } else {
                has_unnamed = true;
            }
        }
        found.violations.extend(has_unnamed.then(unnamed));
        // The namespace's own come first, and are bounded already.
        let own = own.unwrap_or_default();
        let room = own.len() < confman_core::schema::MAX_VIOLATIONS;
        found.violations = if room {
            limit_violations([own, found.violations].concat())
        } else {
            own
        };
        Ok(found)
    }

    /// True if `violation` is about a key that gets a new value in `view`.
    fn is_written(&self, view: &ViewEffect, violation: &Violation) -> bool {
        let mut written = view.keys().filter(|key| key.after().is_some_and(Origin::is_new));
        self.purpose == Purpose::Write
            && written.any(|key| confman_core::json::pointer_token(key.key().as_str()) == violation.pointer)
    }

    fn of_view(&mut self, view: &'a ViewEffect, holding: &SchemaSet) -> Result<Vec<Violation>, JudgeError> {
        if holding.is_empty() {
            return Ok(Vec::new());
        }
        let (mut before, mut after, mut violations) = (Vec::new(), Vec::new(), Vec::new());
        for change in view.keys().filter(|key| key.changes_origin()) {
            let (key, (old, new)) = (change.key(), self.sides(change));
            let shown = self.shown(key, new)?;
            if let Some(origin) = new.filter(|_| shown.as_ref().is_some_and(|it| it.is_plain))
                && holding.key_rules(key.as_str()).encrypted
            {
                violations.push(plain_secrets::violation(key, &origin.namespace, &[origin.version]));
            }
            after.push((key, shown.map(|it| it.held)));
            before.push((key, self.shown(key, old)?.map(|it| it.held)));
        }
        if before == after {
            return Ok(violations);
        }
        let keys: Vec<_> = before.iter().map(|(key, _)| *key).collect();
        let only = |values: &[(&ConfigKey, Option<SchemaValue>)]| {
            NamespaceObject::default().with_changes(values.iter().cloned())
        };
        let (only_before, only_after) = (only(&before), only(&after));
        if holding.is_property_only() {
            violations.extend(self.judge.new_violations(holding, &only_before, &only_after, &keys)?);
            return Ok(violations);
        }
        let whole = self.whole.of(view.layers().map(|layer| &layer.path))?;
        let stored = after.into_iter().map(|(key, held)| (key, whole.replace(key, held)));
        let stored: Vec<_> = stored.collect();
        self.judge.check_quick(holding, whole)?;
        // Most changes are valid, and then the view before is not needed.
        violations.extend(if holding.violations(whole).is_empty() {
            limit_violations(holding.transition_violations(&only_before, &only_after, keys))
        } else {
            self.judge
                .new_violations(holding, &whole.with_changes(before), whole, &keys)?
        });
        for (key, held) in stored {
            whole.replace(key, held);
        }
        Ok(violations)
    }

    /// The value that is replaced, and the one that replaces it.
    fn sides(&self, change: &'a KeyEffect) -> (Option<&'a Origin>, Option<&'a Origin>) {
        match self.purpose {
            Purpose::Write | Purpose::Undo => (change.before(), change.after()),
            Purpose::LaterUndo => (change.after(), change.before()),
        }
    }

    fn shown(&mut self, key: &'a ConfigKey, origin: Option<&'a Origin>) -> Result<Option<Shown>, JudgeError> {
        let Some(origin) = origin else {
            return Ok(None);
        };
        let id = (&origin.namespace, key, origin.version);
        if let Some(known) = self.shown.get(&id) {
            return Ok(known.clone());
        }
        let show = |value: &ConfigValue| Shown {
            held: self.judge.held(&origin.namespace, key, value),
            is_plain: !origin.is_new() && plain_secrets::is_plain(value),
        };
        let shown = if origin.is_new() {
            self.new_values.get(key).copied().map(show)
        } else {
            let version = self.state.version(&origin.namespace, key, origin.version)?;
            version.and_then(|version| version.value).as_ref().map(show)
        };
        self.shown.insert(id, shown.clone());
        Ok(shown)
    }
}

impl Judge {
    fn new_violations(
        &self,
        holding: &SchemaSet,
        before: &NamespaceObject,
        after: &NamespaceObject,
        keys: &[&ConfigKey],
    ) -> Result<Vec<Violation>, JudgeError> {
        self.check_quick(holding, after)?;
        self.check_quick(holding, before)?;
        Ok(holding.validate_changes(before, after, keys.iter().copied()))
    }
}

pub(super) fn forbids_undo(violation: &Violation) -> bool {
    [IMMUTABLE, ENCRYPTED].contains(&violation.keyword.as_str())
}

fn in_descendant(violation: Violation, path: &NamespacePath) -> Violation {
    let mut message = format!("in {path}: {}", violation.message);
    message.truncate(message.floor_char_boundary(NamespacePath::MAX_BYTES + MAX_VIOLATION_TEXT_BYTES));
    Violation { message, ..violation }
}

fn unnamed() -> Violation {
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

/// Refuses a change whose validation, begun at `started`, has used up its time.
pub(super) fn check_deadline(started: Instant) -> Result<(), Rejection> {
    if started.elapsed() <= limits::VALIDATION_TIME.duration() {
        return Ok(());
    }
    Err(Rejection::InvalidField {
        field: "namespace".to_owned(),
        detail: format!(
            "validating the namespaces that inherit the change takes more than {}; change fewer keys at once, or set them \
             further down",
            limits::VALIDATION_TIME.text()
        ),
    })
}
