//! Lists what is going on in the namespaces that the caller may read, each item with its next action.
//!
//! This serves `/api/v1/now`: unfinished rollouts, failed deploys, temporary changes, requests that wait for the
//! caller, freezes and recent automatic undos. An entry is one change in a rollout's ledger, and a switch is an
//! activated standby change.
//!
//! [`ActionFinder`] finds each item's action. That is expensive and clients poll this route, so its rehearsals are
//! limited, and an item may have no action.
//!
//! `owner` is a namespace that has a rollout. The inbox is the list of requests that wait for the caller.

mod standby;
mod undone;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use axum::body::Body;
use confman_api::delivery::{ActionKind, ActionNeeds, NowItem, NowKind, NowView};
use confman_api::names::object_name;
use confman_api::problem::Problem;
use confman_api::rollout::{FailedDeploy, FailedDeploysBody};
use confman_core::access::Action;
use confman_core::hold::Hold;
use confman_core::ids::NamespacePath;
use confman_core::namespace::ConfigNamespace;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::reviewers::assess_approval;
use confman_core::rollout::{ChangeState, Rollout, WithheldChange};
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};
use confman_views::actions::{ActionFinder, MAX_POLLED_REHEARSALS, offer, with_approvals};
use confman_views::delivery;
use confman_views::page_history::PageHistory;
use confman_views::request_names::ReadableNames;
use http::Response;

use super::actions::action_finder;
use super::publish_requests::list::read_inbox;
use crate::auth::access::{is_allowed, lineage};
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::subtree::Subtrees;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;
use crate::http::response::reply;
use crate::time::{log_seconds_ahead, now};

/// The most items from each source: ledgers, blocked rollouts, deploys, temporary changes, the inbox and freezes.
const MAX_ITEMS: usize = 100;
const MAX_KEYS: usize = 10;

pub(in crate::http) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let caller = ctx.authenticated()?;
    let reads_any = || app.allows_anywhere(caller, Action::ReadPublished, &NamespacePath::root());
    let read_point = app.wait_for_consistency(ctx, |_| reads_any()).await?;
    let finder = action_finder(app, ctx)?;
    let caller = caller.clone();
    let deploys = Box::pin(app.reporter.fetch_failed_deploys()).await;
    let found = app
        .read_blocking(move |view| collect(view, &caller, &finder, &deploys))
        .await?;
    reply::json_with_freshness(read_point, &found)
}

/// Keeps the operator's list of failed deploys in this node's memory.
pub(in crate::http) async fn report_deploys(
    app: &App,
    ctx: &RequestContext,
    body: Body,
) -> Result<Response<Body>, Problem> {
    let FailedDeploysBody { deploys } = body::read_json(ctx, body).await?;
    app.reporter.observations.failed_deploys.record(deploys, now());
    reply::json(&())
}

fn collect(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    finder: &ActionFinder,
    deploys: &[FailedDeploy],
) -> Result<NowView, ReadError> {
    let subtrees = Subtrees::allowing(view, caller, Action::ReadPublished);
    let mut collector = Collector {
        view,
        subtrees: &subtrees,
        caller,
        finder,
        names: ReadableNames::new(view, Some(caller)),
        rehearsals: BTreeMap::new(),
        found: NowView::default(),
    };
    collector.found.log_time_ahead_seconds = log_seconds_ahead(view)?;
    collector.add_rollouts()?;
    collector.add_idle_blocked_rollouts();
    collector.add_failed_deploys(deploys);
    collector.add_temporary_changes()?;
    collector.add_standby_problems()?;
    collector.add_reviews()?;
    collector.add_freezes();
    collector.add_automatic_undos()?;
    collector
        .found
        .items
        .sort_by_key(|item| (item.kind, Reverse(item.since)));
    Ok(collector.found)
}

struct Collector<'a, 'r> {
    view: &'a SnapshotView<'r>,
    /// The caller may read nothing outside these.
    subtrees: &'a Subtrees,
    caller: &'a AuthenticatedCaller,
    finder: &'a ActionFinder,
    names: ReadableNames<'a, 'r>,
    /// The rehearsals so far, by the kind of item and the namespace that made the change. They are counted apart so that
    /// one team's backlog takes no action from another team's items, or from a switch.
    rehearsals: BTreeMap<(NowKind, NamespacePath), usize>,
    found: NowView,
}

impl Collector<'_, '_> {
    fn may_read(&self, path: &NamespacePath) -> bool {
        is_allowed(self.view.namespaces(), self.caller, Action::ReadPublished, path)
    }

    fn limit<T>(&mut self, mut items: Vec<T>) -> Vec<T> {
        self.found.truncated |= items.len() > MAX_ITEMS;
        items.truncate(MAX_ITEMS);
        items
    }

