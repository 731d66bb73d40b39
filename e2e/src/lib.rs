//! Black-box tests and tools for Confman, which run its real binaries.
//!
//! - `story`: the demo scenario on Kubernetes, which the end-to-end tests also assert.
//! - `chaos`: fault injection with consistency checks.
//! - `load`: benchmarks.
//! - `harness`: the process, HTTP and Kubernetes helpers that they share.

pub mod chaos;
#[doc(hidden)]
mod compat;
pub mod harness;
pub mod load;
pub mod story;

// Keeps the paths of release 0.1.0 compiling.
#[doc(hidden)]
pub use {
    confman_audit_verifier as audit, confman_tidy as tidy,
    harness::{certificates, console, helm, images, kubectl, kubernetes, nodes, processes},
    load::large_state,
};
