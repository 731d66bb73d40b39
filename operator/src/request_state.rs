//! Reads a request's state and steps from a status. The CRDs store them as strings, so that an object with a value
//! from a newer release still parses; such a value is `None` here.

use confman_api::internal::{RequestState, StepKind};

pub(crate) fn parse(stored: Option<&str>) -> Option<RequestState> {
    serde_json::from_value(stored?.into()).ok()
}

pub(crate) fn is_published(stored: Option<&str>) -> bool {
    parse(stored) == Some(RequestState::Published)
}

pub(crate) fn parse_step(stored: &str) -> Option<StepKind> {
    serde_json::from_value(stored.into()).ok()
}
