//! Opens a publish request for one or more keys, from Kubernetes or HTTP. Drafts and rollback targets are resolved to
//! values here, so later edits cannot change what the request publishes.
//!
//! `open_request` resolves each key, decides which keys count as unchanged, validates the rest, and decides whether the
//! request needs review. An *unchanged* key is listed in the request but gets no new version. That is not simply a
//! comparison with the live value, because the live value may be [unsettled](crate::unsettled::Unsettled). For example,
//! requesting the value that a temporary change has set is a change, since it makes that value permanent.

use std::collections::BTreeSet;

use super::approval::replace_namesakes;
use super::publication::applied_spec_row;
use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, Lineage, check_not_erased, granting_groups, invalid_field, live_digest,
    load_retained_version,
};
use crate::apply::inheritance::compute_effect;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::{new_step, submission_step};
use crate::apply::unsettled::search;
use crate::apply::validation::rules_for_key;
use crate::apply::workflow::write_rules::{KeyWrite, Stage, Write, WriteKind};
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::effect::{Edit, Effect, instant_rollback};
use crate::entry::{Version, VersionHead};
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::namespace::{effective_workflow, is_authorized, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::publish_request::{
    KeyChange, KeyState, Operation, PublishRequest, RequestObject, RequestSpec, RequestState, Requirements, StepKind,
    Subject, spec_digest,
};
use crate::reviewers::{is_by_person, required_approval_count};
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};
use crate::unsettled::{Changed, History};
use crate::value::ConfigValue;
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::composition::{keys_of_open_requests, permanent_digest};
use super::decide::{check_rule_count, find_revision_mismatch};
use super::publishing;
use super::revision;

/// The inputs for opening a publish request. `caller` must already be authorized to submit.
pub(crate) struct Submission<'a> {
    pub(crate) id: RequestId,
    pub(crate) object: Option<RequestObject>,
    pub(crate) namespace: &'a NamespacePath,
    pub(crate) lineage: &'a Lineage,
    pub(crate) spec: &'a RequestSpec,
    pub(crate) caller: &'a Caller,
    /// When the caller asked. An object can reach the nodes much later, since the operator retries a refused one.
    pub(crate) requested_at: Timestamp,
    pub(crate) resubmits: Option<RequestId>,
    pub(crate) verdict: Option<&'a Verdict>,
}

impl<'a> Submission<'a> {
    const fn to_write(&self) -> Write<'a> {
        let (spec, is_object) = (self.spec, self.object.is_some());
        Write::new(
            WriteKind::Submit { spec, is_object },
            self.namespace,
            self.lineage,
            self.verdict,
        )
    }
}

/// One key of a request that is being opened.
struct ProposedChange {
    change: KeyChange,
    live: Option<VersionHead>,
    /// The key's state at submission. Its `value` is copied from the draft or the rollback target. Its `is_sensitive`
    /// is copied from the rollback target, which stays masked whatever the schema says now.
    state: KeyState,
}

impl ProposedChange {
    /// The value to publish, or `None` for a deletion.
    fn value(&self) -> Option<&ConfigValue> {
        self.change.value.as_ref().or(self.state.value.as_ref())
    }

    fn live_version(&self) -> u64 {
        self.live.map_or(0, |version| version.number)
    }
}

/// The state in which a request is opened. Manifests from Git are applied repeatedly, so an object whose change is
/// already done is not reviewed again, whatever version it expects.
enum InitialState {
    Pending,
    /// Every value is already live, and every key to delete is already gone.
    AlreadyPublished,
    /// The given request already published this object's spec. Publishing it again would revert later changes.
    AlreadyApplied(Box<PublishRequest>),
}