    /// Runs `find` and returns `true`, unless the items of that `kind` from `source` have used up their rehearsals.
    fn within_allowance(
        &mut self,
        kind: NowKind,
        source: &NamespacePath,
        find: impl FnOnce(&Self) -> Result<(), ReadError>,
    ) -> Result<bool, ReadError> {
        let group = (kind, source.clone());
        let used = self.rehearsals.get(&group).copied().unwrap_or(0);
        if used >= MAX_POLLED_REHEARSALS {
            return Ok(false);
        }
        let before = self.finder.rehearsals();
        find(self)?;
        self.rehearsals.insert(group, used + self.finder.rehearsals() - before);
        Ok(true)
    }

    /// Adds an item for each unfinished change. If there are too many, failed changes are kept first, then running
    /// ones, and of each kind the newest.
    fn add_rollouts(&mut self) -> Result<(), ReadError> {
        let view = self.view;
        let mut entries = Vec::new();
        // An ancestor's rollout can have the changes of its descendants.
        let ancestors = self.subtrees.ancestors();
        let above = ancestors.iter().filter_map(|path| view.namespaces().get(path));
        for owner in above
            .map(AsRef::as_ref)
            .chain(self.subtrees.namespaces(view.namespaces()))
        {
            let Some(rollout) = owner.rollout_or_watch() else {
                continue;
            };
            for change in rollout.unfinished() {
                if self.may_read(&owner.path) || self.may_read(&change.namespace) {
                    entries.push((owner, rollout, change));
                }
            }
        }
        entries.sort_by_key(|(_, _, change)| (!change.has_failed(), !change.is_running(), Reverse(change.index)));
        for (owner, rollout, change) in self.limit(entries) {
            let item = self.describe_entry(owner, rollout, change)?;
            self.found.items.push(item);
        }
        Ok(())
    }

    /// Adds the blocked rollouts that have no queued or running change. If there is one, its own item says that the
    /// rollout is blocked.
    fn add_idle_blocked_rollouts(&mut self) {
        let mut items = Vec::new();
        for owner in self.subtrees.namespaces(self.view.namespaces()) {
            if let Some(rollout) = owner.rollout_or_watch()
                && let Some(cause) = &rollout.blocked
                && delivery::is_idle(rollout)
                && self.may_read(&owner.path)
            {
                items.push(NowItem {
                    message: format!("blocked: {cause}"),
                    ..new_item(NowKind::Failure, &owner.path)
                });
            }
        }
        let items = self.limit(items);
        self.found.items.extend(items);
    }

    fn add_failed_deploys(&mut self, deploys: &[FailedDeploy]) {
        self.found.truncated |= deploys.len() >= FailedDeploy::MAX_REPORTED;
        let readable: Vec<_> = deploys
            .iter()
            .filter(|deploy| self.may_read(&deploy.namespace))
            .collect();
        for deploy in self.limit(readable) {
            self.found.items.push(NowItem {
                message: deploy.message.clone(),
                ..new_item(NowKind::Deploy, &deploy.namespace)
            });
        }
    }

    /// Builds the item for `change` in the rollout of `owner`. The change may have been published in another namespace,
    /// and the caller may be able to read only one of the two.
    fn describe_entry(
        &mut self,
        owner: &ConfigNamespace,
        rollout: &Rollout,
        change: &WithheldChange,
    ) -> Result<NowItem, ReadError> {
        let kind = if change.has_failed() {
            NowKind::Failure
        } else {
            NowKind::Rollout
        };
        // The request belongs to the namespace of the change, and the stage and its message to `owner`. Each is shown
        // only to those who may read there.
        let id = change.request_id.as_ref().filter(|_| self.may_read(&change.namespace));
        let mut item = match id.map(|id| self.view.request(id)).transpose()?.flatten() {
            Some(request) => request_item(kind, &request),
            None => new_item(kind, &change.namespace),
        };
        if change.keys().next().is_some() {
            item.keys = change.keys().take(MAX_KEYS).cloned().collect();
        }

        let mut state = delivery::of_entry(owner, rollout, change, &self.names);
        if self.may_read(&owner.path) {
            item.namespace.clone_from(&owner.path);
        } else {
            state = delivery::plain(state.state);
        }
        item.message = state.message;
        item.until = state.ends_at;

        let fix = (change.has_failed() && self.may_read(&owner.path))
            .then(|| rollout.fix_of(change))
            .flatten();
        if let Some(fix) = fix {
            item.message = format!("{}; {} replaces it", item.message, fix.id_in(&self.names));
        }

        let is_rehearsed = self.within_allowance(kind, &change.namespace, |collector| {
            collector.add_action(&mut item, owner, rollout, change, fix)
        })?;
        // No rehearsals are left, so offer only an undo or revert that was already found for the same request in
        // another rollout. As in `add_action`, a change that has a fix gets neither.
        if !is_rehearsed && fix.is_none() {
            item.action = self.finder.known_way_back(change);
            if needs_promotion(owner, rollout, change) && self.may_read(&owner.path) {
                item.message.push_str("; needs a promotion");
            }
        }
        Ok(item)
    }

