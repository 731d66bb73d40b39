//! Undoes a published request by restoring the values that it replaced. No new review is needed: its reviewers approved
//! the undo in advance, as part of the undo window.

use std::collections::BTreeSet;

use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, Lineage, check_key_is_not_namespace, load_retained_version,
};
use crate::apply::inheritance::{effect_of_edit, final_override_reason, path_or_placeholder};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::validation::{
    ValidationTarget, check_protected, check_schemas, check_verdict_is_current, rules_for_key,
};
use crate::audit::{AuditAction, AuditChange};
use crate::cluster_version::{CURRENT_RULES_VERSION, EFFECTIVE_VIEWS_VERSION};
use crate::effect::{Edit, Effect};
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::{effective_workflow, iter_lineage, schema_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::publish_request::{PublishRequest, RequestedChange, UndoRecord};
use crate::reviewers::meets_rule;
use crate::state::{Change, StateView};
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::publish::{NewVersion, check_not_final, publish_version};

const REVERT_HINT: &str = "submit a revert for review instead";

/// The inputs for undoing a request. The caller must already be authorized.
pub(crate) struct UndoInput<'a> {
    pub(crate) request: PublishRequest,
    pub(crate) lineage: &'a Lineage,
    /// The caller and the groups that authorize them; `None` for the operator.
    pub(crate) caller: Option<(&'a Caller, BTreeSet<Principal>)>,
    pub(crate) comment: Option<&'a str>,
    pub(crate) verdict: Option<&'a Verdict>,
}

pub(crate) fn undo_unavailable(detail: impl Into<String>) -> Rejection {
    Rejection::UndoUnavailable { detail: detail.into() }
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
        Err(undo_unavailable(format!("{} undid it at {}", undone.by, undone.at)))?;
    }
    if request.published_at().is_none() {
        Err(undo_unavailable(format!(
            "it is {} and has published no value",
            request.state
        )))?;
    }
    let is_recreated = lineage
        .first()
        .is_some_and(|namespace| request.predates_namespace(namespace));
    if is_recreated && context.cluster()?.version >= EFFECTIVE_VIEWS_VERSION {
        let namespace = &request.namespace;
        Err(undo_unavailable(format!(
            "its undo window ended when {namespace} was deleted; {REVERT_HINT}"
        )))?;
    }
    // Cap the window by the current workflow: as for approvals, the stricter of the old and the current policy applies.
    let end = request.undo_deadline(effective_workflow(iter_lineage(lineage)).effective_max_undo_window());
    let end = end.ok_or_else(|| undo_unavailable(format!("it was approved without an undoWindow; {REVERT_HINT}")))?;
    if context.time >= end {
        Err(undo_unavailable(format!(
            "its undo window ended at {end}; {REVERT_HINT}"
        )))?;
    }
    for change in request.effective_changes() {
        let last = context.last_version(&request.namespace, change.key)?;
        if Some(last) != change.published_version {
            let key = change.key;
            Err(undo_unavailable(format!(
                "{key} has changed since, to version {last}; submit the values that you want for review"
            )))?;
        }
    }
    Ok(end)
}

/// Returns the effect of undoing `request`. Rejects an effect that its reviewers did not approve, because other
/// namespaces have changed since.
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
    let reject = |cause: String| Err(undo_unavailable(format!("{cause}; {REVERT_HINT}")));
    let mut deleted = bases.iter().filter(|(_, value)| value.is_none());
    if let Some((key, _)) = deleted.find(|(key, _)| request.inherits_other_value(key, &effect)) {
        reject(format!(
            "{key} would inherit another value than the one that the request replaced"
        ))?;
    }
    final_override_reason(&effect, caller).map_or(Ok(()), reject)?;
    let cluster = context.cluster()?;
    let required = request.required_approvals_for(&effect, cluster);
    if required > request.required_approvals {
        let strictest = effect
            .protected_views(cluster)
            .max_by_key(|view| view.required_approvals());
        let name = strictest
            .map(|view| path_or_placeholder(view, caller))
            .unwrap_or_default();
        reject(format!(
            "it would change the values of {name}, which requires more approvals than the request got"
        ))?;
    }
    let new_rule = if cluster.version >= CURRENT_RULES_VERSION {
        let is_met =
            |rule| request.requirements.contains(rule) || meets_rule(request, lineage, &cluster.identity, rule);
        effect.all_rules(cluster).find(|it| !is_met(it.rule))
    } else {
        let is_own = |path: &NamespacePath| lineage.iter().any(|namespace| namespace.path == *path);
        let mut rules = effect.protected_rules(cluster);
        rules.find(|it| !is_own(it.namespace) && !request.requirements.contains(it.rule))
    };
    if let Some(new) = new_rule {
        let name = if *new.view.path() == request.namespace {
            request.namespace.to_string()
        } else {
            path_or_placeholder(new.view, caller)
        };
        reject(format!(
            "it would change the values of {name}, which has an approver rule that the request did not need to meet"
        ))?;
    }
    for view in effect.protected_views(cluster) {
        if request.undo_deadline(view.workflow().effective_max_undo_window()) <= Some(context.time) {
            let name = path_or_placeholder(view, caller);
            reject(format!(
                "it would change the values of {name}, whose workflow.maxUndoWindow has passed"
            ))?;
        }
    }
    Ok(Some(effect))
}

