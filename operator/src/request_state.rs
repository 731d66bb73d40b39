//! Reads a request's state from a status. The CRDs store it as a string, so that an object with a value
//! from a newer release still parses; such a value is `None` here.

use confman_api::internal::RequestState;

pub(crate) fn parse(stored: Option<&str>) -> Option<RequestState> {
    stored?.parse().ok()
}

pub(crate) fn is_published(stored: Option<&str>) -> bool {
    parse(stored) == Some(RequestState::Published)
}
