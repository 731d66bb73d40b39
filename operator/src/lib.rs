//! The Kubernetes operator of Confman: it carries intent into the nodes and the nodes' verdict into status.
//!
//! The nodes decide what is published; the operator decides how it reaches pods. A controller is observe → plan (pure) → execute → status.

pub mod admission;
pub mod certificates;
pub mod cli;
#[doc(hidden)]
#[rustfmt::skip]
mod compat;
pub mod controllers;
pub mod error;
pub mod names;
pub mod node_client;
mod rollout_phase;
pub mod runtime;
mod secret;
pub mod signing_api;
pub mod stamp_keys;
pub mod tasks;
pub mod telemetry;
pub mod uid_map;

pub use self::compat::in_root::*;
#[doc(hidden)]
pub use compat::*;
