//! Computes the changes that revert a published request: today's values without that request, and without the failed
//! changes that it had replaced.
//!
//! A revert is a new request, and is reviewed like any other. If a key still has the request's value, it returns to the
//! version before. If a later change has edited another line of the same file, a three-way merge takes out only the
//! request's lines. If that conflicts, the response has the file with conflict markers, and the client submits it again
//! in `resolved`.

use confman_api::merge::{ConflictedFile, has_conflict_markers};
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::outcome::Rejection;
use confman_core::places::{Edits, Fate};
use confman_core::publish_request::{KeyChange, Operation, PublishRequest, RequestState, RequestedChange};
use confman_core::request_names::RequestNames as _;
use confman_core::rollout::WithheldChange;
use confman_core::snapshot::inheritance_layers;
use confman_core::state::StateView as _;
use confman_core::text::is_file;
use confman_core::unsettled::{History, Layer, Withheld};
use confman_core::value::ConfigValue;
use confman_store::{ReadError, SnapshotView};
use confman_validate::baseline::superseding_version;

use crate::Gate;
use crate::edits::{changes_of, replaced_version};
use crate::merge::{MAX_LINES, ValueEdit, count_lines};
use crate::permissions::Permissions;
use crate::request_names::ReadableNames;

/// Loads request `id`, if the caller can revert it in `namespace`.
pub fn load_request(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    namespace: &NamespacePath,
    id: &RequestId,
) -> Result<Result<PublishRequest, Problem>, ReadError> {
    let is_reachable = |source: &NamespacePath| {
        source == namespace
            || (namespace.is_below(source) && caller.is_allowed(view.namespaces(), Action::ReadPublished, source))
    };
    let Some(request) = view.request(id)?.filter(|request| is_reachable(&request.namespace)) else {
        let rejection = Rejection::RequestNotFound { request_id: id.clone() };
        return Ok(Err(Problem::from_rejection(rejection)));
    };
    if request.state != RequestState::Published || request.inverse_changes().next().is_none() {
        let name = ReadableNames::new(view, Some(caller)).name(id);
        return Ok(Err(conflict(format!(
            "publish request {name} has not published any value"
        ))));
    }
    Ok(Ok(request))
}

/// Returns the changes that revert `request` in `namespace`, which is its own or a descendant that has copied its lines.
pub fn changes_to_revert(
    gate: &Gate<'_, '_>,
    caller: &dyn Permissions,
    request: &PublishRequest,
    namespace: &NamespacePath,
    resolved: Vec<ConflictedFile>,
) -> Result<Result<Vec<KeyChange>, Problem>, ReadError> {
    let resolved = resolved.into_iter().map(|file| resolved_change(request, file));
    let resolved = match resolved.collect::<Result<Vec<_>, _>>() {
        Ok(resolved) => resolved,
        Err(problem) => return Ok(Err(problem)),
    };
    let plan = plan_revert(gate, request, namespace, &resolved)?;
    let names = ReadableNames::new(gate.view, Some(caller));
    Ok(plan.map_err(|refusal| refusal.into_problem(&names.name(&request.id))))
}

fn conflict(detail: String) -> Problem {
    Problem::new(ProblemType::Conflict, detail).field("reverts")
}

fn resolved_change(request: &PublishRequest, file: ConflictedFile) -> Result<KeyChange, Problem> {
    let key = file.key;
    if !request.changes().any(|change| *change.key == key) {
        return Err(conflict(format!(
            "publish request {} did not change {key}; leave it out",
            request.id
        ))
        .field("resolved"));
    }
    if has_conflict_markers(&file.text) {
        return Err(conflict(format!("{key} still has conflict markers; remove them")).field("resolved"));
    }
    let value =
        ConfigValue::from_text(&file.text).map_err(|error| Problem::from_value_error(&error).field("resolved"))?;
    Ok(put(key, value, file.expected_version))
}

