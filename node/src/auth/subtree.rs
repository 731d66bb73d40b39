//! The parts of the tree in which a caller has a role, for queries that span namespaces. They start from the caller's own
//! role assignments, so their cost does not depend on the rest of the cluster.

use std::collections::BTreeSet;

use confman_core::access::{Action, allows};
use confman_core::ids::NamespacePath;
use confman_core::namespace::{ConfigNamespace, is_authorized};
use confman_core::schema_access::inherited_bindings;
use confman_core::snapshot::{descendant_namespaces, descendant_prefix};
use confman_store::SnapshotView;

use super::access::{Namespaces, is_allowed, iter_ancestry};
use super::caller::AuthenticatedCaller;
use super::notes::note_denial;

/// Subtrees of which none contains another.
pub(crate) struct Subtrees {
    roots: Vec<NamespacePath>,
}

impl Subtrees {
    pub(crate) fn new<'p>(paths: impl IntoIterator<Item = &'p NamespacePath>) -> Self {
        let paths: BTreeSet<&NamespacePath> = paths.into_iter().collect();
        let names: BTreeSet<&str> = paths.iter().map(|path| path.as_str()).collect();
        let is_topmost = |path: &&NamespacePath| !path.self_and_ancestor_strs().skip(1).any(|it| names.contains(it));
        Self {
            roots: paths.into_iter().filter(is_topmost).cloned().collect(),
        }
    }

    /// The subtrees outside which `caller` may not perform `action`. Inside, a namespace can still block inherited roles.
    pub(crate) fn allowing(view: &SnapshotView<'_>, caller: &AuthenticatedCaller, action: Action) -> Self {
        let assigned = view.assigned_roles(&caller.person);
        let paths = assigned.filter(|(_, role)| allows(*role, action)).map(|(path, _)| path);
        // The index also has the temporary roles that have ended.
        let all = Self::new(
            paths.filter(|path| is_authorized(iter_ancestry(view.namespaces(), path), &caller.person, action)),
        );
        match &caller.scope.namespace {
            Some(scope) => all.within(scope),
            None => all,
        }
    }

    /// Keeps the parts that are at or below `path`.
    pub(crate) fn within(mut self, path: &NamespacePath) -> Self {
        if self.roots.iter().any(|root| path.is_below(root)) {
            self.roots = vec![path.clone()];
        }
        self.roots.retain(|root| root == path || root.is_below(path));
        self
    }

    pub(crate) fn roots(&self) -> &[NamespacePath] {
        &self.roots
    }

    pub(crate) fn contains(&self, path: &NamespacePath) -> bool {
        self.roots.iter().any(|root| root == path || path.is_below(root))
    }

    /// The paths above the roots.
    pub(crate) fn ancestors(&self) -> BTreeSet<NamespacePath> {
        self.roots.iter().flat_map(NamespacePath::ancestors).collect()
    }

    /// Iterates over the namespaces in these subtrees, ordered by path.
    pub(crate) fn namespaces<'n>(&'n self, all: &'n Namespaces) -> impl Iterator<Item = &'n ConfigNamespace> {
        // Another root can sort between a root and its descendants, so each of the two is a run of its own.
        let mut runs = Vec::new();
        for root in &self.roots {
            runs.push((root.to_string(), false, root));
            runs.push((descendant_prefix(root), true, root));
        }
        runs.sort();

        runs.into_iter().flat_map(|(_, is_below, root)| {
            let own = all.get(root).filter(|_| !is_below);
            let below = is_below.then(|| descendant_namespaces(all, root).map(|(_, found)| found));
            own.into_iter().chain(below.into_iter().flatten()).map(AsRef::as_ref)
        })
    }

    /// Iterates over the namespaces in these subtrees in which `caller` may perform `action`, ordered by path.
    pub(crate) fn allowed<'n>(
        &'n self,
        all: &'n Namespaces,
        caller: &'n AuthenticatedCaller,
        action: Action,
    ) -> impl Iterator<Item = &'n NamespacePath> {
        let paths = self.namespaces(all).map(|namespace| &namespace.path);
        paths.filter(move |path| is_allowed(all, caller, action, path))
    }
}

/// Returns whether `caller` may perform `action` in any namespace at or below `path`.
pub(crate) fn is_allowed_anywhere(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    action: Action,
    path: &NamespacePath,
) -> bool {
    let subtrees = Subtrees::allowing(view, caller, action).within(path);
    if subtrees.roots.is_empty() {
        note_denial(path);
    }
    subtrees.allowed(view.namespaces(), caller, action).next().is_some()
}

/// Returns the namespaces whose schema binding `caller` may read: those that they view, and those that these inherit from.
pub(crate) fn readable_bindings(view: &SnapshotView<'_>, caller: &AuthenticatedCaller) -> BTreeSet<NamespacePath> {
    let (namespaces, action) = (view.namespaces(), Action::ReadPublished);
    let subtrees = Subtrees::allowing(view, caller, action);
    inherited_bindings(namespaces, subtrees.allowed(namespaces, caller, action))
}

pub(crate) struct ReadableSubtree {
    pub(crate) paths: BTreeSet<NamespacePath>,
    /// The members of `paths` whose parent is not one. Inherited values enter the subtree through them.
    pub(crate) roots: Vec<NamespacePath>,
}

impl ReadableSubtree {
    /// Returns `None` if `caller` may read nothing at or below `path`.
    pub(crate) fn find(view: &SnapshotView<'_>, caller: &AuthenticatedCaller, path: &NamespacePath) -> Option<Self> {
        let (namespaces, action) = (view.namespaces(), Action::ReadPublished);
        let subtrees = Subtrees::allowing(view, caller, action).within(path);
        let paths: BTreeSet<NamespacePath> = subtrees.allowed(namespaces, caller, action).cloned().collect();
        let is_root = |path: &&NamespacePath| {
            let parent = path
                .self_and_ancestor_strs()
                .skip(1)
                .find(|it| namespaces.contains_key(*it));
            parent.is_none_or(|parent| !paths.contains(parent))
        };
        let roots: Vec<NamespacePath> = paths.iter().filter(is_root).cloned().collect();
        (!paths.is_empty()).then_some(Self { paths, roots })
    }
}
