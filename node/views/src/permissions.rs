//! What the rules need to know about the caller.

use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::NamespaceMap;
use confman_store::SnapshotView;

/// What one caller may do. An answer names only the namespaces and requests that its caller may read.
pub trait Permissions: Send {
    /// Returns whether both the caller's role at `path` and their credential's scope allow `action`.
    fn is_allowed(&self, namespaces: &NamespaceMap, action: Action, path: &NamespacePath) -> bool;
    /// Returns whether the caller has a role in the namespace of `request`, or is asked for their approval.
    fn may_read_request(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> bool;
}
