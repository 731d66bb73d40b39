//! Validates what a publish request asks for: one key, or the combined result of a change set.

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::outcome::Rejection;
use confman_core::principal::Actor;
use confman_core::proposal::{Review, ReviewRequest};
use confman_core::publish_request::{KeyChange, KeyChangeRef, Operation, RequestSpec};
use confman_core::schema::KeyRules;
use confman_core::state::StateView as _;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::verdict::Verdict;
use confman_schema::{Holding, NamespaceObject};
use confman_store::{ReadError, SnapshotView};

use super::warnings::{changes_of, denies_warnings};
use super::{Change, FEW_KEYS, Judge, JudgeError, change};

impl Judge {
    /// The verdict on a request that is being submitted.
    pub(super) fn judge_spec(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        spec: &RequestSpec,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, JudgeError> {
        let count = spec.keys().count();
        if self.in_force(view, namespace)?.holding.is_empty() && !denies_warnings(view, namespace) {
            return Ok(None);
        }
        self.check_few(count)?;
        let values = spec.changes().map(|asked| asked_for(view, namespace, asked));
        let values = values.collect::<Result<Vec<_>, _>>()?;
        let changes = spec
            .keys()
            .zip(&values)
            .map(|(key, value)| change(namespace, key, value.as_ref()));
        let changes: Vec<_> = changes.collect();
        let mut verdict = self.judge_all(view, namespace, &changes)?;
        self.add_warnings(view, (namespace, &changes), actor, &mut verdict)?;
        Ok(verdict)
    }

    /// Adds the verdict on the request to a review that may publish it.
    pub(super) fn judge_review(&self, view: &SnapshotView<'_>, review: &mut ReviewRequest) -> Result<(), JudgeError> {
        let actor = match &review.review {
            Review::Authenticated(review) => Some(&review.actor),
            Review::Stamped(_) => None,
        };
        review.verdict = self.judge_request(view, &review.request_id, actor)?;
        Ok(())
    }

    /// The verdict on publishing the request `id` now.
    pub(super) fn judge_request(
        &self,
        view: &SnapshotView<'_>,
        id: &RequestId,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, JudgeError> {
        let Some(request) = view.request(id)?.filter(|request| request.spec().is_some()) else {
            return Ok(None);
        };
        let changes = changes_of(&request);
        let mut verdict = self.judge_all(view, &request.namespace, &changes)?;
        self.add_warnings(view, (&request.namespace, &changes), actor, &mut verdict)?;
        Ok(verdict)
    }

    /// The verdict on restoring what the request `id` replaced. That is no new value for a deprecated or immutable key.
    pub(super) fn judge_undo(&self, view: &SnapshotView<'_>, id: &RequestId) -> Result<Option<Verdict>, JudgeError> {
        let Some(request) = view.request(id)?.filter(|request| request.terms.undo_window.is_some()) else {
            return Ok(None);
        };
        self.check_few(request.effective_changes().count())?;
        let namespace = &request.namespace;
        let bases = request
            .effective_changes()
            .map(|asked| view.version(namespace, asked.key, asked.base_version));
        let bases = bases.collect::<Result<Vec<_>, _>>()?;
        let changes = request
            .effective_changes()
            .zip(&bases)
            .map(|(asked, base)| change(namespace, asked.key, base.as_ref().and_then(|base| base.value.as_ref())));
        let verdict = self.judge_all(view, namespace, &changes.collect::<Vec<_>>())?;
        Ok(verdict.map(|mut verdict| {
            // An undo is void once one of its keys has another version.
            verdict.live_version = None;
            verdict
                .violations
                .retain(|violation| !Holding::is_about_the_change(violation));
            verdict
        }))
    }

    fn check_few(&self, keys: usize) -> Result<(), JudgeError> {
        if self.is_hurried && keys > FEW_KEYS {
            return Err(JudgeError::TakesLong);
        }
        Ok(())
    }

    /// The verdict on the result of all `changes`; none where no schema holds.
    fn judge_all(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        changes: &[Change<'_>],
    ) -> Result<Option<Verdict>, JudgeError> {
        if let [only] = changes {
            return self.judge(view, only);
        }
        let in_force = self.in_force(view, namespace)?;
        let holding = &in_force.holding;
        if holding.is_empty() {
            return Ok(None);
        }
        self.check_few(changes.len())?;
        // No live versions are noted: a set whose keys have moved is superseded before its verdict counts.
        let (mut before, mut content_revision) = (NamespaceObject::default(), None);
        if holding.is_property_only() {
            for change in changes {
                if let Some(value) = view.live(namespace, change.key)?.and_then(|live| live.value) {
                    before.set(change.key, self.held(change, &value));
                }
            }
        } else {
            (before, content_revision) = (self.whole(view, namespace)?, Some(view.content_revision(namespace)?));
        }
        let new = |change: &Change<'_>| change.value.map(|value| self.held(change, value));
        let after = before.after_all(changes.iter().map(|change| (change.key, new(change))));
        self.check_quick(holding, &after)?;
        self.check_quick(holding, &before)?;
        let keys = || changes.iter().map(|change| change.key);
        let rules = keys().map(|key| (key.clone(), holding.key_rules(key.as_str())));
        Ok(Some(Verdict {
            namespaces: in_force.revisions.clone(),
            content_revision,
            key_rules: rules.filter(|(_, rules)| *rules != KeyRules::default()).collect(),
            violations: holding.judge_all(&before, &after, keys()),
            ..Verdict::default()
        }))
    }
}

/// The value that a change would publish; none for a deletion, or where there is none.
fn asked_for(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    asked: KeyChange,
) -> Result<Option<ConfigValue>, ReadError> {
    match asked.operation {
        Operation::Put => match (asked.value, asked.draft) {
            (Some(value), _) => Ok(Some(value)),
            (None, Some(digest)) => {
                let draft = view.draft(namespace, &asked.key)?;
                Ok(draft.map(|draft| draft.value).filter(|value| value.digest() == digest))
            }
            (None, None) => Ok(None),
        },
        Operation::Rollback => {
            let version = view.version(namespace, &asked.key, asked.to_version.unwrap_or(0))?;
            Ok(version.and_then(|version| version.value))
        }
        Operation::Delete | Operation::Govern => Ok(None),
    }
}

/// A plain secret in an object is in etcd and in Git already; the log must not have it too.
pub(super) fn refuse_plain(spec: &RequestSpec, verdict: Option<&Verdict>) -> Result<(), Rejection> {
    let is_plain = |value: &ConfigValue| value.value_type() != ValueType::SecretRef && value.protection().is_none();
    let is_exposed = |change: &KeyChangeRef<'_>| {
        verdict.is_some_and(|verdict| verdict.rules_of(change.key).hidden()) && change.value.is_some_and(is_plain)
    };
    match spec.change_refs().find(is_exposed) {
        Some(change) => Err(Rejection::PlainSecretInObject {
            key: change.key.clone(),
        }),
        None => Ok(()),
    }
}