/// Restores all keys atomically in this log entry. Neither a freeze nor warnings block an undo.
pub(crate) fn apply_undo<V: StateView>(context: &Context<'_, V>, undo: UndoInput<'_>) -> ApplyResult<StateUpdate, V> {
    let (request, lineage) = (&undo.request, undo.lineage);
    let principal = undo
        .caller
        .as_ref()
        .map_or_else(Principal::operator, |(caller, _)| caller.principal().clone());
    if request.undone.as_ref().is_some_and(|undone| undone.by == principal) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(undo.request))));
    }
    check_undo_available(context, request, lineage)?;
    let caller = undo.caller.as_ref().map(|(caller, _)| *caller);
    let effect = check_undo_effect(context, request, lineage, caller, undo.verdict)?;
    let effect = effect.as_ref();
    let is_exact = is_exact_restore(context, request, lineage, effect)?;
    let views = undo.verdict.and_then(|verdict| verdict.views.as_ref());
    let target = ValidationTarget::for_request(context, request, lineage, effect)?;
    if is_exact && !views.is_some_and(|views| views.forbids_undo) {
        check_verdict_is_current(context, &target, undo.verdict)?;
    } else {
        check_schemas(context, &target, undo.verdict)?;
    }
    let mut event = AuditEventBuilder::new(AuditAction::ConfigRolledBack, &principal, &request.namespace);
    if let Some((caller, groups)) = &undo.caller {
        event = event.caller(caller, groups.clone());
    }
    let event = event.for_request(request).comment(undo.comment);
    let mut journal = Journal::new(context);
    // Before cluster version 3, an exact restore may store a secret in plain text, so keep allowing that there.
    let allows_plain = is_exact && effect.is_none();
    for (position, requested) in (1..).zip(request.effective_changes()) {
        let change = restore_key(context, &mut journal, &undo, &requested, &principal, allows_plain)?;
        journal.record_event(event.clone().for_change(&requested, position).change(change));
    }
    journal.index_for_descendants(effect);
    journal.enqueue_webhooks(context, lineage, WebhookEvent::RolledBack)?;
    let request = Box::new(PublishRequest {
        undone: Some(Box::new(UndoRecord {
            by: principal,
            at: context.time,
            position: context.position,
            comment: undo.comment.map(str::to_owned),
        })),
        ..undo.request
    });
    journal.put(Change::PutRequest(request.clone()));
    Ok(journal.finish(Outcome::Request(request)))
}

/// Returns whether no value or schema of an affected view has changed since `request` was published. The undo then
/// restores exactly the state that reviewers compared the request with, and is allowed even if that state lacked a
/// required key.
fn is_exact_restore<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
    effect: Option<&Effect>,
) -> ApplyResult<bool, V> {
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

/// Republishes the version of one key that the request replaced. Retention always keeps that version, since it is the
/// second newest.
fn restore_key<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    undo: &UndoInput<'_>,
    requested: &RequestedChange<'_>,
    principal: &Principal,
    allows_plain: bool,
) -> ApplyResult<AuditChange, V> {
    let (namespace, key) = (&undo.request.namespace, requested.key);
    let (value, was_sensitive) = match requested.base_version {
        0 => (None, false),
        number => load_retained_version(context, namespace, key, number).map(|base| (base.value, base.is_sensitive))?,
    };
    let rules = rules_for_key(undo.verdict, key);
    if let Some(value) = &value {
        check_key_is_not_namespace(context, namespace, key)?;
        check_not_final(context, undo.lineage, key)?;
        if !allows_plain {
            check_protected(&rules, key, value)?;
        }
    }
    let live = context.live_head(namespace, key)?;
    let published = load_retained_version(context, namespace, key, requested.base_version + 1)?;
    let new = NewVersion {
        namespace,
        key,
        live_version: live.map_or(0, |version| version.number),
        value,
        published_by: principal,
        request_id: Some(&undo.request.id),
        approvers: published.approvers,
        is_sensitive: was_sensitive || rules.is_masked(),
    };
    let version = publish_version(context, journal, undo.lineage, new)?;
    Ok(AuditChange::from_versions(live.as_ref(), &version))
}
