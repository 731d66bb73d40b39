//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod imports {
    pub use crate::imports::{check_cycles as cycles, check_includes as includes};
}
pub(crate) mod root {
    pub use crate::{cited_tests as proofs, dead_files as reach, dependencies as arrows};
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::TrackedFile;

    impl TrackedFile {
        pub fn is(&self, extension: &str) -> bool {
            self.has_extension(extension)
        }
    }
}
