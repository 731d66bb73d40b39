//! Resolves a URL path that may name either a config namespace or a key, depending on what the caller can see.

use confman_api::problem::Problem;
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::ids::NamespacePath;

use crate::auth::access::{Namespaces, is_allowed};
use crate::auth::caller::AuthenticatedCaller;

/// A URL path that is valid as a namespace, as a key, or as both.
pub(crate) struct PathTarget<'p> {
    /// The text to look up among the namespaces, which needs no parsing: a malformed path is not among them.
    namespace: Option<&'p str>,
    key: Option<KeyTarget>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ResolvedTarget<'t> {
    Namespace(NamespacePath),
    /// A key in a namespace that the caller can access. The key itself may not exist.
    Key(&'t KeyTarget),
}

impl<'p> PathTarget<'p> {
    /// Parses the part of the path after a route's prefix.
    pub(crate) fn parse(path: &'p str) -> Result<Self, Problem> {
        let key = match target::parse_key(path) {
            Ok(key) => Some(key),
            Err(_) if NamespacePath::parse(path).is_ok() => None,
            Err(problem) => return Err(problem),
        };
        Ok(Self {
            namespace: Some(path),
            key,
        })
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
        if let Some((namespace, _)) = self.namespace.and_then(|path| namespaces.get_key_value(path))
            && readable(namespace)
        {
            return Some(ResolvedTarget::Namespace(namespace.clone()));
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