/// Checks the rules that need only the names of the keys in `spec`, before a [`Submission`] is built from it.
pub(crate) fn check_submitted_keys<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    lineage: &Lineage,
    spec: &RequestSpec,
) -> ApplyResult<(), V> {
    let keys: Vec<KeyWrite<'_>> = spec.keys().map(|key| (key, None)).collect();
    // Only the rule about secrets asks where a request comes from, and it needs the values.
    let kind = WriteKind::Submit { spec, is_object: false };
    Write::new(kind, namespace, lineage, None).check(context, Stage::Start, &keys)
}

pub(crate) fn open_request<V: StateView>(
    context: &Context<'_, V>,
    submission: Submission<'_>,
) -> ApplyResult<StateUpdate, V> {
    let mut contributors = initial_contributors(context, &submission)?;
    let (mut keys, mut bytes) = (Vec::new(), 0);
    for change in submission.spec.changes() {
        let key = resolve_change(context, &submission, change, &mut contributors)?;
        bytes += key.value().map_or(0, |value| value.canonical_bytes().len());
        if bytes > RequestSpec::MAX_CHANGE_SET_BYTES {
            let limit = RequestSpec::MAX_CHANGE_SET_BYTES;
            Err(invalid_field(
                "changes",
                format!("the values have more than {limit} bytes in total"),
            ))?;
        }
        keys.push(key);
    }
    if context.has(Feature::TemporaryChanges) {
        reconsider_unchanged_keys(context, &submission, &mut keys)?;
    }

    let initial_state = determine_initial_state(context, &submission, &keys)?;
    // Only a pending request can publish anything, so only it needs a current verdict. For the others, the verdict just
    // marks which keys are secret.
    let effect = match initial_state {
        InitialState::Pending => validate_changes(context, &submission, &keys)?,
        InitialState::AlreadyPublished | InitialState::AlreadyApplied(_) => None,
    };
    let restored = find_instant_rollback(context, &submission, effect.as_ref())?;

    let (caller, lineage, write) = (submission.caller, submission.lineage, submission.to_write());
    let mut request = build_request(context, submission, keys, contributors, &initial_state)?;
    let earlier = revision::link(context, caller, &mut request)?;
    if request.is_standby() {
        let bases = request
            .keys()
            .map(|key| permanent_digest(context, &request.namespace, key));
        let bases = bases.collect::<Result<_, _>>()?;
        request.temporary.get_or_insert_default().bases = bases;
    }

    if let Some(effect) = &effect {
        write.check(context, Stage::End, &request.effective_values())?;
        request.record_effect(effect, context.cluster()?);
        check_rule_count(&request)?;
    }

    let cluster = context.cluster()?;
    let are_authors_exempt = request.record_and_check_authors(earlier.as_ref(), lineage, cluster);
    let restored = restored.filter(|_| request.co_authors(&cluster.identity).next().is_none());
    let may_skip_review = restored.is_some() || request.may_skip_review(are_authors_exempt, effect.as_ref(), cluster);
    if may_skip_review && !context.has_inactive_key(&request)? && !displaces_activation(context, &request, &write)? {
        if let Some(version) = restored {
            request.requirements.restored_approvals = Some(version.approvers.len());
            // The requester is a publisher, and has asked for it now.
            request.waits_for_publisher = false;
        }
        request.skip_review();
    }

    store_request(context, caller, lineage, request, earlier)
}

/// Returns the version to restore if `submission` asks for no more than the rollback route would do at once: one key,
/// without publishing options. The request must also have no co-authors. Only a pending request has an `effect`.
fn find_instant_rollback<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
    effect: Option<&Effect>,
) -> ApplyResult<Option<Version>, V> {
    let Submission {
        namespace,
        lineage,
        spec,
        caller,
        ..
    } = *submission;
    let is_eligible = context.has(Feature::InstantRollbackRequests)
        && effect.is_some()
        && spec.operation == Operation::Rollback
        && spec.more.is_empty()
        && spec.options.is_empty()
        && is_authorized(iter_lineage(lineage), &caller.actor, Action::Rollback);
    let Some(number) = spec.to_version.filter(|_| is_eligible) else {
        return Ok(None);
    };
    // One person may not take back a change that was published after they asked.
    let last_number = context.last_version(namespace, &spec.key)?;
    let last = context
        .view
        .version(namespace, &spec.key, last_number)
        .map_err(ApplyError::Storage)?;
    if last.is_some_and(|last| last.published_at > submission.requested_at) {
        return Ok(None);
    }
    let version = load_retained_version(context, namespace, &spec.key, number)?;
    Ok(instant_rollback::is_instant(&version, lineage, effect, context.cluster()?).then_some(version))
}

