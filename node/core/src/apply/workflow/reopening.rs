//! Returns an approved request to review when its approvals are no longer enough.

use crate::apply::context::{ApplyResult, Context, Lineage};
use crate::apply::inheritance::effect_of_request;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::principal::Principal;
use crate::publish_request::{PublishRequest, RequestState};
use crate::state::StateView;
use crate::stored_text;
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::decide::{recount_approvals, stale_reason};

/// Counts the approvals of the approved `request` again, and returns whether it now awaits review. An outdated request is
/// left alone, since no approval could publish it. The caller stores the request.
pub(crate) fn reopen_if_unapproved<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &mut PublishRequest,
    lineage: &Lineage,
    verdict: Option<&Verdict>,
) -> ApplyResult<bool, V> {
    let (cluster, effect) = (
        context.cluster()?,
        effect_of_request(context, request, lineage, verdict)?,
    );
    if let Some(effect) = &effect {
        request.raise_requirements(effect, cluster);
    }
    let missing = recount_approvals(context, request, lineage)?.missing();
    if missing == 0 || stale_reason(context, request, effect.as_ref())?.is_some() {
        return Ok(false);
    }
    (request.state, request.is_delayed) = (RequestState::PendingReview, false);
    if request.is_standby() && context.has(Feature::OneActivation) {
        request.temporary.get_or_insert_default().was_reopened = true;
    }
    // Stored audit chains have a comment for this, and replay must reproduce their hashes.
    let event = AuditEventBuilder::new(AuditAction::RequestCommented, &Principal::nodes(), &request.namespace);
    let note = stored_text::returned_to_review(missing);
    journal.record_event(event.for_request(request).comment(note));
    journal.enqueue_webhooks(context, lineage, WebhookEvent::Submitted)?;
    Ok(true)
}
