//! Re-exports the launcher's child processes under their released path.

pub use confman_launcher::processes::*;

pub use crate::compat::harness_processes::*;