/// Returns whether `request` needs a review because of an active standby change. One for later does not, since the
/// activation may have ended by then.
fn displaces_activation<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    write: &Write<'_>,
) -> ApplyResult<bool, V> {
    if request.is_standby() || request.options.publish_at.is_some_and(|due| due > context.time) {
        return Ok(false);
    }
    let keys = request.effective_values();
    let replaces_none = write.check_replaces_no_standby(context, &keys);
    match replaces_none.and_then(|()| write.check_overrides_no_standby(context, &keys)) {
        Ok(()) => Ok(false),
        Err(ApplyError::Rejected(_)) => Ok(true),
        Err(fault @ ApplyError::Storage(_)) => Err(fault),
    }
}

/// Corrects which keys count as unchanged, since the value that is live now may not be the one that the request replaces.
fn reconsider_unchanged_keys<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
    keys: &mut [ProposedChange],
) -> ApplyResult<(), V> {
    let (namespace, options) = (submission.namespace, submission.spec.options);
    if context.has(Feature::UnsettledChanges) {
        compare_with_unsettled_values(context, submission, keys)?;
    } else {
        legacy_compare_with_temporary_values(context, submission, keys)?;
    }
    // A request for later cannot rely on today's values. A standby change writes all its keys, as does a scheduled
    // request that would otherwise change nothing. Any scheduled request writes the keys that open requests may change
    // first.
    let is_scheduled = options.publish_at.is_some_and(|time| time > context.time);
    let is_all_changed = options.standby.is_some() || (is_scheduled && changed_keys(keys).next().is_none());
    let contested = is_scheduled.then(|| keys_of_open_requests(context, namespace));
    let contested = contested.transpose()?.unwrap_or_default();
    for key in keys {
        key.state.is_unchanged &= !is_all_changed && !contested.contains(&key.change.key);
    }
    Ok(())
}

/// Decides whether the request writes the keys whose live value is unsettled.
///
/// A key with a temporary value is written, unless a `ConfigSet` merely lists its permanent value. A key whose value
/// has failed is written if the request changes anything else. So is any withheld value that an urgent request lists,
/// unless it comes from a `ConfigSet`.
fn compare_with_unsettled_values<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
    keys: &mut [ProposedChange],
) -> ApplyResult<(), V> {
    let namespace = submission.namespace;
    // An edit of a `ConfigSet` lists all of its keys, also those that its author leaves alone.
    let lists_all_keys = submission.object.is_some()
        && submission.spec.is_change_set()
        && keys.iter().all(|key| key.change.expected_version.is_none());
    let mut withheld_values = BTreeSet::new();
    search(context, namespace, |history, withheld| {
        for (position, key) in keys.iter_mut().enumerate() {
            let Some(stack) = history.stack(namespace, &key.change.key, withheld)? else {
                continue;
            };
            let Some((top, newest)) = stack.unsettled.first() else {
                continue;
            };
            if top.temporary.is_some() {
                let permanent = stack.layers().find(|layer| layer.temporary.is_none());
                let is_permanent = permanent.and_then(|layer| layer.digest) == key.value().map(ConfigValue::digest);
                key.state.is_unchanged = is_permanent && lists_all_keys;
            } else if newest.change.has_failed() || (submission.spec.options.urgent && !lists_all_keys) {
                withheld_values.insert(position);
            }
        }
        Ok(())
    })?;
    // A request is served whole, so it writes the listed values that readers would not get with it.
    if changed_keys(keys).next().is_some() {
        for (position, key) in keys.iter_mut().enumerate() {
            key.state.is_unchanged &= !withheld_values.contains(&position);
        }
    }
    Ok(())
}

