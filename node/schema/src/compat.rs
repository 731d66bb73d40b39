//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod root {
    pub use crate::{
        NamespaceDocument as NamespaceObject, OpenRequestChange as OpenChange, SchemaBreakage as Breakage,
        SchemaErrorKind as Defect, SchemaSet as Holding, SchemaValue as Held, ValueForm as Form,
    };
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::{
        CompiledSchema, NamespaceDocument, OpenRequestChange, SchemaBreakage, SchemaCache, SchemaError, SchemaSet,
        SchemaValue,
    };
    use confman_core::digest::Digest;
    use confman_core::ids::ConfigKey;
    use confman_core::schema::Violation;
    use confman_core::schema_text::StoredSchemaTexts;
    use confman_core::value::ConfigValue;
    use std::sync::Arc;

    impl NamespaceDocument {
        #[must_use]
        pub fn after(&self, key: &ConfigKey, value: Option<SchemaValue>) -> Self {
            self.with_change(key, value)
        }
        #[must_use]
        pub fn after_all<'k>(&self, changes: impl IntoIterator<Item = (&'k ConfigKey, Option<SchemaValue>)>) -> Self {
            self.with_changes(changes)
        }
    }
    impl SchemaCache {
        pub const CAPACITY: usize = Self::DEFAULT_CAPACITY;
        pub fn get_with(
            &self,
            digest: Digest,
            text: &str,
            stored: &StoredSchemaTexts,
        ) -> Result<Arc<CompiledSchema>, SchemaError> {
            self.get_with_stored(digest, text, stored)
        }
        pub fn ready(&self, digest: Digest) -> Option<Result<Arc<CompiledSchema>, SchemaError>> {
            self.get_cached(digest)
        }
    }
    impl SchemaSet {
        pub fn is_quick(&self, object: &NamespaceDocument) -> bool {
            self.fits_quick_budget(object)
        }
        pub fn rotates(&self) -> bool {
            self.has_rotation_rules()
        }
        pub fn deprecates(&self) -> bool {
            self.has_deprecated_keys()
        }
        pub fn allows_from_anything(&self, after: &NamespaceDocument, key: &ConfigKey) -> bool {
            self.is_valid_for_any_previous(after, key)
        }
        pub fn judge(&self, before: &NamespaceDocument, after: &NamespaceDocument, key: &ConfigKey) -> Vec<Violation> {
            self.validate_change(before, after, key)
        }
        pub fn judge_all<'k>(
            &self,
            before: &NamespaceDocument,
            after: &NamespaceDocument,
            keys: impl IntoIterator<Item = &'k ConfigKey>,
        ) -> Vec<Violation> {
            self.validate_changes(before, after, keys)
        }
        pub fn breaks(&self, live: &NamespaceDocument, open: &[OpenRequestChange<'_>]) -> SchemaBreakage {
            self.find_breakage(live, open)
        }
        pub fn is_about_the_change(violation: &Violation) -> bool {
            Self::is_transition_violation(violation)
        }
    }
    impl SchemaValue {
        pub fn reference(text: &str) -> Self {
            Self::from_secret_ref(text)
        }
        pub fn sealed(identity: &str) -> Self {
            Self::encrypted_placeholder(identity)
        }
        pub fn of(value: &ConfigValue) -> Self {
            Self::from_value(value)
        }
    }
    impl CompiledSchema {
        pub fn compile_with(text: &str, stored: &StoredSchemaTexts) -> Result<Self, SchemaError> {
            Self::compile_with_stored(text, stored)
        }
    }
}
