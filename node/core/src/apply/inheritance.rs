//! Enforces the rules on how a change affects inheriting namespaces, its [`Effect`]: required approvals, freezes, and
//! which paths a rejection may reveal. These rules apply from cluster version 3 on.

use crate::access::Action;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::deploy::{Audience, BlockingChild};
use crate::effect::{self, Edit, Effect, KeyEffect, MAX_DESCENDANTS, ViewEffect, inheriting_descendants};
use crate::namespace::{Channel, RoleClock, approver_rules, is_authorized, iter_lineage};
use crate::outcome::Rejection;
use crate::publish_request::PublishRequest;
use crate::review_rules::ApproverRule;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::verdict::Verdict;

use super::caller::Caller;
use super::context::{ApplyError, ApplyResult, Context, Lineage};
use super::refusal::Refusal;

/// Computes the effect of `edit` on the first namespace of `lineage` and its descendants, including those that the
/// leader found by parsing values. Returns `None` before cluster version 3.
pub(crate) fn effect_of_edit<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    edit: &Edit<'_>,
    verdict: Option<&Verdict>,
) -> ApplyResult<Option<Effect>, V> {
    compute_effect(context, verdict, || Effect::compute(context.view, lineage, edit))
}

pub(crate) fn compute_effect<V: StateView>(
    context: &Context<'_, V>,
    verdict: Option<&Verdict>,
    compute: impl FnOnce() -> Result<Option<Effect>, V::Error>,
) -> ApplyResult<Option<Effect>, V> {
    if !context.has(Feature::EffectiveViews) {
        return Ok(None);
    }
    let Some(mut effect) = compute().map_err(ApplyError::Storage)? else {
        return Ok(None);
    };
    if effect.descendants().len() > MAX_DESCENDANTS {
        let detail = stored_text::too_many_descendants(MAX_DESCENDANTS, effect.own_view().path());
        Err(Refusal::invalid_field("namespace", detail))?;
    }
    effect.judge_roles_by(RoleClock::Log(context.time));
    if let Some(views) = verdict.and_then(|verdict| verdict.views.as_ref()) {
        effect.add_override_impact(&views.reach);
    }
    Ok(Some(effect))
}

/// Like `effect_of_edit`, for a direct write or a draft. Returns `None` in the common case that no descendant inherits
/// from the namespace, it has no approver rules, and the verdict covers no effective views.
pub(crate) fn effect_of_write<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    edit: &Edit<'_>,
    verdict: Option<&Verdict>,
) -> ApplyResult<Option<Effect>, V> {
    let own = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let descendants = inheriting_descendants(context.view, &own.path).map_err(ApplyError::Storage)?;
    let has_rules = approver_rules(lineage).next().is_some() && context.has(Feature::CurrentRules);
    if descendants.is_empty() && !has_rules && verdict.is_none_or(|verdict| verdict.views.is_none()) {
        return Ok(None);
    }
    effect_of_edit(context, lineage, edit, verdict)
}

pub(crate) fn effect_of_request<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
    verdict: Option<&Verdict>,
) -> ApplyResult<Option<Effect>, V> {
    compute_effect(context, verdict, || request.compute_effect(context.view, lineage))
}

/// Returns whether a rejection may show `caller` the path of `view`. Always false for a stamped user, whose rejection
/// goes into an object's status, which other people can read.
fn can_reveal_path(view: &ViewEffect, caller: Option<&Caller>) -> bool {
    caller.is_some_and(|caller| {
        caller.channel == Channel::Http
            && is_authorized(iter_lineage(view.lineage()), &caller.actor, Action::ReadPublished)
    })
}

/// Names a descendant namespace in a rejection message: returns the path of `view` if `caller` may see it, and "a
/// namespace below" otherwise.
pub(crate) fn path_or_placeholder(view: &ViewEffect, caller: Option<&Caller>) -> StoredText {
    if can_reveal_path(view, caller) {
        stored_text::namespace_path(view.path())
    } else {
        stored_text::namespace_below()
    }
}

