//! Opens a publish request for one or more keys, wherever it was asked for: what it would publish is fixed from here on.

use std::collections::BTreeSet;

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::caller::Caller;
use crate::apply::context::{Context, Lineage, Step, Stop, granting_groups, invalid, live_digest, retained};
use crate::apply::inheritance::effect_of;
use crate::apply::journal::{Journal, Transition};
use crate::apply::steps::{step, submitted};
use crate::apply::validation::{Judged, check, check_protected, rules_of};
use crate::audit::AuditAction;
use crate::cluster_version::EFFECTIVE_VIEWS;
use crate::digest::Digest;
use crate::effect::{Edit, Effect};
use crate::entry::{Version, VersionHead};
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::namespace::{each, effective_workflow};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::publish_request::{
    KeyChange, KeyState, Operation, PublishRequest, RequestObject, RequestSpec, RequestState, StepKind, Subject,
    spec_digest,
};
use crate::reviewers::{is_by_person, required_of};
use crate::state::{Change, StateView};
use crate::value::ConfigValue;
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::decide::moved_revision;
use super::publish::check_not_final;
use super::spec::check_key_count;
use super::terms::{self, check_terms};

/// A request about to be opened. The caller may submit here; that is checked.
pub(crate) struct Opening<'a> {
    pub(crate) id: RequestId,
    pub(crate) object: Option<RequestObject>,
    pub(crate) namespace: &'a NamespacePath,
    pub(crate) lineage: &'a Lineage,
    pub(crate) spec: &'a RequestSpec,
    pub(crate) caller: &'a Caller,
    pub(crate) resubmits: Option<RequestId>,
    pub(crate) verdict: Option<&'a Verdict>,
}

/// One key of a request that is being opened.
struct Proposed {
    change: KeyChange,
    live: Option<VersionHead>,
    /// `value` is that of the draft or the earlier version; `is_sensitive` that of the earlier version, which stays hidden
    /// whatever the schema says now.
    state: KeyState,
}

impl Proposed {
    /// What would go live; none for a deletion.
    fn value(&self) -> Option<&ConfigValue> {
        self.change.value.as_ref().or(self.state.value.as_ref())
    }

    fn live_version(&self) -> u64 {
        self.live.map_or(0, |version| version.number)
    }
}

/// How a request begins. Manifests in Git come again and again: what an object asks for and is done already is not asked for
/// twice, whatever version it expects.
enum Beginning {
    /// People decide.
    Pending,
    /// Every value is live, or its key is gone.
    AlreadyPublished,
    /// This spec of this object was published before, by this request; putting it back would undo what came after.
    AlreadyApplied(Box<PublishRequest>),
}

/// Opens the request.
pub(crate) fn open<V: StateView>(context: &Context<'_, V>, opening: Opening<'_>) -> Step<Accepted, V> {
    let mut contributors = contributors(context, &opening)?;
    let (mut keys, mut bytes) = (Vec::new(), 0);
    for change in opening.spec.changes() {
        let key = proposed(context, &opening, change, &mut contributors)?;
        bytes += key.value().map_or(0, |value| value.canonical_bytes().len());
        if bytes > RequestSpec::MAX_SET_BYTES {
            let limit = RequestSpec::MAX_SET_BYTES;
            Err(invalid(
                "changes",
                format!("the values have more than {limit} bytes in total"),
            ))?;
        }
        keys.push(key);
    }
    let beginning = beginning(context, &opening, &keys)?;
    // Otherwise nothing goes live, so the verdict need not be up to date; what it hides stays hidden.
    let effect = match beginning {
        Beginning::Pending => validate(context, &opening, &keys)?,
        Beginning::AlreadyPublished | Beginning::AlreadyApplied(_) => None,
    };
    let by = (opening.caller, opening.lineage);
    let mut request = build(context, opening, (keys, contributors), &beginning)?;
    if let Some(effect) = &effect {
        request.record_effect(effect, context.cluster()?);
    }
    write(context, by, request)
}

/// The requester and those on whose behalf they ask.
fn contributors<V: StateView>(
    context: &Context<'_, V>,
    opening: &Opening<'_>,
) -> Result<BTreeSet<Principal>, Rejection> {
    let identity = &context.cluster()?.identity;
    let mut contributors = on_behalf_of(opening)?;
    contributors.insert(opening.caller.login.clone());
    // Under the names of now, too: who is behind a login may be known otherwise later.
    let persons: Vec<_> = contributors.iter().map(|login| identity.canonical(login)).collect();
    contributors.extend(persons);
    Ok(contributors)
}