fn put(key: ConfigKey, value: ConfigValue, expected_version: u64) -> KeyChange {
    KeyChange {
        key,
        operation: Operation::Put,
        value: Some(value),
        expected_version: Some(expected_version),
        to_version: None,
        draft: None,
    }
}

/// The changes that revert a request, or else why there are none.
type RevertPlan = Result<Vec<KeyChange>, Refusal>;

/// Why a revert cannot be computed.
pub(crate) enum Refusal {
    Explained(String),
    Conflicts(Vec<EditedFile>),
    /// No line of the request is left in these files, and there is nothing else to revert.
    Overwritten(Vec<EditedFile>),
}

impl Refusal {
    /// Returns one way to resolve the conflicts, with which a revert can be rehearsed.
    pub(crate) fn into_sample_resolution(self) -> Vec<KeyChange> {
        let Self::Conflicts(files) = self else {
            return Vec::new();
        };
        files
            .into_iter()
            .map(|file| put(file.key, file.before, file.last_version))
            .collect()
    }

    fn into_problem(self, name: &str) -> Problem {
        let files = match self {
            Self::Explained(detail) => return conflict(detail),
            Self::Conflicts(files) | Self::Overwritten(files) => files,
        };
        let (mut conflicts, mut reasons) = (Vec::new(), Vec::new());
        for file in files {
            if file.fate == Fate::Dropped {
                continue;
            }
            let Some(marked) = ValueEdit::new(&file.key, &file.before, &file.after).mark_revert_in(&file.current)
            else {
                return conflict(describe_unmergeable(&file.key, name));
            };
            reasons.push(format!("{} ({})", file.key, marked.reason));
            conflicts.push(ConflictedFile {
                key: file.key,
                expected_version: file.last_version,
                text: marked.text,
            });
        }
        if conflicts.is_empty() {
            return conflict(format!(
                "the lines of publish request {name} have been reverted already"
            ));
        }
        let detail = format!(
            "later changes of {} conflict with reverting publish request {name}; to choose the lines, run `revert` with --resolve",
            reasons.join(", ")
        );
        Problem {
            conflicts,
            ..conflict(detail)
        }
    }
}

fn describe_unmergeable(key: &ConfigKey, name: &str) -> String {
    format!("later changes of {key} conflict with reverting publish request {name}; submit the values that you want")
}

/// A file that is no secret, as it was before and after the request, and as it is now. Its conflicts are marked only for
/// a response that shows them.
pub(crate) struct EditedFile {
    key: ConfigKey,
    last_version: u64,
    before: ConfigValue,
    after: ConfigValue,
    current: ConfigValue,
    fate: Fate,
}

/// Plans the revert of `request` in `namespace`, key by key. The changes in `resolved` are taken as they are.
///
/// A conflict in one key refuses the whole plan. A key in which nothing is left of the request is skipped.
pub(crate) fn plan_revert(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    namespace: &NamespacePath,
    resolved: &[KeyChange],
) -> Result<RevertPlan, ReadError> {
    let view = gate.view;
    let mut planner = Planner {
        gate,
        history: History::new(view),
        withheld: Withheld::around(view, namespace)?,
        request,
        namespace,
    };

    let (mut changes, mut conflicts, mut overwritten) = (resolved.to_vec(), Vec::new(), Vec::new());
    for change in changes_of(&mut planner.history, request)? {
        if resolved.iter().any(|given| given.key == *change.key) {
            continue;
        }
        match planner.revert_key(&change)? {
            Reverted::To(target) => changes.push(planner.change_to(change.key, target)?),
            Reverted::NothingLeft => {}
            Reverted::Overwritten(file) => overwritten.push(*file),
            Reverted::Conflict(file) => conflicts.push(*file),
            Reverted::Unmergeable => {
                return Ok(Err(Refusal::Explained(describe_unmergeable(
                    change.key,
                    request.id.as_str(),
                ))));
            }
        }
    }

    if !conflicts.is_empty() {
        Ok(Err(Refusal::Conflicts(conflicts)))
    } else if !changes.is_empty() {
        Ok(Ok(changes))
    } else if *namespace != request.namespace {
        Ok(Err(Refusal::Explained(format!(
            "{namespace} has no copy of publish request {}, and secrets are not compared; revert it in {}",
            request.id, request.namespace
        ))))
    } else if overwritten.is_empty() {
        // Nothing of the request is left. Fall back to the exact inverse, which is refused for a key that has
        // changed since.
        plan_exact_inverse(view, request)
    } else {
        Ok(Err(Refusal::Overwritten(overwritten)))
    }
}

