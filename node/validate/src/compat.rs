//! Items from earlier releases, kept so that dependent crates still compile. In this workspace, only the tests of the
//! cached marks use one: `secret_schemas` is their reference.

use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::effect::inheriting_descendants;
use confman_core::ids::NamespacePath;
use confman_core::namespace::schema_lineage;
use confman_core::snapshot::{NamespaceMap, Snapshot, iter_ancestry};
use confman_schema::SchemaSet;

use super::{MarkedKeys, ValidationError, Validator, own_schema_text};

impl MarkedKeys {
    /// Marks all keys if the schemas could not be loaded.
    pub fn or_all<E: std::error::Error + 'static>(loaded: Result<Arc<SchemaSet>, ValidationError<E>>) -> Self {
        Self::loaded_or_all(loaded.map(|schemas| Self {
            own: Some(schemas.secret_marks()),
            descendants: None,
        }))
    }
}

impl Validator {
    /// Changes whenever any key may have become or ceased to be secret. [`Self::secrecy_revision`] is cheaper.
    pub fn schemas_fingerprint(&self, namespaces: &Arc<NamespaceMap>) -> Digest {
        let mut inputs = Vec::new();
        for (path, namespace) in namespaces.iter() {
            let governance = &namespace.settings.governance;
            if governance.schema.is_some() || !governance.inherit {
                let binding = Digest::of_canonical(&governance.schema);
                inputs.push((path, governance.inherit, binding, namespace.schema_bound_at.0));
            }
        }
        Digest::of_canonical(&inputs)
    }

    /// Returns `None`, since only the marks of these schemas are cached: see [`Self::cached_marked_keys`].
    pub const fn cached_secret_schemas(&self, _: &Arc<NamespaceMap>, _: &NamespacePath) -> Option<Arc<SchemaSet>> {
        None
    }

    /// Compiles the schemas that mark any key, among those that apply to `owner` or to a descendant that inherits from
    /// it. [`Self::marked_keys_in`] is cheaper.
    pub fn secret_schemas<V: Snapshot>(
        &self,
        view: &V,
        owner: &NamespacePath,
    ) -> Result<Arc<SchemaSet>, ValidationError<V::Error>> {
        let descendants = inheriting_descendants(view, owner)?;
        let own = schema_lineage(iter_ancestry(view.namespaces(), owner));
        let mut marking = Vec::new();
        for namespace in own.chain(descendants.iter().map(AsRef::as_ref)) {
            if let Some(text) = own_schema_text(view, namespace)? {
                marking.push((self.compile_supported(view, &text)?, namespace.schema_bound_at));
            }
        }
        marking.retain(|binding| SchemaSet::from_bindings([binding.clone()]).has_secrets());
        Ok(Arc::new(SchemaSet::from_bindings(marking)))
    }
}
