//! Finds the requests that need their author: for a question, a conflict, a rejection, an amendment, an undo or a failed
//! rollout.
//!
//! The candidates come from the open requests and from recent audit events, which name a request's contributors. Both
//! scans are bounded, and cover only the subtrees that the author may read.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use confman_api::attention::AttentionView;
use confman_api::limits;
use confman_core::audit::{AuditAction, AuditEvent, AuditKind};
use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::publish_request::{PublishRequest, RequestState, StepKind};
use confman_core::rollout::ChangeState;
use confman_core::state::StateView as _;
use confman_store::{AuditRange, FilterAction, PageBudget, ReadError, RequestRange, ScanOrder, SnapshotView};

use crate::time::now;

/// For how long an event on a closed request is reported.
const WINDOW_MS: i64 = 14 * 24 * 60 * 60 * 1000;
/// Most closed requests to load, and most open ones to keep.
const MAX_CANDIDATES: usize = 200;
const MAX_READ_BYTES: usize = 8 * PageBudget::DEFAULT_BYTES;
/// The audit actions to search for. A submission needs no attention itself, but can show that the author has followed
/// up on an earlier request.
const ACTIONS: [AuditAction; 6] = [
    AuditAction::RequestSubmitted,
    AuditAction::RequestCommented,
    AuditAction::RequestRejected,
    AuditAction::RequestSuperseded,
    AuditAction::RequestWithdrawn,
    AuditAction::ConfigRolledBack,
];

/// An author's open and recently active requests.
pub(super) struct OwnRequests {
    pub(super) requests: BTreeMap<RequestId, PublishRequest>,
    /// The last outcome of each rollout, by request, namespace and target; `None` unless it has failed.
    rollouts: BTreeMap<(RequestId, NamespacePath, Option<String>), Option<AttentionView>>,
    since: Timestamp,
}

impl OwnRequests {
    pub(super) fn find(
        view: &SnapshotView<'_>,
        roots: &[NamespacePath],
        author: &Principal,
    ) -> Result<Self, ReadError> {
        let mut own = Self {
            requests: BTreeMap::new(),
            rollouts: BTreeMap::new(),
            since: Timestamp::from_millis(now().as_millis() - WINDOW_MS),
        };
        let share = |total: usize| total.div_ceil(roots.len());
        let mut active = BTreeSet::new();

        for root in roots {
            let range = RequestRange {
                below: root,
                only_open: true,
                before: None,
            };
            let mut budget = PageBudget {
                items: share(limits::REQUESTS_SCANNED.value),
                bytes: share(MAX_READ_BYTES),
            };
            let keep = |it: PublishRequest| it.contributors.contains(author).then(|| (it.id.clone(), it));
            let open = view.list_requests_in_subtree(range, MAX_CANDIDATES, &mut budget, keep)?;
            own.requests.extend(open.items);

            // The audit log also finds requests that have closed recently.
            let range = AuditRange {
                from: Bound::Unbounded,
                to: Bound::Unbounded,
                order: ScanOrder::NewestFirst,
                limit: 1,
                walk: share(limits::AUDIT_EVENTS_SCANNED.value),
            };
            view.audit_in_subtree(root, range, |event| {
                if event.time < own.since {
                    return FilterAction::End;
                }
                if let Some(workflow) = &event.workflow
                    && workflow.contributors.contains(author)
                    && ACTIONS.contains(&event.action)
                {
                    active.insert((event.position.index, workflow.request_id.clone()));
                    own.note_rollout(&workflow.request_id, event);
                }
                FilterAction::PassOver
            })?;
        }

        // Load the requests with the latest events first, as far as the limits allow.
        let (most, mut bytes) = (own.requests.len() + MAX_CANDIDATES, 0);
        for (_, id) in active.into_iter().rev() {
            if own.requests.len() == most || bytes > MAX_READ_BYTES {
                break;
            }
            if !own.requests.contains_key(&id)
                && let Some(request) = view.request(&id)?
            {
                bytes += request.value_bytes();
                own.requests.insert(id, request);
            }
        }
        Ok(own)
    }

    /// Keeps `event` if it is the last outcome of a rollout. Events arrive newest first.
    fn note_rollout(&mut self, id: &RequestId, event: &AuditEvent) {
        let detail = event.detail();
        if let Some(target) = &detail.target {
            let has_failed = matches!(detail.kind, AuditKind::RolloutFailed | AuditKind::RolloutAborted);
            let failure = has_failed.then(|| note("rolloutFailed", None, event.time, detail.note.as_deref()));
            // Outcomes that the nodes record all belong to the namespace's one rollout, whichever target they name.
            // Only the rollouts that the operator runs by itself are told apart by target.
            let target = (event.actor.principal != Principal::nodes()).then(|| target.clone());
            let rollout = (id.clone(), event.resource.namespace.clone(), target);
            self.rollouts.entry(rollout).or_insert(failure);
        }
    }