/// Looks up what `change` would publish, and adds the authors of its draft to `contributors`.
fn proposed<V: StateView>(
    context: &Context<'_, V>,
    opening: &Opening<'_>,
    change: KeyChange,
    contributors: &mut BTreeSet<Principal>,
) -> Step<Proposed, V> {
    let (namespace, key) = (opening.namespace, &change.key);
    let live = context.live(namespace, key)?;
    let mut state = KeyState {
        value: None,
        base_version: context.last_version(namespace, key)?,
        is_sensitive: false,
        is_unchanged: false,
        published_version: None,
    };
    match change.operation {
        Operation::Put => {
            let draft = context.view.draft(namespace, key).map_err(Stop::Fault)?;
            let wanted = change.draft.or_else(|| change.value.as_ref().map(ConfigValue::digest));
            // Whoever wrote the draft wrote the value, however it is handed in.
            let draft = draft.filter(|draft| Some(draft.value.digest()) == wanted);
            contributors.extend(draft.iter().flat_map(|draft| draft.contributors.iter().cloned()));
            if change.value.is_none() {
                let draft = draft.ok_or_else(|| Rejection::DraftNotFound {
                    namespace: namespace.clone(),
                    key: key.clone(),
                })?;
                state.value = Some(draft.value);
            }
            state.is_unchanged = live.is_some() && live_digest(live.as_ref()) == wanted;
        }
        Operation::Rollback => {
            let version = earlier(context, (namespace, key), live.as_ref(), change.to_version.unwrap_or(0))?;
            (state.value, state.is_sensitive) = (version.value, version.is_sensitive);
        }
        Operation::Delete => state.is_unchanged = live.is_none() && opening.object.is_some(),
        Operation::Govern => {}
    }
    Ok(Proposed { change, live, state })
}

/// The people whose change it is: Kubernetes knows them by user names, everybody else as subjects.
fn on_behalf_of(opening: &Opening<'_>) -> Result<BTreeSet<Principal>, Rejection> {
    let names = opening.spec.on_behalf_of.iter();
    if opening.object.is_some() {
        return Ok(names.map(|name| Principal::from_kubernetes_username(name)).collect());
    }
    names
        .map(|name| Principal::parse(name).map_err(|error| invalid("onBehalfOf", error.to_string())))
        .collect()
}

fn changed(keys: &[Proposed]) -> impl Iterator<Item = &Proposed> {
    keys.iter().filter(|key| !key.state.is_unchanged)
}

fn beginning<V: StateView>(context: &Context<'_, V>, opening: &Opening<'_>, keys: &[Proposed]) -> Step<Beginning, V> {
    let cluster_version = context.cluster()?.version;
    let check_expected_version = |key| check_expected_version(key, cluster_version);
    if opening.object.is_none() {
        keys.iter().try_for_each(check_expected_version)?;
    }
    if changed(keys).next().is_none() {
        return Ok(Beginning::AlreadyPublished);
    }
    if let Some(earlier) = applied_before(context, opening)? {
        return Ok(Beginning::AlreadyApplied(Box::new(earlier)));
    }
    for key in changed(keys) {
        if key.change.operation == Operation::Delete && key.live.is_none() {
            Err(Rejection::KeyNotFound {
                namespace: opening.namespace.clone(),
                key: key.change.key.clone(),
            })?;
        }
        check_expected_version(key)?;
    }
    if let Some(mismatch) = moved_revision(context, opening.namespace, opening.spec)? {
        Err(mismatch)?;
    }
    Ok(Beginning::Pending)
}

/// The request that published this very spec of this very object before.
fn applied_before<V: StateView>(context: &Context<'_, V>, opening: &Opening<'_>) -> Step<Option<PublishRequest>, V> {
    let Some(object) = &opening.object else {
        return Ok(None);
    };
    let digest = spec_digest(opening.spec);
    let applied = context
        .view
        .applied_spec(&object.kubernetes_namespace, &object.name, digest)
        .map_err(Stop::Fault)?;
    let earlier = applied.map(|id| context.request(&id)).transpose()?;
    // The object's `ConfigNamespace` may have been made again for another path.
    Ok(earlier.filter(|earlier| earlier.namespace == *opening.namespace))
}

/// A deleted key is at version 0. From cluster version 3 on it is also at the version of its deletion, which unlike 0 does not
/// come back after another write and deletion.
fn check_expected_version(key: &Proposed, cluster_version: u16) -> Result<(), Rejection> {
    let live = key.live_version();
    let is_last = |expected| cluster_version >= EFFECTIVE_VIEWS && expected == key.state.base_version;
    match key.change.expected_version {
        Some(expected) if expected != live && !is_last(expected) => Err(Rejection::VersionMismatch {
            key: key.change.key.clone(),
            live,
            expected,
        }),
        Some(_) | None => Ok(()),
    }
}

fn validate<V: StateView>(
    context: &Context<'_, V>,
    opening: &Opening<'_>,
    keys: &[Proposed],
) -> Step<Option<Effect>, V> {
    check_key_count(opening.lineage, changed(keys).count())?;
    check_terms(
        terms::in_force(opening.spec.terms, opening.lineage),
        opening.lineage,
        context.time,
    )?;
    let edit = Edit::Values(keys.iter().map(|key| (&key.change.key, key.value())).collect());
    let effect = effect_of(context, opening.lineage, &edit, opening.verdict)?;
    let judged = Judged {
        namespace: opening.namespace,
        lineage: opening.lineage,
        live: keys.first().map_or(0, Proposed::live_version),
        effect: effect.as_ref(),
    };
    check(context, &judged, opening.verdict)?;
    for (key, value) in changed(keys).filter_map(|key| Some((&key.change.key, key.value()?))) {
        check_not_final(context, opening.lineage, key)?;
        let is_plain = check_protected(&rules_of(opening.verdict, key), key, value);
        if is_plain.is_err() && opening.object.is_some() {
            Err(Rejection::PlainSecretInObject { key: key.clone() })?;
        }
        is_plain?;
    }
    Ok(effect)
}

