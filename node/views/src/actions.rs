//! Finds what the caller can do with a request or a rollout. It has no rules of its own: each command is tried against
//! the state machine, and nothing is stored.
//!
//! Such a trial is called a rehearsal. If it succeeds, the response offers the action, with the `kubectl confman`
//! command that performs it.
//!
//! A way back takes a change from applications. From the quickest to the slowest, these are an undo, an abort of the
//! change in one rollout, and a revert, which is a new request that needs review. A way forward promotes the change in
//! a rollout, or retries it after a failure.
//!
//! `owner` is a namespace that has a rollout. One request can be in several rollouts, since descendants inherit it.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use confman_api::delivery::{ActionKind, ActionNeeds, ActionView};
use confman_api::names::{object_name, request_name};
use confman_api::publish_request::{ObjectView, RefusalView, ReviewView};
use confman_core::access::Action;
use confman_core::backlog;
use confman_core::hold::freeze_at;
use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{ConfigNamespace, effective_channels, iter_lineage};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Actor;
use confman_core::proposal::{
    ActivateStandby, AuthenticatedReview, Command, DecideRollout, OpenRequest, RolloutDecision,
};
use confman_core::publish_request::{Decision, PublishRequest, RequestSpec, RequestState};
use confman_core::reviewers::{assess_approval, count_approvals};
use confman_core::rollout::{ChangeState, WithheldChange, governing_rollout};
use confman_core::snapshot::{iter_ancestry, lineage};
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};
use confman_validate::Validator;

use crate::Gate;
use crate::decision::decision_command;
use crate::delivery::relatives;
use crate::permissions::Permissions;
use crate::revert::plan_revert;

/// The most ledger entries for which one response offers actions.
const MAX_ENTRIES: usize = 10;
/// After this many rehearsals, a list that is polled starts none for its further rows.
pub const MAX_POLLED_REHEARSALS: usize = 8;

/// An action, or `None` if the caller cannot take it now.
type Offer = Result<Option<ActionView>, ReadError>;

/// Finds the actions of one caller. It remembers its answers, so use it with one snapshot only.
pub struct ActionFinder {
    caller: Box<dyn Permissions>,
    login: Actor,
    is_kubernetes_login: bool,
    validator: Validator,
    now: Timestamp,
    rehearsals: Cell<usize>,
    undos: RefCell<BTreeMap<RequestId, Option<ActionView>>>,
    reverts: RefCell<BTreeMap<(RequestId, NamespacePath), Option<ActionView>>>,
}

impl ActionFinder {
    /// `login` is the identity that the caller's commands would carry. `now` decides on freezes and undo windows.
    pub fn new(
        caller: Box<dyn Permissions>,
        login: Actor,
        is_kubernetes_login: bool,
        validator: Validator,
        now: Timestamp,
    ) -> Self {
        Self {
            caller,
            login,
            is_kubernetes_login,
            validator,
            now,
            rehearsals: Cell::new(0),
            undos: RefCell::default(),
            reverts: RefCell::default(),
        }
    }

    pub fn caller(&self) -> &dyn Permissions {
        &*self.caller
    }

    /// The number of commands that were tried so far.
    pub fn rehearsals(&self) -> usize {
        self.rehearsals.get()
    }

    /// Tries `command` without storing anything. Returns `None` if it does not pass validation.
    fn rehearse(
        &self,
        view: &SnapshotView<'_>,
        command: Command,
    ) -> Result<Option<Result<Outcome, Rejection>>, ReadError> {
        self.rehearsals.set(self.rehearsals() + 1);
        self.validator.rehearse(view, command)
    }

    /// Lists the decisions on an open request that `review` has no refusal for.
    pub fn for_review(&self, request: &PublishRequest, review: &ReviewView) -> Vec<ActionView> {
        let Some(refusals) = review.refusals.as_ref().filter(|_| !request.state.is_final()) else {
            return Vec::new();
        };
        // The refusals are computed as for HTTP. A closed HTTP channel does not stop a caller who would decide through
        // the request's Kubernetes object.
        let is_open = |refusal: Option<&RefusalView>| {
            refusal.is_none_or(|refusal| refusal.code == "channelClosed" && self.decides_in_kubernetes(request))
        };
        let mut actions = Vec::new();
        if let Some(own) = review
            .own_approval
            .filter(|own| own.would_count && is_open(refusals.approve.as_ref()))
        {
            actions.push(with_approvals(offer(ActionKind::Approve, request), own.missing_after));
        }
        let is_ready = request.state == RequestState::Approved && review.outdated.is_none() && review.waiting.is_none();
        if is_ready && !request.is_standby() && is_open(refusals.publish.as_ref()) {
            actions.push(offer(ActionKind::Publish, request));
        }
        for (kind, refusal) in [
            (ActionKind::Reject, &refusals.reject),
            (ActionKind::Withdraw, &refusals.withdraw),
        ] {
            if is_open(refusal.as_ref()) {
                actions.push(offer(kind, request));
            }
        }
        actions
    }

