//! Everything that `validate` is given, and how an object differs from the base.

use confman_api::ids::Timestamp;
use confman_api::stamp::StampedUser;

use super::manifest::{Content, Manifest, Revision};
use super::schemas::StoredSchemas;

pub(super) struct Input {
    pub(super) head: Revision,
    pub(super) base: Revision,
    pub(super) has_base: bool,
    pub(super) stored_schemas: StoredSchemas,
    pub(super) final_keys: Vec<String>,
    pub(super) author: StampedUser,
    pub(super) now: Timestamp,
}

impl Input {
    pub(super) fn before(&self, manifest: &Manifest) -> Option<&Manifest> {
        self.base.manifests.get(&manifest.id)
    }

    pub(super) fn is_changed(&self, manifest: &Manifest) -> bool {
        self.before(manifest)
            .is_none_or(|before| before.spec() != manifest.spec())
    }

    /// Returns the pointer to a field that says which object this is, and differs from the base.
    pub(super) fn changed_immutable_field(&self, manifest: &Manifest) -> Option<&'static str> {
        // Kubernetes has not stored an object with errors.
        let before = self.before(manifest).filter(|before| !before.has_errors())?;
        match (&before.content, &manifest.content) {
            (Content::Namespace(old), Content::Namespace(new)) if old.path != new.path => Some("/spec/path"),
            (Content::Namespace(old), Content::Namespace(new)) if old.spec.cluster_ref != new.spec.cluster_ref => {
                Some("/spec/clusterRef")
            }
            (Content::Set(old), Content::Set(new)) if old.spec.namespace_ref != new.spec.namespace_ref => {
                Some("/spec/namespaceRef")
            }
            (Content::Request(old), Content::Request(new)) if old != new => Some("/spec"),
            _ => None,
        }
    }
}
