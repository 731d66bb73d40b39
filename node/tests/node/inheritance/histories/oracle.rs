//! The test oracle. Decides whether a step was allowed from the states before and after it and its own record of
//! approvals. It never relies on the product's approval counts.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use confman_core::outcome::Outcome;
use confman_core::publish_request::RequestState;
use confman_core::state::Change;

pub(super) use self::schemas::check_proposal;
use self::schemas::{check_schemas, check_stored_secrets};
use self::standing::StandingChange;
use super::action::{Action, Basis, DEFAULT_ACTOR, EDITOR, Edit, MACHINE, Options, Person, Submission};
use super::model::{EffectiveValue, KEYS, Key, PATHS, Path, Seconds, State, is_within};

pub(super) type Counts = BTreeMap<String, u32>;
type CheckResult = Result<(), String>;

macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {{
        let holds: bool = $condition;
        if !holds {
            return Err(format!($($message)+));
        }
    }};
}

// Declared after the macro so that the modules can use it.
mod schemas;
mod standing;
mod temporary;

#[derive(Clone)]
pub(super) struct TrackedRequest {
    pub(super) namespace: Path,
    pub(super) subject: RequestContent,
    requester: Person,
    approvers: BTreeSet<Person>,
    /// The state at submission and at each approval.
    reviewed_in: Vec<Rc<State>>,
    pub(super) published: Option<Publication>,
    is_undone: bool,
}

impl TrackedRequest {
    pub(super) fn options(&self) -> Options {
        if let RequestContent::Values(submission, _) = &self.subject {
            submission.options
        } else {
            Options::default()
        }
    }

    fn expires_at(&self) -> Option<Seconds> {
        Some(self.published.as_ref()?.at + self.options().expires_after?)
    }

    /// Whether this is a publisher's unapproved rollback of one key, without options, where that needs no review.
    fn is_instant_rollback(&self, state: &State) -> bool {
        let RequestContent::Values(submission, _) = &self.subject else {
            return false;
        };
        let has_options = submission.undo_window.is_some()
            || submission.publish_at.is_some()
            || submission.options.is_urgent
            || submission.options.expires_after.is_some();
        matches!(submission.edits[..], [(_, Edit::ToVersion(_))])
            && !has_options
            && self.approvers.is_empty()
            && ![EDITOR, MACHINE].contains(&self.requester)
            && state.exists(self.namespace)
            && state.policy(self.namespace).has_instant_rollback
    }

    fn passes_freezes(&self, step: &Step<'_>, view: Path) -> bool {
        let people = self.approvers.iter().copied().chain([self.requester]).collect();
        self.options().is_urgent && step.before.could_lift_freezes(&people, view, step.now)
    }
}

#[derive(Clone)]
pub(super) enum RequestContent {
    Values(Submission, BTreeMap<Key, Option<i64>>),
    Final(Key, bool),
    Settings { inherits: bool },
    Deletion,
}

#[derive(Clone)]
pub(super) struct Publication {
    at: Seconds,
    pub(super) before: Rc<State>,
    pub(super) after: Rc<State>,
    /// For each key that had a temporary value, the last state in which it had none.
    permanent: BTreeMap<Key, Rc<State>>,
    /// `before` without its temporary values.
    lasting: State,
}

/// How a version came about.
#[derive(Clone, Copy)]
struct Write {
    /// Whether an expiring request published it or was taken back by it.
    is_by_temporary_request: bool,
}

type Writes = BTreeMap<(Path, Key, u64), Write>;

/// An accepted command, with the states before and after it.
pub(super) struct Step<'a> {
    pub(super) action: &'a Action,
    pub(super) outcome: &'a Outcome,
    pub(super) rows: &'a [Change],
    pub(super) now: Seconds,
    pub(super) before: &'a Rc<State>,
    pub(super) after: &'a Rc<State>,
}

/// A key whose effective value or origin in one namespace was changed by a step.
#[derive(Debug)]
struct Difference {
    view: Path,
    key: Key,
    before: Option<EffectiveValue>,
    after: Option<EffectiveValue>,
}

impl Difference {
    fn new_value(&self) -> Option<i64> {
        self.after.map(|effective| effective.value)
    }

    fn changes_value(&self) -> bool {
        self.before.map(|effective| effective.value) != self.new_value()
    }

    /// Whether the new value is stored in a descendant of `namespace`, where it was approved under the descendant's
    /// rules.
    fn comes_from_below(&self, namespace: Path) -> bool {
        let origin = self.after.map(|effective| effective.origin);
        origin.is_some_and(|origin| origin != namespace && is_within(origin, namespace))
    }

