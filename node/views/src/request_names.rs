//! Looks up the names of requests for the messages of a response.
//!
//! The state machine refers to a request by its ID, which for a `PublishRequest` is a Kubernetes UID. People know the
//! object's name instead, so responses add it, as in `(UID is called launch)`. A name is shown only to a caller who may
//! read that request.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::names::is_uid;
use confman_core::audit::AuditEvent;
use confman_core::ids::RequestId;
use confman_core::publish_request::RequestObject;
use confman_core::request_names::RequestNames;
use confman_core::state::StateView as _;
use confman_store::SnapshotView;

use crate::permissions::Permissions;

/// The most requests that are read for one refusal.
const MAX_LOOKUPS: usize = 16;

/// The names of the requests that one reader may read.
pub struct ReadableNames<'a, 'v> {
    view: &'a SnapshotView<'v>,
    caller: Option<&'a dyn Permissions>,
}

impl<'a, 'v> ReadableNames<'a, 'v> {
    /// Without a `caller`, every request is named. That is for the operator, and for the view of a rollout.
    pub const fn new(view: &'a SnapshotView<'v>, caller: Option<&'a dyn Permissions>) -> Self {
        Self { view, caller }
    }

    /// Adds the names of the requests in a finished `refusal` after its end. The state machine words its refusals with
    /// IDs, and they may quote a user, so the text itself stays as it is.
    pub fn add_to(&self, refusal: &mut String) {
        let words = refusal.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
        let uids: BTreeSet<_> = words.filter(|word| is_uid(word)).take(MAX_LOOKUPS).collect();
        let mut notes = Vec::new();
        for uid in uids {
            if let Ok(id) = RequestId::parse(uid)
                && let Some(object) = self.object_of(&id)
            {
                notes.push(format!("{id} is called {}", object.name));
            }
        }
        if notes.is_empty() {
            return;
        }
        // After a list, the note must not seem to be about the last item.
        let opening = if refusal.contains('\n') { "\n(" } else { " (" };
        refusal.push_str(opening);
        refusal.push_str(&notes.join(", "));
        refusal.push(')');
    }
}

impl RequestNames for ReadableNames<'_, '_> {
    /// Returns `None` if the request has no Kubernetes object, cannot be loaded, or is hidden from the caller. The
    /// message then has only the ID.
    fn object_of(&self, id: &RequestId) -> Option<RequestObject> {
        if !is_uid(id.as_str()) {
            return None;
        }
        let request = self.view.request(id).ok()??;
        let is_readable = self
            .caller
            .is_none_or(|caller| caller.may_read_request(self.view, &request));
        request.object.filter(|_| is_readable)
    }
}

/// Returns the names of those requests of `events` that have an object, and that `caller` may read.
pub fn of_events(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    events: &[AuditEvent],
) -> BTreeMap<RequestId, String> {
    let workflows = events.iter().filter_map(|event| event.workflow.as_ref());
    let ids: BTreeSet<_> = workflows.map(|workflow| &workflow.request_id).collect();
    let names = ReadableNames::new(view, Some(caller));
    ids.into_iter()
        .filter_map(|id| Some((id.clone(), names.object_of(id)?.name)))
        .collect()
}
