//! What a message calls a request. Whatever is stored or replayed has the ID, which is unique. A message that is composed
//! for one reader has the name of the request's object, if that reader may know it.

use crate::ids::RequestId;
use crate::publish_request::RequestObject;

/// The names of requests that the reader of a message may know.
pub trait RequestNames {
    /// Returns the object of request `id`, or `None` if the message must call the request by its ID.
    fn object_of(&self, id: &RequestId) -> Option<RequestObject>;

    /// Returns what a sentence calls request `id`.
    fn name(&self, id: &RequestId) -> String {
        self.object_of(id).map_or_else(|| id.to_string(), |object| object.name)
    }

    /// Returns the arguments that select request `id` in `kubectl confman VERB`. The name alone could mean another
    /// request in the reader's own Kubernetes namespace.
    fn arguments(&self, id: &RequestId) -> String {
        match self.object_of(id) {
            Some(object) => format!("{} -n {}", object.name, object.kubernetes_namespace),
            None => id.to_string(),
        }
    }
}

/// Calls every request by its ID.
#[derive(Clone, Copy, Debug)]
pub struct ById;

impl RequestNames for ById {
    fn object_of(&self, _: &RequestId) -> Option<RequestObject> {
        None
    }
}