fn legacy_compare_with_temporary_values<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
    keys: &mut [ProposedChange],
) -> ApplyResult<(), V> {
    let namespace = submission.namespace;
    let views = submission.verdict.and_then(|verdict| verdict.views.as_ref());
    let relates_keys = views.is_some_and(|views| !views.read.cross_key_schemas.is_empty());
    let keeps_temporary = submission.object.is_some() && submission.spec.is_change_set() && !relates_keys;
    for key in keys {
        let last = context
            .view
            .temporary_version(namespace, &key.change.key, key.state.base_version);
        if last.map_err(ApplyError::Storage)?.is_some() {
            let digest = key.value().map(ConfigValue::digest);
            key.state.is_unchanged =
                keeps_temporary && permanent_digest(context, namespace, &key.change.key)? == digest;
        }
    }
    Ok(())
}

/// The requester and the users in `onBehalfOf`, none of whom may approve.
fn initial_contributors<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
) -> Result<BTreeSet<Principal>, Rejection> {
    let identity = &context.cluster()?.identity;
    let mut contributors = parse_on_behalf_of(context, submission)?;
    contributors.insert(submission.caller.login.clone());
    // Also record the people that these logins resolve to now, since aliases may change later.
    let persons: Vec<_> = contributors
        .iter()
        .map(|login| identity.resolve_person(login))
        .collect();
    contributors.extend(persons);
    Ok(contributors)
}

/// Looks up what `change` would publish, and adds the authors of its draft to `contributors`.
fn resolve_change<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
    mut change: KeyChange,
    contributors: &mut BTreeSet<Principal>,
) -> ApplyResult<ProposedChange, V> {
    let (namespace, key) = (submission.namespace, &change.key);
    let live = context.live_head(namespace, key)?;
    let mut state = KeyState {
        value: None,
        base_version: context.last_version(namespace, key)?,
        is_sensitive: false,
        is_unchanged: false,
        published_version: None,
    };

    match change.operation {
        Operation::Put => {
            let draft = context.view.draft(namespace, key).map_err(ApplyError::Storage)?;
            let digest = change.draft.or_else(|| change.value.as_ref().map(ConfigValue::digest));
            if change.value.is_none() && draft.as_ref().is_some_and(|draft| draft.is_deletion) {
                let detail = format!("the draft of {key} is a deletion; submit it with the operation Delete");
                Err(invalid_field("draft", detail))?;
            }

            // A draft's authors are contributors even if the same value is submitted inline.
            let draft = draft.filter(|draft| draft.proposes(digest));
            contributors.extend(draft.iter().flat_map(|draft| draft.contributors.iter().cloned()));
            if change.value.is_none() {
                let draft = draft.ok_or_else(|| Rejection::DraftNotFound {
                    namespace: namespace.clone(),
                    key: key.clone(),
                })?;
                state.value = Some(draft.value);
                change.expected_version = change.expected_version.or(draft.expected_version);
            }
            state.is_unchanged = live.is_some() && live_digest(live.as_ref()) == digest;
        }

        Operation::Rollback => {
            let version = load_rollback_target(context, namespace, key, live.as_ref(), change.to_version.unwrap_or(0))?;
            (state.value, state.is_sensitive) = (version.value, version.is_sensitive);
        }
        Operation::Delete => {
            let draft = context.draft(namespace, key)?.filter(|draft| draft.is_deletion);
            contributors.extend(draft.into_iter().flat_map(|draft| draft.contributors));
            state.is_unchanged = live.is_none() && submission.object.is_some();
        }
        Operation::Govern | Operation::Unknown => {}
    }
    Ok(ProposedChange { change, live, state })
}

