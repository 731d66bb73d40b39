//! Undoes a published request by restoring the values that it replaced. No new review is needed: its reviewers approved
//! the undo in advance, as part of the undo window.
//!
//! The same code serves a person's undo, the operator's automatic undo after a failed rollout, and the expiry of a
//! temporary change. `check_undo_available` checks the window and the request's own keys. `check_undo_effect` checks
//! that the undo does no more to inheriting namespaces than was approved.
//!
//! `awaits_expiry` is true for a temporary request that has not ended yet.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::restoration::{Restoration, plan_restorations};
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_not_erased, load_retained_version};
use crate::apply::folders::check_restored_keys;
use crate::apply::inheritance::{effect_of_edit, final_override_reason, path_or_placeholder};
use crate::apply::journal::{AuditEventBuilder, Journal, name_in_event};
use crate::apply::refusal::{Refusal, describe_unsettled};
use crate::apply::unsettled::search;
use crate::apply::validation::{live_version_of_request, rules_for_key};
use crate::apply::workflow::write_rules::{Stage, Write, WriteKind};
use crate::stored_text::{self, StoredText};

use crate::audit::{AuditAction, AuditChange};
use crate::cluster_version::Feature;
use crate::effect::{Edit, Effect};
use crate::ids::{ConfigKey, NamespacePath, Timestamp};
use crate::namespace::{Workflow, effective_workflow, inheritance_chain, iter_lineage, schema_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::publish_request::{PublishRequest, RequestedChange, UndoRecord};
use crate::reviewers::meets_rule;
use crate::rollout::{Rollout, was_untested};
use crate::state::{Change, StateView};
use crate::unsettled::{Changed, History};
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::publish::{NewVersion, publish_version};

/// The inputs for undoing a request. The caller must already be authorized.
pub(crate) struct UndoInput<'a> {
    pub(crate) request: PublishRequest,
    pub(crate) lineage: &'a Lineage,
    /// The caller and the groups that authorize them; `None` for the operator, and for an expiry.
    pub(crate) caller: Option<(&'a Caller, BTreeSet<Principal>)>,
    pub(crate) is_expiry: bool,
    pub(crate) comment: Option<StoredText>,
    pub(crate) verdict: Option<&'a Verdict>,
}

pub(crate) fn undo_unavailable(detail: impl Into<String>) -> Rejection {
    Rejection::UndoUnavailable { detail: detail.into() }
}

fn revert_instead(cause: &StoredText) -> Refusal {
    Refusal::undo_unavailable(stored_text::or_revert(cause))
}

/// Rejects the undo if the request is unpublished or already undone, its undo window is missing or over, or one of its
/// keys has changed since.
/// Returns the end of the undo window.
pub(crate) fn check_undo_available<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
) -> ApplyResult<Timestamp, V> {
    if let Some(undone) = &request.undone {
        Err(Refusal::undo_unavailable(if undone.by == Principal::operator() {
            stored_text::undone_by_operator(undone.at)
        } else {
            stored_text::undone_by(&undone.by, undone.at)
        }))?;
    }
    if request.published_at().is_none() {
        Err(Refusal::undo_unavailable(stored_text::published_nothing(request.state)))?;
    }

    let is_recreated = lineage
        .first()
        .is_some_and(|namespace| request.predates_namespace(namespace));
    if is_recreated && context.has(Feature::EffectiveViews) {
        Err(revert_instead(&stored_text::undo_window_ended_with(&request.namespace)))?;
    }

    // A temporary change has no undo window of its own: it can be ended while it can still be served.
    if let Some(end) = request.expires_at() {
        let is_replaced = request
            .undoable_changes(context.view)
            .map_err(ApplyError::Storage)?
            .is_empty();
        return if is_replaced && !can_still_be_served(context, request)? {
            Err(Refusal::undo_unavailable(stored_text::keys_published_since()))?
        } else {
            Ok(end)
        };
    }

    // Cap the window by the current workflow: as for approvals, the stricter of the old and the current policy applies.
    let longest = effective_workflow(iter_lineage(lineage)).effective_max_undo_window();
    let end = context.cluster()?.time_resets.undo_deadline(request, longest);
    let end = end.ok_or_else(|| revert_instead(&stored_text::no_undo_window()))?;
    if context.time >= end {
        Err(revert_instead(&stored_text::undo_window_ended(end)))?;
    }

    let mut history = History::new(context.view);
    for change in request.effective_changes() {
        let (namespace, key) = (&request.namespace, change.key);
        check_unchanged_since(
            context,
            &mut history,
            namespace,
            key,
            change.published_version.unwrap_or(0),
        )?;
        let restored = history
            .restored(namespace, key, change.base_version)
            .map_err(ApplyError::Storage)?;
        let restored = context.view.version(namespace, key, restored.number);
        restored
            .map_err(ApplyError::Storage)?
            .iter()
            .try_for_each(check_not_erased)?;
    }
    Ok(end)
}

