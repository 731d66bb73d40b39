//! The rules on a change's [`Effect`] in other namespaces. They apply from cluster version 3 on; before that there is no effect.

use crate::access::Action;
use crate::effect::{self, Edit, Effect, MAX_DESCENDANTS, ViewEffect, inheriting_descendants};
use crate::namespace::{Channel, each, may};
use crate::outcome::Rejection;
use crate::publish_request::PublishRequest;
use crate::state::StateView;
use crate::verdict::Verdict;

use super::caller::Caller;
use super::context::{Context, Lineage, Step, Stop};

/// The effect of `edit` on the first namespace of `lineage`, with what the leader found out about other spellings.
pub(crate) fn effect_of<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    edit: &Edit<'_>,
    verdict: Option<&Verdict>,
) -> Step<Option<Effect>, V> {
    if context.cluster()?.version < effect::CLUSTER_VERSION {
        return Ok(None);
    }
    let Some(mut effect) = Effect::of(context.view, lineage, edit).map_err(Stop::Fault)? else {
        return Ok(None);
    };
    if effect.descendants().len() > MAX_DESCENDANTS {
        Err(effect::too_many_descendants(effect.own().path()))?;
    }
    if let Some(views) = verdict.and_then(|verdict| verdict.views.as_ref()) {
        effect.add_overridden(&views.overridden);
    }
    Ok(Some(effect))
}

/// The same for a write without a request. None in the common case that nothing depends on it.
pub(crate) fn effect_of_write<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    edit: &Edit<'_>,
    verdict: Option<&Verdict>,
) -> Step<Option<Effect>, V> {
    let own = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let descendants = inheriting_descendants(context.view, &own.path).map_err(Stop::Fault)?;
    if descendants.is_empty() && verdict.is_none_or(|verdict| verdict.views.is_none()) {
        return Ok(None);
    }
    effect_of(context, lineage, edit, verdict)
}

/// The effect of publishing `request` now.
pub(crate) fn effect_of_request<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
    verdict: Option<&Verdict>,
) -> Step<Option<Effect>, V> {
    let Some(edit) = lineage.first().and_then(|own| Edit::of_request(request, own)) else {
        return Ok(None);
    };
    let mut effect = effect_of(context, lineage, &edit, verdict)?;
    if let Some((effect, recorded)) = effect.as_mut().zip(request.inheritance.as_ref()) {
        effect.add_overridden(&recorded.overridden);
    }
    Ok(effect)
}

/// Whether a refusal may name `view`. One for a stamped user goes into an object's status, which other people can read.
fn may_name(view: &ViewEffect, caller: Option<&Caller>) -> bool {
    caller.is_some_and(|caller| {
        caller.channel == Channel::Http && may(each(view.lineage()), &caller.actor, Action::ReadPublished)
    })
}

/// How a refusal for `caller` refers to the descendant `view`.
pub(crate) fn name(view: &ViewEffect, caller: Option<&Caller>) -> String {
    if may_name(view, caller) {
        view.path().to_string()
    } else {
        "a namespace below".to_owned()
    }
}

/// Why `effect` is a governance change, if it is one.
pub(crate) fn final_override(effect: &Effect, caller: Option<&Caller>) -> Option<String> {
    let mut descendants = effect.descendants().iter();
    let view = descendants.find(|view| effect.overridden().contains(view.path()))?;
    Some(format!(
        "the key is final and would override a value of {}, which admins must approve",
        name(view, caller)
    ))
}

/// Why `effect` needs a request although the edited namespace allows it without one. An `is_rollback` needs none where
/// rollbacks are instant.
pub(crate) fn review_needed<V: StateView>(
    context: &Context<'_, V>,
    effect: &Effect,
    caller: &Caller,
    is_rollback: bool,
) -> Result<Option<String>, Rejection> {
    let reviews = |view: &&ViewEffect| view.required_approvals() > 0;
    let mut reviewing = effect.protected(context.cluster()?).filter(reviews);
    let protected = reviewing.find(|view| !(is_rollback && view.workflow().rolls_back_at_once()));
    Ok(final_override(effect, Some(caller)).or_else(|| {
        let name = name(protected?, Some(caller));
        Some(format!("{name} inherits this key and has workflow.protectInherited"))
    }))
}

/// Refuses a write without a request whose `effect` needs one.
pub(crate) fn check_needs_no_review<V: StateView>(
    context: &Context<'_, V>,
    effect: Option<&Effect>,
    caller: &Caller,
) -> Result<(), Rejection> {
    let Some(effect) = effect else {
        return Ok(());
    };
    review_needed(context, effect, caller, false)?.map_or(Ok(()), |cause| {
        Err(Rejection::ApprovalRequired {
            namespace: effect.own().path().clone(),
            cause,
        })
    })
}

/// True if a protected namespace that `effect` changes is frozen now.
pub(crate) fn is_frozen<V: StateView>(context: &Context<'_, V>, effect: Option<&Effect>) -> Result<bool, Rejection> {
    let cluster = context.cluster()?;
    Ok(effect.is_some_and(|effect| effect.freeze(cluster, context.time).is_some()))
}

/// Refuses `effect` while a protected namespace that it changes is frozen.
pub(crate) fn check_not_frozen<V: StateView>(
    context: &Context<'_, V>,
    effect: Option<&Effect>,
    caller: &Caller,
) -> Result<(), Rejection> {
    let cluster = context.cluster()?;
    let Some((view, hold)) = effect.and_then(|effect| effect.freeze(cluster, context.time)) else {
        return Ok(());
    };
    let detail = if may_name(view, Some(caller)) {
        format!("it changes the values of {}, and {hold}", view.path())
    } else {
        effect::FROZEN_DESCENDANT.to_owned()
    };
    Err(Rejection::Frozen { detail })
}