/// If `effect` lets a final key override a descendant's value, returns the explanation that admins must approve it.
pub(crate) fn final_override_reason(effect: &Effect, caller: Option<&Caller>) -> Option<StoredText> {
    let mut descendants = effect.descendants().iter();
    let view = descendants.find(|view| effect.overridden_descendants().contains(view.path()))?;
    Some(stored_text::final_key_overrides(&path_or_placeholder(view, caller)))
}

/// Rejects a direct write whose `effect` needs approval, counting the approver rules to which `applies` says yes. A
/// deploy has no `caller`.
pub(super) fn check_needs_no_approval<V: StateView>(
    context: &Context<'_, V>,
    effect: Option<&Effect>,
    caller: Option<&Caller>,
    applies: fn(&ApproverRule) -> bool,
) -> ApplyResult<(), V> {
    let Some(effect) = effect else {
        return Ok(());
    };
    let (cluster, namespace) = (context.cluster()?, effect.own_view().path());
    let cause = if let Some(cause) = find_own_cause(effect, cluster, caller, applies) {
        cause
    } else if let Some(view) = find_reviewing_descendant(effect, cluster, applies) {
        let (name, advice) = if caller.is_some() {
            (
                path_or_placeholder(view, caller).into(),
                "its admins can set that to false".to_owned(),
            )
        } else {
            // Whoever deploys may have no role, and needs to know what to ask for.
            let child = BlockingChild::describe(context.view, namespace, view.lineage(), Audience::KubernetesNamespace);
            let BlockingChild { name, way_out } = child.map_err(ApplyError::Storage)?;
            (name, format!("to let deploys pass, {way_out}"))
        };
        format!("{name} inherits it and has workflow.protectInherited ({advice})")
    } else {
        return Ok(());
    };
    let namespace = namespace.clone();
    Err(Rejection::ApprovalRequired { namespace, cause })?
}

/// Explains why `effect` needs approval whether or not a descendant is protected.
fn find_own_cause(
    effect: &Effect,
    cluster: &ClusterRecord,
    caller: Option<&Caller>,
    applies: fn(&ApproverRule) -> bool,
) -> Option<String> {
    let own_rule = effect
        .own_rules(effect.own_view().keys().map(KeyEffect::key), cluster)
        .find(|matched| applies(matched.rule));
    let cause = own_rule.map(|own| format!("workflow.approvers requires {}", own.rule));
    cause.or_else(|| final_override_reason(effect, caller).map(String::from))
}

/// The first protected descendant whose workflow or approver rule asks for a review of `effect`.
fn find_reviewing_descendant<'e>(
    effect: &'e Effect,
    cluster: &'e ClusterRecord,
    applies: fn(&ApproverRule) -> bool,
) -> Option<&'e ViewEffect> {
    let mut views = effect.protected_views(cluster);
    views.find(|view| view.required_approvals() > 0).or_else(|| {
        let matched = effect.protected_rules(cluster).find(|matched| applies(matched.rule));
        matched.map(|matched| matched.view)
    })
}

/// Returns whether `effect` changes the values of a protected namespace that is frozen now.
pub(crate) fn is_frozen<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    effect: Option<&Effect>,
) -> Result<bool, Rejection> {
    let cluster = context.cluster()?;
    Ok(effect.is_some_and(|effect| {
        context
            .find_hold(|now| request.freeze_below(effect, cluster, now))
            .is_some()
    }))
}

/// Rejects an `effect` that changes the values of a protected namespace that is frozen now, unless `request` passes
/// that freeze.
pub(crate) fn check_not_frozen<V: StateView>(
    context: &Context<'_, V>,
    request: Option<&PublishRequest>,
    effect: Option<&Effect>,
    caller: Option<&Caller>,
) -> Result<(), Rejection> {
    let cluster = context.cluster()?;
    let frozen = effect.and_then(|effect| match request {
        Some(request) => context.find_hold(|now| request.freeze_below(effect, cluster, now)),
        None => context.find_hold(|now| effect.longest_freeze(cluster, now)),
    });
    let Some((view, hold)) = frozen else {
        return Ok(());
    };
    let detail = if can_reveal_path(view, caller) {
        format!("it changes the values of {}, and {hold}", view.path())
    } else {
        effect::FROZEN_DESCENDANT_MESSAGE.to_owned()
    };
    Err(Rejection::Frozen { detail })
}