/// Expects each key at the version that `request` wrote, so that the state machine refuses the plan if one has changed.
fn plan_exact_inverse(view: &SnapshotView<'_>, request: &PublishRequest) -> Result<RevertPlan, ReadError> {
    let mut history = History::new(view);
    let mut changes = Vec::new();
    for change in request.effective_changes() {
        // A key for which the request wrote no new version has nothing to revert.
        let Some(published) = change.published_version.filter(|number| *number > change.base_version) else {
            continue;
        };
        let key = change.key;
        let is_deleted = change.value.is_none();
        // The state machine treats every deleted key as version 0. It would miss a key that was recreated and deleted
        // again, so check that here.
        if is_deleted && let Some(later) = superseding_version(view, &request.namespace, key, published)? {
            return Ok(Err(Refusal::Explained(format!(
                "{key} has changed since publish request {}, to version {later}; submit the values that you want",
                request.id
            ))));
        }
        let target = history.last_good_at(&request.namespace, key, change.base_version)?;
        changes.push(KeyChange::for_restore(key.clone(), target.number, published));
    }
    Ok(Ok(changes))
}

/// What a revert publishes for one key.
enum Target {
    /// An earlier state of the key, whose value need not be readable.
    Earlier(Layer),
    Merged(ConfigValue),
}

/// The result of taking the request out of one key.
enum Reverted {
    To(Target),
    /// Later changes have replaced all that the request did to the key.
    NothingLeft,
    /// Like `NothingLeft`, in a file. It counts as a conflict if there is nothing else to revert.
    Overwritten(Box<EditedFile>),
    Conflict(Box<EditedFile>),
    /// A conflict that cannot be shown line by line.
    Unmergeable,
}

struct Planner<'a, 'g, 'v> {
    gate: &'a Gate<'g, 'v>,
    history: History<'g, SnapshotView<'v>>,
    /// The unfinished changes of the rollouts that concern `namespace`.
    withheld: Withheld,
    request: &'a PublishRequest,
    /// Where the revert is submitted.
    namespace: &'a NamespacePath,
}