    fn comes_from(&self, namespace: Path) -> bool {
        self.after.is_some_and(|effective| effective.origin == namespace)
    }
}

/// The grounds on which a step may change effective values.
#[derive(Clone, Copy)]
enum Authority<'a> {
    None,
    DirectWrite(Path),
    InstantRollback(Path),
    Request(&'a TrackedRequest),
    Undo(&'a TrackedRequest),
}

#[derive(Default)]
pub(super) struct Oracle {
    pub(super) requests: BTreeMap<String, TrackedRequest>,
    pub(super) counts: Counts,
    versions: BTreeMap<(Path, Key, u64), Option<i64>>,
    drafts: BTreeMap<(Path, Key), i64>,
    writes: Writes,
    /// For each temporary value in effect, its request and the last state in which the key had none.
    temporary: BTreeMap<(Path, Key), (String, Rc<State>)>,
    /// From cluster version 5, the standing changes of each key, oldest first.
    standing: BTreeMap<(Path, Key), Vec<StandingChange>>,
}

impl Oracle {
    pub(super) fn count(&mut self, case: impl Into<String>) {
        *self.counts.entry(case.into()).or_default() += 1;
    }

    pub(super) fn check(&mut self, step: &Step<'_>) -> CheckResult {
        self.record_review(step);
        if self.record_extension(step) {
            return Ok(());
        }
        self.record_activation(step)?;
        let activation = || &self.requests[&request_id(step.outcome).expect("an activation")];
        let authority = match step.action {
            Action::Activate(..) => Authority::Request(activation()),
            Action::End(_) => Authority::Undo(activation()),
            Action::PublishDue(id) if self.requests[id].expires_at().is_some_and(|end| end <= step.now) => {
                Authority::Undo(&self.requests[id])
            }
            Action::Write(path, ..) => Authority::DirectWrite(path),
            Action::RollBack(path, ..) => Authority::InstantRollback(path),
            Action::PublishDue(id) if self.requests[id].is_instant_rollback(step.before) => {
                Authority::InstantRollback(self.requests[id].namespace)
            }
            Action::Approve(id, _) | Action::Publish(id) | Action::PublishDue(id) => {
                Authority::Request(&self.requests[id])
            }
            Action::Undo(id) => Authority::Undo(&self.requests[id]),
            Action::Draft(..)
            | Action::Submit(_)
            | Action::Reject(_)
            | Action::SetFinal(..)
            | Action::Govern(..)
            | Action::DeleteNamespace(_) => Authority::None,
        };
        let mut cases = BTreeSet::new();
        for difference in differences(step) {
            check_difference(step, authority, &difference, self, &mut cases)
                .map_err(|error| format!("{error}: {difference:?}"))?;
        }
        self.check_unshielded(step, authority, &mut cases)?;
        check_schemas(step, authority, &mut cases)?;
        check_stored_secrets(step, &mut cases)?;
        if let Authority::Request(request) = authority {
            check_basis(step, request, self)?;
        }
        for case in cases {
            self.count(case);
        }
        self.record_result(step);
        self.record_writes(step);
        self.record_standing(step)?;
        self.check_expiry(step)
    }

    fn record_review(&mut self, step: &Step<'_>) {
        if let Action::Approve(id, person) = step.action {
            let request = self.requests.get_mut(id).expect("a known request");
            if *person != request.requester && request.approvers.insert(person) {
                request.reviewed_in.push(Rc::clone(step.before));
            }
        }
    }

    fn record_result(&mut self, step: &Step<'_>) {
        if !Rc::ptr_eq(step.before, step.after) {
            for ((path, key), entry) in &step.after.entries {
                self.versions.insert((path, key, entry.version), entry.value);
            }
        }
        if let Action::Draft(path, key, Some(value)) = step.action {
            self.drafts.insert((path, key), *value);
        }
        let Some(id) = request_id(step.outcome) else { return };
        let lasting = self.without_temporary(step.before);
        if let Some(request) = self.requests.get_mut(&id) {
            request.is_undone |= matches!(step.action, Action::Undo(_));
            if request.published.is_none() && has_state(step.outcome, RequestState::Published) {
                let own = self
                    .temporary
                    .iter()
                    .filter(|((path, _), _)| *path == request.namespace);
                let permanent = own.map(|((_, key), (_, state))| (*key, Rc::clone(state))).collect();
                request.published = Some(Publication {
                    at: step.now,
                    before: Rc::clone(step.before),
                    after: Rc::clone(step.after),
                    permanent,
                    lasting,
                });
            }
        } else if let Some((namespace, requester, subject)) = self.request_for_action(step.action) {
            let request = TrackedRequest {
                namespace,
                subject,
                requester,
                approvers: BTreeSet::new(),
                reviewed_in: vec![Rc::clone(step.after)],
                published: None,
                is_undone: false,
            };
            self.requests.insert(id, request);
        }
    }

    fn request_for_action(&self, action: &Action) -> Option<(Path, Person, RequestContent)> {
        match action {
            Action::Submit(submission) => {
                let namespace = submission.namespace;
                let values = submission.edits.iter().map(|(key, edit)| match edit {
                    Edit::Put(value) => (*key, Some(*value)),
                    Edit::Delete => (*key, None),
                    Edit::FromDraft => (*key, Some(self.drafts[&(namespace, *key)])),
                    Edit::ToVersion(version) => (*key, self.versions[&(namespace, *key, *version)]),
                });
                let content = RequestContent::Values(submission.clone(), values.collect());
                Some((namespace, submission.by, content))
            }
            Action::RollBack(namespace, key, version) => self.request_for_action(&Action::Submit(Submission {
                by: DEFAULT_ACTOR,
                namespace,
                edits: vec![(key, Edit::ToVersion(*version))],
                undo_window: None,
                publish_at: None,
                options: Options::default(),
                basis: Basis::None,
            })),
            Action::SetFinal(path, key, is_final) => Some((path, DEFAULT_ACTOR, RequestContent::Final(key, *is_final))),
            Action::Govern(path, governance) => {
                let inherits = governance["inherit"] != false;
                Some((path, DEFAULT_ACTOR, RequestContent::Settings { inherits }))
            }
            Action::DeleteNamespace(path) => Some((path, DEFAULT_ACTOR, RequestContent::Deletion)),
            Action::Write(..)
            | Action::Draft(..)
            | Action::Approve(..)
            | Action::Reject(_)
            | Action::Publish(_)
            | Action::PublishDue(_)
            | Action::Activate(..)
            | Action::End(_)
            | Action::Undo(_) => None,
        }
    }
}

pub(super) fn request_id(outcome: &Outcome) -> Option<String> {
    if let Outcome::Request(request) = outcome {
        Some(request.id.to_string())
    } else if let Outcome::GovernancePending { request_id, .. } = outcome {
        Some(request_id.to_string())
    } else {
        None
    }
}

pub(super) fn has_state(outcome: &Outcome, state: RequestState) -> bool {
    matches!(outcome, Outcome::Request(request) if request.state == state)
}

/// Returns the namespaces that exist before and after the step. New ones are skipped, since they only inherit.
fn comparable_namespaces<'a>(step: &'a Step<'_>) -> impl Iterator<Item = Path> + 'a {
    let has_changed = !Rc::ptr_eq(step.before, step.after);
    let exists = move |path: &Path| has_changed && step.before.exists(path) && step.after.exists(path);
    PATHS.into_iter().filter(exists)
}

fn differences(step: &Step<'_>) -> Vec<Difference> {
    let is_deleted = |path: &Path| step.before.exists(path) && !step.after.exists(path);
    let all = comparable_namespaces(step)
        .chain(PATHS.into_iter().filter(is_deleted))
        .flat_map(|view| {
            KEYS.map(|key| Difference {
                view,
                key,
                before: step.before.effective_value(view, key),
                after: step.after.effective_value(view, key),
            })
        });
    all.filter(|it| it.before != it.after).collect()
}

fn check_difference(
    step: &Step<'_>,
    authority: Authority<'_>,
    difference: &Difference,
    oracle: &Oracle,
    cases: &mut BTreeSet<String>,
) -> CheckResult {
    let (kind, namespace) = match authority {
        Authority::None => return Err("a view changed without a write or an approval".to_owned()),
        Authority::DirectWrite(path) => ("direct write", path),
        Authority::InstantRollback(path) => ("instant rollback", path),
        Authority::Request(request) => (request_kind(request), request.namespace),
        Authority::Undo(request) if matches!(step.action, Action::PublishDue(_)) => ("expiry", request.namespace),
        Authority::Undo(request) => ("undo", request.namespace),
    };
    // Nobody approved a temporary value for longer, so no rule that has come since keeps it in place.
    let ends_temporary = matches!(authority, Authority::Undo(request) if request.expires_at().is_some());
    let overrides_own_value = difference.view != namespace
        && difference.comes_from(namespace)
        && difference
            .before
            .is_some_and(|effective| effective.origin == difference.view)
        && step.after.entry(difference.view, difference.key).value.is_some();
    if overrides_own_value && !ends_temporary {
        let is_approved = matches!(authority, Authority::Request(request) if has_admin_approvals(step.before, request));
        ensure!(is_approved, "a final value overrides another without the admins");
        cases.insert(format!("{kind} overrides a descendant as final"));
    }
    if !difference.changes_value() {
        return Ok(());
    }
    let policy = step.before.policy(difference.view);
    let is_governance =
        matches!(authority, Authority::Request(request) if !matches!(request.subject, RequestContent::Values(..)));
    let is_own = difference.view == namespace && !is_governance;
    let is_bound = is_own || policy.is_protected;
    let is_frozen = step.before.is_frozen(difference.view, step.now);
    cases.insert(format!("{kind} changes a view"));
    if !is_own && policy.requires_approval {
        let protection = if is_bound { "a protected" } else { "an unprotected" };
        cases.insert(format!("{kind} changes {protection} reviewed view"));
    }
    if is_bound && is_frozen {
        let is_urgent =
            matches!(authority, Authority::Request(request) if request.passes_freezes(step, difference.view));
        ensure!(
            is_urgent || matches!(authority, Authority::Undo(_)),
            "the view is frozen"
        );
        let change = if is_urgent { "urgent change" } else { kind };
        cases.insert(format!("{change} passes a freeze"));
    }
    let needs_review = is_bound && policy.requires_approval;
    match authority {
        Authority::None => {}
        Authority::DirectWrite(_) => ensure!(!needs_review, "the view requires approval"),
        Authority::InstantRollback(_) => {
            ensure!(
                !needs_review || policy.has_instant_rollback,
                "the view reviews rollbacks"
            );
            let reveals = difference.after.is_some()
                && !difference.comes_from(namespace)
                && !difference.comes_from_below(namespace);
            ensure!(
                !(reveals && needs_review && policy.is_protected),
                "nobody reviewed the revealed value"
            );
        }
        Authority::Request(request) => {
            ensure!(request.published.is_none(), "the request was published before");
            ensure!(!request.options().is_standby, "nobody activated the standby change");
            let needed = if is_own || needs_review {
                policy.min_approvers
            } else {
                1
            };
            check_approvals(step.before, request, needed)?;
            check_reviewed_result(step, request, difference, cases)?;
        }
        Authority::Undo(request) => {
            if needs_review && !is_own && !ends_temporary {
                check_approvals(step.before, request, policy.min_approvers)?;
            }
            let longest = if is_bound { policy.max_undo_window } else { Seconds::MAX };
            check_undo(step, request, difference, longest, oracle)?;
        }
    }
    Ok(())
}

fn request_kind(request: &TrackedRequest) -> &'static str {
    match &request.subject {
        RequestContent::Values(submission, values) => match submission.basis {
            Basis::Revert(_) => "revert",
            Basis::Restore(..) => "restore",
            Basis::None if submission.publish_at.is_some() => "schedule",
            Basis::None if values.len() > 1 => "change set",
            Basis::None if matches!(submission.edits[0].1, Edit::ToVersion(_)) => "reviewed rollback",
            Basis::None => "request",
        },
        RequestContent::Final(_, true) => "setting final",
        RequestContent::Final(_, false) => "clearing final",
        RequestContent::Settings { inherits: true } => "inherit on",
        RequestContent::Settings { inherits: false } => "inherit off",
        RequestContent::Deletion => "namespace deletion",
    }
}

