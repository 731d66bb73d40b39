//! Resolves a URL path that may name either a config namespace or a key, depending on what the caller can see.

use confman_api::problem::Problem;
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::ids::NamespacePath;

use crate::auth::access::{Namespaces, is_allowed};
use crate::auth::caller::AuthenticatedCaller;

/// A URL path parsed both as a namespace and as a key.
pub(crate) struct PathTarget {
    namespace: Option<NamespacePath>,
    key: Option<KeyTarget>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResolvedTarget<'t> {
    Namespace(&'t NamespacePath),
    /// A key in a namespace that the caller can access. The key itself may not exist.
    Key(&'t KeyTarget),
}

impl PathTarget {
    /// Parses the part of the path after a route's prefix.
    pub(crate) fn parse(path: &str) -> Result<Self, Problem> {
        let namespace = target::parse_namespace(path);
        let key = if path == "/" {
            None
        } else {
            Some(target::parse_key(path))
        };
        match (namespace, key) {
            (Err(_), Some(Err(problem))) | (Err(problem), None) => Err(problem),
            (namespace, key) => Ok(Self {
                namespace: namespace.ok(),
                key: key.and_then(Result::ok),
            }),
        }
    }

    /// Creates a target that resolves to `key` even if a namespace has the same path.
    pub(crate) fn from_key(key: KeyTarget) -> Self {
        Self {
            namespace: None,
            key: Some(key),
        }
    }

    /// Resolves the path for `actor`. A namespace in which they may not perform `action` is treated as missing, so the
    /// path is then tried as a key. Returns `None` if neither interpretation is allowed.
    pub(crate) fn resolve(
        &self,
        namespaces: &Namespaces,
        actor: &AuthenticatedCaller,
        action: Action,
    ) -> Option<ResolvedTarget<'_>> {
        let readable = |path: &NamespacePath| is_allowed(namespaces, actor, action, path);
        let exists = |path: &&NamespacePath| namespaces.contains_key(*path) && readable(path);
        if let Some(namespace) = self.namespace.as_ref().filter(exists) {
            return Some(ResolvedTarget::Namespace(namespace));
        }
        let key = self.key.as_ref().filter(|key| readable(&key.namespace));
        key.map(ResolvedTarget::Key)
    }
}

impl ResolvedTarget<'_> {
    /// The namespace itself, or the one that contains the key.
    pub(crate) fn namespace(&self) -> &NamespacePath {
        match self {
            Self::Namespace(namespace) => namespace,
            Self::Key(key) => &key.namespace,
        }
    }
}