impl Planner<'_, '_, '_> {
    /// Chooses the layer of the key from which to take the request out.
    ///
    /// That is the value that readers are expected to end up with: the newest unsettled layer that is the request's
    /// own, or is permanent and has not failed. If there is none, or nothing of the request is left in it, the settled
    /// layer is used, since readers have that one until the rollout ends.
    fn revert_key(&mut self, change: &RequestedChange<'_>) -> Result<Reverted, ReadError> {
        // A key without a stack has no unsettled layer, so all readers have its published one, `top`.
        let Some(stack) = self.history.stack(self.namespace, change.key, &self.withheld)? else {
            let top = self.history.top(self.namespace, change.key)?;
            return self.revert_in(&top, change);
        };
        let own_index = self.request.published_index();
        let outcomes = self.history.outcomes(self.namespace, change.key)?;
        // A change that was stopped only for carrying the request is not treated as failed: the revert repairs it.
        // To carry the request is to keep one of its edits, as the next edit of a file usually does. `needs` records
        // that, and `outcomes` has the versions that have failed themselves.
        let is_only_stopped = |layer: &Layer, stopped: &WithheldChange| {
            let carries_request = own_index.is_some_and(|index| stopped.needs.contains(&(change.key.clone(), index)));
            carries_request && outcomes.failure_of(layer.original).is_none()
        };
        let newest = stack.unsettled.iter().find(|(layer, unsettled)| {
            let has_failed = unsettled.change.has_failed() && !is_only_stopped(layer, &unsettled.change);
            Some(layer.index) == own_index || (layer.temporary.is_none() && !has_failed)
        });
        match newest.map(|(layer, _)| self.revert_in(layer, change)).transpose()? {
            None | Some(Reverted::NothingLeft) => self.revert_in(&stack.settled, change),
            // The newest layer has overwritten the request's lines, but the settled one may still have them.
            Some(overwritten @ Reverted::Overwritten(_)) => {
                let settled = self.revert_in(&stack.settled, change)?;
                let is_gone = matches!(settled, Reverted::NothingLeft | Reverted::Overwritten(_));
                Ok(if is_gone { overwritten } else { settled })
            }
            Some(reverted) => Ok(reverted),
        }
    }

    /// Takes the request's `change` out of the value of `layer`. An unchanged value returns to the layer beneath it,
    /// and an edited one is merged.
    fn revert_in(&mut self, layer: &Layer, change: &RequestedChange<'_>) -> Result<Reverted, ReadError> {
        let key = change.key;
        // Recognising a descendant's copy of a secret would confirm a guess.
        let source = &self.request.namespace;
        if self.namespace != source && (change.is_masked() || self.gate.is_secret_key(source, key)) {
            return Ok(Reverted::NothingLeft);
        }

        if let Some(beneath) = self.beneath_same_value(layer, change)? {
            return Ok(Reverted::To(Target::Earlier(beneath)));
        }
        // The layer is older than the request, or the request deleted the key and it has been written again since.
        if Some(layer.index) < self.request.published_index() || change.value.is_none() {
            return Ok(Reverted::NothingLeft);
        }

        let current = self.gate.view.version(self.namespace, key, layer.number)?;
        let replaced = replaced_version(self.gate.view, &mut self.history, self.request, change)?;
        if change.is_masked() || self.gate.has_secrets(current.iter().chain(&replaced)) {
            return Ok(Reverted::Unmergeable);
        }

        let before = replaced.and_then(|version| version.value);
        let Some((current, after)) = current.and_then(|version| version.value).zip(change.value) else {
            return Ok(Reverted::NothingLeft);
        };
        let edits = Edits::between(key, before.as_ref(), Some(after));
        let fate = edits.fate_in(Some(&current));
        // In a descendant, only a copy of the request's edits is taken out. Any other value is the descendant's own.
        if self.namespace != source && fate != Fate::Kept {
            return Ok(Reverted::NothingLeft);
        }

        if fate != Fate::Dropped
            && let Some(before) = &before
            && let Some(merged) = ValueEdit::new(key, before, after).take_out_of(&current)
            && merged != current
        {
            return Ok(Reverted::To(Target::Merged(merged)));
        }

        // The edits cannot be taken out automatically.
        let file = self.edited_file(key, before, after, current, fate)?;
        Ok(match fate {
            Fate::Kept => file.map_or(Reverted::Unmergeable, Reverted::Conflict),
            Fate::Edited | Fate::Dropped => file.map_or(Reverted::NothingLeft, Reverted::Overwritten),
        })
    }

    /// Returns `None` unless all three values are files that may be merged and shown.
    fn edited_file(
        &self,
        key: &ConfigKey,
        before: Option<ConfigValue>,
        after: &ConfigValue,
        current: ConfigValue,
        fate: Fate,
    ) -> Result<Option<Box<EditedFile>>, ReadError> {
        let Some(before) = before else {
            return Ok(None);
        };
        let is_mergeable = |value: &ConfigValue| {
            count_lines(value) <= MAX_LINES && value.json_string().is_some_and(|text| is_file(text.as_bytes()))
        };
        if ![&before, after, &current].into_iter().all(is_mergeable) || self.gate.is_secret_key(self.namespace, key) {
            return Ok(None);
        }
        Ok(Some(Box::new(EditedFile {
            key: key.clone(),
            last_version: self.last_version(key)?,
            before,
            after: after.clone(),
            current,
            fate,
        })))
    }

    fn last_version(&self, key: &ConfigKey) -> Result<u64, ReadError> {
        let entry = self.gate.view.entry(self.namespace, key)?;
        Ok(entry.map_or(0, |entry| entry.last_version))
    }

    /// If the key has had only the request's value from its publication up to `layer`, returns the layer beneath.
    fn beneath_same_value(&mut self, layer: &Layer, change: &RequestedChange<'_>) -> Result<Option<Layer>, ReadError> {
        let digest = change.value.map(ConfigValue::digest);
        let is_own = |layer: &Layer| {
            *self.namespace == self.request.namespace && Some(layer.original) == change.published_version
        };
        // Step down through the request's own layer and the later permanent ones. If the loop never runs, `layer` is
        // older than the request, and there is nothing to return to.
        let mut beneath = layer.clone();
        while is_own(&beneath) || Some(beneath.index) > self.request.published_index() {
            if beneath.digest != digest {
                return Ok(None);
            }
            beneath = self
                .history
                .permanent_up_to(self.namespace, change.key, beneath.original - 1)?;
        }
        Ok((beneath != *layer).then_some(beneath))
    }

    /// Turns `target` into a change of the revert. The change expects the key's current last version.
    fn change_to(&mut self, key: &ConfigKey, target: Target) -> Result<KeyChange, ReadError> {
        let mut target = self.without_failures(key, target)?;
        // The target is a deletion, which would uncover the inherited value.
        if matches!(&target, Target::Earlier(layer) if layer.digest.is_none() && !layer.is_lost)
            && let Some(value) = self.last_good_inherited(key)?
        {
            target = Target::Merged(value);
        }
        let last = self.last_version(key)?;
        Ok(match target {
            Target::Earlier(layer) => KeyChange::for_restore(key.clone(), layer.number, last),
            Target::Merged(value) => put(key.clone(), value, last),
        })
    }

    /// Takes the failed changes out of `target`, newest first. Reviewers are warned of any that cannot be taken out.
    ///
    /// A revert would otherwise publish a failed change again, if the request had been its fix. In a failure, `version`
    /// is the failed version, `base` the one that it replaced, and `rollout` the namespace in whose rollout it failed.
    /// A value repeats a failure if it is the failed value, or keeps all its edits while no other has delivered them.
    fn without_failures(&mut self, key: &ConfigKey, mut target: Target) -> Result<Target, ReadError> {
        let namespace = self.namespace;
        let outcomes = self.history.outcomes(namespace, key)?;
        for failure in outcomes.failures().iter().rev() {
            // What has failed only in a descendant is not taken from the other applications that have it.
            if failure.rollout.is_below(namespace) {
                let top = self.history.top(namespace, key)?;
                let published = self.history.value(namespace, key, top.number)?;
                if self
                    .history
                    .repeats_failure(namespace, key, failure, published.as_ref())?
                {
                    continue;
                }
            }

            // A target from before the failure is free of it, and the failed version itself gives way to its base. Any
            // other value may contain the failed edits, which a merge then takes out.
            let value = match &target {
                Target::Earlier(layer) if layer.original < failure.version => continue,
                Target::Earlier(layer) if layer.original == failure.version => {
                    target = Target::Earlier(self.history.permanent_up_to(namespace, key, failure.base)?);
                    continue;
                }
                Target::Earlier(layer) => self.plain_value(namespace, key, layer.number)?,
                Target::Merged(value) => Some(value.clone()),
            };

            if let Some(value) = value
                && self.history.repeats_failure(namespace, key, failure, Some(&value))?
                && let Some(before) = self.plain_value(namespace, key, failure.base)?
                && let Some(failed) = self.plain_value(namespace, key, failure.version)?
                && let Some(merged) = ValueEdit::new(key, &before, &failed).take_out_of(&value)
            {
                target = Target::Merged(merged);
            }
        }

        // A version can have failed although a later one has delivered its edits. If the target still has a failure,
        // fall back to the last good layer, unless it has failed only in a descendant.
        if let Target::Earlier(layer) = &mut target
            && let Some(failure) = self.history.failure_in(namespace, key, layer)?
            && !failure.rollout.is_below(namespace)
        {
            *layer = self.history.last_good_at(namespace, key, layer.number)?;
        }
        Ok(target)
    }

    /// Returns the value to publish instead of deleting the override of `key`, or `None` if it can be deleted.
    ///
    /// An override cannot be deleted while the inherited value is unsettled. The override then gets the ancestor's
    /// settled value.
    fn last_good_inherited(&mut self, key: &ConfigKey) -> Result<Option<ConfigValue>, ReadError> {
        let own = self.history.layers(self.namespace, key, &self.withheld)?;
        // Some readers are without the override already, or can be once a change ends.
        if own.iter().any(|layer| layer.digest.is_none()) {
            return Ok(None);
        }
        let mut is_unsettled = false;
        for ancestor in inheritance_layers(self.gate.view.namespaces(), self.namespace)
            .iter()
            .skip(1)
        {
            let layers = self.history.layers(ancestor, key, &self.withheld)?;
            is_unsettled |= layers.len() > 1;
            if let Some(settled) = layers.last().filter(|settled| settled.digest.is_some()) {
                return Ok(self
                    .plain_value(ancestor, key, settled.number)?
                    .filter(|_| is_unsettled));
            }
        }
        Ok(None)
    }

    /// Returns the value of version `number`, or `None` if it has none or is a secret.
    fn plain_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<ConfigValue>, ReadError> {
        let version = self.gate.view.version(namespace, key, number)?;
        Ok(version
            .filter(|version| !self.gate.is_secret(version))
            .and_then(|version| version.value))
    }
}