/// Parses `onBehalfOf`, which has Kubernetes user names in an object and role subjects over HTTP.
fn parse_on_behalf_of<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
) -> Result<BTreeSet<Principal>, Rejection> {
    let names = submission.spec.on_behalf_of.iter();
    if submission.object.is_some() {
        // Every other field of a manifest names people as role subjects, so such a name counts in both readings.
        let subjects = names.clone().filter_map(|name| Principal::parse(name).ok());
        let subjects = subjects.filter(|_| context.has(Feature::CoAuthorSubjects));
        let users = names.map(|name| Principal::from_kubernetes_username(name));
        return Ok(users.chain(subjects).collect());
    }
    names
        .map(|name| Principal::parse(name).map_err(|error| invalid_field("onBehalfOf", error.to_string())))
        .collect()
}

fn changed_keys(keys: &[ProposedChange]) -> impl Iterator<Item = &ProposedChange> {
    keys.iter().filter(|key| !key.state.is_unchanged)
}

fn determine_initial_state<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
    keys: &[ProposedChange],
) -> ApplyResult<InitialState, V> {
    let mut history = History::new(context.view);
    let mut check_expected_version = |key| check_expected_version(context, &mut history, submission.namespace, key);
    if submission.object.is_none() {
        keys.iter().try_for_each(&mut check_expected_version)?;
    }

    if changed_keys(keys).next().is_none() {
        return Ok(InitialState::AlreadyPublished);
    }
    if let Some(earlier) = find_earlier_application(context, submission)? {
        return Ok(InitialState::AlreadyApplied(Box::new(earlier)));
    }

    let options = submission.spec.options;
    let is_for_later = options.standby.is_some() || options.publish_at.is_some();
    let may_lack_key = is_for_later && context.has(Feature::TemporaryChanges);
    for key in changed_keys(keys) {
        // Deleting a key again makes a temporary deletion permanent, or repeats a failed one.
        let find_deletion = |history: &mut History<'_, V>, withheld: &_| {
            history.unsettled_deletion(submission.namespace, &key.change.key, withheld)
        };
        if key.change.operation == Operation::Delete
            && key.live.is_none()
            && !may_lack_key
            && search(context, submission.namespace, find_deletion)?.is_none()
        {
            Err(Rejection::KeyNotFound {
                namespace: submission.namespace.clone(),
                key: key.change.key.clone(),
            })?;
        }
        check_expected_version(key)?;
    }

    if let Some(mismatch) = find_revision_mismatch(context, submission.namespace, submission.spec)? {
        Err(mismatch)?;
    }
    Ok(InitialState::Pending)
}

/// The earlier request that published the same spec from an object with the same name, if any.
fn find_earlier_application<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
) -> ApplyResult<Option<PublishRequest>, V> {
    let Some(object) = &submission.object else {
        return Ok(None);
    };
    let digest = spec_digest(submission.spec);
    let applied = context
        .view
        .applied_spec(&object.kubernetes_namespace, &object.name, digest)
        .map_err(ApplyError::Storage)?;
    let earlier = applied.map(|id| context.load_request(&id)).transpose()?;
    // The object's `ConfigNamespace` may have been recreated for another path.
    Ok(earlier.filter(|earlier| earlier.namespace == *submission.namespace))
}