/// Returns whether the operator may undo the change at log `index` until `workflow.maxUndoWindow` has passed, whatever
/// its own window: the rollout of its namespace has not accepted it, or has done so untested.
pub(crate) fn allows_late_undo<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    index: u64,
) -> ApplyResult<bool, V> {
    let Some(own) = lineage.first().filter(|_| context.has(Feature::LateUndo)) else {
        return Ok(false);
    };
    let mut unfinished = own.rollout_or_watch().into_iter().flat_map(Rollout::unfinished);
    let is_unfinished = unfinished.any(|change| !change.is_remainder && change.overlaps(&own.path, index, index));
    Ok(is_unfinished || was_untested(context.view, &own.path, index).map_err(ApplyError::Storage)?)
}

/// Returns the request of `undo` with the undo window that applies to whoever undoes it.
fn with_applicable_window<'a, V: StateView>(
    context: &Context<'_, V>,
    undo: &'a UndoInput<'_>,
) -> ApplyResult<Cow<'a, PublishRequest>, V> {
    let mut request = Cow::Borrowed(&undo.request);
    let is_automatic = undo.caller.is_none() && !undo.is_expiry;
    if is_automatic
        && let Some(index) = undo.request.published_index()
        && allows_late_undo(context, undo.lineage, index)?
    {
        request.to_mut().options.undo_window = Some(Workflow::MAX_UNDO_WINDOW);
    }
    Ok(request)
}

/// Returns whether a reader has a value of the temporary `request`, or can get it when a later change ends.
pub(crate) fn can_still_be_served<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
) -> ApplyResult<bool, V> {
    search(context, &request.namespace, |history, withheld| {
        request.can_be_served(history, withheld)
    })
}

/// Rejects undoing version `number` of a key while a later permanent change of that key stands.
pub(crate) fn check_unchanged_since<V: StateView>(
    context: &Context<'_, V>,
    history: &mut History<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    number: u64,
) -> ApplyResult<(), V> {
    let last = context.last_version(namespace, key)?;
    if last == number {
        return Ok(());
    }
    let mut way_out = stored_text::submit_values();
    if context.has(Feature::UnsettledChanges) {
        match history
            .changed_since(namespace, key, number)
            .map_err(ApplyError::Storage)?
        {
            Changed::No => return Ok(()),
            Changed::Temporarily(_) if context.has(Feature::HiddenChanges) => return Ok(()),
            Changed::Temporarily(later) => way_out = describe_unsettled(&later),
            Changed::Permanently(layer) => {
                if let Some(id) = layer.request_id {
                    way_out = stored_text::or_undo_first(&way_out, &id);
                }
            }
        }
    }
    Err(Refusal::undo_unavailable(stored_text::changed_since(
        key, last, &way_out,
    )))?
}

