//! Calls requests by their names in the messages of a response. The state machine words its refusals and stored texts
//! with IDs, which are unique and replay alike.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::names::{is_uid, object_name};
use confman_core::audit::AuditEvent;
use confman_core::ids::RequestId;
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_store::SnapshotView;

use crate::auth::access::may_read_request;
use crate::auth::caller::AuthenticatedCaller;

/// The most requests that are read for one message.
const MAX_LOOKUPS: usize = 16;

/// Names the requests in `message` that `caller` may read.
pub(super) fn name_readable(view: &SnapshotView<'_>, caller: &AuthenticatedCaller, message: &str) -> String {
    name_if(view, message, |request| may_read_request(view, caller, request))
}

pub(super) fn name_all(view: &SnapshotView<'_>, message: &str) -> String {
    name_if(view, message, |_| true)
}

/// Returns the names of those requests of `events` that have an object, and that `caller` may read.
pub(super) fn of_events(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    events: &[AuditEvent],
) -> BTreeMap<RequestId, String> {
    let workflows = events.iter().filter_map(|event| event.workflow.as_ref());
    let ids: BTreeSet<_> = workflows.map(|workflow| &workflow.request_id).collect();
    let mut names = BTreeMap::new();
    for id in ids {
        if is_uid(id.as_str())
            && let Ok(Some(request)) = view.request(id)
            && may_read_request(view, caller, &request)
            && let Some(name) = object_name(&request)
        {
            names.insert(id.clone(), name);
        }
    }
    names
}

/// A request that cannot be read keeps its ID, which works as well.
fn name_if(view: &SnapshotView<'_>, message: &str, is_visible: impl Fn(&PublishRequest) -> bool) -> String {
    replace_ids(message, |id| {
        let request = view.request(&RequestId::parse(id).ok()?).ok()?;
        let object = request.filter(&is_visible)?.object?;
        Some((object.kubernetes_namespace, object.name))
    })
}

/// `find_object` returns the Kubernetes namespace and the name for an ID.
fn replace_ids(message: &str, find_object: impl Fn(&str) -> Option<(String, String)>) -> String {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && letter != '-';
    let mut named = String::with_capacity(message.len());
    let mut lookups = 0;
    for piece in message.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        // An ID in a path stays, since routes take no names.
        let is_id = lookups < MAX_LOOKUPS && is_uid(word) && !named.ends_with('/');
        lookups += usize::from(is_id);
        let Some((namespace, name)) = is_id.then_some(word).and_then(&find_object) else {
            named.push_str(piece);
            continue;
        };
        // In `kubectl confman VERB NAME`, the name could mean another request in the reader's own Kubernetes namespace.
        let is_argument = named.rsplit(' ').nth(2) == Some("confman");
        named.push_str(&name);
        if is_argument {
            named.extend([" -n ", namespace.as_str()]);
        }
        named.push_str(&piece[word.len()..]);
    }
    named
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_ids_become_names_that_work_in_commands() {
        let id = "0b0e7a52-3c1d-4e6f-8a9b-0c1d2e3f4a5b";
        let unknown = "pr-7 → ffffffff-3c1d-4e6f-8a9b-0c1d2e3f4a5b";
        for (message, expected) in [
            ("ID, then (ID)", "limit, then (limit)"),
            (
                "run `kubectl confman undo ID`",
                "run `kubectl confman undo limit -n shop`",
            ),
            (
                "confman rollout abort / --request ID",
                "confman rollout abort / --request limit",
            ),
            ("/publish-requests/ID", "/publish-requests/ID"),
            (unknown, unknown),
        ] {
            let find = |found: &str| (found == id).then(|| ("shop".to_owned(), "limit".to_owned()));
            assert_eq!(
                replace_ids(&message.replace("ID", id), find),
                expected.replace("ID", id)
            );
        }
    }
}
