//! Publishes the values of a standby change as a new request that expires.

use crate::apply::context::{ApplyResult, Context, Lineage, invalid_field, new_request_id};
use crate::apply::inheritance::effect_of_request;
use crate::apply::journal::Journal;
use crate::apply::refusal::Refusal;
use crate::apply::steps::new_step;
use crate::ids::Period;
use crate::publish_request::{PublishRequest, PublishingOptions, Requirements, StepKind, TemporaryState};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::verdict::Verdict;

use super::decide::{require_approvals, stale_reason};
use super::publication::{Publication, Publisher, publish_request};
use super::teams::check_reading_is_recent;

/// Checks the base, approvals and schemas of `standby` again, publishes it for `period`, and returns the activation. It
/// keeps the digest that was approved. The caller checks for a freeze, and stores the activation.
pub(crate) fn publish_activation<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    (standby, lineage): (&PublishRequest, &Lineage),
    publisher: Publisher<'_>,
    period: Period,
    verdict: Option<&Verdict>,
) -> ApplyResult<PublishRequest, V> {
    let effect = effect_of_request(context, standby, lineage, verdict)?;
    let effect = effect.as_ref();
    if let Some(why) = stale_reason(context, standby, effect)? {
        let rejection = invalid_field("standby", format!("{why}; submit it again"));
        Err(Refusal::new(rejection, stored_text::standby_outdated(&why)))?;
    }

    let mut standby = standby.clone();
    let approvers = require_approvals(context, &mut standby, lineage, effect)?;
    check_reading_is_recent(context, &standby, lineage)?;

    let reason = StoredText::comment_of(&standby);
    let submission = new_step(context, StepKind::Submitted, publisher.principal(), reason);
    let mut activation = PublishRequest {
        id: new_request_id(context)?,
        object: None,
        requested_by: publisher.principal().clone(),
        steps: [&submission].into_iter().chain(standby.approvals()).cloned().collect(),
        resubmits: None,
        options: PublishingOptions {
            expires_after: Some(period),
            available_for: None,
            ..standby.options
        },
        requirements: Requirements::default(),
        pull_request_check: None,
        temporary: Some(Box::new(TemporaryState {
            activates: Some(standby.id.clone()),
            ..TemporaryState::default()
        })),
        ..standby
    };

    let publication = Publication {
        request: &mut activation,
        lineage,
        publisher,
        approvers,
        verdict,
        effect,
    };
    publish_request(context, journal, publication)?;
    Ok(activation)
}
