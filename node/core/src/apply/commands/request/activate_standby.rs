//! Activates a standby change for one publisher, or extends or ends its activation. Its reviewers have approved that.
//!
//! An *activation* is a separate, expiring request that publishes the standby change's values; the standby change
//! itself stays approved for the next use. For example, activating a kill switch for an hour opens and publishes such a
//! request. Activating it again meanwhile moves the end of that request, and ending it is an undo of that request.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, authorize, check_length, granting_groups, invalid_field,
};
use crate::apply::inheritance::{check_not_frozen, effect_of_request};
use crate::apply::journal::{Journal, name_in_event};
use crate::apply::workflow::activation::publish_activation;
use crate::apply::workflow::decide::require_approvals;
use crate::apply::workflow::extension::Extension;
use crate::apply::workflow::publication::Publisher;
use crate::apply::workflow::publishing::reject_hold;
use crate::apply::workflow::teams::check_reading_is_recent;
use crate::apply::workflow::undo::{UndoInput, apply_undo, undo_unavailable};
use crate::stored_text::{self, StoredText};

use crate::cluster_version::Feature;
use crate::ids::{Period, StandbyName, Timestamp};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::ActivateStandby;
use crate::publish_request::{PublishRequest, RequestState};
use crate::reviewers::count_approvals;
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ActivateStandby) -> ApplyResult<StateUpdate, V> {
    let mut standby = context.load_request(&command.request_id)?;
    let (lineage, identity) = (
        context.existing_lineage(&standby.namespace)?,
        &context.cluster()?.identity,
    );
    let caller = context.authenticated_caller(&command.actor, &standby.namespace)?;
    authorize(&caller.actor, Action::Publish, &lineage, &standby.namespace)?;
    let (comment, verdict) = (StoredText::comment_of(command), command.verdict.as_ref());
    check_length(
        "comment",
        command.comment.as_deref(),
        ReviewStatement::MAX_COMMENT_BYTES,
    )?;
    // An activation can be ended by its own ID, since its standby change may have been replaced or deleted.
    let is_activation = command.is_end && standby.activates().is_some() && context.has(Feature::UnsettledChanges);
    let name = standby
        .options
        .standby
        .filter(|_| standby.is_standby() || is_activation);
    let name = name.ok_or_else(|| invalid_field("standby", format!("request {} is no standby change", standby.id)))?;
    if command.is_end {
        let id = standby.last_activation().or(is_activation.then_some(&standby.id));
        let input = UndoInput {
            request: context.load_request(id.ok_or_else(|| undo_unavailable(format!("{name} is not active")))?)?,
            lineage: &lineage,
            caller: Some((&caller, granting_groups(&caller.actor, Action::Publish, &lineage))),
            is_expiry: false,
            comment,
            verdict,
        };
        return apply_undo(context, input);
    }
    let is_person = identity.check_person(&caller.login, &caller.actor.groups);
    is_person.map_err(|reason| Rejection::NotHuman {
        principal: caller.login.clone(),
        detail: reason.to_string(),
    })?;
    let period = check_available(&standby, name, command.duration, context.time)?;
    let effect = effect_of_request(context, &standby, &lineage, verdict)?;

    let approvers = count_approvals(&standby, &lineage, identity).approvers;
    let review = if standby.is_unreviewed() {
        stored_text::unreviewed()
    } else {
        stored_text::approved_by(approvers.iter().map(|approver| name_in_event(context, approver)))
    };
    if let Some(extension) = Extension::find(context.view, &standby, &lineage).map_err(ApplyError::Storage)? {
        // An extension publishes nothing: readers have the values already. So it passes a freeze, and it does not
        // matter whether the values that the activation hides have changed.
        require_approvals(context, &mut standby, &lineage, effect.as_ref())?;
        check_reading_is_recent(context, &standby, &lineage)?;
        let end = period.end_from(context.time);
        let note = stored_text::standby_extended(&name_in_event(context, caller.principal()), name, end, &review);
        return extension.apply(context, &lineage, end, note.followed_by(comment.as_ref()));
    }
    reject_hold(context.find_hold(|now| standby.current_hold(&lineage, identity, now)))?;
    check_not_frozen(context, Some(&standby), effect.as_ref(), Some(&caller))?;
    let note = stored_text::standby_activated(name, period, &review).followed_by(comment.as_ref());
    let (mut journal, publisher) = (Journal::new(context), Publisher::Manual(&caller, Some(&note)));
    let activation = publish_activation(context, &mut journal, (&standby, &lineage), publisher, period, verdict)?;
    let state = standby.temporary.get_or_insert_default();
    (state.activation, state.failure) = (Some(activation.id.clone()), None);
    journal.put_all([standby, activation.clone()].map(|it| Change::PutRequest(Box::new(it))));
    Ok(journal.finish(Outcome::Request(Box::new(activation))))
}

/// Returns how long the activation lasts.
fn check_available(
    standby: &PublishRequest,
    name: StandbyName,
    requested: Option<Period>,
    now: Timestamp,
) -> Result<Period, Rejection> {
    if let Some(end) = standby.available_until().filter(|end| *end <= now) {
        return Err(invalid_field(
            "standby",
            format!("{name} was available until {end}; submit it again"),
        ));
    }
    if standby.state != RequestState::Approved {
        let detail = format!("{name} is {}; only an approved one can be activated", standby.state);
        return Err(invalid_field("standby", detail));
    }
    let longest = standby.options.expires_after.unwrap_or(Period::ZERO);
    let period = Some(requested.unwrap_or(longest)).filter(|it| *it > Period::ZERO && *it <= longest);
    period.ok_or_else(|| invalid_field("for", format!("give 1s to {longest}; you can activate {name} again")))
}