fn build<V: StateView>(
    context: &Context<'_, V>,
    opening: Opening<'_>,
    (keys, contributors): (Vec<Proposed>, BTreeSet<Principal>),
    beginning: &Beginning,
) -> Result<PublishRequest, Rejection> {
    let Opening {
        id,
        object,
        namespace,
        lineage,
        spec,
        caller,
        resubmits,
        verdict,
    } = opening;
    let hidden = |key: Proposed| KeyState {
        is_sensitive: key.state.is_sensitive || rules_of(verdict, &key.change.key).hidden(),
        ..key.state
    };
    let mut states: Vec<KeyState> = keys.into_iter().map(hidden).collect();
    let (state, ended) = begun(beginning, &mut states);
    let (requester, cluster) = (caller.principal(), context.cluster()?);
    let first = submitted(context, &cluster.identity, caller, spec.reason.as_deref());
    let required_approvals = required_of(lineage, is_by_person(&cluster.identity, &first));
    let ended = ended.map(|(kind, note)| step(context, kind, requester, Some(&note)));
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
        steps: std::iter::once(first).chain(ended).collect(),
        published_version: None,
        resubmits,
        is_sensitive: false,
        waits_for_publisher: effective_workflow(each(lineage)).waits_for_publisher(),
        key_states: Vec::new(),
        terms: terms::in_force(spec.terms, lineage),
        is_held: false,
        undone: None,
        inheritance: None,
    };
    request.set_key_states(states);
    request.digest = request.digest_of_changes(&cluster.cluster_id);
    Ok(request)
}

/// The first state, and the step that ends the request at once. Notes the versions that were found in `states`.
fn begun(beginning: &Beginning, states: &mut [KeyState]) -> (RequestState, Option<(StepKind, String)>) {
    match beginning {
        Beginning::Pending => (RequestState::PendingReview, None),
        Beginning::AlreadyPublished => {
            for state in states {
                state.published_version = Some(state.base_version);
            }
            (
                RequestState::Published,
                Some((StepKind::Published, "already published".to_owned())),
            )
        }
        Beginning::AlreadyApplied(earlier) => {
            for (state, then) in states.iter_mut().zip(earlier.changes()) {
                state.published_version = then.published_version;
            }
            let note = match earlier.published_version {
                Some(version) => format!("already applied as version {version}"),
                None => format!("already applied by request {}", earlier.id),
            };
            (RequestState::Superseded, Some((StepKind::Superseded, note)))
        }
    }
}

/// The row by which a later object of the same name and spec is recognised.
pub(crate) fn applied_spec(request: &PublishRequest) -> Option<Change> {
    let object = request.object.as_ref()?;
    Some(Change::PutAppliedSpec {
        kubernetes_namespace: object.kubernetes_namespace.clone(),
        name: object.name.clone(),
        spec_digest: request.spec_digest,
        request_id: request.id.clone(),
    })
}

fn write<V: StateView>(
    context: &Context<'_, V>,
    (caller, lineage): (&Caller, &Lineage),
    request: PublishRequest,
) -> Step<Accepted, V> {
    let mut journal = Journal::new(context);
    let groups = granting_groups(&caller.actor, Action::Submit, lineage);
    let transition = Transition::new(AuditAction::RequestSubmitted, caller.principal(), &request.namespace);
    journal.record(
        transition
            .by(caller, groups)
            .of_request(&request)
            .comment(request.reason()),
    );
    match request.state {
        RequestState::PendingReview => journal.tell(context, lineage, WebhookEvent::Submitted)?,
        RequestState::Published => journal.put_all(applied_spec(&request)),
        RequestState::Approved | RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded => {}
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.accept(Outcome::Request(Box::new(request))))
}

/// The retained version to go back to. Refused where nothing would change: it is live, or the key is deleted and so is it.
pub(crate) fn earlier<V: StateView>(
    context: &Context<'_, V>,
    (namespace, key): (&NamespacePath, &ConfigKey),
    live: Option<&VersionHead>,
    number: u64,
) -> Step<Version, V> {
    if live.is_some_and(|live| live.number == number) {
        Err(invalid("toVersion", format!("version {number} is live")))?;
    }
    let version = retained(context, namespace, key, number)?;
    if live.is_none() && version.value.is_none() {
        let detail = format!("version {number} is a deletion, and the key is deleted already");
        Err(invalid("toVersion", detail))?;
    }
    Ok(version)
}