/// Returns the effect of undoing `request`. Rejects an effect that its reviewers did not approve, because other
/// namespaces have changed since.
///
/// No undo may reveal an unapproved inherited value, or let a final key override a descendant's value. The undo of a
/// permanent request must also meet today's approval counts and approver rules, and the `maxUndoWindow` of each
/// protected descendant. Returns `None` before cluster version 3.
pub(crate) fn check_undo_effect<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
    caller: Option<&Caller>,
    verdict: Option<&Verdict>,
) -> ApplyResult<Option<Effect>, V> {
    let bases = request.replaced_values(context.view).map_err(ApplyError::Storage)?;
    let edit = Edit::Values(bases.iter().map(|(key, value)| (*key, value.as_ref())).collect());
    let Some(effect) = effect_of_edit(context, lineage, &edit, verdict)? else {
        return Ok(None);
    };
    let reject = |cause: StoredText| Err(revert_instead(&cause));

    // Where the undo deletes a key, the value that is inherited instead must be an approved one. `has_layers` is true
    // if the request was published at cluster version 5 or later, where the rules consider unsettled changes.
    let has_layers = request
        .published_index()
        .is_some_and(|index| context.cluster().is_ok_and(|cluster| cluster.has_layers_at(index)));
    for (key, _) in bases.iter().filter(|(_, value)| value.is_none()) {
        let is_approved = if has_layers {
            is_inherited_value_approved(context, request, lineage, &effect, key)?
        } else {
            !request.inherits_other_value(key, &effect)
                || (request.awaits_expiry() && is_hidden_value_approved(context, lineage, &effect, key)?)
        };
        if !is_approved {
            reject(stored_text::would_inherit_other_value(key))?;
        }
    }

    // Restoring a final key must not override a value that a descendant has added meanwhile. While the key's deletion
    // is unsettled, no descendant can add one, so the check is skipped.
    let is_withheld = lineage
        .iter()
        .filter_map(|namespace| namespace.active_rollout())
        .any(|rollout| rollout.find(&request.id).is_some());
    if !(has_layers && (request.awaits_expiry() || is_withheld)) {
        final_override_reason(&effect, caller).map_or(Ok(()), reject)?;
    }

    if request.awaits_expiry() {
        // The temporary values were approved only until their expiry, so no newer rule may keep them from ending.
        return Ok(Some(effect));
    }
    // Refuse to restore a nested key into a Consul folder that another namespace has taken over since.
    if let Some((index, time)) = request.published_index().zip(request.published_at()) {
        let restored = edit.new_values().map(|(key, _)| key);
        check_restored_keys(context, &request.namespace, restored, index, time)?;
    }

    let cluster = context.cluster()?;
    let required = request.required_approvals_for(&effect, cluster);
    if required > request.required_approvals {
        let strictest = effect
            .protected_views(cluster)
            .max_by_key(|view| view.required_approvals());
        let name = strictest.map_or_else(stored_text::unnamed_namespace, |view| path_or_placeholder(view, caller));
        reject(stored_text::needs_more_approvals_in(&name))?;
    }

    let new_rule = if cluster.has(Feature::CurrentRules) {
        let is_met =
            |rule| request.requirements.contains(rule) || meets_rule(request, lineage, &cluster.identity, rule);
        // An undo never waits for a machine's approval.
        effect
            .all_rules(cluster)
            .find(|matched| !matched.rule.machines && !is_met(matched.rule))
    } else {
        let is_own = |path: &NamespacePath| lineage.iter().any(|namespace| namespace.path == *path);
        let mut rules = effect.protected_rules(cluster);
        rules.find(|it| !is_own(it.namespace) && !request.requirements.contains(it.rule))
    };
    if let Some(new) = new_rule {
        let name = if *new.view.path() == request.namespace {
            stored_text::namespace_path(&request.namespace)
        } else {
            path_or_placeholder(new.view, caller)
        };
        reject(stored_text::new_approver_rule_in(&name))?;
    }

    for view in effect.protected_views(cluster) {
        let deadline = request.undo_deadline(view.workflow().effective_max_undo_window());
        if deadline.is_none_or(|deadline| deadline <= context.time) {
            let name = path_or_placeholder(view, caller);
            reject(stored_text::max_undo_window_passed_in(&name))?;
        }
    }
    Ok(Some(effect))
}

