//! Computes the warnings about a change. They are shown with its request, and those that refuse it are added to the
//! verdict.
//!
//! `cost` rules out each warning for the simplest requests, so a new one needs a condition there too.
//!
//! There are two kinds. *Blocking* warnings, about a change of type, invalid syntax or a key that cannot be rendered,
//! are the only ones that `workflow.warnings: deny` refuses. All others only inform reviewers. Without that setting,
//! only *breaks* are refused: the blocking warnings about a file that parses today, or a format that is in use.
//!
//! A new value is compared with the last good value. `Baseline` finds it, and a key has a stack there only while it has
//! a temporary change or one in a rollout. `Gate` tells which values are secret.

mod advisory;
mod breaks;
mod collisions;
mod cost;
mod dotenv_view;
mod failures;
mod folders;
mod lists;
mod reads;
mod rendering;
mod spellings;
mod standby;
mod switch;
mod syntax;
mod typos;
mod unsettled;

use std::borrow::Cow;
use std::collections::BTreeSet;

use confman_core::effect::{Edit, Effect, KeyEffect, Origin, ViewEffect};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{WarningMode, effective_workflow};
use confman_core::publish_request::{GovernanceChange, PublishRequest, Subject};
use confman_core::request_names::{ById, RequestNames};
use confman_core::snapshot::{Snapshot, lineage};
use confman_core::text::ToSmolStr as _;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::verdict::Verdict;
use confman_core::warning::Warning;

pub use self::advisory::may_warn_about_write;
pub use self::folders::shared_folder_warnings;
pub use self::rendering::projection_layout;
pub use self::standby::{standby_warnings_for_deploy, standby_warnings_for_final, standby_warnings_for_settings};
pub use self::switch::Switch;
use super::baseline::Baseline;
use super::relations::{Delivery, Intent};
use super::{Gate, MayRead, ValidationError, Validator};

/// Maximum namespaces or outputs that a message names; the rest are counted.
const MAX_LISTED_NAMES: usize = 3;

struct WrittenValue<'a> {
    key: &'a ConfigKey,
    /// Decrypted, if this node has the encryption key.
    value: Cow<'a, ConfigValue>,
    /// Whether the value is a secret, which messages must not quote and projections omit.
    is_hidden: bool,
}

/// Which of the blocking warnings to find.
#[derive(Clone, Copy)]
struct Scope {
    /// Adds the warnings about text that common parsers refuse or misread, and about what a merge has left behind, such
    /// as conflict markers.
    checks_portability: bool,
    only_breaks: bool,
}

impl Scope {
    const ALL: Self = Self {
        checks_portability: true,
        only_breaks: false,
    };
}

