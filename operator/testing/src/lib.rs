//! Shared by the operator's integration tests: a real API server, admission as installed, and node processes.
#![expect(clippy::missing_panics_doc, reason = "test support fails the test by panicking")]

pub mod api;
pub mod kubernetes;
pub mod nodes;
pub mod service;
pub mod world;

pub use confman_launcher::wait;
