//! Tells the marker that an erasure leaves in a request from the same words typed by a person.

use crate::ids::RequestId;
use crate::publish_request::PublishRequest;
use crate::state::StateView;
use crate::stored_text::marks;

impl PublishRequest {
    /// Returns whether an erasure has removed the reason.
    pub fn has_erased_reason<V: StateView>(&self, view: &V) -> Result<bool, V::Error> {
        let submitted_at = self.steps.first().map_or(0, |step| step.position.index);
        is_erased(view, self.reason(), submitted_at)
    }

    /// Returns whether an erasure has removed the comment on a decision or on the undo.
    pub fn has_erased_comment<V: StateView>(&self, view: &V) -> Result<bool, V::Error> {
        for step in &self.steps {
            if is_erased(view, step.comment.as_deref(), step.position.index)? {
                return Ok(true);
            }
        }
        match &self.undone {
            Some(undone) => is_erased(view, undone.comment.as_deref(), undone.position.index),
            None => Ok(false),
        }
    }
}

/// A marker counts only if it names an erasure that began after the text was written, at log index `written_at`.
fn is_erased<V: StateView>(view: &V, text: Option<&str>, written_at: u64) -> Result<bool, V::Error> {
    let Some(id) = text.and_then(named_erasure) else {
        return Ok(false);
    };
    let erasure = view.request(&id)?.filter(|request| request.erasure().is_some());
    Ok(erasure.and_then(|request| request.published_index()) > Some(written_at))
}

fn named_erasure(text: &str) -> Option<RequestId> {
    let (_, id) = text.strip_suffix(']')?.rsplit_once(marks::ERASED_BY)?;
    RequestId::parse(id).ok()
}
