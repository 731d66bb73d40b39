//! A simulation of clusters of members in one thread: the real openraft with the node's settings and the real rules, over
//! volumes that forget what was not synced and a network that delays, loses, repeats and cuts. Everything comes from a seed.

pub mod clients;
pub mod cluster;
pub mod faults;
pub mod invariants;
pub mod model;
pub mod planted;
pub mod reader;
pub mod record;
pub mod run;
pub mod runtime;
pub mod state;
pub mod volume;
pub mod writer;

// Paths of 0.1.0.
#[doc(hidden)]
pub use cluster::{network, upkeep};
#[doc(hidden)]
pub use confman_replication::settings;
#[doc(hidden)]
pub mod types {
    pub use crate::model::*;
    pub use crate::state::Raft;
}
