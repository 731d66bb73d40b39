//! Finds and caches the schemas that can mark a namespace's keys as secret. Reads need them, so the cache outlives every
//! change but that of a schema binding or of `inherit`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use confman_core::digest::Digest;
use confman_core::effect::inheriting_descendants;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{SchemaBinding, iter_lineage, schema_lineage};
use confman_core::snapshot::{NamespaceMap, Snapshot, lineage};
use confman_schema::SchemaSet;
use parking_lot::RwLock;

use super::{ValidationError, Validator, own_schema_text};

/// The cache is cleared when it reaches this size.
const MAX_CACHED_OWNERS: usize = 4_096;

#[derive(Default)]
pub(super) struct SecretSchemaCache {
    entries: RwLock<Entries>,
}

#[derive(Default)]
struct Entries {
    bindings: Arc<Bindings>,
    by_owner: BTreeMap<NamespacePath, Arc<SchemaSet>>,
    /// The schemas that `by_owner` keeps alive, and their size.
    counted: BTreeSet<usize>,
    bytes: usize,
}

impl Entries {
    fn clear(&mut self) {
        (self.by_owner, self.counted, self.bytes) = Default::default();
    }
}

/// The schema bindings in the namespace map `as_of`.
struct Bindings {
    /// Identifies the map without keeping outdated namespaces in memory.
    as_of: Weak<NamespaceMap>,
    /// The revision of each namespace that binds a schema, and the digest of the binding.
    digests: BTreeMap<NamespacePath, (u64, Digest)>,
    fingerprint: Digest,
}

impl Default for Bindings {
    fn default() -> Self {
        Self {
            as_of: Weak::new(),
            digests: BTreeMap::new(),
            fingerprint: Digest::of(&[]),
        }
    }
}

impl Bindings {
    /// Hashes only the schemas of the namespaces that differ from those in `self`.
    fn update(&self, namespaces: &Arc<NamespaceMap>) -> Self {
        let (mut digests, mut inputs) = (BTreeMap::new(), Vec::new());
        for (path, namespace) in namespaces.iter() {
            let governance = &namespace.settings.governance;
            let known = self.digests.get(path).filter(|(at, _)| *at == namespace.revision);
            let digest = governance.schema.as_ref().map(|binding| match (known, binding) {
                (Some((_, digest)), _) => *digest,
                (None, SchemaBinding::Inline(text)) => Digest::of(text.as_bytes()),
                (None, SchemaBinding::Stored(reference)) => Digest::of_canonical(reference),
            });
            if digest.is_some() || !governance.inherit {
                inputs.extend(path.as_str().bytes());
                inputs.extend([0, governance.inherit.into(), digest.is_some().into()]);
                inputs.extend(digest.iter().flat_map(|digest| *digest.as_bytes()));
                // The same text marks more keys once it is bound again.
                inputs.extend(namespace.schema_bound_at.0.into_iter().flat_map(u16::to_be_bytes));
            }
            digests.extend(digest.map(|digest| (path.clone(), (namespace.revision, digest))));
        }
        Self {
            as_of: Arc::downgrade(namespaces),
            digests,
            fingerprint: Digest::of(&inputs),
        }
    }
}

impl Validator {
    /// Changes whenever a key may have become or ceased to be secret, which the revision of its view does not tell.
    pub fn schemas_fingerprint(&self, namespaces: &Arc<NamespaceMap>) -> Digest {
        self.bindings(namespaces).fingerprint
    }

    fn bindings(&self, namespaces: &Arc<NamespaceMap>) -> Arc<Bindings> {
        let known = Arc::clone(&self.secret_schemas.entries.read().bindings);
        if known.as_of.as_ptr() == Arc::as_ptr(namespaces) {
            return known;
        }
        let bindings = Arc::new(known.update(namespaces));
        let mut entries = self.secret_schemas.entries.write();
        if entries.bindings.fingerprint != bindings.fingerprint {
            entries.clear();
        }
        entries.bindings = Arc::clone(&bindings);
        bindings
    }

    pub fn cached_secret_schemas(
        &self,
        namespaces: &Arc<NamespaceMap>,
        owner: &NamespacePath,
    ) -> Option<Arc<SchemaSet>> {
        let fingerprint = self.schemas_fingerprint(namespaces);
        let entries = self.secret_schemas.entries.read();
        let is_current = entries.bindings.fingerprint == fingerprint;
        is_current.then(|| entries.by_owner.get(owner).cloned()).flatten()
    }

    /// Returns the schemas that mark any key, among those that apply to `owner` or to a descendant that inherits from it.
    pub fn secret_schemas<V: Snapshot>(
        &self,
        view: &V,
        owner: &NamespacePath,
    ) -> Result<Arc<SchemaSet>, ValidationError<V::Error>> {
        if let Some(cached) = self.cached_secret_schemas(view.namespaces(), owner) {
            return Ok(cached);
        }
        let bindings = self.bindings(view.namespaces());
        let (lineage, descendants) = (lineage(view.namespaces(), owner), inheriting_descendants(view, owner)?);
        let (mut seen, mut marking) = (BTreeSet::new(), Vec::new());
        for namespace in schema_lineage(iter_lineage(&lineage)).chain(descendants.iter().map(AsRef::as_ref)) {
            let digest = bindings.digests.get(&namespace.path).map(|(_, digest)| *digest);
            // Many namespaces bind the same schema.
            if digest.is_none_or(|digest| seen.insert((digest, namespace.schema_bound_at)))
                && let Some(text) = own_schema_text(view, namespace)?
            {
                let binding = (self.compile_supported(view, &text)?, namespace.schema_bound_at);
                if SchemaSet::from_bindings([binding.clone()]).has_secrets() {
                    marking.push(binding);
                }
            }
        }
        let found = Arc::new(SchemaSet::from_bindings(marking));
        let entries = &mut *self.secret_schemas.entries.write();
        if entries.bindings.fingerprint == bindings.fingerprint {
            // Clear only for a set that adds something, or a large one would be evicted by each of its subsets.
            let added = found.uncounted_bytes(&mut entries.counted);
            entries.bytes += added;
            let is_over_budget = added > 0 && entries.bytes > self.limits.schema_bytes / 4;
            if entries.by_owner.len() >= MAX_CACHED_OWNERS || is_over_budget {
                entries.clear();
                entries.bytes = found.uncounted_bytes(&mut entries.counted);
            }
            entries.by_owner.insert(owner.clone(), Arc::clone(&found));
        }
        Ok(found)
    }
}