impl Validator {
    /// Returns the warnings about `request`, computed from the state in `view`. A request in a final state has none.
    pub fn request_warnings<V: Snapshot>(
        &self,
        view: &V,
        request: &PublishRequest,
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, V::Error> {
        if request.state.is_final() {
            return Ok(Vec::new());
        }
        let effect = request.compute_effect(view, &lineage(view.namespaces(), &request.namespace))?;
        self.warnings_for_effect(view, request, effect.as_ref(), may_read)
    }

    /// Like [`Self::request_warnings`], for an open request whose `effect` is already computed.
    pub(crate) fn warnings_for_effect<V: Snapshot>(
        &self,
        view: &V,
        request: &PublishRequest,
        effect: Option<&Effect>,
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, V::Error> {
        self.warnings_with_names(view, request, effect, may_read, &ById)
    }

    /// Like [`Self::warnings_for_effect`], and calls other requests by their `names`. `effect` is `None` if the request
    /// alters no view.
    pub fn warnings_with_names<V: Snapshot>(
        &self,
        view: &V,
        request: &PublishRequest,
        effect: Option<&Effect>,
        may_read: MayRead<'_>,
        names: &dyn RequestNames,
    ) -> Result<Vec<Warning>, V::Error> {
        let gate = Gate::new(view, self);
        let mut warnings = standby::request_warnings(&gate, request, may_read)?;
        if let Some(effect) = effect {
            let warning = advisory::unprotected_descendant_warning(
                view,
                effect,
                request.required_approvals,
                self.host.now(),
                may_read,
            )?;
            warnings.extend(warning);
        }

        let advisory = match (&request.subject, effect) {
            (Subject::Key(_), Some(effect)) => {
                let edit = request.to_value_edit();
                let mut baseline = Baseline::new(&gate, &request.namespace)?.with_names(names);
                // These come first, so that a long list does not cut them off.
                warnings.extend(unsettled::request_warnings(&mut baseline, request, effect)?);
                warnings.extend(unsettled::hidden_change_warnings(request, effect, may_read, names));
                warnings.extend(failures::request_warnings(&mut baseline, request, may_read)?);
                warnings.extend(folders::request_warnings(&gate, request, may_read)?);
                warnings.extend(reads::request_warnings(view, request, effect, may_read));
                warnings.extend(self.blocking_warnings(&mut baseline, &edit, effect, may_read, Scope::ALL)?);
                self.advisory_warnings(view, request, &edit, effect, may_read, &warnings)
            }
            (Subject::Governance(change), _) if let GovernanceChange::Settings(change) = change.as_ref() => {
                let schema = change.settings.governance.schema.as_ref();
                if let Some(own) = view.namespaces().get(&request.namespace) {
                    let settings = change.applied_to(&own.settings);
                    warnings.extend(self.standby_warnings_for_schema(view, &own.path, &settings, may_read)?);
                }
                warnings.extend(self.binding_warnings(view, &request.namespace, schema)?);
                self.plain_secret_warnings(view, &request.namespace, schema)
            }
            (Subject::Key(_) | Subject::Governance(_), _) => Ok(Vec::new()),
        };

        match advisory {
            Ok(advisory) => warnings.extend(advisory),
            Err(ValidationError::State(error)) => return Err(error),
            // Validation could not be completed, so omit the advisory warnings. Approving or publishing will report the
            // error.
            Err(ValidationError::Refused(_) | ValidationError::Secret(_) | ValidationError::TakesLong) => {}
        }
        Ok(truncate_warnings(warnings))
    }

    /// Adds the warnings that refuse `edit` to `verdict`. Which ones do depends on `workflow.warnings`.
    pub(super) fn add_warnings<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        intent: Intent<'_>,
        may_read: MayRead<'_>,
        verdict: &mut Option<Verdict>,
    ) -> Result<(), ValidationError<V::Error>> {
        let Edit::Values(values) = edit else {
            return Ok(());
        };
        let only_breaks = match warning_mode(view, namespace) {
            Some(WarningMode::Warn) => return Ok(()),
            Some(WarningMode::Deny) => false,
            None => true,
        };
        if only_breaks
            && (!self.refuses_breaks
                || intent.delivery == Delivery::Activation
                || !self.may_break_readers(view, namespace, values)?)
        {
            return Ok(());
        }
        // Finding the warnings can be slow, so the caller must repeat this with the full validator.
        if self.is_inline {
            return Err(ValidationError::TakesLong);
        }
        let Some(effect) = Effect::compute(view, &lineage(view.namespaces(), namespace), edit)? else {
            return Ok(());
        };

        let gate = Gate::new(view, self);
        let mut baseline = Baseline::new(&gate, effect.own_view().path())?;
        // A file may have had such text since before this rule, which must not hold up an urgent fix or an activation.
        let scope = Scope {
            checks_portability: intent.is_ordinary(),
            only_breaks,
        };
        let warnings = self.blocking_warnings(&mut baseline, edit, &effect, may_read, scope)?;
        if only_breaks {
            let found = breaks::without_ways_back(view, namespace, values, warnings)?;
            if !found.is_empty() {
                verdict.get_or_insert_default().warnings = Some(truncate_warnings(found));
            }
            return Ok(());
        }
        let verdict = verdict.get_or_insert_default();
        verdict.warnings = Some(truncate_warnings(warnings));

        // Record what the warnings depend on: a new key was compared with the other keys' names, an existing one with
        // its live value.
        for (key, _) in edit.new_values() {
            match (view.live_head(namespace, key)?, values.as_slice()) {
                (None, _) => verdict.content_revision = Some(view.content_revision(namespace)?),
                (Some(live), [_]) => verdict.live_version = Some(live.number),
                (Some(_), _) => {}
            }
        }
        Ok(())
    }

    /// Returns the blocking warnings within `scope`.
    ///
    /// A value that returns to the last good one, or repeats the namespace's own old value, has none.
    fn blocking_warnings<V: Snapshot>(
        &self,
        baseline: &mut Baseline<'_, V>,
        edit: &Edit<'_>,
        effect: &Effect,
        may_read: MayRead<'_>,
        scope: Scope,
    ) -> Result<Vec<Warning>, V::Error> {
        let (Edit::Values(values), namespace) = (edit, effect.own_view().path()) else {
            return Ok(Vec::new());
        };

        let gate = baseline.gate;
        let view = gate.view;
        let active = self.active_schemas(view, namespace).ok();
        let (mut warnings, mut puts, mut deleted) = (Vec::new(), Vec::new(), Vec::new());

        for &(key, value) in values {
            if self.is_last_good_value(baseline, namespace, key, value)? {
                deleted.extend(value.is_none().then_some(key));
                continue;
            }

            let stored = |origin: Option<&Origin>| match origin {
                Some(origin) => view.version(&origin.namespace, key, origin.version),
                None => Ok(None),
            };
            let change = effect.own_view().key(key);
            let stacks = baseline.stacks(key)?;
            let before = if stacks.is_empty() {
                stored(change.and_then(KeyEffect::before))?
            } else {
                stored(baseline.last_good_effective(key)?.as_ref())?
            };
            let is_secret = gate.is_secret_key(namespace, key) || gate.has_secrets(&before);
            let old = before
                .as_ref()
                .and_then(|it| ComparedValue::from_version(it, namespace));
            let typed = old.filter(|_| !scope.only_breaks);

            // A deletion can reveal an inherited value of another type.
            let Some(value) = value else {
                let after = stored(change.and_then(KeyEffect::after))?;
                let is_hidden = is_secret || gate.has_secrets(&after);
                let sides = typed.zip(after.as_ref().and_then(|it| ComparedValue::from_version(it, namespace)));
                warnings.extend(sides.and_then(|(old, new)| type_change_warning(key, old, new, is_hidden)));
                deleted.push(key);
                continue;
            };

            let rules = active.as_ref().map(|found| found.schema_set.key_rules(key.as_str()));
            // `rules` is `None` if the schemas could not be loaded. The value then counts as a secret.
            let put = WrittenValue {
                key,
                value: self.host.decrypt_or_original(namespace, key, value),
                is_hidden: value.protection().is_some() || rules.is_none_or(|rules| rules.is_masked()),
            };

            let old_value = old.map(|old| {
                self.host
                    .decrypt_or_original(old.origin.unwrap_or(namespace), key, old.value)
            });
            // The value is unchanged. One that equals an inherited value is still checked, as a new override.
            if old.is_some_and(|old| old.origin.is_none())
                && old_value
                    .as_deref()
                    .is_some_and(|old| has_same_content(old, &put.value))
            {
                continue;
            }

            let is_hidden = is_secret || put.is_hidden;
            let new = ComparedValue {
                value: &put.value,
                origin: None,
            };
            warnings.extend(typed.and_then(|old| type_change_warning(key, old, new, is_hidden)));

            let (old, checks_portability) = (old_value.as_deref(), scope.checks_portability);
            let invalid = if scope.only_breaks {
                old.and_then(|old| syntax::broken_file_warning(&put, old, checks_portability, is_hidden))
            } else {
                let schemas = active.as_ref().map(|found| &found.schema_set);
                let remains = || syntax::merge_remains_warning(&put, old, is_hidden).filter(|_| checks_portability);
                syntax::invalid_syntax_warning(&put, schemas, checks_portability, is_hidden).or_else(remains)
            };
            warnings.extend(invalid);
            puts.push(put);
        }

        let unrenderable = rendering::render_warnings(view, effect, &puts, &deleted, may_read, scope.only_breaks)?;
        warnings.extend(unrenderable);
        warnings.extend(self.collision_warnings(view, effect, &puts, may_read)?);
        Ok(warnings)
    }

    /// Returns whether `value` is the one beneath all unsettled changes of `key`. Returning to it is always allowed.
    fn is_last_good_value<V: Snapshot>(
        &self,
        baseline: &mut Baseline<'_, V>,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: Option<&ConfigValue>,
    ) -> Result<bool, V::Error> {
        let Some(stack) = baseline.own_stack(key)? else {
            return Ok(false);
        };
        let settled = baseline.gate.view.version(namespace, key, stack.settled.number)?;
        let settled = settled.and_then(|version| version.value);
        let (Some(old), Some(new)) = (&settled, value) else {
            return Ok(settled.is_none() && value.is_none());
        };
        let old = self.host.decrypt_or_original(namespace, key, old);
        let new = self.host.decrypt_or_original(namespace, key, new);
        Ok(has_same_content(&old, &new))
    }
}

fn warning_mode<V: Snapshot>(view: &V, namespace: &NamespacePath) -> Option<WarningMode> {
    let namespaces = view.namespaces();
    let lineage = namespace
        .self_and_ancestor_strs()
        .filter_map(|path| namespaces.get(path));
    effective_workflow(lineage.map(AsRef::as_ref)).warnings
}

/// Joins the first few distinct `names`, followed by a count of the rest.
pub(crate) fn summarise_names(names: impl IntoIterator<Item = String>) -> String {
    let mut seen = BTreeSet::new();
    let mut distinct = names.into_iter().filter(|name| seen.insert(name.clone()));
    let first = distinct.by_ref().take(MAX_LISTED_NAMES).collect::<Vec<_>>().join(", ");
    match distinct.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

fn display_name(view: &ViewEffect, effect: &Effect, may_read: MayRead<'_>) -> String {
    if view.path() == effect.own_view().path() || may_read(view.path()) {
        view.path().to_string()
    } else {
        "a namespace below".to_owned()
    }
}

fn common_prefix<'k>(one: &'k str, other: &'k str) -> &'k str {
    let same = one.bytes().zip(other.bytes()).take_while(|(one, other)| one == other);
    &one[..one.floor_char_boundary(same.count())]
}

/// Compares type and content. Unlike comparing digests, this ignores how the values are protected.
fn has_same_content(one: &ConfigValue, other: &ConfigValue) -> bool {
    one.value_type() == other.value_type() && one.canonical_bytes() == other.canonical_bytes()
}

/// The old or new value of a key, when checking for a change of type.
#[derive(Clone, Copy)]
struct ComparedValue<'a> {
    value: &'a ConfigValue,
    /// The ancestor that the value is inherited from, if any.
    origin: Option<&'a NamespacePath>,
}

impl<'a> ComparedValue<'a> {
    fn from_version(version: &'a Version, seen_from: &NamespacePath) -> Option<Self> {
        Some(Self {
            value: version.value.as_ref()?,
            origin: Some(&version.namespace).filter(|origin| *origin != seen_from),
        })
    }
}

fn type_change_warning(
    key: &ConfigKey,
    old: ComparedValue<'_>,
    new: ComparedValue<'_>,
    is_hidden: bool,
) -> Option<Warning> {
    let name = |ComparedValue { value, .. }: ComparedValue<'_>| match value.canonical_bytes().first() {
        _ if is_hidden || value.value_type() != ValueType::Json => value.value_type().to_smolstr(),
        Some(b'[') => "array".into(),
        Some(_) | None => "object".into(),
    };
    let (was, becomes) = (name(old), name(new));
    if was == becomes {
        return None;
    }
    let inherited = |side: ComparedValue<'_>| side.origin.map(|origin| format!(" (inherited from {origin})"));
    let [old_origin, new_origin] = [old, new].map(|side| inherited(side).unwrap_or_default());
    let message = format!("the type changes from {was}{old_origin} to {becomes}{new_origin}");
    Some(Warning::new(Warning::TYPE_CHANGED, key, message))
}

/// Truncates the list to `Warning::MAX_LISTED`, with a last entry that counts the rest.
fn truncate_warnings(mut warnings: Vec<Warning>) -> Vec<Warning> {
    if warnings.len() > Warning::MAX_LISTED {
        let rest = warnings.split_off(Warning::MAX_LISTED - 1);
        let (count, key) = (rest.len(), rest.first().map(|first| &first.key));
        let message = format!("{count} more warnings are not listed; the first is about this key");
        warnings.extend(key.map(|key| Warning::new(Warning::TOO_MANY, key, message)));
    }
    warnings
}
