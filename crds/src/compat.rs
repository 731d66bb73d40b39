//! Names from releases 0.1.0 and 0.2.0, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(missing_docs, clippy::pedantic, clippy::wrong_self_convention, reason = "released signatures")]

pub(crate) mod root { pub use crate::{PROJECTION_OWNER as PROJECTION_OF, RESTAMP_VALUE as STAMP_AGAIN}; }
pub(crate) mod manifest { pub use crate::manifest::crds as definitions; }

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::{KeyChange, NamespaceRef, PublishRequestSpec};

    impl PublishRequestSpec {
        pub fn of_changes(namespace_ref: NamespaceRef, changes: Vec<KeyChange>) -> Self { Self::from_changes(namespace_ref, changes) }
    }
}
