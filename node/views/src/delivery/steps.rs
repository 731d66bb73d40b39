//! Finds the moves of a request's rollouts in the audit log.

use std::ops::Bound;

use confman_api::delivery::DeliveryStep;
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::publish_request::PublishRequest;
use confman_core::request_names::RequestNames as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};

use super::relatives;
use crate::permissions::Permissions;
use crate::request_names::ReadableNames;

/// How many events after the publish are searched.
const MAX_EVENTS: usize = 2000;

pub fn find(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    request: &PublishRequest,
) -> Result<Vec<DeliveryStep>, ReadError> {
    let Some(index) = request.published_index() else {
        return Ok(Vec::new());
    };

    let may_read = |path: &NamespacePath| caller.is_allowed(view.namespaces(), Action::ReadPublished, path);
    let mut owners = relatives(view.namespaces(), &request.namespace).into_iter();
    let Some(topmost) = owners.find(|owner| owner.rollout.is_some() && may_read(&owner.path)) else {
        return Ok(Vec::new());
    };
    let root = if request.namespace.is_below(&topmost.path) {
        &topmost.path
    } else {
        &request.namespace
    };

    let range = AuditRange {
        from: Bound::Included(AuditPosition { index, seq: 0 }),
        to: Bound::Unbounded,
        order: ScanOrder::OldestFirst,
        limit: 1,
        walk: MAX_EVENTS,
    };

    let names = ReadableNames::new(view, Some(caller));
    let mut steps = Vec::new();
    let mut last_index = None;
    view.audit_in_subtree(root, range, |event| {
        // An outcome only repeats the move of the same log entry.
        if last_index != Some(event.position.index)
            && let Some(message) = event.rollout_step_of(&request.id)
            && may_read(&event.resource.namespace)
        {
            last_index = Some(event.position.index);
            steps.push(DeliveryStep {
                at: event.time,
                by: event.actor.principal.clone(),
                namespace: event.resource.namespace.clone(),
                message: event.read_sentence(&message).compose(|id| names.name(id)),
            });
        }
        FilterAction::PassOver
    })?;
    Ok(steps)
}
