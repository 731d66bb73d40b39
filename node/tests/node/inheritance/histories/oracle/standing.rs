//! The laws of unsettled changes. Each key has a list of standing changes, and the value of the last. A change that
//! ends leaves the list, wherever it is.

use std::collections::BTreeSet;
use std::rc::Rc;

use confman_core::outcome::Outcome;

use super::super::action::Action;
use super::super::model::{EffectiveValue, Entry, KEYS, Key, PATHS, Path, State, View, is_within};
use super::super::violations::new_violations;
use super::{
    Authority, CheckResult, Difference, Oracle, Publication, RequestContent, Step, TrackedRequest, check_difference,
    differences, request_id,
};

/// A change of one key that has neither expired nor been undone.
pub(super) struct StandingChange {
    /// Empty for a direct write.
    pub(super) request: String,
    entry: Entry,
    /// For a temporary change, the last state in which the key had none.
    permanent: Option<Rc<State>>,
}

impl StandingChange {
    pub(super) const fn is_temporary(&self) -> bool {
        self.permanent.is_some()
    }
}

impl Oracle {
    fn newest_first(&self, path: Path, key: Key) -> impl Iterator<Item = &StandingChange> {
        self.standing.get(&(path, key)).into_iter().flatten().rev()
    }

    pub(super) fn permanent_entry(&self, path: Path, key: Key) -> Entry {
        let permanent = self.newest_first(path, key).find(|change| !change.is_temporary());
        permanent.map_or_default(|change| change.entry)
    }

    /// Returns the current `state` with the values that it has once all temporary changes have ended.
    pub(super) fn without_temporary(&self, state: &State) -> State {
        let mut lasting = state.clone();
        for ((path, key), entry) in &mut lasting.entries {
            entry.value = self.permanent_entry(path, key).value;
        }
        lasting
    }

    /// Adds the step's change to the lists or removes the one that it ends, and checks every key against its list.
    pub(super) fn record_standing(&mut self, step: &Step<'_>) -> CheckResult {
        let id = request_id(step.outcome).unwrap_or_default();
        let end = self.requests.get(&id).and_then(TrackedRequest::expires_at);
        let is_due = matches!(step.action, Action::PublishDue(_)) && end.is_some_and(|end| end <= step.now);
        let is_blocked = matches!(step.outcome, Outcome::Request(request) if request.undone.is_none() && request.failure().is_some());
        let is_ending = matches!(step.action, Action::Undo(_) | Action::End(_)) || (is_due && !is_blocked);
        self.temporary.clear();
        for (path, key) in PATHS.into_iter().flat_map(|path| KEYS.map(|key| (path, key))) {
            let changes = self.standing.entry((path, key)).or_default();
            let entry = step.after.entry(path, key);
            if !step.before.exists(path) || !step.after.exists(path) {
                changes.retain(|change| !change.is_temporary());
            } else if is_ending {
                let mut later = changes.iter().skip_while(|change| change.request != id).skip(1);
                ensure!(
                    end.is_some() || later.all(StandingChange::is_temporary),
                    "{key} in {path} was undone beneath a permanent change"
                );
                changes.retain(|change| change.request != id);
            } else if !is_due && entry.version != step.before.entry(path, key).version {
                let earlier = changes.last().and_then(|change| change.permanent.as_ref());
                let permanent = end.map(|_| Rc::clone(earlier.unwrap_or(step.before)));
                changes.push(StandingChange {
                    request: id.clone(),
                    entry,
                    permanent,
                });
            }
            let expected = changes.last().and_then(|change| change.entry.value);
            ensure!(
                entry.value == expected,
                "{key} in {path} is {:?}, but {expected:?} stands",
                entry.value
            );
            if let Some(last) = changes.last()
                && let Some(permanent) = &last.permanent
            {
                self.temporary
                    .insert((path, key), (last.request.clone(), Rc::clone(permanent)));
            }
        }
        Ok(())
    }

    /// Checks that only the last standing change alters a view by ending, and that it reveals no unreviewed value.
    pub(super) fn check_ending(
        &self,
        step: &Step<'_>,
        namespace: Path,
        published: &Publication,
        difference: &Difference,
    ) -> CheckResult {
        let key = difference.key;
        let last = self.newest_first(namespace, key).next().ok_or("no change stands")?;
        ensure!(
            last.entry.version == published.after.entry(namespace, key).version,
            "a later change stands"
        );
        // `record_standing` checks own values, and `check_unshielded` has checked those behind a temporary override.
        if last.is_temporary() || difference.comes_from(namespace) || difference.comes_from_below(namespace) {
            return Ok(());
        }
        let replaced = published.before.inherited_value(namespace, key);
        let lasting = self.without_temporary(step.before).inherited_value(namespace, key);
        let is_same_beneath = lasting == published.lasting.inherited_value(namespace, key);
        let newest = difference.after.and_then(|revealed| {
            let change = self.newest_first(revealed.origin, key).next()?;
            Some((change, published.before.entry(revealed.origin, key).version))
        });
        let is_later_temporary =
            newest.is_some_and(|(change, known)| change.is_temporary() && change.entry.version > known);
        ensure!(
            replaced == difference.new_value() || (is_same_beneath && !is_later_temporary),
            "the request replaced {replaced:?}"
        );
        Ok(())
    }

    /// Checks a change of values again, as if the overrides below it that can vanish had done so.
    pub(super) fn check_unshielded(
        &self,
        step: &Step<'_>,
        authority: Authority<'_>,
        cases: &mut BTreeSet<String>,
    ) -> CheckResult {
        let source = match authority {
            Authority::DirectWrite(path) | Authority::InstantRollback(path) => path,
            Authority::Request(request) | Authority::Undo(request)
                if matches!(request.subject, RequestContent::Values(..)) =>
            {
                request.namespace
            }
            Authority::None | Authority::Request(_) | Authority::Undo(_) => return Ok(()),
        };
        let before = self.without_vanishing_overrides(step.before, source);
        let after = self.without_vanishing_overrides(step.after, source);
        for difference in differences(&Step {
            before: &before,
            after: &after,
            ..*step
        }) {
            let Difference { view, key, .. } = difference;
            if difference.after == step.after.effective_value(view, key) || difference.comes_from_below(source) {
                continue;
            }
            check_difference(step, authority, &difference, self, &mut BTreeSet::new())
                .map_err(|error| format!("behind a temporary override, {error}: {difference:?}"))?;
            cases.insert("a change lies behind a temporary override".to_owned());
            // An undo may restore a violation.
            if matches!(authority, Authority::Undo(_)) {
                continue;
            }
            let alone = |value: Option<EffectiveValue>| value.into_iter().map(|value| (key, value)).collect::<View>();
            for schema in step.after.schemas(view) {
                let found = new_violations(schema, &alone(difference.before), &alone(difference.after));
                ensure!(found.is_empty(), "a temporary override hides {found:?} in {view}");
            }
        }
        Ok(())
    }

    fn without_vanishing_overrides(&self, state: &State, source: Path) -> Rc<State> {
        let mut exposed = state.clone();
        for ((path, key), entry) in &mut exposed.entries {
            let mut temporary = self.newest_first(path, key).take_while(|change| change.is_temporary());
            let can_vanish =
                temporary.any(|change| change.entry.value.is_none()) || self.permanent_entry(path, key).value.is_none();
            if can_vanish && *path != source && is_within(path, source) {
                entry.value = None;
            }
        }
        Rc::new(exposed)
    }
}
