//! Warnings about what a change means elsewhere or later. They inform reviewers, and `workflow.warnings: deny` ignores them.

use confman_core::effect::{self, Edit, Effect, ViewEffect, is_protected};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_core::warning::Warning;
use confman_formats::spring::Locks;
use confman_schema::{ENCRYPTED, IMMUTABLE};
use confman_store::{ReadError, SnapshotView};

use super::super::view_schemas::ViewSchemas;
use super::super::violations::{Purpose, Validator};
use super::super::{Judge, JudgeError};
use super::{MayRead, listed};
use crate::time::now;

/// The warning that `effect` changes values which would need more than `approvals`, or are frozen, if they were protected.
pub(super) fn unprotected(
    state: &SnapshotView<'_>,
    effect: &Effect,
    approvals: u8,
    may_read: MayRead<'_>,
) -> Result<Option<Warning>, ReadError> {
    let (Some(cluster), time) = (state.cluster()?, now()) else {
        return Ok(None);
    };
    let is_stricter = |view: &ViewEffect| view.required_approvals() > approvals || view.freeze(time).is_some();
    let bypassed = effect.indirectly_changed();
    let bypassed = bypassed.filter(|view| !is_protected(view.lineage(), &cluster) && is_stricter(view));
    let bypassed: Vec<_> = bypassed.collect();
    let key = bypassed.iter().find_map(|view| view.changes().next());
    let names = bypassed.iter().map(|view| name(view, effect, may_read));
    let from = if cluster.version < effect::CLUSTER_VERSION {
        ", from cluster version 3 on,"
    } else {
        ""
    };
    Ok(key.map(|key| {
        let message = format!(
            "this changes the values of {}, bypassing stricter approval rules or a freeze there; set \
             workflow.protectInherited{from} to enforce them",
            listed(names)
        );
        Warning::new(Warning::UNPROTECTED_DESCENDANT, key.key(), message)
    }))
}

fn name(view: &ViewEffect, effect: &Effect, may_read: MayRead<'_>) -> String {
    if view.path() == effect.own().path() || may_read(view.path()) {
        view.path().to_string()
    } else {
        "a namespace below".to_owned()
    }
}

impl Judge {
    /// The advisory warnings about `request`, whose edit of values has `effect`.
    pub(super) fn advisory(
        &self,
        state: &SnapshotView<'_>,
        request: &PublishRequest,
        edit: &Edit<'_>,
        effect: &Effect,
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, JudgeError> {
        let mut warnings = self.overridden_by_final(state, edit, effect)?;
        let has_undo = request.terms.undo_window.is_some();
        if !has_undo && (effect.descendants().is_empty() || !request.is_hidden()) {
            return Ok(warnings);
        }
        let schemas = ViewSchemas::of(self, state, effect)?;
        let mut restored_plain = None;
        for (key, rules) in schemas.key_rules(request.effective_changes().map(|change| change.key)) {
            if rules.hidden() && !schemas.own_rules(key).hidden() {
                let message = "the schema of a namespace below makes this key a secret, so no projection will have it";
                warnings.push(Warning::new(Warning::SECRET_IN_DESCENDANT, key, message.to_owned()));
            }
            let live = state.live(&request.namespace, key)?.and_then(|live| live.value);
            if restored_plain.is_none() && live.is_some_and(|value| !rules.is_protected(&value)) {
                restored_plain = Some(key);
            }
        }
        if has_undo {
            let found = Validator::new(self, state, edit, Purpose::LaterUndo).run(&schemas, may_read)?;
            let violation = found.violations.first();
            let (key, message) = match (restored_plain, violation) {
                (Some(key), _) => (
                    Some(key),
                    format!("an undo will be refused: it would store the old value in plain text ({ENCRYPTED})"),
                ),
                (None, _) if found.changes_immutable => {
                    let immutable = found.violations.iter().find(|it| it.keyword == IMMUTABLE);
                    let key = immutable.and_then(|it| key_at(request, &it.pointer));
                    (
                        key,
                        format!("an undo will be refused: it would change an immutable key ({IMMUTABLE})"),
                    )
                }
                (None, Some(it)) => (
                    key_at(request, &it.pointer),
                    format!(
                        "an undo would restore a schema violation: {}",
                        format!("{} {}", it.pointer, it.message).trim()
                    ),
                ),
                (None, None) => return Ok(warnings),
            };
            let key = key.or(request.effective_changes().map(|change| change.key).next());
            warnings.extend(key.map(|key| Warning::new(Warning::UNDO_VIOLATES_SCHEMA, key, message)));
        }
        Ok(warnings)
    }

    /// The same key below a final one is refused. Another spelling is a key of its own, except to Spring.
    fn overridden_by_final(
        &self,
        state: &SnapshotView<'_>,
        edit: &Edit<'_>,
        effect: &Effect,
    ) -> Result<Vec<Warning>, ReadError> {
        let (mut warnings, namespace) = (Vec::new(), effect.own().path());
        for ancestor in effect.own().layers().skip(1).map(|layer| &layer.path) {
            let locks = self.locks(state, ancestor, state.final_keys(ancestor)?.iter())?;
            for (key, value) in edit.new_values().filter(|_| !locks.is_empty()) {
                if locks.override_more_than(&Locks::default(), key, &self.opened(namespace, key, value)) {
                    warnings.push(overridden_by_final(key, ancestor));
                }
            }
        }
        Ok(warnings)
    }
}

fn overridden_by_final(key: &ConfigKey, ancestor: &NamespacePath) -> Warning {
    let message =
        format!("a final key of {ancestor} sets the same Spring property, so Spring clients will not get this value");
    Warning::new(Warning::OVERRIDDEN_BY_FINAL, key, message)
}

/// The key of `request` that the JSON pointer of a violation leads into.
fn key_at<'r>(request: &'r PublishRequest, pointer: &str) -> Option<&'r ConfigKey> {
    let mut keys = request.changes().map(|change| change.key);
    keys.find(|key| {
        let rest = pointer.strip_prefix(&confman_core::json::pointer_token(key.as_str()));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    })
}
