//! What a recursive deletion of a namespace ends.

use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_core::publish_request::Subtree;
pub use confman_core::publish_request::SubtreeNamespace;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A namespace with everything below it, as a recursive deletion ends it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SubtreeView {
    /// Digest of all of it. As the parameter `digest`, it makes the deletion fail if anything has changed.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// The namespaces in path order. Each has `path`, the names of its `keys`, `drafts` and `webhooks`, the IDs of its
    /// open `requests`, its `roles` and `temporaryRoles`, `hasSchema`, `hasUnfinishedRollout`, and in `managedBy` its
    /// `ConfigNamespace`.
    #[schema(value_type = Vec<Object>)]
    pub namespaces: Vec<SubtreeNamespace>,
    /// Names of the API keys that are revoked.
    pub api_keys: Vec<String>,
    /// Number of further namespaces, which the caller may not read. One of their admins must approve too.
    pub hidden_namespaces: usize,
}

impl SubtreeView {
    /// Shows the part of `subtree` that the caller may read.
    pub fn new(subtree: &Subtree, may_read: impl Fn(&NamespacePath) -> bool) -> Self {
        let readable = subtree.namespaces.iter().filter(|it| may_read(&it.path));
        let namespaces: Vec<_> = readable.cloned().collect();
        let api_keys = subtree.api_keys.iter().filter(|(_, scope)| may_read(scope));
        Self {
            digest: subtree.digest(),
            hidden_namespaces: subtree.namespaces.len() - namespaces.len(),
            namespaces,
            api_keys: api_keys.map(|(name, _)| name.clone()).collect(),
        }
    }
}