fn has_admin_approvals(state: &State, request: &TrackedRequest) -> bool {
    let sides = [request.namespace, state.parent(request.namespace)];
    (sides.iter()).all(|side| request.approvers.iter().any(|person| state.is_admin(person, side)))
}

fn check_approvals(state: &State, request: &TrackedRequest, min_approvers: usize) -> CheckResult {
    let needed = min_approvers + usize::from(request.requester == MACHINE);
    let approvers = &request.approvers;
    if !matches!(request.subject, RequestContent::Values(..)) {
        ensure!(has_admin_approvals(state, request), "the admins have not approved");
    }
    ensure!(
        approvers.len() >= needed,
        "approved by {approvers:?}, but {needed} are needed"
    );
    Ok(())
}

/// Checks that the new value is the one that reviewers saw at submission and at every approval.
fn check_reviewed_result(
    step: &Step<'_>,
    request: &TrackedRequest,
    difference: &Difference,
    cases: &mut BTreeSet<String>,
) -> CheckResult {
    let namespace = request.namespace;
    let origin = difference.after.filter(|_| difference.comes_from_below(namespace));
    let source = origin.map_or(namespace, |effective| effective.origin);
    for earlier in &request.reviewed_in {
        // A descendant may have started inheriting since then, through a separately approved change.
        if difference.comes_from_below(namespace) && !earlier.inherits(source, namespace) {
            continue;
        }
        let mut expected = State::clone(earlier);
        let shown = match &request.subject {
            RequestContent::Values(submission, values) => {
                ensure!(submission.publish_at <= Some(step.now), "it is not due");
                match values.get(difference.key) {
                    None => return Err("the request does not name the key".to_owned()),
                    Some(Some(value)) => Some(*value),
                    Some(None) if difference.comes_from_below(namespace) => {
                        expected.entries.remove(&(namespace, difference.key));
                        expected.value(source, difference.key)
                    }
                    Some(None) => {
                        if difference.after.is_some() {
                            cases.insert("deletion reveals an inherited value".to_owned());
                        }
                        earlier.inherited_value(namespace, difference.key)
                    }
                }
            }
            RequestContent::Final(key, is_final) => {
                expected.entries.entry((namespace, key)).or_default().is_final = *is_final;
                expected.value(source, difference.key)
            }
            RequestContent::Settings { inherits: true } => {
                expected.isolated.retain(|path| *path != namespace);
                expected.value(source, difference.key)
            }
            RequestContent::Settings { inherits: false } | RequestContent::Deletion => continue,
        };
        ensure!(shown == difference.new_value(), "reviewers saw {shown:?}");
    }
    Ok(())
}