    /// Chooses the one action that `item` offers. `fix` is a later change that replaces a value of the failed `change`.
    ///
    /// A promotion that the caller can make alone comes first. If there is a fix, only promoting that is offered.
    /// Otherwise the action is the quickest of an undo, an abort and a revert.
    fn add_action(
        &self,
        item: &mut NowItem,
        owner: &ConfigNamespace,
        rollout: &Rollout,
        change: &WithheldChange,
        fix: Option<&WithheldChange>,
    ) -> Result<(), ReadError> {
        if needs_promotion(owner, rollout, change) {
            // `way_forward` offers a promotion, or a retry if the change has failed.
            let promotion = self.finder.way_forward(self.view, owner, change)?;
            item.action = promotion.filter(|promotion| promotion.needs == ActionNeeds::Nobody);
        }
        if item.action.is_some() {
            item.kind = NowKind::Promotion;
            item.message.push_str("; waits for you to promote it");
            return Ok(());
        }
        if let Some(fix) = fix {
            if needs_promotion(owner, rollout, fix) {
                item.action = self.finder.way_forward(self.view, owner, fix)?;
            }
            return Ok(());
        }
        item.action = self.finder.way_back(self.view, owner, change)?;
        // A failed change is withheld already, so a retry is not suggested. The exception is a failed activation that
        // the caller cannot take back: it has yet to reach the remaining applications.
        if item.action.is_none() && change.has_failed() && change.is_activation() {
            item.action = self.finder.way_forward(self.view, owner, change)?;
        }
        Ok(())
    }

    /// Adds the published requests that have yet to expire, including active switches, each with its undo as the
    /// action.
    fn add_temporary_changes(&mut self) -> Result<(), ReadError> {
        let view = self.view;
        let mut items = Vec::new();
        let mut ids = Vec::new();
        for root in self.subtrees.roots() {
            ids.extend(view.expiring_ids_in_subtree(root));
        }

        for id in ids {
            if let Some(request) = view.request(&id)?
                && request.awaits_expiry()
                && self.may_read(&request.namespace)
            {
                items.push((id, temporary_item(&request, &self.names)));
            }
        }
        items.sort_by_key(|(_, item)| (item.kind, Reverse(item.since)));

        let mut history = PageHistory::new(view);
        let mut switches = BTreeMap::new();
        for (id, mut item) in self.limit(items) {
            // Requests can be large, so each is read again rather than kept. One is left out if no reader has any of
            // its values, or can get one back when a later change ends.
            if let Some(request) = view.request(&id)?
                && history.can_be_served(&request)?
            {
                // The activations of one switch in one namespace share a single item.
                if let Some(name) = request.options.standby.filter(|_| item.kind == NowKind::Switch) {
                    let first = switches.entry((item.namespace.clone(), name.to_string()));
                    let position: usize = *first.or_insert(self.found.items.len());
                    if let Some(switch) = self.found.items.get_mut(position) {
                        standby::merge_activation(view, switch, &request)?;
                        continue;
                    }
                }

                self.within_allowance(item.kind, &request.namespace, |collector| {
                    item.action = collector.finder.undo(view, &request)?;
                    Ok(())
                })?;
                // People rely on an active switch, so it is in doubt whichever change the rollout is blocked on.
                if item.kind == NowKind::Switch
                    && let Some(blocked) = delivery::find_blocked(view, self.caller, &item.namespace, |_| true)
                {
                    item.message = format!("{}; {}", item.message, blocked.message);
                }
                self.found.items.push(item);
            }
        }
        Ok(())
    }