/// Checks the key's `expectedVersion` against its live version, which is 0 for a deleted key.
///
/// From cluster version 3 on, a deleted key also matches the version number of its deletion. Unlike 0, that number no
/// longer matches once the key is written and deleted again.
///
/// From cluster version 5 on, changes that have ended do not count.
fn check_expected_version<V: StateView>(
    context: &Context<'_, V>,
    history: &mut History<'_, V>,
    namespace: &NamespacePath,
    proposed: &ProposedChange,
) -> ApplyResult<(), V> {
    let (key, live) = (&proposed.change.key, proposed.live_version());
    let Some(expected) = proposed.change.expected_version.filter(|expected| *expected != live) else {
        return Ok(());
    };
    if context.has(Feature::EffectiveViews) && expected == proposed.state.base_version {
        return Ok(());
    }
    let temporary = context.view.temporary_version(namespace, key, expected);
    if context.has(Feature::UnsettledChanges) && temporary.map_err(ApplyError::Storage)?.is_none() {
        match history
            .changed_since(namespace, key, expected)
            .map_err(ApplyError::Storage)?
        {
            Changed::No => return Ok(()),
            Changed::Temporarily(_) if proposed.state.is_unchanged => return Ok(()),
            Changed::Temporarily(later) => {
                Err(later.refuse(format!("{key} is at version {live}, the request expects {expected}")))?;
            }
            Changed::Permanently(_) => {}
        }
    }
    Err(Rejection::VersionMismatch {
        key: key.clone(),
        live,
        expected,
    })?
}

fn validate_changes<V: StateView>(
    context: &Context<'_, V>,
    submission: &Submission<'_>,
    keys: &[ProposedChange],
) -> ApplyResult<Option<Effect>, V> {
    let changes: Vec<KeyWrite<'_>> = changed_keys(keys).map(|key| (&key.change.key, key.value())).collect();
    let write = submission.to_write();
    write.check(context, Stage::Values, &changes)?;

    let edit = Edit::Values(keys.iter().map(|key| (&key.change.key, key.value())).collect());
    let written = changes.iter().map(|(key, _)| *key).collect();
    let compute = || Effect::compute_for_request(context.view, submission.lineage, &edit, &written);
    let effect = compute_effect(context, submission.verdict, compute)?;
    let live_version = keys.first().map_or(0, ProposedChange::live_version);
    write
        .with_effect(effect.as_ref(), live_version)
        .check(context, Stage::Effect, &changes)?;
    Ok(effect)
}

fn build_request<V: StateView>(
    context: &Context<'_, V>,
    submission: Submission<'_>,
    keys: Vec<ProposedChange>,
    contributors: BTreeSet<Principal>,
    initial_state: &InitialState,
) -> Result<PublishRequest, Rejection> {
    let Submission {
        id,
        object,
        namespace,
        lineage,
        spec,
        caller,
        requested_at: _,
        resubmits,
        verdict,
    } = submission;

    let with_sensitivity = |key: ProposedChange| KeyState {
        is_sensitive: key.state.is_sensitive || rules_for_key(verdict, &key.change.key).is_masked(),
        ..key.state
    };
    let mut states: Vec<KeyState> = keys.into_iter().map(with_sensitivity).collect();
    let (state, closing_step) = resolve_initial_state(initial_state, &mut states);

    let (requester, cluster) = (caller.principal(), context.cluster()?);
    let mut first = submission_step(context, &cluster.identity, caller, StoredText::comment_of(spec));
    if spec.options.urgent {
        // The requester counts among those who could lift a freeze.
        first
            .groups
            .extend(granting_groups(&caller.actor, Action::Govern, lineage));
    }
    let workflow = effective_workflow(iter_lineage(lineage));
    let may_be_instant = spec.operation == Operation::Rollback && context.has(Feature::InstantRollbackRequests);
    if workflow.min_approvers == 0 || may_be_instant {
        // The requester must still be a publisher when the request is published.
        first
            .groups
            .extend(granting_groups(&caller.actor, Action::Publish, lineage));
    }
    let required_approvals = required_approval_count(lineage, is_by_person(&cluster.identity, &first));
    let closing_step = closing_step.map(|(kind, note)| new_step(context, kind, requester, Some(note)));

    let mut request = PublishRequest {
        id,
        object,
        namespace: namespace.clone(),
        value: None,
        subject: Subject::Key(spec.clone()),
        spec_digest: spec_digest(spec),
        digest: Digest::ZERO,
        base_version: 0,
        requested_by: requester.clone(),
        contributors,
        required_approvals,
        state,
        steps: std::iter::once(first).chain(closing_step).collect(),
        published_version: None,
        resubmits,
        revised_by: None,
        is_sensitive: false,
        waits_for_publisher: workflow.waits_for_publisher(),
        key_states: Vec::new(),
        options: spec.options,
        is_delayed: false,
        undone: None,
        inheritance: None,
        requirements: Requirements::default(),
        pull_request_check: None,
        temporary: None,
    };

    request.set_key_states(states);
    let has_secrets = request.effective_changes().any(|change| change.is_masked());
    request.options = publishing::with_defaults(spec.options, lineage, has_secrets);
    request.digest = request.digest_of_changes(&cluster.cluster_id);
    Ok(request)
}

