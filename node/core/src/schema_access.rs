//! Decides who owns a stored schema, and who may read a schema because it applies to their namespace.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::cluster_version::Feature;
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, SchemaBinding, SchemaReference, inheritance_chain};
use crate::schema_text::find_references;
use crate::state::{StateView, StoredSchema};

/// Each child of this namespace gets the schema folder of the same name.
const TEAMS: &str = "/teams";

impl StoredSchema {
    /// The path whose admins may change this schema, and whose viewers may read and bind it.
    pub fn owner(&self) -> &NamespacePath {
        self.team_path.as_ref().unwrap_or(&self.reference.path)
    }
}

impl SchemaBinding {
    /// The stored schemas that this binding names directly.
    pub fn references(&self) -> Vec<SchemaReference> {
        match self {
            Self::Inline(text) => find_references(text),
            Self::Stored(reference) => vec![reference.clone()],
        }
    }
}

/// Returns the latest revision at `path`, unless the schema was deleted or never stored.
pub fn latest_schema<V: StateView>(view: &V, path: &NamespacePath) -> Result<Option<StoredSchema>, V::Error> {
    view.schema(&SchemaReference {
        path: path.clone(),
        revision: view.last_schema_revision(path)?,
    })
}

/// Returns the [owner](StoredSchema::owner) that the schema at `path` has, or would get.
///
/// The first revision fixes the owner, so that nobody can take a schema over by creating a team of the same name.
pub fn schema_owner<V: StateView>(view: &V, path: &NamespacePath) -> Result<NamespacePath, V::Error> {
    if !view.has(Feature::TeamSchemas)? {
        return Ok(path.clone());
    }
    if let Some(stored) = latest_schema(view, path)? {
        return Ok(stored.owner().clone());
    }
    Ok(team_path(view, path)?.unwrap_or_else(|| path.clone()))
}

/// Maps `/NAME/REST` to `/teams/NAME/REST` if that team exists, and no namespace is at or below `/NAME`.
fn team_path<V: StateView>(view: &V, path: &NamespacePath) -> Result<Option<NamespacePath>, V::Error> {
    let Some(folder) = path
        .self_and_ancestors()
        .find(|ancestor| ancestor.segments().count() == 1)
    else {
        return Ok(None);
    };
    if view.namespace(&folder)?.is_some() || !view.namespaces_below(&folder)?.is_empty() {
        return Ok(None);
    }
    let Ok(candidate) = NamespacePath::parse(&format!("{TEAMS}{path}")) else {
        return Ok(None);
    };
    for ancestor in candidate.self_and_ancestors() {
        if ancestor.segments().count() > 1 && view.namespace(&ancestor)?.is_some() {
            return Ok(Some(candidate.clone()));
        }
    }
    Ok(None)
}

/// Returns the namespaces whose schema binding a caller may read: those that they view, and those that these inherit from.
pub fn readable_bindings(
    namespaces: &BTreeMap<NamespacePath, Arc<ConfigNamespace>>,
    is_viewer: impl Fn(&NamespacePath) -> bool,
) -> BTreeSet<NamespacePath> {
    inherited_bindings(namespaces, namespaces.keys().filter(|path| is_viewer(path)))
}

/// Returns the `viewed` namespaces, and those that they inherit from.
pub fn inherited_bindings<'p>(
    namespaces: &BTreeMap<NamespacePath, Arc<ConfigNamespace>>,
    viewed: impl Iterator<Item = &'p NamespacePath>,
) -> BTreeSet<NamespacePath> {
    let mut readable = BTreeSet::new();
    for path in viewed {
        let lineage = path
            .self_and_ancestor_strs()
            .filter_map(|ancestor| namespaces.get(ancestor).map(Arc::as_ref));
        readable.extend(inheritance_chain(lineage).map(|layer| layer.path.clone()));
    }
    readable
}

/// Returns the revisions that `namespaces` bind or refer to, also through other schemas.
pub fn applied_revisions<V: StateView>(
    view: &V,
    namespaces: &BTreeSet<NamespacePath>,
) -> Result<BTreeSet<SchemaReference>, V::Error> {
    let mut pending = Vec::new();
    for path in namespaces {
        if let Some(namespace) = view.namespace(path)?
            && let Some(binding) = &namespace.settings.governance.schema
        {
            pending.extend(binding.references());
        }
    }
    let mut applied = BTreeSet::new();
    while let Some(reference) = pending.pop() {
        if !applied.contains(&reference)
            && let Some(stored) = view.schema(&reference)?
        {
            pending.extend(find_references(&stored.text));
            applied.insert(reference);
        }
    }
    Ok(applied)
}