    /// Adds the caller's inbox, each request with the decision that it waits for.
    fn add_reviews(&mut self) -> Result<(), ReadError> {
        let caller = self.caller;
        let inbox = read_inbox(self.view, caller, MAX_ITEMS)?;
        self.found.truncated |= inbox.next.is_some();
        for listed in &inbox.items {
            let Some((request, cluster)) = self.view.request(&listed.id)?.zip(self.view.cluster()?) else {
                continue;
            };
            let is_root_admin = || is_allowed(self.view.namespaces(), caller, Action::Govern, &request.namespace);
            // A request from `recover-admins` needs no approval, and takes effect after a wait unless a root admin
            // rejects it. An approved request needs only publishing, unless it waits for a schedule or freeze. Any
            // other request is offered for approval, with the number of reviewers who would still be needed after the
            // caller.
            let action = if request.is_admin_recovery() && is_root_admin() {
                offer(ActionKind::Reject, &request)
            } else if request.state == RequestState::Approved && listed.waiting.is_none() {
                offer(ActionKind::Publish, &request)
            } else {
                let lineage = lineage(self.view.namespaces(), &request.namespace);
                // Affected descendants may now need more approvals than at submission. Only the copy is raised.
                let mut current = PublishRequest::clone(&request);
                let effect = request.compute_effect(self.view, &lineage)?;
                if let Some(effect) = &effect {
                    current.raise_requirements(effect, &cluster);
                }
                let freezes = current.freezes_to_pass(&lineage, effect.as_ref(), &cluster, now());
                let own = assess_approval(&current, &lineage, &cluster.identity, &caller.login, &freezes);
                with_approvals(offer(ActionKind::Approve, &request), own.missing_after)
            };
            self.found.items.push(NowItem {
                message: request.reason().unwrap_or("waits for you").to_owned(),
                since: listed.submitted_at,
                action: Some(action),
                ..request_item(NowKind::Review, &request)
            });
        }
        Ok(())
    }

    fn add_freezes(&mut self) {
        let mut items = Vec::new();
        for namespace in self.subtrees.namespaces(self.view.namespaces()) {
            if let Some(freeze) = &namespace.settings.governance.freeze
                && freeze.covers(now())
                && self.may_read(&namespace.path)
            {
                items.push(NowItem {
                    message: Hold::Frozen(&namespace.path, freeze).to_string(),
                    since: freeze.from,
                    until: freeze.until,
                    ..new_item(NowKind::Freeze, &namespace.path)
                });
            }
        }
        let items = self.limit(items);
        self.found.items.extend(items);
    }
}

/// Returns whether `change` moves on only if a reviewer promotes it.
fn needs_promotion(owner: &ConfigNamespace, rollout: &Rollout, change: &WithheldChange) -> bool {
    // The operator moves only the rollouts of `ConfigNamespace` objects.
    let has_operator = owner.claim.is_some();
    if change.is_running() {
        // `promotion` is set once the first of the two people that it takes to skip a soak has promoted.
        return !has_operator || rollout.promotion.is_some() || is_in_manual_stage(owner, rollout);
    }
    // A correction that keeps a part of a failed change does not start until a reviewer promotes it.
    let keeps_failed_part = rollout
        .changes
        .iter()
        .any(|earlier| earlier.has_failed() && change.corrects.contains(&earlier.index));
    // `hidden_by` lists the temporary changes that hide its values, which a stage would therefore not test.
    change.state == ChangeState::Queued && change.hidden_by.is_empty() && (!has_operator || keeps_failed_part)
}

fn is_in_manual_stage(owner: &ConfigNamespace, rollout: &Rollout) -> bool {
    let Some((plan, attempt)) = owner.rollout_plan().zip(rollout.attempt.as_ref()) else {
        return false;
    };
    let stage = plan
        .position(attempt.stage.as_deref())
        .and_then(|position| plan.reader_stage(position));
    stage.is_some_and(|stage| stage.is_manual && !attempt.is_urgent)
}

fn temporary_item(request: &PublishRequest, names: &ReadableNames<'_, '_>) -> NowItem {
    let (kind, message) = match (request.failure(), request.options.standby) {
        (Some(failure), _) => {
            let mut refusal = format!("has expired, and cannot be taken back: {failure}");
            names.add_to(&mut refusal);
            (NowKind::Failure, refusal)
        }
        (None, Some(name)) => (NowKind::Switch, format!("{name} is active")),
        (None, None) => (NowKind::Temporary, request.reason().unwrap_or("will expire").to_owned()),
    };
    NowItem {
        message,
        until: request.expires_at(),
        ..request_item(kind, request)
    }
}

fn request_item(kind: NowKind, request: &PublishRequest) -> NowItem {
    NowItem {
        request: Some(request.id.clone()),
        request_name: object_name(request),
        who: Some(request.requested_by.clone()),
        keys: request
            .effective_changes()
            .take(MAX_KEYS)
            .map(|change| change.key.clone())
            .collect(),
        since: request.published_at(),
        ..new_item(kind, &request.namespace)
    }
}

fn new_item(kind: NowKind, namespace: &NamespacePath) -> NowItem {
    NowItem {
        kind,
        namespace: namespace.clone(),
        request: None,
        request_name: None,
        who: None,
        keys: Vec::new(),
        message: String::new(),
        since: None,
        until: None,
        action: None,
    }
}