fn check_undo(
    step: &Step<'_>,
    request: &TrackedRequest,
    difference: &Difference,
    longest_window: Seconds,
    oracle: &Oracle,
) -> CheckResult {
    let (RequestContent::Values(submission, values), Some(published)) = (&request.subject, &request.published) else {
        return Err("the request has published no value".to_owned());
    };
    let (namespace, permanent) = (request.namespace, published.permanent.get(difference.key));
    let (earlier, is_temporary) = (permanent.unwrap_or(&published.before), request.expires_at().is_some());
    ensure!(!request.is_undone, "it was undone before");
    ensure!(values.contains_key(difference.key), "the request does not name the key");
    let window = submission.undo_window.unwrap_or(0).min(longest_window);
    ensure!(
        is_temporary || step.now < published.at + window,
        "the undo window of {window}s is over"
    );
    let created_at = |state: &State| state.namespaces[namespace].created_at;
    ensure!(
        created_at(earlier) == created_at(step.before),
        "the namespace was deleted since"
    );
    oracle.check_ending(step, namespace, published, difference)
}

/// Checks that a revert or restore is published only on top of the state that it was computed from. Temporary
/// and undone changes may have come between.
fn check_basis(step: &Step<'_>, request: &TrackedRequest, oracle: &Oracle) -> CheckResult {
    let RequestContent::Values(submission, _) = &request.subject else {
        return Ok(());
    };
    if request.published.is_some() || !has_state(step.outcome, RequestState::Published) {
        return Ok(());
    }
    match &submission.basis {
        Basis::None => {}
        Basis::Revert(versions) => {
            for (key, version) in versions {
                let last = step.before.entry(request.namespace, key).version;
                let is_temporary = |number: u64| {
                    let write = oracle.writes.get(&(request.namespace, *key, number));
                    write.is_some_and(|it| it.is_by_temporary_request)
                };
                let permanent = oracle.permanent_entry(request.namespace, key).version;
                let is_current = permanent == *version || (permanent < *version && is_temporary(*version));
                ensure!(
                    last >= *version && is_current,
                    "a revert of version {version} of {key} replaced {last}"
                );
            }
        }
        Basis::Restore(values, _) => {
            for (key, value) in values {
                let own = step.after.entry(request.namespace, key).value;
                // A key that has the value beneath a temporary change is left alone.
                let version = |state: &State| state.entry(request.namespace, key).version;
                let is_beneath = version(step.before) == version(step.after)
                    && oracle.permanent_entry(request.namespace, key).value == *value;
                ensure!(
                    own == *value || is_beneath,
                    "a restore of {key} to {value:?} left {own:?}"
                );
            }
        }
    }
    Ok(())
}
