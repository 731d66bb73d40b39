//! Describes standby changes and changes that expire.

use confman_api::ids::Timestamp;
use confman_api::internal::RequestState;
use confman_crds::PublishRequest;

use crate::request::state;

/// Returns the name under which `object` can be activated, if it is an approved standby change.
pub(crate) fn approved_name(object: &PublishRequest) -> Option<&str> {
    let name = object.spec.standby.as_deref();
    name.filter(|_| state(object) == Some(RequestState::Approved))
}

/// Says that `request` is available as `name`. `prefix` begins the suggested command.
pub(crate) fn available_message(request: &str, name: &str, prefix: &str) -> String {
    format!("{request}: approved, and on standby. Any reviewer can activate it: {prefix} activate {name}")
}

/// Returns a suffix such as `; it expires at …`; empty for a change that stays.
pub(crate) fn expiry_clause(end: Option<Timestamp>) -> String {
    end.map_or_default(|end| format!("; it expires at {end}"))
}