    /// Lists the actions on a standby change or a published request. The ways back come first, the quickest leading.
    pub fn for_request(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> Result<Vec<ActionView>, ReadError> {
        let mut actions = Vec::new();
        if request.is_standby() {
            actions.extend(self.switch(view, request, ActionKind::Deactivate)?);
            actions.extend(self.switch(view, request, ActionKind::Activate)?);
        }
        if request.state != RequestState::Published || request.undone.is_some() {
            return Ok(actions);
        }
        actions.extend(self.undo(view, request)?);
        // `relatives` lists the ancestors, the namespace itself and its descendants.
        let owners = relatives(view.namespaces(), &request.namespace).into_iter();
        let entries = owners.filter_map(|owner| Some((owner, owner.rollout_or_watch()?.find_unfinished(&request.id)?)));
        let mut partial_aborts = Vec::new();
        let mut ways_forward = Vec::new();
        for (owner, change) in entries.take(MAX_ENTRIES) {
            let abort = self.decide(view, owner, change, ActionKind::Abort)?;
            // Aborting what a descendant has only queued takes it from nobody, so that is listed after the revert.
            if owner.path.is_below(&request.namespace) && change.state == ChangeState::Queued {
                partial_aborts.extend(abort);
            } else {
                actions.extend(abort);
            }
            ways_forward.extend(self.way_forward(view, owner, change)?);
        }
        actions.extend(self.revert(view, request, &request.namespace)?);
        actions.extend(partial_aborts);
        actions.extend(ways_forward);
        Ok(actions)
    }

    /// Lists the actions on the changes of a rollout: first the running ones, then the failed ones.
    pub fn for_rollout(&self, view: &SnapshotView<'_>, path: &NamespacePath) -> Result<Vec<ActionView>, ReadError> {
        let mut actions = Vec::new();
        let Some(owner) = view.namespaces().get(path) else {
            return Ok(actions);
        };
        let mut changes: Vec<_> = owner.rollout.iter().flat_map(|rollout| rollout.unfinished()).collect();
        changes.sort_by_key(|change| (!change.is_running(), !change.has_failed()));
        for change in changes.into_iter().take(MAX_ENTRIES) {
            if self.rehearsals() >= MAX_POLLED_REHEARSALS {
                break;
            }
            match self.decide(view, owner, change, ActionKind::Abort)? {
                Some(abort) => actions.push(abort),
                None => actions.extend(self.way_back(view, owner, change)?),
            }
            actions.extend(self.way_forward(view, owner, change)?);
        }
        Ok(actions)
    }

    /// Returns the quickest way to take back a change in the ledger of `owner`.
    pub fn way_back(&self, view: &SnapshotView<'_>, owner: &ConfigNamespace, change: &WithheldChange) -> Offer {
        let request = change
            .request_id
            .as_ref()
            .map(|id| view.request(id))
            .transpose()?
            .flatten();
        if let Some(request) = &request
            && let Some(undo) = self.undo(view, request)?
        {
            return Ok(Some(undo));
        }
        match (self.decide(view, owner, change, ActionKind::Abort)?, request) {
            (None, Some(request)) => self.revert(view, &request, &request.namespace),
            (abort, _) => Ok(abort),
        }
    }

    /// Returns a way to take back `change` that was found for another rollout, and holds for all of them.
    pub fn known_way_back(&self, change: &WithheldChange) -> Option<ActionView> {
        let id = change.request_id.as_ref()?;
        let undo = self.undos.borrow().get(id).cloned().flatten();
        let revert = self
            .reverts
            .borrow()
            .get(&(id.clone(), change.namespace.clone()))
            .cloned()
            .flatten();
        undo.or(revert)
    }

    /// Offers to promote `change` in the rollout of `owner`, or to retry it if it has failed. A failed change gets no
    /// offer once a later change replaces one of its values.
    pub fn way_forward(&self, view: &SnapshotView<'_>, owner: &ConfigNamespace, change: &WithheldChange) -> Offer {
        let has_fix = owner
            .rollout_or_watch()
            .is_some_and(|rollout| rollout.fix_of(change).is_some());
        if change.has_failed() && has_fix {
            return Ok(None);
        }
        let kind = if change.has_failed() {
            ActionKind::Retry
        } else {
            ActionKind::Promote
        };
        self.decide(view, owner, change, kind)
    }

    /// Offers to undo a request or, if it is an activation, to end it.
    pub fn undo(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> Offer {
        if let Some(known) = self.undos.borrow().get(&request.id) {
            return Ok(known.clone());
        }
        let found = self.find_undo(view, request)?;
        self.undos.borrow_mut().insert(request.id.clone(), found.clone());
        Ok(found)
    }

    fn find_undo(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> Offer {
        if request.activates().is_some()
            && let Some(end) = self.switch(view, request, ActionKind::Deactivate)?
        {
            return Ok(Some(end));
        }
        if !(request.options.allows_undo() && self.may(view, Action::Submit, &request.namespace)) {
            return Ok(None);
        }
        let review = AuthenticatedReview {
            actor: self.login.clone(),
            digest: request.digest,
            comment: None,
            is_kubernetes_login: self.is_kubernetes_login,
        };
        let command = decision_command(Decision::Undo, request.id.clone(), review);
        let works = match self.rehearse(view, command)? {
            Some(Ok(_)) => true,
            // The rehearsal counts as HTTP, but this caller would undo through the request's Kubernetes object.
            Some(Err(Rejection::ChannelClosed { .. })) if self.decides_in_kubernetes(request) => {
                confman_core::apply::undoable_until(view, request, self.now)?.is_some()
            }
            Some(Err(_)) | None => false,
        };
        Ok(works.then(|| offer(ActionKind::Undo, request)))
    }

    /// Offers to activate a standby change or to end its activation, as `kind` says.
    fn switch(&self, view: &SnapshotView<'_>, request: &PublishRequest, kind: ActionKind) -> Offer {
        if !self.may(view, Action::Publish, &request.namespace) {
            return Ok(None);
        }
        let command = Command::ActivateStandby(ActivateStandby {
            actor: self.login.clone(),
            request_id: request.id.clone(),
            duration: None,
            is_end: kind == ActionKind::Deactivate,
            comment: None,
            verdict: None,
        });
        let works = matches!(self.rehearse(view, command)?, Some(Ok(_)));
        Ok(works.then(|| offer(kind, request)))
    }

    /// Offers a revert in the namespace `path`. It is an urgent one if another would wait, for a freeze or in a rollout,
    /// or if the queue is full.
    pub(crate) fn revert(&self, view: &SnapshotView<'_>, request: &PublishRequest, path: &NamespacePath) -> Offer {
        let id = (request.id.clone(), path.clone());
        if let Some(known) = self.reverts.borrow().get(&id) {
            return Ok(known.clone());
        }
        let found = self.find_revert(view, request, path)?;
        self.reverts.borrow_mut().insert(id, found.clone());
        Ok(found)
    }

    /// Plans the revert, rehearses its submission, and decides whether it has to be urgent.
    ///
    /// A revert that a freeze would hold, or a full queue of open requests refuse, is offered only as an urgent one. If
    /// it could merely wait in a rollout, the urgent one is preferred, and the ordinary one is the fallback.
    fn find_revert(&self, view: &SnapshotView<'_>, request: &PublishRequest, path: &NamespacePath) -> Offer {
        let lineage = lineage(view.namespaces(), path);
        // A dry run does not check the channel.
        let channels = effective_channels(iter_lineage(&lineage));
        let has_object = lineage.first().is_some_and(|own| own.claim.is_some());
        let has_channel = channels.http || (channels.kubernetes && has_object);
        if !(has_channel && self.may(view, Action::Submit, path)) {
            return Ok(None);
        }

        let (changes, has_conflicts) = match plan_revert(&self.gate(view), request, path, &[])? {
            Ok(changes) => (changes, false),
            Err(refusal) => {
                // A person could resolve conflicts with `--resolve`, so rehearse with a stand-in for their result. Any
                // other refusal has no such resolution, and rules the revert out.
                let resolved = refusal.into_sample_resolution();
                if resolved.is_empty() {
                    return Ok(None);
                }
                (
                    plan_revert(&self.gate(view), request, path, &resolved)?.unwrap_or_default(),
                    true,
                )
            }
        };

        let Some(mut spec) = RequestSpec::from_changes(path.to_string(), changes) else {
            return Ok(None);
        };
        spec.reason = Some(format!("Reverts {}", request.id));
        let Some((revert, cluster)) = self.rehearse_submission(view, path, spec.clone())?.zip(view.cluster()?) else {
            return Ok(None);
        };

        let mut action = offer(ActionKind::Revert, request);
        if *path != request.namespace {
            action.namespace.clone_from(path);
            action.command = format!("{} --in {path}", action.command);
        }
        if has_conflicts {
            action.command.push_str(" --resolve");
        }

        // The rehearsed request was published at once. Only a revert that would stay open is offered.
        if revert.state == RequestState::Published {
            return Ok(None);
        }

        let effect = revert.compute_effect(view, &lineage)?;
        let is_frozen_below = effect
            .as_ref()
            .is_some_and(|effect| revert.freeze_below(effect, &cluster, self.now).is_some());
        let is_frozen = is_frozen_below || freeze_at(&lineage, self.now).is_some();
        let mut missing = count_approvals(&revert, &lineage, &cluster.identity).missing();
        // A rehearsal does not check the backlog limits.
        let is_queue_full = backlog::find_refusal(view, &self.submission(path, spec.clone()), None)?.is_some();
        let needs_urgency = is_frozen || is_queue_full;
        if !needs_urgency && !may_wait_in_rollout(view, &revert, request)? {
            return Ok(Some(with_approvals(action, missing)));
        }

        // The revert would be refused or could be delayed, so try it as an urgent one.
        spec.options.urgent = true;
        let Some(urgent) = self.rehearse_submission(view, path, spec)? else {
            return Ok((!needs_urgency).then(|| with_approvals(action, missing)));
        };
        if is_frozen {
            // Passing a freeze takes admins, so count again what would be missing after the caller's own approval.
            let freezes = urgent.freezes_to_pass(&lineage, effect.as_ref(), &cluster, self.now);
            missing = assess_approval(&urgent, &lineage, &cluster.identity, &self.login, &freezes).missing_after;
        }

        action.urgent = true;
        action.command.push_str(" --urgent");
        Ok(Some(with_approvals(action, missing)))
    }

    fn submission(&self, path: &NamespacePath, spec: RequestSpec) -> Command {
        Command::OpenRequest(OpenRequest {
            actor: self.login.clone(),
            namespace: path.clone(),
            spec,
            resubmits: None,
            verdict: None,
        })
    }

    /// Returns the request that `spec` would open, unless it would be refused or superseded.
    fn rehearse_submission(
        &self,
        view: &SnapshotView<'_>,
        path: &NamespacePath,
        spec: RequestSpec,
    ) -> Result<Option<Box<PublishRequest>>, ReadError> {
        let command = self.submission(path, spec);
        let Some(Ok(Outcome::Request(revert))) = self.rehearse(view, command)? else {
            return Ok(None);
        };
        Ok((revert.state != RequestState::Superseded).then_some(revert))
    }

    /// Offers to abort, promote or retry `change` in the rollout of `owner`, as `kind` says.
    fn decide(
        &self,
        view: &SnapshotView<'_>,
        owner: &ConfigNamespace,
        change: &WithheldChange,
        kind: ActionKind,
    ) -> Offer {
        let path = &owner.path;
        let Some(rollout) = owner
            .rollout_or_watch()
            .filter(|_| self.may(view, Action::Publish, path))
        else {
            return Ok(None);
        };

        let request = RequestId::parse(&change.id()).ok();
        let decision = if kind == ActionKind::Abort {
            RolloutDecision::Abort
        } else {
            RolloutDecision::Promote {
                is_full: false,
                is_retry: kind == ActionKind::Retry,
            }
        };
        let command = Command::DecideRollout(DecideRollout {
            actor: self.login.clone(),
            namespace: path.clone(),
            decision,
            revision: None,
            comment: None,
            request_id: request.clone(),
            batch: None,
        });
        let Some(Ok(Outcome::RolloutMoved { revision, decided })) = self.rehearse(view, command)? else {
            return Ok(None);
        };

        let has_moved = !rollout.is_unmoved_by(revision, &decided);
        let stored = request.as_ref().map_or(Ok(None), |id| view.request(id))?;
        let name = stored.as_ref().and_then(object_name);
        let flag = request
            .as_ref()
            .map_or_default(|id| format!(" --request {}", request_name(id, name.as_deref())));
        Ok(Some(ActionView {
            action: kind,
            namespace: path.clone(),
            request,
            request_name: name,
            needs: if has_moved {
                ActionNeeds::Nobody
            } else {
                ActionNeeds::SecondPublisher
            },
            approvals: None,
            urgent: false,
            object: None,
            command: format!("kubectl confman {} {path}{flag}", subcommand(kind)),
        }))
    }

    /// Returns whether the caller would decide on `request` through its Kubernetes object. A rehearsal always counts as
    /// HTTP, so it can be refused for a channel that the caller would not use.
    fn decides_in_kubernetes(&self, request: &PublishRequest) -> bool {
        self.is_kubernetes_login && request.review_stamp_binding().is_some()
    }

    pub(crate) fn gate<'a, 'v>(&'a self, view: &'a SnapshotView<'v>) -> Gate<'a, 'v> {
        Gate::new(view, &self.validator)
    }

    /// Checks the credential's scope, and spares viewers the cost of validation.
    pub(crate) fn may(&self, view: &SnapshotView<'_>, action: Action, path: &NamespacePath) -> bool {
        self.caller.is_allowed(view.namespaces(), action, path)
    }
}

/// Returns whether a rollout could keep `revert` queued indefinitely: behind another unfinished change of its keys than
/// `reverted`, or beneath a descendant's temporary override.
fn may_wait_in_rollout(
    view: &SnapshotView<'_>,
    revert: &PublishRequest,
    reverted: &PublishRequest,
) -> Result<bool, ReadError> {
    let path = &revert.namespace;
    let keys: BTreeSet<_> = revert.keys().collect();
    // The keys of `bases` are all that a change has written.
    let is_in_the_way = |change: &WithheldChange| {
        let is_other = change.namespace == *path && change.request_id.as_ref() != Some(&reverted.id);
        is_other && !change.has_failed() && change.bases.keys().any(|key| keys.contains(key))
    };

    // There is no hurry while a rollout keeps all of a failed change, and all that follows it, from every application.
    // `versions` loses each key that an accepted change overwrites, so equal lengths mean that the rollout still
    // withholds every key of the failed change.
    let governing = governing_rollout(iter_ancestry(view.namespaces(), path));
    if let Some((_, rollout)) = governing
        && reverted.namespace == *path
        && let Some(failed) = rollout.find(&reverted.id).filter(|change| change.has_failed())
        && failed.versions.len() == failed.bases.len()
        && rollout
            .unfinished()
            .filter(|change| is_in_the_way(change))
            .all(|change| change.state == ChangeState::Queued)
    {
        return Ok(false);
    }

    let mut has_rollout_below = false;
    for owner in relatives(view.namespaces(), path) {
        let Some(rollout) = owner.active_rollout() else {
            continue;
        };
        if rollout.unfinished().any(is_in_the_way) {
            return Ok(true);
        }
        has_rollout_below |= owner.path.is_below(path);
    }
    if !has_rollout_below {
        return Ok(false);
    }

    // A descendant's rollout does not start a change while a temporary value there hides one of its keys.
    for id in view.expiring_ids_in_subtree(path) {
        if let Some(temporary) = view.request(&id)?
            && temporary.namespace.is_below(path)
            && temporary.keys().any(|key| keys.contains(key))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Describes the action `kind` on `request`, without checking that it is possible.
///
/// The command names the request's Kubernetes object, if it has one. Activating a standby change, and ending it, always
/// use the ID.
pub fn offer(kind: ActionKind, request: &PublishRequest) -> ActionView {
    let id = &request.id;
    let ends_standby = kind == ActionKind::Deactivate && request.is_standby();
    let object = request
        .object
        .as_ref()
        .filter(|_| !ends_standby && kind != ActionKind::Activate);
    let command = if ends_standby {
        format!("kubectl confman activate {id} --end")
    } else if let Some(object) = object {
        format!(
            "kubectl confman {} {} -n {}",
            subcommand(kind),
            object.name,
            object.kubernetes_namespace
        )
    } else {
        format!("kubectl confman {} {id}", subcommand(kind))
    };
    ActionView {
        action: kind,
        namespace: request.namespace.clone(),
        request: Some(id.clone()),
        request_name: object_name(request),
        needs: ActionNeeds::Nobody,
        approvals: None,
        urgent: false,
        object: object.map(|object| ObjectView {
            kubernetes_namespace: object.kubernetes_namespace.clone(),
            name: object.name.clone(),
        }),
        command,
    }
}

pub fn with_approvals(mut action: ActionView, missing: usize) -> ActionView {
    if missing > 0 {
        action.needs = ActionNeeds::Approvals;
        action.approvals = Some(missing);
    }
    action
}

const fn subcommand(kind: ActionKind) -> &'static str {
    match kind {
        ActionKind::Approve => "approve",
        ActionKind::Publish => "publish",
        ActionKind::Reject => "reject",
        ActionKind::Withdraw => "withdraw",
        ActionKind::Activate => "activate",
        ActionKind::Deactivate | ActionKind::Undo => "undo",
        ActionKind::Abort => "rollout abort",
        ActionKind::Revert => "revert",
        ActionKind::Promote => "rollout promote",
        ActionKind::Retry => "rollout retry",
        ActionKind::Unknown => "review",
    }
}
