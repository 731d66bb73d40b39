//! Publishes an approved recursive deletion, in one log entry. No schema is checked, since none remains.

use crate::apply::context::{ApplyResult, Context, Lineage, invalid_field};
use crate::apply::governance::deletion::write_deletion;
use crate::apply::governance::subtree;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::{AuditAction, AuditChange};
use crate::principal::Principal;
use crate::publish_request::PublishRequest;
use crate::state::StateView;

use super::publish::{Lifetime, NewVersion, publish_version};

/// Ends everything in the subtree of the published `request`, except for its own namespace, which the caller deletes.
pub(super) fn empty_subtree<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &PublishRequest,
    lineage: &Lineage,
    (publisher, approvers): (&Principal, &[Principal]),
) -> ApplyResult<(), V> {
    // The request is not outdated, so this is a part of what it shows.
    let current = subtree::list(context, &request.namespace)?;
    let current = current.ok_or_else(|| invalid_field("recursive", "the subtree has grown"))?;
    subtree::check_can_go(context, &current, lineage, None)?;
    subtree::revoke_api_keys(context, journal, &current, publisher)?;

    let action = if request.is_unreviewed() {
        AuditAction::ConfigUnreviewed
    } else {
        AuditAction::ConfigPublished
    };
    for listed in current.namespaces.iter().rev() {
        let (path, own_lineage) = (&listed.path, context.existing_lineage(&listed.path)?);
        subtree::close(context, journal, request, listed)?;

        let event = AuditEventBuilder::new(action, publisher, path).for_request(request);
        for key in &listed.keys {
            let live = context.live_head(path, key)?;
            let new = NewVersion {
                namespace: path,
                key,
                live_version: live.map_or(0, |version| version.number),
                value: None,
                published_by: publisher,
                request_id: Some(&request.id),
                approvers: approvers.to_vec(),
                is_sensitive: false,
                lifetime: Lifetime::Permanent,
            };
            let tombstone = publish_version(context, journal, &own_lineage, new)?;
            let change = AuditChange::from_versions(live.as_ref(), &tombstone);
            journal.record_event(event.clone().key(key).change(change));
        }

        if let Some(descendant) = own_lineage.first().filter(|own| own.path != request.namespace) {
            let audit = write_deletion(context, journal, descendant);
            let event = AuditEventBuilder::new(audit.action, publisher, path).for_request(request);
            journal.record_event(event.change(audit.change));
        }
    }
    Ok(())
}
