//! The rows of a publish request: itself, and the lists that it is found in.

use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::state::StateView as _;

use super::Overlay;
use crate::generation::ReadError;
use crate::keys;
use crate::view::rows::View;

impl View<Overlay> {
    /// Writes a request, and moves it between the lists.
    pub(super) fn put_request(&mut self, request: &PublishRequest) -> Result<(), ReadError> {
        let before = self.request(&request.id)?;
        let moved_from = before.as_ref().map(|before| before.state);
        if let Some(state) = moved_from.filter(|state| *state != request.state) {
            self.delete(keys::request_by_state(state, &request.id));
        }
        self.put_marker(keys::request_by_state(request.state, &request.id));
        self.list_request_in_subtrees(moved_from, request);
        let open = keys::open_request(&request.namespace, &request.id);
        if request.state.is_final() {
            self.delete(open);
        } else {
            self.put_marker(open);
        }
        self.put(keys::request(&request.id), request);
        Ok(())
    }

    /// Lists the request under its namespace and every one above it, and among the open ones for as long as it is open.
    fn list_request_in_subtrees(&mut self, before: Option<RequestState>, request: &PublishRequest) {
        let (was_open, is_open) = (before.is_some_and(|state| !state.is_final()), !request.state.is_final());
        if before.is_some() && was_open == is_open {
            return;
        }
        let submitted = request.steps.first().map_or(0, |step| step.position.index);
        let subtrees: Vec<_> = std::iter::once(request.namespace.clone())
            .chain(request.namespace.ancestors())
            .collect();
        for path in subtrees {
            if before.is_none() {
                let listed = keys::request_of_subtree(&path, false, (submitted, &request.id));
                self.put_marker(listed);
            }
            let open = keys::request_of_subtree(&path, true, (submitted, &request.id));
            if is_open {
                self.put_marker(open);
            } else if was_open {
                self.delete(open);
            }
        }
    }
}
