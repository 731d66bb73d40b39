//! Adds a comment to a request. Anyone who may read the request may comment, whatever its state or channel.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, authorize, check_length, granting_groups, invalid_field,
};
use crate::apply::journal::{AuditEventBuilder, Journal, text_in_event};
use crate::apply::workflow::review::groups_if_asked_from_below;
use crate::audit::AuditAction;
use crate::comment::Comment;
use crate::identity::Identity;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::AddComment;
use crate::state::{Change, StateView};
use crate::stored_text::StoredText;
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &AddComment) -> ApplyResult<StateUpdate, V> {
    let request = context.load_request(&command.request_id)?;
    let caller = context.authenticated_caller(&command.actor, &request.namespace)?;
    let lineage = context.existing_lineage(&request.namespace)?;
    if let Err(forbidden) = authorize(&caller.actor, Action::ReadPublished, &lineage, &request.namespace) {
        groups_if_asked_from_below(context, &request, &caller.actor)?.ok_or(forbidden)?;
    }
    check_length("comment", Some(&command.text), Comment::MAX_BYTES)?;
    if command.text.trim().is_empty() {
        Err(invalid_field("comment", "it is empty".to_owned()))?;
    }
    if let Some(key) = &command.key
        && !request.keys().any(|own| own == key)
    {
        Err(invalid_field("key", format!("request {} has no key {key}", request.id)))?;
    }
    let earlier = context.view.comments(&request.id).map_err(ApplyError::Storage)?;
    check_quota(&earlier, &caller, &context.cluster()?.identity)?;
    let comment = Box::new(Comment {
        request_id: request.id.clone(),
        number: earlier.last().map_or(1, |last| last.number + 1),
        author: caller.principal().clone(),
        at: context.time,
        key: command.key.clone(),
        text: command.text.clone(),
    });
    let mut event = AuditEventBuilder::new(AuditAction::RequestCommented, caller.principal(), &request.namespace)
        .caller(&caller, granting_groups(&caller.actor, Action::ReadPublished, &lineage))
        .for_request(&request)
        .comment(text_in_event(context, caller.principal(), StoredText::text_of(command)));
    if let Some(key) = &command.key {
        event = event.key(key);
    }
    let mut journal = Journal::new(context);
    journal.record_event(event);
    journal.enqueue_webhooks(context, &lineage, WebhookEvent::Commented)?;
    journal.put(Change::PutComment(comment.clone()));
    Ok(journal.finish(Outcome::CommentAdded(comment)))
}

fn check_quota(earlier: &[Comment], caller: &Caller, identity: &Identity) -> Result<(), Rejection> {
    let is_own = |comment: &&Comment| identity.resolve_person(&comment.author) == *caller.principal();
    let (total, own) = (earlier.len(), earlier.iter().filter(is_own).count());
    let detail = if own >= Comment::MAX_PER_AUTHOR {
        format!("you have written {own} comments on this request, which is the limit for one author")
    } else if total >= Comment::MAX_PER_REQUEST {
        format!("the request has {total} comments, which is the limit")
    } else if total >= Comment::MAX_FOR_MACHINES && !caller.is_person(identity) {
        format!("the request has {total} comments, and only people may add more")
    } else {
        return Ok(());
    };
    Err(invalid_field("comment", detail))
}
