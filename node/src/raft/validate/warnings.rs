//! Finds the warnings about a change: for whoever reads its request, and for the verdict where the workflow denies them.

mod rendering;

use confman_core::access::Action;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{each, effective_workflow, may};
use confman_core::principal::Actor;
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::verdict::Verdict;
use confman_core::warning::Warning;
use confman_formats::check_syntax;
use confman_store::{ReadError, SnapshotView};

pub use self::rendering::layout;
use super::{Change, Judge, JudgeError, change};
use crate::auth::access::{layers, lineage};
use crate::secrets::Place;

/// Whether the reader of the warnings may read a namespace below that of the change.
pub type MayRead<'a> = &'a dyn Fn(&NamespacePath) -> bool;

/// A key that gets another value.
struct Put<'a> {
    key: &'a ConfigKey,
    /// Opened, if it was sealed and this node has the key.
    value: ConfigValue,
    /// True of a secret: no message may quote it, and no projection has it.
    is_hidden: bool,
}

impl Judge {
    /// The warnings about `request` by the state of `view`; none once it is decided.
    pub fn request_warnings(
        &self,
        view: &SnapshotView<'_>,
        request: &PublishRequest,
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, ReadError> {
        if request.state.is_final() {
            return Ok(Vec::new());
        }
        self.warnings(view, &request.namespace, &changes_of(request), may_read)
    }

    /// Adds the warnings about `changes` to `verdict`, where the workflow denies them. `actor` gets the refusal, if over HTTP.
    pub(super) fn add_warnings(
        &self,
        view: &SnapshotView<'_>,
        (namespace, changes): (&NamespacePath, &[Change<'_>]),
        actor: Option<&Actor>,
        verdict: &mut Option<Verdict>,
    ) -> Result<(), JudgeError> {
        if !denies_warnings(view, namespace) {
            return Ok(());
        }
        if self.is_hurried {
            return Err(JudgeError::TakesLong);
        }
        let may_read = |path: &NamespacePath| {
            let lineage = lineage(view.namespaces(), path);
            actor.is_some_and(|actor| may(each(&lineage), actor, Action::ReadPublished))
        };
        let verdict = verdict.get_or_insert_default();
        verdict.warnings = Some(self.warnings(view, namespace, changes, &may_read)?);
        // A new key was compared with the names of the others, and any key with its live value.
        for change in changes.iter().filter(|change| change.value.is_some()) {
            match (view.live(namespace, change.key)?, changes) {
                (None, _) => verdict.content_revision = Some(view.content_revision(namespace)?),
                (Some(live), [_]) => verdict.live_version = Some(live.number),
                (Some(_), _) => {}
            }
        }
        Ok(())
    }

    fn warnings(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        changes: &[Change<'_>],
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, ReadError> {
        let (layers, in_force) = (
            layers(view.namespaces(), namespace),
            self.in_force(view, namespace).ok(),
        );
        let (mut warnings, mut puts, mut deleted) = (Vec::new(), Vec::new(), Vec::new());
        for &Change { key, value, .. } in changes {
            let Some(value) = value else {
                deleted.push(key);
                continue;
            };
            let rules = in_force.as_ref().map(|found| found.holding.key_rules(key.as_str()));
            let put = Put {
                key,
                value: self.opened(namespace, key, value),
                is_hidden: value.protection().is_some() || rules.is_none_or(|rules| rules.hidden()),
            };
            if let Some(before) = view.effective_version(&layers, key)?
                && let Some(old) = &before.value
            {
                let is_own = before.namespace == *namespace;
                if is_own && is_same(&self.opened(namespace, key, old), &put.value) {
                    continue;
                }
                let is_hidden = put.is_hidden || before.is_sensitive || old.protection().is_some();
                let origin = (!is_own).then_some(&before.namespace);
                warnings.extend(changed_type(&put, (old, origin), is_hidden));
            }
            warnings.extend(invalid_syntax(&put));
            puts.push(put);
        }
        warnings.extend(rendering::warnings(view, namespace, (&puts, &deleted), may_read)?);
        Ok(limited(warnings))
    }

    fn opened(&self, namespace: &NamespacePath, key: &ConfigKey, value: &ConfigValue) -> ConfigValue {
        let opened = self.secrets.open(Place { namespace, key }, value);
        opened.unwrap_or_else(|_| value.clone())
    }
}

pub(super) fn denies_warnings(view: &SnapshotView<'_>, namespace: &NamespacePath) -> bool {
    let namespaces = view.namespaces();
    let lineage = namespace.lineage().filter_map(|path| namespaces.get(path));
    effective_workflow(lineage.map(AsRef::as_ref)).denies_warnings()
}

pub(super) fn changes_of(request: &PublishRequest) -> Vec<Change<'_>> {
    let changes = request.changes();
    changes
        .map(|asked| change(&request.namespace, asked.key, asked.value))
        .collect()
}

/// Unlike their digests, this does not depend on how the values are protected.
fn is_same(one: &ConfigValue, other: &ConfigValue) -> bool {
    one.value_type() == other.value_type() && one.canonical_bytes() == other.canonical_bytes()
}

fn invalid_syntax(put: &Put<'_>) -> Option<Warning> {
    let is_file = [ValueType::String, ValueType::Json, ValueType::Binary].contains(&put.value.value_type());
    let text = std::str::from_utf8(put.value.canonical_bytes()).ok();
    let text = text.filter(|_| is_file && !put.value.is_sealed())?;
    let error = check_syntax(put.key.as_str(), text).err()?;
    let (_, extension) = put.key.as_str().rsplit_once('.')?;
    let format = extension.to_ascii_uppercase().replace("YML", "YAML");
    let message = if put.is_hidden {
        format!("the value is not valid {format}")
    } else {
        format!("the value is not valid {format}: {error}")
    };
    Some(Warning::new(Warning::INVALID_SYNTAX, put.key, message))
}

/// `origin` is the ancestor that the `old` value is inherited from.
fn changed_type(
    put: &Put<'_>,
    (old, origin): (&ConfigValue, Option<&NamespacePath>),
    is_hidden: bool,
) -> Option<Warning> {
    let name = |value: &ConfigValue| match value.canonical_bytes().first() {
        _ if is_hidden || value.value_type() != ValueType::Json => value.value_type().to_string(),
        Some(b'[') => "array".to_owned(),
        Some(_) | None => "object".to_owned(),
    };
    let (was, becomes) = (name(old), name(&put.value));
    let inherited = origin.map(|origin| format!(" (inherited from {origin})"));
    let message = format!(
        "the type changes from {was}{} to {becomes}",
        inherited.unwrap_or_default()
    );
    (was != becomes).then(|| Warning::new(Warning::TYPE_CHANGED, put.key, message))
}

/// At most as many as are listed; the last one counts the rest.
fn limited(mut warnings: Vec<Warning>) -> Vec<Warning> {
    if warnings.len() > Warning::MAX_LISTED {
        let rest = warnings.split_off(Warning::MAX_LISTED - 1);
        let message = format!(
            "{} more warnings are not listed; the first is about this key",
            rest.len()
        );
        warnings.extend(
            rest.first()
                .map(|first| Warning::new(Warning::TOO_MANY, &first.key, message)),
        );
    }
    warnings
}