/// Returns the request's first state, and the step that closes it immediately, if any. For a request that is closed
/// immediately, also records in `states` the versions that were already published.
fn resolve_initial_state(
    initial_state: &InitialState,
    states: &mut [KeyState],
) -> (RequestState, Option<(StepKind, StoredText)>) {
    match initial_state {
        InitialState::Pending => (RequestState::PendingReview, None),
        InitialState::AlreadyPublished => {
            for state in states {
                state.published_version = Some(state.base_version);
            }
            (
                RequestState::Published,
                Some((StepKind::Published, stored_text::already_published())),
            )
        }
        InitialState::AlreadyApplied(earlier) => {
            for (state, previous) in states.iter_mut().zip(earlier.changes()) {
                state.published_version = previous.published_version;
            }
            let note = match earlier.published_version {
                Some(version) => stored_text::already_applied_as(version),
                None => stored_text::already_applied_by(&earlier.id),
            };
            (RequestState::Superseded, Some((StepKind::Superseded, note)))
        }
    }
}

fn store_request<V: StateView>(
    context: &Context<'_, V>,
    caller: &Caller,
    lineage: &Lineage,
    request: PublishRequest,
    earlier: Option<PublishRequest>,
) -> ApplyResult<StateUpdate, V> {
    let mut journal = Journal::new(context);
    if let Some(earlier) = earlier {
        revision::replace(context, &mut journal, caller, earlier, &request);
    }
    let groups = granting_groups(&caller.actor, Action::Submit, lineage);
    let event = AuditEventBuilder::new(AuditAction::RequestSubmitted, caller.principal(), &request.namespace);
    journal.record_event(
        event
            .caller(caller, groups)
            .for_request(&request)
            .comment(StoredText::comment_of(&request)),
    );
    if !request.state.is_final() {
        journal.enqueue_webhooks(context, lineage, WebhookEvent::Submitted)?;
    }
    match request.state {
        RequestState::Published => journal.put_all(applied_spec_row(&request)),
        RequestState::Approved if request.is_standby() => replace_namesakes(context, &mut journal, &request, lineage)?,
        RequestState::PendingReview
        | RequestState::Approved
        | RequestState::Rejected
        | RequestState::Withdrawn
        | RequestState::Superseded
        | RequestState::Unknown => {}
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Loads the version to roll back to. Rejects a no-op: the version is live, or it is a deletion and the key is already
/// deleted.
pub(crate) fn load_rollback_target<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    live: Option<&VersionHead>,
    number: u64,
) -> ApplyResult<Version, V> {
    if live.is_some_and(|live| live.number == number) {
        Err(invalid_field("toVersion", format!("version {number} is live")))?;
    }
    let version = load_retained_version(context, namespace, key, number)?;
    check_not_erased(&version)?;
    if live.is_none() && version.value.is_none() {
        let detail = format!("version {number} is a deletion, and the key is deleted already");
        Err(invalid_field("toVersion", detail))?;
    }
    Ok(version)
}