/// Returns whether the namespace of `request` has accepted every value that it can inherit once its override of `key` is
/// undone. Rejects the undo while an unsettled change that it has not accepted is among them.
fn is_inherited_value_approved<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
    effect: &Effect,
    key: &ConfigKey,
) -> ApplyResult<bool, V> {
    let inheriting = lineage.split_first().filter(|(own, _)| own.settings.governance.inherit);
    let ancestors = inheriting.map_or_default(|(_, ancestors)| ancestors);
    let published = request.published_index().unwrap_or(0);
    let (is_approved, later) = search(context, &request.namespace, |history, withheld| {
        // While the override is unsettled, the ancestors' changes are checked as if it did not exist. So they have
        // already met this namespace's rules.
        if !history.is_sure_to_have_value(&request.namespace, key, withheld)? {
            return Ok((true, None));
        }
        // Otherwise the override has kept the ancestors' changes from meeting those rules. So the inherited value must
        // be the one that the request replaced, and no change of it since may be unsettled.
        let inheritable = history.inheritable(ancestors, key, withheld)?;
        let later = inheritable
            .unsettled
            .into_iter()
            .find(|unsettled| unsettled.change.index > published);
        let mut permanent = inheritable.layers.iter().filter(|(_, layer)| layer.temporary.is_none());
        let current = permanent.find_map(|(_, layer)| layer.digest);
        let replaced = request
            .inherited_origin(key)
            .map(|origin| history.permanent_digest_of(origin, key));
        let is_same = replaced.transpose()?.flatten() == current;
        Ok((is_same || !request.inherits_other_value(key, effect), later))
    })?;
    let Some(later) = later else { return Ok(is_approved) };
    let advice = context
        .has(Feature::LastingFailures)
        .then(|| stored_text::keep_inherited_value(&request.id));
    let problem = stored_text::would_inherit_unsettled(key).with_clause(advice);
    Err(Refusal::undo_unavailable(
        problem.followed_by(Some(&describe_unsettled(&later))),
    ))?
}

/// Returns whether the value that the first namespace of `lineage` inherits for `key`, or its deletion, got as many
/// approvals as the views of `effect` require, and no approver rule covers it. It may have been written while a temporary
/// value hid it.
fn is_hidden_value_approved<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    effect: &Effect,
    key: &ConfigKey,
) -> ApplyResult<bool, V> {
    let (workflow, cluster) = (effective_workflow(iter_lineage(lineage)), context.cluster()?);
    if effect.all_rules(cluster).any(|it| it.rule.matches(key)) {
        return Ok(false);
    }
    let own = workflow.min_approvers * u8::from(workflow.require_approval);
    let required = usize::from(own.max(effect.required_approvals(cluster)));
    for ancestor in inheritance_chain(iter_lineage(lineage)).skip(1) {
        let last = context
            .view
            .version(&ancestor.path, key, context.last_version(&ancestor.path, key)?);
        match last.map_err(ApplyError::Storage)? {
            Some(version) if version.approvers.len() < required => return Ok(false),
            Some(version) if version.value.is_some() => break,
            Some(_) | None => {}
        }
    }
    Ok(true)
}

/// Restores all keys atomically in this log entry.
pub(crate) fn apply_undo<V: StateView>(context: &Context<'_, V>, undo: UndoInput<'_>) -> ApplyResult<StateUpdate, V> {
    let (request, lineage) = (&undo.request, undo.lineage);
    let principal = undo.caller.as_ref().map(|(caller, _)| caller.principal().clone());
    let principal = principal.unwrap_or_else(if undo.is_expiry {
        Principal::nodes
    } else {
        Principal::operator
    });
    // A retry by the same principal succeeds. Anyone else is told below who has undone the request.
    if request.undone.as_ref().is_some_and(|undone| undone.by == principal) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(undo.request))));
    }

    let with_window = with_applicable_window(context, &undo)?;
    check_undo_available(context, &with_window, lineage)?;
    let caller = undo.caller.as_ref().map(|(caller, _)| *caller);
    let effect = check_undo_effect(context, &with_window, lineage, caller, undo.verdict)?;
    let effect = effect.as_ref();

    // A temporary request skips the keys that later changes have overwritten, so `changes` can be empty.
    let changes = request.undoable_changes(context.view).map_err(ApplyError::Storage)?;
    // An exact restore may ignore most schema violations, since it only brings back the earlier state.
    let is_exact = is_exact_restore(context, request, lineage, effect)?;
    let kind = WriteKind::UndoRequest { request, is_exact };
    let write = Write::new(kind, &request.namespace, lineage, undo.verdict);
    // The restored values are not loaded until `Stage::End`, so these `None`s do not mean deletions.
    let keys: Vec<_> = changes.iter().map(|change| (change.key, None)).collect();
    write.check(context, Stage::Start, &keys)?;
    write.check(context, Stage::Values, &keys)?;
    let write = write.with_effect(effect, live_version_of_request(context, request)?);
    write.check(context, Stage::Effect, &keys)?;

    let mut event = AuditEventBuilder::new(AuditAction::ConfigRolledBack, &principal, &request.namespace);
    if let Some((caller, groups)) = &undo.caller {
        event = event.caller(caller, groups.clone());
    }
    let event = event
        .for_request(request)
        .limit_set(changes.len())
        .comment(undo.comment.clone());

    let mut journal = Journal::new(context);
    let restorations = plan_restorations(
        context,
        &request.namespace,
        changes.iter().map(|change| (change.key, change.base_version)),
    )?;
    for ((position, requested), restoration) in (1..).zip(&changes).zip(restorations) {
        write.check(context, Stage::End, &[(requested.key, restoration.value())])?;
        let change = restore_key(context, &mut journal, &undo, requested, &restoration, &principal)?;
        journal.record_event(event.clone().for_change(requested, position).change(change));
    }

    journal.index_for_descendants(effect);
    if changes.is_empty() {
        journal.record_event(covered_ending_event(context, &undo, &principal));
    } else {
        journal.enqueue_webhooks(context, lineage, WebhookEvent::RolledBack)?;
    }

    let request = Box::new(PublishRequest {
        undone: Some(Box::new(UndoRecord {
            by: principal,
            at: context.time,
            position: context.position,
            comment: undo.comment.map(String::from),
        })),
        ..undo.request
    });
    journal.put(Change::PutRequest(request.clone()));
    Ok(journal.finish(Outcome::Request(request)))
}