#[cfg(test)]
mod tests {
    use confman_testing::builders::{key, path, request_id, value};
    use confman_testing::world::World;

    use super::*;
    use crate::fixture::{FILE, User, ask, publish, world_with_edited_file};

    fn revert_r2(world: &World, resolved: Vec<ConflictedFile>) -> Result<Vec<KeyChange>, Problem> {
        let request = world.request("r2").expect("a request");
        ask(world, |gate| {
            changes_to_revert(gate, &User("ada"), &request, &path("/payments"), resolved)
        })
    }

    #[test]
    fn unchanged_key_returns_to_the_version_before() {
        let changes = revert_r2(&world_with_edited_file(), Vec::new());
        assert_eq!(changes, Ok(vec![KeyChange::for_restore(key(FILE), 1, 2)]));
    }

    #[test]
    fn later_edit_of_another_line_stays() {
        let mut world = world_with_edited_file();
        publish(&mut world, "r3", "payments", FILE, "a=2\nb=1\nc=3\n");
        let expected = put(key(FILE), value("a=1\nb=1\nc=3\n"), 3);
        assert_eq!(revert_r2(&world, Vec::new()), Ok(vec![expected]));
    }

    #[test]
    fn later_edit_of_the_same_line_needs_a_resolution_without_markers() {
        let mut world = world_with_edited_file();
        publish(&mut world, "r3", "payments", FILE, "a=3\nb=1\nc=1\n");
        let mut files = revert_r2(&world, Vec::new()).expect_err("a conflict").conflicts;
        assert_eq!(files.len(), 1);

        let unresolved = revert_r2(&world, files.clone()).expect_err("conflict markers");
        assert_eq!(unresolved.field.as_deref(), Some("resolved"));

        let chosen = "a=4\nb=1\nc=1\n";
        chosen.clone_into(&mut files[0].text);
        assert_eq!(revert_r2(&world, files), Ok(vec![put(key(FILE), value(chosen), 3)]));
    }

    #[test]
    fn request_of_an_ancestor_is_found_only_by_its_readers() {
        let (world, below, id) = (world_with_edited_file(), path("/payments/eu"), request_id("r2"));
        let load = |name| ask(&world, |gate| load_request(gate.view, &User(name), &below, &id));
        assert_eq!(load("ada").expect("a request").id, id);
        assert_eq!(load("stranger").expect_err("a refusal").status, 404);
    }
}