    /// Returns what `request` needs from its authors. Any comment of theirs answers all that came before it.
    pub(super) fn attention(
        &self,
        view: &SnapshotView<'_>,
        request: &PublishRequest,
        is_outdated: bool,
    ) -> Result<Vec<AttentionView>, ReadError> {
        if request.state == RequestState::Withdrawn {
            return Ok(Vec::from_iter(self.amendment(view, request)?));
        }

        let comments = view.comments(&request.id)?;
        let is_own = |who: &Principal| request.contributors.contains(who);
        let answered_at = comments.iter().rfind(|it| is_own(&it.author)).map(|it| it.at);
        let mut unanswered = comments.iter().rev().take_while(|it| !is_own(&it.author));
        // A question is settled by a new revision, by the request's closing, and by its asker's approval.
        let question = unanswered.find(|comment| {
            let mut later = request.steps.iter().filter(|step| step.at > comment.at);
            let is_settled = later.any(|step| step.kind != StepKind::Approved || step.actor == comment.author);
            let is_recent = !request.state.is_final() || comment.at >= self.since;
            !is_settled && is_recent && !is_system(&comment.author)
        });
        let question = question.map(|it| note("question", Some(&it.author), it.at, Some(&it.text)));

        let setback = self.setback(view, request)?;
        let setback = setback.filter(|it| it.at > answered_at && it.at >= Some(self.since));
        let mut found: Vec<_> = setback.into_iter().chain(question).collect();
        found.retain(|it| !self.is_followed_up(request, it.at));

        let problem = request.standby_problem(now()).filter(|_| !is_outdated);
        found.extend(problem.map(|problem| AttentionView {
            kind: "standby".to_owned(),
            by: None,
            at: None,
            text: Some(problem.to_string()),
        }));
        found.extend(is_outdated.then(|| AttentionView {
            kind: "outdated".to_owned(),
            by: None,
            at: None,
            text: None,
        }));
        Ok(found)
    }

    /// Returns who else has amended `request`, while that revision is open and the authors have not commented on it.
    fn amendment(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> Result<Option<AttentionView>, ReadError> {
        let Some(next) = request.revised_by.as_ref().and_then(|id| self.requests.get(id)) else {
            return Ok(None);
        };
        let is_own = |who: &Principal| request.contributors.contains(who);
        if next.state.is_final() || is_own(&next.requested_by) {
            return Ok(None);
        }
        let comments = view.comments(&next.id)?;
        let is_answered = comments.iter().any(|comment| is_own(&comment.author));
        let submission = next.steps.first().filter(|_| !is_answered);
        Ok(submission.map(|step| note("amended", Some(&next.requested_by), step.at, next.reason())))
    }

    /// Returns how a closed request has failed, unless its authors have undone it or a person has replaced its values.
    fn setback(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> Result<Option<AttentionView>, ReadError> {
        if let Some(undo) = &request.undone {
            let is_expiry = undo.by == Principal::nodes() && request.options.expires_after.is_some();
            let by = Some(&undo.by).filter(|by| !is_system(by));
            let is_news = !is_expiry && !request.contributors.contains(&undo.by);
            return Ok(is_news.then(|| note("undone", by, undo.at, undo.comment.as_deref())));
        }
        let last_step = |kind: StepKind| request.steps.last().filter(|step| step.kind == kind);
        if let Some(step) = last_step(StepKind::Rejected) {
            let rejected = note("rejected", Some(&step.actor), step.at, step.comment.as_deref());
            return Ok((!request.contributors.contains(&step.actor)).then_some(rejected));
        }
        // A superseded request with a published version has not failed: its change had already been published.
        if let Some(step) = last_step(StepKind::Superseded).filter(|_| request.published_version.is_none()) {
            return Ok(Some(note("superseded", None, step.at, step.comment.as_deref())));
        }
        let mut outcomes = self.rollouts.iter().filter(|((id, ..), _)| *id == request.id);
        let Some((path, mut failure)) = outcomes.find_map(|((_, path, _), failure)| Some((path, failure.clone()?)))
        else {
            return Ok(None);
        };
        // The outcome of an abort lacks its reason, which the ledger has.
        if let Some(rollout) = view.namespaces().get(path).and_then(|owner| owner.rollout_or_watch())
            && let Some(change) = rollout.find(&request.id)
            && let ChangeState::Failed(cause) = &change.state
        {
            failure.text = Some(cause.clone());
        }
        for change in request.effective_changes() {
            if view.entry(&request.namespace, change.key)?.map(|it| it.last_version) == change.published_version {
                return Ok(Some(failure));
            }
        }
        Ok(None)
    }

    /// Whether the author has tried a closed request again since `time`. Not every client says what it resubmits.
    fn is_followed_up(&self, request: &PublishRequest, time: Option<Timestamp>) -> bool {
        let keys: BTreeSet<_> = request.keys().collect();
        let follows = |later: &PublishRequest| {
            let has_same_subject = later.keys().any(|key| keys.contains(key))
                || (later.settings_change().is_some() && request.settings_change().is_some());
            let is_later = later.steps.first().map(|step| step.at) >= time && later.id != request.id;
            let is_retry = later.resubmits.as_ref() == Some(&request.id);
            is_later && later.namespace == request.namespace && (is_retry || has_same_subject)
        };
        request.state.is_final() && self.requests.values().any(follows)
    }
}

fn is_system(principal: &Principal) -> bool {
    *principal == Principal::operator() || *principal == Principal::nodes()
}

fn note(kind: &str, by: Option<&Principal>, at: Timestamp, text: Option<&str>) -> AttentionView {
    AttentionView {
        kind: kind.to_owned(),
        by: by.cloned(),
        at: Some(at),
        text: text.map(str::to_owned),
    }
}
