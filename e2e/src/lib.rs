//! Black-box tests of Confman: the demo's story, chaos runs and load generators, on one harness.

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
pub mod chaos;
pub mod harness;
pub mod load;
pub mod story;

// Paths of release 0.1.0.
#[doc(hidden)]
pub use {
    confman_audit_verifier as audit, confman_tidy as tidy,
    harness::{certificates, console, helm, images, kubectl, kubernetes, nodes, processes},
    load::large_state,
};
