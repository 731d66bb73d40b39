//! Fuzzers for everything that a node parses. `node/fuzz/run SECONDS` runs each of them.
//!
//! The targets are in `node/fuzz-targets`, whose tests replay the committed corpora without libFuzzer.

pub use confman_fuzz_targets as targets;

// Import paths of release 0.1.0, kept for compatibility.
#[doc(hidden)]
pub mod subjects {
    pub use confman_api::{cursor as cursor_form, key_form, target, yaml};
    pub use confman_schema as schema;
}