/// Returns whether no value or schema of an affected view has changed since `request` was published. The undo then
/// restores exactly the state that reviewers compared the request with.
fn is_exact_restore<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
    effect: Option<&Effect>,
) -> ApplyResult<bool, V> {
    for change in request.effective_changes() {
        let base = context
            .view
            .version(&request.namespace, change.key, change.base_version);
        if base.map_err(ApplyError::Storage)?.is_some_and(|it| it.expiry.is_some()) {
            // The request replaced a temporary value, so its undo may restore an older state than the one it replaced.
            return Ok(false);
        }
    }
    let published = request.steps.last().map_or(0, |step| step.position.index);
    let mut providers = BTreeSet::from([&request.namespace]);
    let mut last_schema = schema_lineage(iter_lineage(lineage)).map(|owner| owner.revision).max();
    let views = effect.into_iter().flat_map(Effect::views);
    for view in views.filter(|view| view.changes().next().is_some() && view.schema_owners().next().is_some()) {
        providers.extend(view.layers().map(|layer| &layer.path));
        last_schema = last_schema.max(view.schema_owners().map(|owner| owner.revision).max());
    }
    for path in providers {
        if context.view.content_revision(path).map_err(ApplyError::Storage)? > published {
            return Ok(false);
        }
    }
    Ok(last_schema < Some(published))
}

/// Records the end of a temporary change whose keys later changes have all covered, so that it writes no version.
fn covered_ending_event<V: StateView>(
    context: &Context<'_, V>,
    undo: &UndoInput<'_>,
    by: &Principal,
) -> AuditEventBuilder {
    let note = match &undo.comment {
        Some(expired) if undo.is_expiry => expired.clone().with_clause(Some(stored_text::keys_published_since())),
        comment => stored_text::ended_early_by(&name_in_event(context, by)).followed_by(comment.as_ref()),
    };
    let event = AuditEventBuilder::new(
        AuditAction::RequestCommented,
        &Principal::nodes(),
        &undo.request.namespace,
    );
    event.for_request(&undo.request).comment(note)
}

/// Republishes the version of one key that the request replaced.
fn restore_key<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    undo: &UndoInput<'_>,
    requested: &RequestedChange<'_>,
    restoration: &Restoration,
    principal: &Principal,
) -> ApplyResult<AuditChange, V> {
    let (namespace, key) = (&undo.request.namespace, requested.key);
    let rules = rules_for_key(undo.verdict, key);
    let live = context.live_head(namespace, key)?;
    let published = load_retained_version(context, namespace, key, requested.base_version + 1)?;
    let new = NewVersion {
        namespace,
        key,
        live_version: live.map_or(0, |version| version.number),
        value: restoration.written().and_then(|version| version.value.clone()),
        published_by: principal,
        request_id: Some(&undo.request.id),
        approvers: published.approvers,
        is_sensitive: restoration.written().is_some_and(|version| version.is_sensitive) || rules.is_masked(),
        lifetime: restoration.lifetime,
    };
    let version = publish_version(context, journal, undo.lineage, new)?;
    Ok(restoration.to_audit_change(live.as_ref(), &version))
}
