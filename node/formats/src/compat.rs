//! Names from releases 0.1.0 and 0.2.0, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(missing_docs, clippy::pedantic, clippy::wrong_self_convention, reason = "released signatures")]

pub(crate) mod root { pub use crate::ImportResult as Imported; }
pub(crate) mod write { pub use crate::write::{RenderOutput as Rendered, to_flat_text as flat}; }

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::Format;

    impl Format {
        pub fn of_file(path: &str) -> Option<Self> { Self::from_file_name(path) }
    }
}
