//! What requests and actors are called in text for people. JSON and stored text identify them by ID and principal.

use std::fmt::Display;

use confman_core::ids::RequestId;
use confman_core::principal::Principal;
use confman_core::publish_request::PublishRequest;

/// Returns the name of a request: that of its `object` if it has one, or else its ID.
pub fn request_name<'a>(id: &'a RequestId, object: Option<&'a str>) -> &'a str {
    object.unwrap_or(id.as_str())
}

/// Returns the name of the request's `PublishRequest` object, even if that has been deleted.
pub fn object_name(request: &PublishRequest) -> Option<String> {
    request.object.as_ref().map(|object| object.name.clone())
}

/// Returns whether `text` has the form of a Kubernetes UID, as the ID of a request with an object does.
pub fn is_uid(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
}

/// Returns `the operator` for the operator's principal, and any other as it is.
pub fn actor_name(principal: &impl Display) -> String {
    let name = principal.to_string();
    if name == Principal::operator().to_string() {
        "the operator".to_owned()
    } else {
        name
    }
}
