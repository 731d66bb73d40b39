//! Black-box tests and tools for Confman, which run its real binaries.
//!
//! - `story`: the demo scenario on Kubernetes, which the end-to-end tests also assert.
//! - `chaos`: fault injection with consistency checks.
//! - `load`: benchmarks.
//! - `harness`: the process, HTTP and Kubernetes helpers that they share.

pub mod chaos;
pub mod harness;
pub mod load;
pub mod story;
